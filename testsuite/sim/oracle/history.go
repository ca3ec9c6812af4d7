package oracle

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/raft"
)

// History holds the state of a partition after each committed command. It executes the committed
// entries in a state machine of its own. Workloads compare what their clients see with it.
type History struct {
	// Group is the partition's Raft group.
	Group uint64
	// Committed is the highest committed index.
	Committed uint64

	machine *machine.Machine
	// entries were appended by some replica, and may be committed later.
	entries map[position]raft.Entry
	// states are in log order. The first state is empty.
	states  []State
	changes map[string][]Change
	// last is the newest committed entry.
	last CommittedEntry
}

// CommittedEntry is a committed entry of a partition, with its result and the state after it.
type CommittedEntry struct {
	Group  uint64
	Entry  raft.Entry
	Result machine.Result
	State  *State
}

// position identifies an entry of a group.
type position struct{ index, term uint64 }

// State is the state of a partition after the command at Index.
type State struct {
	Index       uint64
	CommittedAt env.Instant
	Pairs       []machine.Pair
	// HasTTLs is set if Pairs include their TTLs.
	HasTTLs bool
}

// Change is a write or a deletion of a key.
type Change struct {
	Version uint64
	Value   []byte
	Deleted bool
}

// KeepHistory makes the oracle keep a History of each partition. It must be called before the
// cluster starts.
func (o *Oracle) KeepHistory() {
	if !o.keepHistory {
		o.keepHistory = true
		for _, g := range o.groups {
			g.history = o.newHistory(raft.GroupID(g.id))
		}
	}
}

// OnCommit registers a function that is called after each committed entry with the two newest
// states of its partition. It implies KeepHistory.
func (o *Oracle) OnCommit(fn func(group uint64, before, after []machine.Pair)) {
	o.OnEntry(func(e *CommittedEntry) {
		if states := o.History(e.Group).states; len(states) > 1 {
			fn(e.Group, states[len(states)-2].Pairs, states[len(states)-1].Pairs)
		}
	})
}

// OnEntry registers a function that is called when an entry of a partition is first known to be
// committed. The function must not retain its argument. OnEntry implies KeepHistory.
func (o *Oracle) OnEntry(fn func(*CommittedEntry)) {
	o.KeepHistory()
	o.onCommit = append(o.onCommit, fn)
}

// History returns the history of a partition. Partition 0 is the group of an unsharded cluster.
func (o *Oracle) History(partition uint64) *History {
	return o.group(raft.GroupID(max(partition, 1))).history
}

// Histories yields the history of each partition that has had a replica.
func (o *Oracle) Histories(yield func(*History) bool) {
	for _, g := range o.groups {
		if g.history != nil && !yield(g.history) {
			return
		}
	}
}

// newHistory returns nil for the metadata group, or if no workload needs histories.
func (o *Oracle) newHistory(group raft.GroupID) *History {
	if !o.keepHistory || group == placement.MetaGroup {
		return nil
	}
	m, err := o.cluster.Machine(group)
	if err != nil {
		panic(fmt.Sprintf("oracle: creating a state machine: %v", err))
	}
	h := &History{Group: uint64(group), machine: m, entries: make(map[position]raft.Entry), changes: make(map[string][]Change)}
	h.keep(0, 0, &raft.Entry{})
	return h
}

// notifyCommit calls the functions of OnEntry.
func (o *groupWatch) notifyCommit() {
	for _, fn := range o.onCommit {
		fn(&o.history.last)
	}
}

// deletionVersion returns the version of the deletions in a command. A prepared transaction has the
// version of the entry that prepared it.
func (h *History) deletionVersion(e *raft.Entry) uint64 {
	if c, err := machine.DecodeCommand(e.Data); err == nil && c.Kind == machine.CmdCommitPrepared {
		return c.Txn.Index + h.machine.VersionBase()
	}
	return h.machine.Newest()
}

// passesWriteBarrier reports whether a partition may execute commands of a kind while a cluster
// snapshot has paused its writes. They count as a new state only if they change a key.
func passesWriteBarrier(kind machine.CommandKind) bool {
	switch kind {
	case machine.CmdCommitPrepared, machine.CmdAbortPrepared, machine.CmdQueryDecision, machine.CmdForget, machine.CmdRaiseVersions:
		return true
	default:
		return false
	}
}

