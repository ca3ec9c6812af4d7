package commitcheck

import (
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/spec/interp"
)

// Listed implements machine.Observer. It takes a step for each part that writes in the range,
// unless the part has ended in all views. Without a view of the coordinator partition there is
// nothing to look up, and the cut must say so.
func (c *Checker) Listed(cut machine.Cut, v *machine.RangeView, r kvop.Range, merged []uint64) {
	if c.failed {
		return
	}
	indexes := map[raft.GroupID]uint64{}
	for _, view := range cut {
		indexes[view.Group()] = view.Index()
	}
	for _, index := range c.unfinishedParts(cut, v) {
		p := c.parts[entryValue(v.Group(), index)]
		about, isMerged := subject{partition: v.Group(), index: v.Index(), part: p.entry}, slices.Contains(merged, index)
		switch decisions, known := indexes[p.ID.Coordinator]; {
		case isMerged || known && p.writesIn(r):
			c.take(listPart, about, p.entry, interp.Value(v.Index()), interp.Value(decisions), interp.Bool(isMerged))
		case p.writesIn(r) && slices.Contains(c.partition(v.Group()).since(v.Index())[0].prepared, p.PreparedTxn) && !cut.Tentative(r):
			c.reject("State/tentative", about, "a list cannot look up the decision about the part, but is not tentative")
		}
	}
}

// unfinishedParts returns the indexes of the parts in the partition of v that are prepared in v or
// later, or that are recorded in a view of the cut or later, in ascending order.
func (c *Checker) unfinishedParts(cut machine.Cut, v *machine.RangeView) (indexes []uint64) {
	for _, state := range c.partition(v.Group()).since(v.Index()) {
		for _, p := range state.prepared {
			indexes = append(indexes, p.Index)
		}
	}
	for _, view := range cut {
		for _, state := range c.partition(view.Group()).since(view.Index()) {
			for _, ref := range state.recorded {
				if ref.Group == v.Group() {
					indexes = append(indexes, ref.Index)
				}
			}
		}
	}
	slices.Sort(indexes)
	return slices.Compact(indexes)
}

// RangeValidated reports that the validation of a list has found no write in a range after the
// entry at index. It thereby reads the range.
func (c *Checker) RangeValidated(m *machine.Machine, r kvop.Range, index uint64) {
	c.RangeRead(m, r)
	about, _ := c.aboutRead(m)
	var written []string
	for name, writes := range c.partition(about.partition).writes {
		next, _ := slices.BinarySearch(writes, index+1)
		if next < len(writes) && writes[next] <= about.index && r.Contains([]byte(name)) {
			written = append(written, name)
		}
	}
	if len(written) > 0 {
		about.key = []byte(slices.Min(written))
		c.reject("State/unchanged", about, fmt.Sprintf("a list of entry %d passes its validation, but the key was written since", index))
	}
}
