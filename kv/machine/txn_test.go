package machine_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/holdfastdb/holdfast/internal/property"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"

	"github.com/cockroachdb/pebble/v2/vfs"
)

const coordinator raft.GroupID = 9

// newTxnRig is a rig at the feature level of transactions.
func newTxnRig(t *testing.T) *rig {
	return newRig(t, tinyLimits()).raised(feature.MaxLevel, 5)
}

func prepare(seq, count uint64, ops ...kvop.Op) machine.Command {
	return machine.Command{
		Kind: machine.CmdPrepare, Session: 1, Seq: seq, Ops: ops,
		Txn: &machine.TxnPart{Coordinator: coordinator, Attempt: machine.Attempt{Term: 2, Count: count}},
	}
}

func commitPrepared(index uint64) machine.Command {
	return machine.Command{Kind: machine.CmdCommitPrepared, Txn: &machine.TxnPart{Index: index}}
}

func abortUpTo(seq, count uint64) machine.Command {
	return machine.Command{
		Kind: machine.CmdAbortPrepared, Session: 1, Seq: seq,
		Txn: &machine.TxnPart{Coordinator: coordinator, Attempt: machine.Attempt{Term: 2, Count: count}},
	}
}

func commit(session, seq, term uint64, refs []machine.PreparedRef, ops ...kvop.Op) machine.Command {
	return machine.Command{
		Kind: machine.CmdCommit, Session: session, Seq: seq, Ops: ops,
		Txn: &machine.TxnPart{Attempt: machine.Attempt{Term: term, Count: 1}, Refs: refs, Results: make([]machine.OpResult, len(refs))},
	}
}

func queryDecision(session, seq uint64, ref machine.PreparedRef) machine.Command {
	return machine.Command{Kind: machine.CmdQueryDecision, Session: session, Seq: seq, Txn: &machine.TxnPart{Refs: []machine.PreparedRef{ref}}}
}

func opPut(key, value string) kvop.Op {
	return kvop.Op{Kind: kvop.Put, Key: []byte(key), Value: []byte(value)}
}

func opGet(key string) kvop.Op { return kvop.Op{Kind: kvop.Get, Key: []byte(key)} }

// Goal: MACH-17, no condition is checked against a value that a committed transaction may replace.
// Older levels keep their behaviour, since their replicas must agree with older programs. Method:
// each operation on a lease, with and without a condition on a locked key.
func TestConditionsOfLeaseOperationsWaitForLocks(t *testing.T) {
	for level, conditional := range map[uint64]machine.Status{feature.LevelExpiry: machine.StatusOK, feature.LevelBounds: machine.StatusBlocked} {
		r := newRig(t, tinyLimits()).raised(level, 5)
		require.Equal(t, machine.StatusOK, r.do(prepare(1, 1, opPut("w", "new"), opGet("r"))).Status)
		for _, op := range []kvop.Op{{Kind: kvop.GrantLease, TTL: 1e9}, {Kind: kvop.RenewLease}, {Kind: kvop.RevokeLease}} {
			op.Lease = kvop.LeaseBit
			with := func(key string, cond kvop.CondKind) machine.Status {
				r.do(apply(0, 0, kvop.Op{Kind: kvop.GrantLease, Key: []byte("k"), Lease: op.Lease, TTL: 1e9}))
				op.Key, op.Cond = []byte(key), cond
				return r.do(apply(0, 0, op)).Status
			}
			require.Equal(t, machine.StatusOK, with("w", kvop.CondNone))
			require.Equal(t, machine.StatusOK, with("r", kvop.CondAbsent))
			require.Equal(t, conditional, with("w", kvop.CondAbsent), "operation %d at level %d", op.Kind, level)
		}
	}
}