// keep records the machine's state after a command.
func (h *History) keep(index uint64, at env.Instant, e *raft.Entry) {
	pairs, _, err := h.machine.Scan(nil, nil, math.MaxInt, math.MaxInt)
	if err != nil && !errors.Is(err, machine.ErrRestoring) {
		panic(fmt.Sprintf("oracle: %v", err))
	}
	if n := len(h.states); n > 0 {
		changed := h.noteChanges(h.states[n-1].Pairs, pairs, h.deletionVersion(e))
		if !changed && passesWriteBarrier(machine.KindOf(e.Data)) {
			return
		}
	}
	h.states = append(h.states, State{index, at, pairs, h.addTTLs(pairs)})
}

// addTTLs looks up the TTL of each pair the way a client's read does, independently of how a
// snapshot does it. It reports whether the feature level supports that.
func (h *History) addTTLs(pairs []machine.Pair) bool {
	if h.machine.Level() < feature.LevelExpiry {
		return false
	}
	for i := range pairs {
		var err error
		if pairs[i].TTL, err = h.machine.TTL(pairs[i].Key); err != nil {
			panic(fmt.Sprintf("oracle: %v", err))
		}
	}
	return true
}

func (h *History) appended(e *raft.Entry) {
	if h == nil {
		return
	}
	if applied, _ := h.machine.Applied(); e.Index > applied {
		h.entries[position{e.Index, e.Term}] = *e
	}
}

// committed executes the next entry.
func (h *History) committed(index, term uint64, now env.Instant) {
	e, ok := h.entries[position{index, term}]
	if !ok {
		panic(fmt.Sprintf("oracle: entry %d of term %d was committed, but never appended", index, term))
	}
	results, err := h.machine.Apply([]raft.Entry{e}, nil)
	if err != nil {
		panic(fmt.Sprintf("oracle: executing entry %d: %v", index, err))
	}
	h.Committed = index
	if e.Kind == raft.EntryNormal {
		h.keep(index, now, &e)
	}
	h.last = CommittedEntry{h.Group, e, results[0], &h.states[len(h.states)-1]}
	maps.DeleteFunc(h.entries, func(at position, _ raft.Entry) bool { return at.index <= index })
}

// at returns the position in states of the state at a log index.
func (h *History) at(index uint64) int {
	i, found := slices.BinarySearchFunc(h.states, index, func(s State, index uint64) int { return cmp.Compare(s.Index, index) })
	if !found {
		i-- // entries without commands followed
	}
	return i
}

// StateAt returns the state at a log index, and the next state, which is nil if there is none yet.
func (h *History) StateAt(index uint64) (state, next *State) {
	i := h.at(index)
	if i+1 < len(h.states) {
		next = &h.states[i+1]
	}
	return &h.states[i], next
}

// Changes returns the changes of a key, oldest first.
func (h *History) Changes(key string) []Change { return h.changes[key] }

// Has reports whether a key was ever written in the partition.
func (h *History) Has(key string) bool { return len(h.changes[key]) > 0 }

// noteChanges records what the newest command changed, by comparing the states before and after it.
// version is the version of its deletions.
func (h *History) noteChanges(before, after []machine.Pair, version uint64) (changed bool) {
	for len(before) > 0 || len(after) > 0 {
		order := -1 // as if the other list had a later key
		switch {
		case len(before) == 0:
			order = 1
		case len(after) > 0:
			order = bytes.Compare(before[0].Key, after[0].Key)
		}
		if order < 0 {
			key := string(before[0].Key)
			h.changes[key] = append(h.changes[key], Change{Version: version, Deleted: true})
			before, changed = before[1:], true
			continue
		}
		if order > 0 || before[0].Version != after[0].Version {
			key := string(after[0].Key)
			h.changes[key] = append(h.changes[key], Change{Version: after[0].Version, Value: after[0].Value})
			changed = true
		}
		if order == 0 {
			if bytes.Equal(before[0].Value, after[0].Value) {
				after[0].Value = before[0].Value // the states share a value, which may be large
			}
			before = before[1:]
		}
		after = after[1:]
	}
	return changed
}
