package objects

import (
	"slices"
	"sort"

	"github.com/holdfastdb/holdfast/checker/objects/internal/bit"
)

// checkElements checks each element by itself, as a register that holds one bit. This decides a set
// without reads of all members. Otherwise it only finds violations.
func (h *setHistory) checkElements(c *checking) decision {
	var revived, vanished setAnomaly
	var checker bit.Checker
	var ops []bit.Op
	for v, uses := range h.byElement() {
		ops = ops[:0]
		for _, i := range uses {
			n := &h.numbered[i]
			ops = append(ops, bit.Op{Call: n.Call, Return: n.Return, Write: !n.Read, Value: h.shows(i, int32(v))})
		}
		failed, decided := checker.Check(ops, c.budget)
		if !decided {
			break
		}
		if failed < 0 {
			continue
		}
		anomaly := &vanished
		if ops[failed].Value {
			anomaly = &revived
		}
		var core []*Operation
		if anomaly.core == nil {
			for _, k := range checker.Explain(ops, failed, c.budget) {
				core = append(core, h.ops[uses[k]])
			}
		}
		anomaly.add(h.elements[v].value, core...)
	}
	d := joinViolations(vanished.violation("missing from a read although no removal can explain it"),
		revived.violation("found by a read although no insert can explain it"))
	d.undecided = d.core == nil && c.budget.Err() != nil
	return d
}

// shows reports whether an element is present after the operation with the index i.
func (h *setHistory) shows(i, v int32) bool {
	if h.ops[i].Action != Members {
		return h.numbered[i].Present
	}
	_, found := slices.BinarySearch(h.numbered[i].Members, v)
	return found
}

// byElement returns for each element the sorted indexes of the operations on it. To keep the result
// linear in the size of the history, it adds only the most telling reads of all members: the first
// read after each operation on the element, and consecutive reads that disagree about the element.
func (h *setHistory) byElement() [][]int32 {
	uses := h.operationsByElement(func(*Operation) bool { return true })
	if len(h.reads) == 0 {
		return uses
	}
	for v, own := range uses {
		for _, i := range own {
			k := sort.Search(len(h.reads), func(k int) bool { return h.numbered[h.reads[k]].Call > h.numbered[i].Return })
			if k < len(h.reads) {
				uses[v] = append(uses[v], h.reads[k])
			}
		}
	}
	for k := 1; k < len(h.reads); k++ {
		a, b := h.reads[k-1], h.reads[k]
		mergeElements(h.numbered[a].Members, h.numbered[b].Members, func(v int32, inA, inB bool) {
			if inA != inB {
				uses[v] = append(uses[v], a, b)
			}
		})
	}
	for v := range uses {
		slices.Sort(uses[v])
		uses[v] = slices.Compact(uses[v])
	}
	return uses
}

// operationsByElement returns for each element the indexes of the wanted operations that name it.
func (h *setHistory) operationsByElement(wanted func(*Operation) bool) [][]int32 {
	uses := make([][]int32, len(h.elements))
	for i, o := range h.ops {
		if v := h.numbered[i].Element; o.Action != Members && wanted(o) {
			uses[v] = append(uses[v], int32(i))
		}
	}
	return uses
}
