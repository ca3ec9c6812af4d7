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
// The history is kept only in memory. So nothing is known about the entries that were applied
// before the replica started, or that a Raft snapshot replaced.
type history struct {
	// since is the first entry whose effect is known.
	since uint64
	// effects is sorted by index.
	effects []actualEffect
	// bytes is the total size of effects.
	bytes int
}

// actualEffect is what the entry at index really changed.
type actualEffect struct {
	index   uint64
	changes []machine.Change
}

// changeOverhead is roughly the size of a machine.Change without its key and value.
const changeOverhead = 88

func (e *actualEffect) size() (bytes int) {
	for i := range e.changes {
		bytes += changeOverhead + len(e.changes[i].Key) + len(e.changes[i].Value)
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
	effect := actualEffect{res.Index, *res.Changes}
	h.effects = append(h.effects, effect)
	h.bytes += effect.size()
	for l.Observer.If(limit.WatchHistoryEntries, len(h.effects) > l.HistoryEntries) || l.Observer.If(limit.WatchHistoryBytes, h.bytes > l.HistoryBytes) {
		old := h.effects[:(len(h.effects)+1)/2]
		for _, e := range old {
			h.bytes -= e.size()
		}
		h.since = old[len(old)-1].index + 1
		h.effects = slices.Clone(h.effects[len(old):])
	}
}

// between returns the recorded effects of the entries from lo to hi, inclusive.
func (h *history) between(lo, hi uint64) []actualEffect {
	at := func(index uint64) int {
		i, _ := slices.BinarySearchFunc(h.effects, index, func(e actualEffect, index uint64) int { return cmp.Compare(e.index, index) })
		return i
	}
	return h.effects[at(lo):at(hi+1)]
}

// changesIn returns the changes that the entries made, given the recorded effects among them. known
// is false if an entry's changes cannot be derived from either.
func changesIn(entries []raft.Entry, effects []actualEffect, bases machine.VersionBases) (changes []machine.Change, known bool) {
	var reader machine.ChangeReader
	changes = make([]machine.Change, 0, len(entries))
	for i := range entries {
		e := &entries[i]
		if len(effects) > 0 && effects[0].index == e.Index {
			changes = append(changes, effects[0].changes...)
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
