package oracle

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/backup"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/cluster"
)

// Snapshot requires that a snapshot of all partitions has all that was committed until some moment
// while it was taken, and nothing else, and that its pages show that state.
const Snapshot = "snapshot"

// past has the states of a partition after each command. A state machine of its own executes the
// committed entries.
type past struct {
	machine *machine.Machine
	// entries may be committed later.
	entries map[position]raft.Entry
	// states are ascending. The first is empty.
	states []pastState
	// changes are by key, for watches.
	changes map[string][]keyChange
}

// position identifies an entry of a group.
type position struct{ index, term uint64 }

// pastState is the state after the command at index, which was committed at this time.
type pastState struct {
	index uint64
	at    env.Instant
	pairs []machine.Pair
	// hasTTLs is set if the pairs have their TTLs.
	hasTTLs bool
}

// newPast returns nil if nobody takes snapshots of the group, watches it, or locks anything.
func newPast(c *cluster.Cluster, group raft.GroupID) *past {
	if p := c.Plan(); len(p.ClientSnapshots)+len(p.ClientWatches)+len(p.ClientLocks) == 0 || group == placement.MetaGroup {
		return nil
	}
	m, err := c.Machine(group)
	if err != nil {
		panic(fmt.Sprintf("oracle: a new state machine: %v", err))
	}
	p := &past{machine: m, entries: make(map[position]raft.Entry), changes: make(map[string][]keyChange)}
	p.keep(0, 0, &raft.Entry{})
	return p
}

// erasedBy is the version of the erasures in a command: that of the promise if it finishes one.
func (p *past) erasedBy(e *raft.Entry) uint64 {
	if c, err := machine.DecodeCommand(e.Data); err == nil && c.Kind == machine.CmdCommitPrepared {
		return c.Txn.Index + p.machine.VersionBase()
	}
	return p.machine.Newest()
}

// keep keeps the machine's state after a command. Commands that end transactions are also executed
// while a snapshot is taken, and then change nothing.
func (p *past) keep(index uint64, at env.Instant, e *raft.Entry) {
	pairs, _, err := p.machine.Scan(nil, nil, math.MaxInt, math.MaxInt)
	if err != nil && !errors.Is(err, machine.ErrRestoring) {
		panic(fmt.Sprintf("oracle: %v", err))
	}
	if n := len(p.states); n > 0 {
		changed := p.noteChanges(p.states[n-1].pairs, pairs, p.erasedBy(e))
		if kind := machine.KindOf(e.Data); !changed && kind >= machine.CmdCommitPrepared && kind != machine.CmdCommit {
			return
		}
	}
	p.states = append(p.states, pastState{index, at, pairs, p.addTTLs(pairs)})
}

// addTTLs looks up the TTL of each pair as a client's read does, which a snapshot does not. It
// reports whether the feature level allows that.
func (p *past) addTTLs(pairs []machine.Pair) bool {
	if p.machine.Level() < feature.LevelExpiry {
		return false
	}
	for i := range pairs {
		var err error
		if pairs[i].TTL, err = p.machine.TTL(pairs[i].Key); err != nil {
			panic(fmt.Sprintf("oracle: %v", err))
		}
	}
	return true
}

func (p *past) appended(e *raft.Entry) {
	if p == nil {
		return
	}
	if applied, _ := p.machine.Applied(); e.Index > applied {
		p.entries[position{e.Index, e.Term}] = *e
	}
}

// committed executes the next entry.
func (p *past) committed(index, term uint64, now env.Instant) {
	e, ok := p.entries[position{index, term}]
	if !ok {
		panic(fmt.Sprintf("oracle: entry %d of term %d was committed, but never appended", index, term))
	}
	if _, err := p.machine.Apply([]raft.Entry{e}, nil); err != nil {
		panic(fmt.Sprintf("oracle: executing entry %d: %v", index, err))
	}
	if e.Kind == raft.EntryNormal {
		p.keep(index, now, &e)
	}
	maps.DeleteFunc(p.entries, func(at position, _ raft.Entry) bool { return at.index <= index })
}

// at is the position of the state at an index.
func (p *past) at(index uint64) int {
	i, found := slices.BinarySearchFunc(p.states, index, func(s pastState, index uint64) int { return cmp.Compare(s.index, index) })
	if !found {
		i-- // entries without commands followed
	}
	return i
}

// partition is the watch of a snapshot's part.
func (o *Oracle) partition(part *core.SnapshotPart) *groupWatch {
	return o.group(raft.GroupID(max(part.Partition, 1)))
}