// Goal: MACH-17, a prepared transaction changes nothing and blocks other commands until it commits.
// Its writes then have the version that the client received. Method: run all kinds of operations
// while it is prepared.
func TestPreparedKeysAreLockedUntilTheCommit(t *testing.T) {
	r := newTxnRig(t)
	r.do(put(0, 0, "read", "1"))
	r.do(put(0, 0, "both", "1"))
	p := r.do(prepare(1, 1, opGet("read"), opPut("a", "new"), opGet("a"), kvop.Op{Kind: kvop.Delete, Key: []byte("both")}))
	require.Equal(t, machine.StatusOK, p.Status)
	require.Equal(t, "new", string(p.Ops[2].Value))
	require.Equal(t, p.Index, p.Ops[2].Version)
	require.True(t, p.Ops[3].Found)
	require.False(t, r.get("a").Found)
	require.Equal(t, machine.TxnState{Prepared: 1}, r.m.Txns())

	require.True(t, r.m.ReadBlocked([]byte("a")))
	require.False(t, r.m.ReadBlocked([]byte("read")))
	require.True(t, r.m.ScanBlocked([]byte("bo")))
	require.False(t, r.m.ScanBlocked([]byte("r")))
	session := r.openSession()
	for _, c := range []machine.Command{
		put(session, 1, "read", "2"), put(session, 1, "a", "2"), apply(session, 1, opGet("a")),
		apply(session, 1, opPut("c", "x"), kvop.Op{Kind: kvop.Get, Cond: kvop.CondAbsent, Key: []byte("a")}),
		prepare(2, 1, opGet("a")), prepare(2, 1, opPut("read", "x")), commit(session, 1, 3, nil, opPut("a", "x")),
	} {
		require.Equal(t, machine.StatusBlocked, r.do(c).Status)
	}
	require.Equal(t, machine.StatusOK, r.do(apply(session, 1, opGet("read"))).Status, "the number is still unused")

	r.reopen(tinyLimits())
	require.True(t, r.m.ReadBlocked([]byte("a")))
	f := r.do(commitPrepared(p.Index))
	require.Equal(t, machine.OpResult{Found: true, Version: p.Index, Value: []byte("new")}, r.get("a"))
	require.False(t, r.get("both").Found)
	require.Len(t, *f.Changes, 2)
	require.Equal(t, f.Index, (*f.Changes)[0].Index)
	require.Equal(t, p.Index, (*f.Changes)[0].Version)
	require.False(t, r.m.Txns().Any())
	again := r.do(commitPrepared(p.Index))
	require.Empty(t, *again.Changes)
	require.Equal(t, machine.StatusOK, r.do(put(session, 2, "read", "2")).Status)
}

// Goal: a prepared transaction belongs to the newest attempt, and an earlier attempt can neither
// reuse nor abort it. Method: attempts out of order.
func TestOnlyTheNewestAttemptCounts(t *testing.T) {
	r := newTxnRig(t)
	first := r.do(prepare(1, 2, opPut("a", "1")))
	again := r.do(prepare(1, 2, opPut("a", "1")))
	require.Equal(t, []any{true, first.Index, first.Ops}, []any{again.Duplicate, again.ResultIndex, again.Ops})
	require.Equal(t, machine.StatusSuperseded, r.do(prepare(1, 1, opPut("a", "1"))).Status)
	renewed := r.do(prepare(1, 3, opPut("a", "1")))
	require.Equal(t, renewed.Index, renewed.ResultIndex)
	r.do(commitPrepared(first.Index))
	r.do(abortUpTo(1, 2))
	require.Equal(t, 1, r.m.Txns().Prepared)
	failing := opPut("a", "2")
	failing.Cond = kvop.CondExists
	require.Equal(t, machine.StatusConditionFailed, r.do(prepare(1, 4, failing)).Status)
	require.True(t, r.m.ReadBlocked([]byte("a")), "a failed renewal changes nothing")
	r.do(abortUpTo(1, 4))
	require.False(t, r.m.Txns().Any())
	require.False(t, r.get("a").Found)
}

