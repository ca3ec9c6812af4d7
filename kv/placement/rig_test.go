package placement

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/raft"
)

// rig is a driver with a table, and simulated reports.
type rig struct {
	*ledger
	d   *Driver
	now env.Instant
	// says are the replicas that a node reports.
	says map[uint64][]ReplicaReport
}

// newRig is a cluster without any reports.
func newRig(t *testing.T, c Cluster, ids ...uint64) *rig {
	r := &rig{ledger: bootstrapped(t, c, ids...), says: map[uint64][]ReplicaReport{}}
	r.d = New(testConfig(), 0)
	return r
}

func (r *rig) after(d time.Duration) { r.now = r.now.Add(d) }

// pass lets time pass while these nodes report every second.
func (r *rig) pass(seconds int, ids ...uint64) {
	for range seconds {
		r.after(time.Second)
		r.report(ids...)
	}
}

// report has nodes report.
func (r *rig) report(ids ...uint64) {
	for _, id := range ids {
		says := slices.Clone(r.says[id])
		slices.SortFunc(says, func(a, b ReplicaReport) int { return int(a.Group) - int(b.Group) })
		r.d.HandleReport(r.now, Report{Node: id, Store: 100 * id, Address: plain(id).Address, Replicas: says})
	}
}

// put writes the record of a group, which began on its first target.
func (r *rig) put(group, epoch uint64, target ...uint64) {
	p := Partition{Group: group, Epoch: epoch, Replicas: target}
	if old := r.state().Partition(group); old != nil {
		p.Version, p.Initial = old.Version, old.Initial
	} else {
		for _, id := range target {
			p.Initial = append(p.Initial, Replica{id, 100 * id})
		}
	}
	r.putPartition(p)
}

// voter and learner are members of this generation.
func voter(node uint64, generation uint32) MemberReport {
	return MemberReport{Replica: uint64(raft.MakeReplicaID(node, generation)), Voter: true, CaughtUp: true, Match: 1 << 20}
}

func learner(node uint64, generation uint32) MemberReport {
	return MemberReport{Replica: uint64(raft.MakeReplicaID(node, generation)), Store: 100 * node}
}

func voters(nodes ...uint64) (members []MemberReport) {
	for _, n := range nodes {
		members = append(members, voter(n, 0))
	}
	return members
}

// leads has a node report from now on that it leads a group with these settled members.
func (r *rig) leads(node, group, term, epoch uint64, members []MemberReport) *ReplicaReport {
	id := node
	generation := uint32(0)
	slices.SortFunc(members, func(a, b MemberReport) int { return int(a.Replica) - int(b.Replica) })
	for _, m := range members {
		generation = max(generation, raft.ReplicaID(m.Replica).Generation())
		if m.Node() == node {
			id = m.Replica
		}
	}
	r.says[node] = slices.DeleteFunc(r.says[node], func(x ReplicaReport) bool { return x.Group == group })
	r.says[node] = append(r.says[node], ReplicaReport{
		Group: group, Replica: id, Term: term, Epoch: epoch, Generation: generation, Index: term * 10, Bytes: 1000,
		Leader: true, Settled: true, Members: members,
	})
	return &r.says[node][len(r.says[node])-1]
}

// holds has a node report a replica.
func (r *rig) holds(node, group uint64, generation uint32, bytes uint64) {
	r.says[node] = append(r.says[node], ReplicaReport{
		Group: group, Replica: uint64(raft.MakeReplicaID(node, generation)), Term: 1, Bytes: bytes,
	})
}

// step returns the new targets that the driver decides on.
func (r *rig) step() map[uint64][]uint64 {
	changed := map[uint64][]uint64{}
	txn := r.d.Step(r.now, r.state())
	for _, op := range txn.Ops[min(1, len(txn.Ops)):] {
		p, err := DecodePartition(op.Value)
		require.NoError(r.t, err)
		changed[p.Group] = p.Replicas
	}
	return changed
}

// write is step, and commits the change.
func (r *rig) write() map[uint64][]uint64 {
	changed := r.step()
	r.do(r.d.Step(r.now, r.state()), nil)
	return changed
}

// ledger models the state machine of the metadata group.
type ledger struct {
	t     require.TestingT
	pairs map[string]Pair
	index uint64
}

func newLedger(t require.TestingT) *ledger {
	return &ledger{t: t, pairs: map[string]Pair{}, index: 3}
}

// commit executes a transaction: all conditions are checked first.
func (l *ledger) commit(txn Txn) bool {
	l.index++
	require.LessOrEqual(l.t, len(txn.Ops), maxOps)
	for _, op := range txn.MachineOps() {
		old, ok := l.pairs[string(op.Key)]
		switch op.Cond {
		case kvop.CondAbsent:
			if ok {
				return false
			}
		case kvop.CondVersion:
			if old.Version != op.CondVersion {
				return false
			}
		default:
			require.Fail(l.t, "an op without a condition", "%q", op.Key)
		}
	}
	for _, op := range txn.MachineOps() {
		require.Equal(l.t, kvop.Put, op.Kind)
		l.pairs[string(op.Key)] = Pair{Key: op.Key, Value: op.Value, Version: l.index}
	}
	return true
}

// all returns the pairs, ascending by key.
func (l *ledger) all() (pairs []Pair) {
	for _, key := range slices.Sorted(maps.Keys(l.pairs)) {
		pairs = append(pairs, l.pairs[key])
	}
	return pairs
}

// state reads the table.
func (l *ledger) state() *State {
	s, err := Decode(l.all(), l.index)
	require.NoError(l.t, err)
	return &s
}

// do executes a command.
func (l *ledger) do(txn Txn, err error) {
	require.NoError(l.t, err)
	if !txn.Empty() {
		require.True(l.t, l.commit(txn))
	}
}

// putPartition writes the record of a group.
func (l *ledger) putPartition(p Partition) {
	s := l.state()
	txn := s.change(s.Cluster)
	txn.putPartition(p, "")
	require.True(l.t, l.commit(*txn))
}

// plain is an ordinary node with store 100*id.
func plain(id uint64) Node { return withStore(id, 100*id) }

// withStore is an ordinary node with any store.
func withStore(id, store uint64) Node {
	return Node{ID: id, Address: fmt.Sprintf("host%d:7000", id), Store: store}
}

func plains(ids ...uint64) (nodes []Node) {
	for _, id := range ids {
		nodes = append(nodes, plain(id))
	}
	return nodes
}

// bootstrapped returns a ledger with a cluster of these nodes, of which the first three are initial
// members.
func bootstrapped(t require.TestingT, c Cluster, ids ...uint64) *ledger {
	l := newLedger(t)
	c.Level = cmp.Or(c.Level, feature.MaxLevel)
	initial := min(len(ids), 3)
	l.do(Bootstrap(l.state(), c, plains(ids[:initial]...)))
	for _, id := range ids[initial:] {
		l.do(Join(l.state(), plain(id), false, Evidence{}))
	}
	return l
}