// SnapshotTaken implements workload.SnapshotWatcher.
func (o *Oracle) SnapshotTaken(began env.Instant, parts []core.SnapshotPart) {
	o.Count("snapshots of clients taken", 1)
	if want := len(o.all); o.sharded && len(parts) != want-1 || !o.sharded && len(parts) != 1 {
		o.check(verdict.Violationf(Snapshot, "incomplete", "a snapshot has %d parts, the cluster has %d groups", len(parts), want))
		return
	}
	// from and to bound the moment. oldest is the first part that lacks a command, newest the last
	// that has one.
	from, to := began, o.cluster.World.Now()
	oldest, newest := -1, -1
	for i := range parts {
		g, index := o.partition(&parts[i]), parts[i].Index
		if index > g.newestCommit {
			o.check(verdict.Violationf(Snapshot, "not-committed", "a snapshot has partition %d at entry %d, but only %d are committed",
				g.id, index, g.newestCommit).On(g.id, 0))
			return
		}
		at := g.past.at(index)
		if has := g.past.states[at].at; has > from {
			from, newest = has, i
		}
		if at++; at < len(g.past.states) && g.past.states[at].at < to {
			to, oldest = g.past.states[at].at, i
		}
	}
	if from <= to {
		return
	}
	old := &parts[oldest]
	if newest < 0 {
		o.check(verdict.Violationf(Snapshot, "old-state", "a snapshot that began at %v has partition %d at entry %d, but the next command was committed at %v",
			time.Duration(began), old.Partition, old.Index, time.Duration(to)).On(o.partition(old).id, 0))
		return
	}
	o.check(verdict.Violationf(Snapshot, "no-moment",
		"a snapshot has partition %d at entry %d, which was committed at %v, and partition %d at entry %d, after which a command was committed at %v",
		parts[newest].Partition, parts[newest].Index, time.Duration(from), old.Partition, old.Index, time.Duration(to)).On(o.partition(old).id, 0))
}

// SnapshotFailed implements workload.SnapshotWatcher.
func (o *Oracle) SnapshotFailed() { o.Count("snapshots of clients failed", 1) }

// SnapshotRead implements workload.SnapshotWatcher.
func (o *Oracle) SnapshotRead(part *core.SnapshotPart, since uint64, pairs []*kvpb.Pair) {
	o.Count("partitions read from snapshots", 1)
	entries := make([]backup.Entry, len(pairs))
	for i, x := range pairs {
		entries[i] = backup.Entry{Key: x.Key, Value: x.Value, Version: x.Version}
	}
	o.sameState("a snapshot", part, since, entries)
	o.sameTTLs(part, pairs)
}

// sameTTLs requires that pairs have the TTLs that their keys had in the state of a snapshot's part.
func (o *Oracle) sameTTLs(part *core.SnapshotPart, pairs []*kvpb.Pair) {
	g := o.partition(part)
	state := &g.past.states[g.past.at(part.Index)]
	if !state.hasTTLs || len(pairs) != len(state.pairs) { // sameState reports that
		return
	}
	for i, p := range pairs {
		want := state.pairs[i].TTL.Truncate(time.Millisecond)
		if want > 0 {
			o.Count("TTLs read from snapshots", 1)
		}
		if is := time.Duration(p.TtlMs) * time.Millisecond; is != want {
			o.check(verdict.Violationf(Snapshot, "wrong-ttl", "a snapshot of partition %d at entry %d has %q with a TTL of %v, not %v",
				part.Partition, part.Index, p.Key, is, want).On(g.id, 0))
			return
		}
	}
}

// sameState requires that entries are the state of a snapshot's part. Values up to since are
// missing.
func (o *Oracle) sameState(what string, part *core.SnapshotPart, since uint64, entries []backup.Entry) {
	g := o.partition(part)
	want := g.past.states[g.past.at(part.Index)].pairs
	wrong := func(format string, args ...any) {
		o.check(verdict.Violationf(Snapshot, "wrong-pairs", what+" of partition %d at entry %d "+format,
			append([]any{part.Partition, part.Index}, args...)...).On(g.id, 0))
	}
	if len(entries) != len(want) {
		wrong("has %d keys, not %d", len(entries), len(want))
		return
	}
	for i := range entries {
		is, want := &entries[i], want[i]
		if want.Version <= since {
			want.Value = nil
		}
		if !bytes.Equal(is.Key, want.Key) || !bytes.Equal(is.Value, want.Value) || is.Version != want.Version || is.Version > part.Newest {
			wrong("has %q = %.40q of version %d, not %q = %.40q of version %d", is.Key, is.Value, is.Version, want.Key, want.Value, want.Version)
			return
		}
	}
}

// BackupWritten implements workload.SnapshotWatcher.
func (o *Oracle) BackupWritten(full bool) {
	if full {
		o.Count("full backups", 1)
		return
	}
	o.Count("incremental backups", 1)
}

// BackupRead implements workload.SnapshotWatcher.
func (o *Oracle) BackupRead(parts []core.SnapshotPart, entries []backup.Entry) {
	for i := range parts {
		end := 0
		for end < len(entries) && entries[end].Partition == parts[i].Partition {
			end++
		}
		o.sameState("a backup", &parts[i], 0, entries[:end])
		entries = entries[end:]
	}
	if len(entries) > 0 {
		o.BackupWrong(fmt.Sprintf("a backup has keys of partition %d, which does not exist", entries[0].Partition))
	}
}

// BackupWrong implements workload.SnapshotWatcher.
func (o *Oracle) BackupWrong(message string) {
	o.check(verdict.Violationf(Snapshot, "backup", "%s", message))
}
