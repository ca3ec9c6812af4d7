package watch

import (
	"cmp"
	"slices"

	"github.com/holdfastdb/holdfast/kv/limit"

	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
)

// history stores the actual effect of the few entries whose effect differs from their command, such
// as a write whose condition failed. The changes of all other entries are read from the Raft log.
//
// The history is kept in memory, for the watches that keep up. The effects of older entries, such
// as those that were applied before the replica started, come from Log.Effects.
type history struct {
	// since is the first entry whose effect is known.
	since uint64
	// effects is sorted by index.
	effects []machine.Effect
	// bytes is the total size of effects.
	bytes int
}

// changeOverhead is roughly the size of a machine.Change without its key and value.
const changeOverhead = 88

func sizeOf(changes []machine.Change) (bytes int) {
	for i := range changes {
		bytes += changeOverhead + len(changes[i].Key) + len(changes[i].Value)
	}
	return bytes
}

// restart forgets all entries up to and including index.
func (h *history) restart(index uint64) { *h = history{since: index + 1} }

// add records the result of the next entry. When a bound is exceeded, it forgets the older half of
// the history (HUB-5).
func (h *history) add(res *machine.Result, l *Limits) {
	if res.Changes == nil {
		return
	}
	effect := machine.Effect{Index: res.Index, Changes: *res.Changes}
	h.effects = append(h.effects, effect)
	h.bytes += sizeOf(effect.Changes)
	for l.Observer.If(limit.WatchHistoryEntries, len(h.effects) > l.HistoryEntries) || l.Observer.If(limit.WatchHistoryBytes, h.bytes > l.HistoryBytes) {
		old := h.effects[:(len(h.effects)+1)/2]
		for _, e := range old {
			h.bytes -= sizeOf(e.Changes)
		}
		h.since = old[len(old)-1].Index + 1
		h.effects = slices.Clone(h.effects[len(old):])
	}
}

// between returns the recorded effects of the entries from lo to hi, inclusive.
func (h *history) between(lo, hi uint64) []machine.Effect {
	at := func(index uint64) int {
		i, _ := slices.BinarySearchFunc(h.effects, index, func(e machine.Effect, index uint64) int { return cmp.Compare(e.Index, index) })
		return i
	}
	return h.effects[at(lo):at(hi+1)]
}

// changesIn returns the changes that the entries made, given the recorded effects among them. known
// is false if an entry's changes cannot be derived from either.
func changesIn(entries []raft.Entry, effects []machine.Effect, bases machine.VersionBases) (changes []machine.Change, known bool) {
	var reader machine.ChangeReader
	changes = make([]machine.Change, 0, len(entries))
	for i := range entries {
		e := &entries[i]
		if len(effects) > 0 && effects[0].Index == e.Index {
			changes = append(changes, effects[0].Changes...)
			effects = effects[1:]
			continue
		}
		if reader.Base, known = bases.At(e.Index); !known {
			return nil, false
		}
		if changes, known = reader.Append(changes, e); !known {
			return nil, false
		}
	}
	return changes, true
}