// Goal: MACH-16, the coordinator partition decides once, and a query either finds the commit or
// rules it out. Method: commits and queries in both orders, also from an earlier term.
func TestTheCoordinatorDecidesOnce(t *testing.T) {
	r := newTxnRig(t)
	session := r.openSession()
	ref := machine.PreparedRef{Group: 4, Index: 17}
	require.Equal(t, machine.StatusSuperseded, r.do(commit(session, 1, 2, []machine.PreparedRef{ref}, opPut("a", "1"))).Status)
	require.False(t, r.get("a").Found)
	done := r.do(commit(session, 1, 3, []machine.PreparedRef{ref}, opPut("a", "1")))
	require.Equal(t, machine.StatusOK, done.Status)
	require.Len(t, done.Ops, 2)
	again := r.do(commit(session, 1, 3, []machine.PreparedRef{{Group: 4, Index: 18}}, opPut("a", "1")))
	require.True(t, again.Duplicate)
	require.Equal(t, machine.TxnState{Decisions: 1}, r.m.Txns())
	other := r.do(queryDecision(session, 1, machine.PreparedRef{Group: 4, Index: 18}))
	require.Equal(t, machine.StatusAborted, other.Status, "it was committed, but with another prepared transaction")

	r.do(machine.Command{Kind: machine.CmdCloseSession, Session: session})
	require.Equal(t, done.Index, r.do(queryDecision(session, 1, ref)).ResultIndex, "it outlives the session")
	require.Equal(t, machine.StatusAborted, r.do(queryDecision(session, 1, machine.PreparedRef{Group: 4, Index: 18})).Status)
	ref.Decision = done.Index
	r.do(machine.Command{Kind: machine.CmdForget, Txn: &machine.TxnPart{Refs: []machine.PreparedRef{ref}}})
	require.False(t, r.m.Txns().Any())

	session = r.openSession()
	require.True(t, r.m.SeqUnused(session, 100))
	require.Equal(t, machine.StatusAborted, r.do(queryDecision(session, 100, ref)).Status, "also beyond the window")
	require.False(t, r.m.SeqUnused(session, 100))
	late := r.do(commit(session, 100, 3, []machine.PreparedRef{ref}, opPut("a", "2")))
	require.Equal(t, machine.StatusAborted, late.Status)
	require.Equal(t, "1", string(r.get("a").Value))
}

// Goal: a key that a transaction has locked expires afterwards, not meanwhile. Method: time passes
// while it is locked.
func TestLockedKeysExpireAfterwards(t *testing.T) {
	r := newTxnRig(t)
	r.do(apply(0, 0, kvop.Op{Kind: kvop.LeasedPut, Key: []byte("a"), Value: []byte("1"), TTL: 1}))
	p := r.do(prepare(1, 1, opGet("a")))
	advance := machine.Command{Kind: machine.CmdAdvanceLeaseTime, Seq: uint64(machine.MaxAdvance)}
	r.do(advance)
	r.do(advance)
	require.True(t, r.get("a").Found)
	require.True(t, r.m.Leases().Overdue)
	r.do(commitPrepared(p.Index))
	r.do(advance)
	require.False(t, r.get("a").Found)
	require.Equal(t, machine.LeaseState{}, r.m.Leases())
}

// randomTxnCommand draws a command, mostly one of a transaction, after n entries.
func randomTxnCommand(t *rapid.T, session uint64, n int) machine.Command {
	ops := func() (ops []kvop.Op) {
		for range rapid.IntRange(1, 3).Draw(t, "ops") {
			ops = append(ops, kvop.Op{
				Kind: rapid.SampledFrom([]kvop.Kind{kvop.Put, kvop.Delete, kvop.Get, kvop.Increment}).Draw(t, "kind"),
				Key:  []byte{byte('a' + rapid.IntRange(0, 4).Draw(t, "key"))}, Value: []byte("5"), Delta: 2,
			})
			drawExpiry(t, &ops[len(ops)-1])
		}
		return ops
	}
	seq, count := rapid.Uint64Range(1, 5).Draw(t, "seq"), rapid.Uint64Range(1, 3).Draw(t, "count")
	ref := machine.PreparedRef{Group: 4, Index: rapid.Uint64Range(1, 5).Draw(t, "ref"), Decision: rapid.Uint64Range(1, uint64(n)+1).Draw(t, "decision")}
	switch rapid.IntRange(0, 8).Draw(t, "command") {
	case 0, 1:
		return prepare(seq, count, ops()...)
	case 2, 3:
		return commitPrepared(uint64(rapid.IntRange(max(1, n-6), n+1).Draw(t, "index")))
	case 4:
		return abortUpTo(seq, count)
	case 5:
		return commit(session, seq, 3, []machine.PreparedRef{{Group: 4, Index: ref.Index}}, ops()...)
	case 6:
		return queryDecision(session, seq, ref)
	case 7:
		return machine.Command{Kind: machine.CmdForget, Txn: &machine.TxnPart{Refs: []machine.PreparedRef{ref}}}
	}
	return apply(session, seq+3, ops()...)
}

