package snapshots

import (
	"bytes"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/backup"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/testsuite/sim/oracle"
)

// Oracle requires that a cluster snapshot contains exactly the commands that were committed up to
// some point in time while it was being taken, and that its pages show that state.
const Oracle = "snapshot"

func (definition) Oracles() []string { return []string{Oracle} }

// checkTaken checks the parts of a snapshot whose successful attempt began at the given time.
func (d *Driver) checkTaken(began env.Instant, parts []core.SnapshotPart) {
	o, want := d.run.Oracle, 1
	o.Count("snapshots of clients taken", 1)
	if d.run.Plan.Sharded() {
		want = d.run.Plan.Sharding.Partitions
	}
	if len(parts) != want {
		o.Check(verdict.Violationf(Oracle, "incomplete", "a snapshot has %d parts, but the cluster has %d partitions", len(parts), want))
		return
	}
	// The snapshot's point in time must lie between from and to. oldest is the part whose next
	// command was committed first, and newest is the part whose last command was committed last.
	from, to := began, d.run.World.Now()
	oldest, newest := -1, -1
	for i := range parts {
		h, index := o.History(parts[i].Partition), parts[i].Index
		if index > h.Committed {
			o.Check(verdict.Violationf(Oracle, "not-committed", "a snapshot has partition %d at entry %d, but only %d are committed",
				h.Group, index, h.Committed).On(h.Group, 0))
			return
		}
		state, next := h.StateAt(index)
		if state.CommittedAt > from {
			from, newest = state.CommittedAt, i
		}
		if next != nil && next.CommittedAt < to {
			to, oldest = next.CommittedAt, i
		}
	}
	if from <= to {
		return
	}
	old := &parts[oldest]
	if newest < 0 {
		o.Check(verdict.Violationf(Oracle, "old-state", "a snapshot that began at %v has partition %d at entry %d, but the next command was committed at %v",
			time.Duration(began), old.Partition, old.Index, time.Duration(to)).On(o.History(old.Partition).Group, 0))
		return
	}
	o.Check(verdict.Violationf(Oracle, "no-moment",
		"a snapshot has partition %d at entry %d, which was committed at %v, and partition %d at entry %d, after which a command was committed at %v",
		parts[newest].Partition, parts[newest].Index, time.Duration(from), old.Partition, old.Index, time.Duration(to)).On(o.History(old.Partition).Group, 0))
}

// checkRead checks all pairs of a partition, which are in key order. since is the ScanSince of the
// requests.
func (d *Driver) checkRead(part *core.SnapshotPart, since uint64, pairs []*kvpb.Pair) {
	o := d.run.Oracle
	o.Count("partitions read from snapshots", 1)
	entries := make([]backup.Entry, len(pairs))
	for i, x := range pairs {
		entries[i] = backup.Entry{Key: x.Key, Value: x.Value, Version: x.Version}
	}
	CheckState(o, "a snapshot", part, since, entries)
	checkTTLs(o, part, pairs)
}

// checkTTLs requires that pairs have the TTLs that their keys had at the part's index.
func checkTTLs(o *oracle.Oracle, part *core.SnapshotPart, pairs []*kvpb.Pair) {
	h := o.History(part.Partition)
	state, _ := h.StateAt(part.Index)
	if !state.HasTTLs || len(pairs) != len(state.Pairs) { // CheckState reports a different length
		return
	}
	for i, p := range pairs {
		want := state.Pairs[i].TTL.Truncate(time.Millisecond)
		if want > 0 {
			o.Count("TTLs read from snapshots", 1)
		}
		if is := time.Duration(p.TtlMs) * time.Millisecond; is != want {
			o.Check(verdict.Violationf(Oracle, "wrong-ttl", "a snapshot of partition %d at entry %d has %q with a TTL of %v, not %v",
				part.Partition, part.Index, p.Key, is, want).On(h.Group, 0))
			return
		}
	}
}

// CheckState requires that entries are the state of a partition at the part's index. Values with
// versions up to since must be omitted. what names the source of the entries.
func CheckState(o *oracle.Oracle, what string, part *core.SnapshotPart, since uint64, entries []backup.Entry) {
	h := o.History(part.Partition)
	state, _ := h.StateAt(part.Index)
	want := state.Pairs
	wrong := func(format string, args ...any) {
		o.Check(verdict.Violationf(Oracle, "wrong-pairs", what+" of partition %d at entry %d "+format,
			append([]any{part.Partition, part.Index}, args...)...).On(h.Group, 0))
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