// Goal: MACH-8 for transactions, the state depends on the entries alone. Method: a machine that
// applies random entries one by one, one that is opened again before each, and one that applies all
// at once.
func TestTransactionsSurviveRestarts(t *testing.T) {
	property.Check(t, func(rt *rapid.T) {
		engine := openEngine(rt, vfs.NewMem(), 0)
		one := open(rt, engine, tinyLimits())
		opened := openEngine(rt, vfs.NewMem(), 0)
		var log []raft.Entry
		session := uint64(0)
		for n := range rapid.IntRange(5, 60).Draw(rt, "entries") {
			c := raise(feature.MaxLevel, 5)
			if n == 1 {
				c = machine.Command{Kind: machine.CmdOpenSession}
			} else if n > 1 {
				c = randomTxnCommand(rt, session, n)
			}
			e := raft.Entry{Index: uint64(n) + 1, Term: 3, Data: machine.AppendCommand(nil, &c)}
			log = append(log, e)
			a, err := one.Apply([]raft.Entry{e}, nil)
			require.NoError(rt, err)
			session = max(session, a[0].Session)
			again := open(rt, opened, tinyLimits())
			b, err := again.Apply([]raft.Entry{e}, nil)
			require.NoError(rt, err)
			require.Equal(rt, a[0].Status, b[0].Status)
			require.Equal(rt, one.Hash(), again.Hash(), "entry %d: %+v", n+1, c)
		}
		whole := openEngine(rt, vfs.NewMem(), 0)
		m := open(rt, whole, tinyLimits())
		_, err := m.Apply(log, nil)
		require.NoError(rt, err)
		require.Equal(rt, one.Hash(), m.Hash())
		require.Equal(rt, contents(rt, engine), contents(rt, whole))
		requireIntact(rt, whole)
	})
}

// Goal: MACH-30, a prepared put does not outlive a lease that ends before it commits, and the
// revocation reports that something is left until then.
func TestAPreparedPutPinsItsLease(t *testing.T) {
	r := newTxnRig(t)
	revoke := apply(0, 0, onLease(kvop.RevokeLease, "a", lease, 0))
	require.Equal(t, machine.StatusConditionFailed, r.do(prepare(1, 1, onLease(kvop.LeasedPut, "a", lease, 0))).Status)
	r.do(apply(0, 0, onLease(kvop.GrantLease, "a", lease, time.Hour)))
	require.Equal(t, machine.StatusInvalid, r.do(prepare(2, 1, onLease(kvop.RenewLease, "a", lease, 0))).Status)
	p := r.do(prepare(3, 1, onLease(kvop.LeasedPut, "a", lease, 0)))
	require.Equal(t, machine.StatusOK, p.Status)

	require.True(t, r.do(revoke).Ops[0].Found)
	r.reopen(tinyLimits())
	r.pass(time.Second)
	require.True(t, r.do(revoke).Ops[0].Found)
	r.do(commitPrepared(p.Index))
	require.True(t, r.do(revoke).Ops[0].Found)
	r.pass(time.Second)
	require.False(t, r.do(revoke).Ops[0].Found)
	require.False(t, r.get("a").Found)
	require.Equal(t, machine.LeaseState{}, r.m.Leases())
}
