package model

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
)

const (
	ms      = time.Millisecond
	leaseID = kvop.LeaseBit | 1
)

// scenario is the input of a model, which a test can falsify before it is checked.
type scenario struct {
	cfg     Config
	entries []*entry
	calls   map[string]*recorded
	txn     Txn
	scan    Scan
	lists   []List
	events  []core.Event
}

type entry struct {
	Entry
	command machine.Command
}

type recorded struct {
	Span
	op      core.Op
	outcome core.Outcome
	result  core.Result
}

func (s *scenario) commit(partition, index uint64, at time.Duration, c machine.Command) {
	s.entries = append(s.entries, &entry{Entry{Entry: raft.Entry{Index: index, Term: 1}, Partition: partition, At: at}, c})
}

func (s *scenario) entry(partition, index uint64) *entry {
	for _, e := range s.entries {
		if e.Partition == partition && e.Index == index {
			return e
		}
	}
	panic("no such entry")
}

// call adds a call that lasts from 1 ms before until 1 ms after a time.
func (s *scenario) call(name string, at time.Duration, op core.Op, r core.Result) {
	s.calls[name] = &recorded{Span{1, at - ms, at + ms}, op, core.OK, r}
}

func apply(seq uint64, ops ...kvop.Op) machine.Command {
	return machine.Command{Kind: machine.CmdApply, Session: 9, Seq: seq, Ops: ops}
}

func put(key, value string) kvop.Op {
	return kvop.Op{Kind: kvop.Put, Key: []byte(key), Value: []byte(value)}
}

func found(value string, version uint64) core.ItemResult {
	return core.ItemResult{Found: true, Value: []byte(value), Version: version}
}

func single(partition, index uint64, r core.ItemResult) core.Result {
	return core.Result{Partition: partition, Index: index, ItemResult: r}
}

var a, b = []byte("a"), []byte("b")

// correct returns a correct run with key a in partition 1, and key b in partition 2.
func correct() *scenario {
	s := &scenario{cfg: Config{Keys: []string{"a", "b"}, ExactTimes: true, SweepBudget: 100}, calls: map[string]*recorded{}}
	s.commit(1, 1, 0, machine.Command{Kind: machine.CmdRaiseLevel, Session: 1, Seq: 7})
	s.commit(2, 1, 0, machine.Command{Kind: machine.CmdRaiseLevel, Session: 1, Seq: 7})

	s.commit(1, 2, 10*ms, apply(1, kvop.Op{Kind: kvop.LeasedPut, Key: a, Value: []byte("1"), TTL: time.Second}))
	s.call("put", 10*ms, core.Op{Kind: core.Put, Key: a, Value: []byte("1"), TTL: time.Second}, single(1, 2, core.ItemResult{Applied: true, Version: 2}))
	increment := apply(2, kvop.Op{Kind: kvop.Increment, Key: a, Delta: 2, Expiry: true})
	s.commit(1, 3, 20*ms, increment)
	s.commit(1, 4, 21*ms, increment) // a retry
	s.call("increment", 20*ms, core.Op{Kind: core.Increment, Key: a, Delta: 2, KeepTTL: true},
		single(1, 3, core.ItemResult{Applied: true, Version: 3, Value: []byte("3")}))
	s.call("ttl", 25*ms, core.Op{Kind: core.Get, Key: a, ReadTTL: true}, single(1, 4, found("3", 3)))
	s.calls["ttl"].result.TTL = time.Second
	s.commit(1, 5, 30*ms, apply(3, kvop.Op{Kind: kvop.Put, Key: a, Cond: kvop.CondAbsent}))
	s.call("condition", 30*ms, core.Op{Kind: core.PutIfAbsent, Key: a}, single(1, 5, found("3", 3)))
	s.calls["condition"].result.ConditionFailed = true

	// A transaction reads a, and writes both keys. It takes effect at 50 ms.
	attempt, keep := machine.Attempt{Term: 1, Count: 1}, kvop.Op{Kind: kvop.Put, Key: a, Value: []byte("x"), Expiry: true}
	s.commit(2, 2, 40*ms, machine.Command{
		Kind: machine.CmdPrepare, Session: 9, Seq: 4, Ops: []kvop.Op{put("b", "y")},
		Txn: &machine.TxnPart{Coordinator: 1, Attempt: attempt},
	})
	s.commit(1, 6, 50*ms, machine.Command{
		Kind: machine.CmdCommit, Session: 9, Seq: 4, Ops: []kvop.Op{keep},
		Txn: &machine.TxnPart{Attempt: attempt, Refs: []machine.PreparedRef{{Group: 2, Index: 2}}},
	})
	s.commit(2, 3, 60*ms, machine.Command{Kind: machine.CmdCommitPrepared, Txn: &machine.TxnPart{Index: 2}})
	s.txn = Txn{
		Span: Span{2, 35 * ms, 51 * ms}, Outcome: core.OK, Reads: []Read{{Key: "a", Value: []byte("3")}},
		Writes: []core.Item{{Kind: core.Put, Key: a, Value: []byte("x"), KeepTTL: true}, {Kind: core.Put, Key: b, Value: []byte("y")}},
	}
	s.call("both", 50*ms, core.Op{Kind: core.Batch, Items: []core.Item{{Kind: core.Get, Key: a}, {Kind: core.Get, Key: b}}},
		core.Result{Items: []core.ItemResult{found("x", 6), found("y", 2)}})
	s.scan = Scan{Span: Span{3, 70 * ms, 80 * ms}, Snapshot: true, Complete: true, Pages: []Page{
		{Partition: 1, Index: 6, Pairs: []core.Pair{{Key: a, Value: []byte("x"), Version: 6, TTL: time.Second}}},
		{Partition: 2, Index: 3, Pairs: []core.Pair{{Key: b, Value: []byte("y"), Version: 2}}},
	}}

	s.commit(1, 7, 1000*ms, machine.Command{Kind: machine.CmdAdvanceLeaseTime, Seq: uint64(time.Second)})
	s.commit(1, 8, 2000*ms, machine.Command{Kind: machine.CmdAdvanceLeaseTime, Seq: uint64(time.Second)})
	s.call("expired", 2100*ms, core.Op{Kind: core.Get, Key: a}, single(1, 8, core.ItemResult{}))
	s.events = []core.Event{
		{Kind: core.EventPut, Partition: 1, Key: a, Value: []byte("1"), Version: 2},
		{Kind: core.EventPut, Partition: 1, Key: a, Value: []byte("3"), Version: 3},
		{Kind: core.EventPut, Partition: 1, Key: a, Value: []byte("x"), Version: 6},
		{Kind: core.EventPut, Partition: 2, Key: b, Value: []byte("y"), Version: 2},
		{Kind: core.EventDelete, Partition: 1, Key: a, Version: 8},
	}
	return s
}

// check returns the fingerprint of the violation, "lagging" if the watch lags, or "".
func (s *scenario) check() string {
	m := New(s.cfg)
	for _, e := range s.entries {
		e.Data = machine.AppendCommand(nil, &e.command)
		m.Apply(&e.Entry)
	}
	for _, c := range s.calls {
		m.Record(c.Span, &c.op, c.outcome, &c.result)
	}
	m.RecordTxn(s.txn)
	m.RecordScan(s.scan)
	for _, l := range s.lists {
		m.RecordList(l)
	}
	w := m.Watch(core.WatchSpec{}, 0)
	w.Record(ms, nil, true)
	w.Record(3*time.Second, s.events, true)
	if v := m.Check(); v != nil {
		return v.Fingerprint
	}
	if w.Lagging() != "" {
		return "lagging"
	}
	return ""
}

type falsification struct {
	name, want string
	change     func(*scenario)
}

func runFalsifications(t *testing.T, all []falsification) {
	for _, f := range all {
		t.Run(f.name, func(t *testing.T) {
			s := correct()
			f.change(s)
			require.Equal(t, f.want, s.check())
		})
	}
}

func TestACorrectRunPasses(t *testing.T) {
	require.Empty(t, correct().check())

	s := correct()
	s.cfg.ExactTimes = false
	for _, e := range s.entries {
		e.At = time.Hour
	}
	require.Empty(t, s.check(), "the commits may become known at any later time")
}

// MODEL-1, MODEL-2.
func TestWrongWritesAreRejected(t *testing.T) {
	runFalsifications(t, []falsification{
		{"sum", "model/result", func(s *scenario) { s.calls["increment"].result.Value = []byte("5") }},
		{"version", "model/result", func(s *scenario) { s.calls["put"].result.Version = 1 }},
		{"retry executed", "model/not-executed", func(s *scenario) { s.calls["increment"].result.Index = 4 }},
		{"other operation", "model/not-executed", func(s *scenario) { s.calls["put"].op.TTL = time.Minute }},
		{"not committed", "model/not-committed", func(s *scenario) { s.calls["put"].result.Index = 9 }},
		{"response before commit", "model/real-time/write", func(s *scenario) { s.calls["put"].End = 9 * ms }},
		{"condition held", "model/condition", func(s *scenario) { s.calls["condition"].result.ConditionFailed = false }},
		{"value of failed condition", "model/condition", func(s *scenario) { s.calls["condition"].result.Value = []byte("1") }},
		{"failed", "model/failed-but-applied", func(s *scenario) { s.calls["increment"].outcome = core.Failed }},
		{"unknown", "", func(s *scenario) { s.calls["increment"].outcome = core.Unknown }},
		{"never called", "model/unrequested", func(s *scenario) { delete(s.calls, "increment") }},
		{"twice", "model/applied-twice", func(s *scenario) {
			s.calls["delete"] = &recorded{op: core.Op{Kind: core.Delete, Key: a}, outcome: core.Unknown}
			s.commit(1, 9, time.Minute, apply(5, kvop.Op{Kind: kvop.Delete, Key: a}))
			s.commit(1, 10, time.Minute, apply(6, kvop.Op{Kind: kvop.Delete, Key: a}))
		}},
		{"order of calls without commit times", "model/real-time/write", func(s *scenario) {
			s.cfg.ExactTimes, s.calls["put"].Span = false, Span{1, 22 * ms, 23 * ms}
		}},
		{"duplicate executed", "model/executed/duplicate", func(s *scenario) { s.entry(1, 4).Report = &Report{} }},
		{"level too low", "model/executed/level", func(s *scenario) { s.entry(1, 1).command.Seq, s.entry(1, 3).Report = 5, &Report{} }},
		{"status", "model/status", func(s *scenario) { s.entry(1, 5).Report = &Report{} }},
		{"lost key", "model/state", func(s *scenario) { s.entry(1, 2).Report = &Report{} }},
	})
}

// MODEL-3.
func TestWrongReadsAreRejected(t *testing.T) {
	old := func(s *scenario) {
		s.calls["ttl"].op.ReadTTL, s.calls["ttl"].result = false, single(1, 2, found("1", 2))
	}
	runFalsifications(t, []falsification{
		{"value", "model/read", func(s *scenario) { s.calls["ttl"].result.Value = []byte("1") }},
		{"lost TTL", "model/read", func(s *scenario) { s.calls["ttl"].result.TTL = 0 }},
		{"old", "model/real-time/read", old},
		{"old but stale", "", func(s *scenario) { old(s); s.calls["ttl"].op.Stale = true }},
		{"before the commit of a decided transaction", "model/real-time/read", func(s *scenario) {
			s.call("locked", 55*ms, core.Op{Kind: core.Get, Key: b}, single(2, 2, core.ItemResult{}))
		}},
		{"never together", "model/not-atomic", func(s *scenario) {
			s.calls["both"].Begin, s.calls["both"].result.Items[0] = 0, found("1", 2)
		}},
		{"half of a transaction", "model/not-atomic", func(s *scenario) { s.calls["both"].result.Items[0] = found("3", 3) }},
		{"snapshot without a key", "model/snapshot/pairs", func(s *scenario) { s.scan.Pages[1].Pairs = nil }},
		{"snapshot without a TTL", "model/snapshot/ttl", func(s *scenario) { s.scan.Pages[0].Pairs[0].TTL = 0 }},
		{"snapshot of two times", "model/snapshot/not-atomic", func(s *scenario) {
			s.scan.Begin, s.scan.Pages[0] = 0, Page{Partition: 1, Index: 1}
		}},
		{"scan skips a partition", "model/scan", func(s *scenario) { s.scan.Snapshot, s.scan.Pages = false, s.scan.Pages[:1] }},
	})
}

// MODEL-4.
func TestWrongTransactionsAreRejected(t *testing.T) {
	runFalsifications(t, []falsification{
		{"participant aborts", "model/atomicity/aborted", func(s *scenario) { s.entry(2, 3).command.Kind = machine.CmdAbortPrepared }},
		{"decision of an old term", "model/atomicity/undecided", func(s *scenario) { s.entry(1, 6).Term = 2 }},
		{"part of another transaction", "model/atomicity/unprepared", func(s *scenario) { s.entry(2, 2).command.Seq = 3 }},
		{"lock ignored", "model/executed/locked", func(s *scenario) {
			e := s.entry(2, 3)
			e.command, e.Report = apply(1, put("b", "z")), &Report{}
		}},
		{"outdated read", "model/txn/stale-read", func(s *scenario) { s.txn.Reads[0].Value = []byte("1") }},
		{"lost write", "model/txn/not-executed", func(s *scenario) { s.txn.Writes[1].Value = []byte("z") }},
		{"overwritten writes", "", func(s *scenario) {
			s.txn.Writes = append([]core.Item{{Kind: core.Put, Key: b, TTL: time.Hour}, {Kind: core.Increment, Key: b}}, s.txn.Writes...)
		}},
		{"buffered TTL lost", "model/txn/not-executed", func(s *scenario) {
			s.txn.Writes = append([]core.Item{{Kind: core.Put, Key: a, TTL: time.Hour}}, s.txn.Writes...)
		}},
		{"own write not read back", "model/txn/own-write", func(s *scenario) {
			s.txn.ReadBacks = []ReadBack{{Value: []byte("3"), ValueKnown: true}}
		}},
		{"reported as failed", "model/failed-but-applied", func(s *scenario) { s.txn.Outcome = core.Failed }},
		{"aborted on inconsistent reads", "model/txn/not-atomic", func(s *scenario) {
			s.txn = Txn{Span: Span{2, 0, time.Second}, Aborted: true, Reads: []Read{{Key: "a", Value: []byte("1")}, {Key: "b", Value: []byte("y")}}}
		}},
	})
}

// MODEL-5.
func TestWrongExpiriesAreRejected(t *testing.T) {
	kept := &Report{State: []machine.Pair{{Key: a, Value: []byte("x"), Version: 6}}}
	runFalsifications(t, []falsification{
		{"early in lease time", "model/expiry/early", func(s *scenario) { s.entry(1, 7).Report = &Report{} }},
		{"early in real time", "model/expiry/early", func(s *scenario) { s.entry(1, 7).At, s.entry(1, 8).At = 100*ms, 900*ms }},
		{"late", "model/expiry/late", func(s *scenario) { s.entry(1, 8).Report = kept }},
		{"later than the budget explains", "model/expiry/late", func(s *scenario) {
			s.commit(1, 9, time.Minute, machine.Command{Kind: machine.CmdAdvanceLeaseTime, Seq: 1})
			s.cfg.SweepBudget, s.entry(1, 8).Report, s.entry(1, 9).Report = 2, kept, kept
		}},
		{"permanent", "model/expiry/permanent", func(s *scenario) {
			s.commit(2, 4, time.Minute, machine.Command{Kind: machine.CmdAdvanceLeaseTime, Seq: 1})
			s.entry(2, 4).Report = &Report{}
		}},
		{"survives its lease", "model/expiry/late", func(s *scenario) {
			s.commit(2, 4, time.Minute, apply(1,
				kvop.Op{Kind: kvop.GrantLease, Key: b, Lease: leaseID, TTL: time.Hour}, kvop.Op{Kind: kvop.LeasedPut, Key: b, Lease: leaseID}))
			s.commit(2, 5, time.Minute, apply(2, kvop.Op{Kind: kvop.RevokeLease, Key: b, Lease: leaseID}))
			s.commit(2, 6, time.Minute, machine.Command{Kind: machine.CmdAdvanceLeaseTime, Seq: 1})
			s.entry(2, 6).Report = &Report{State: []machine.Pair{{Key: b, Version: 4}}}
		}},
	})
}

// MODEL-6.
func TestWrongWatchEventsAreRejected(t *testing.T) {
	reset, synced := core.Event{Kind: core.EventReset, Partition: 1}, core.Event{Kind: core.EventSynced, Partition: 1}
	events := func(pick func(e []core.Event) []core.Event) func(*scenario) {
		return func(s *scenario) { s.events = pick(s.events) }
	}
	runFalsifications(t, []falsification{
		{"first missing", "model/watch/event", events(func(e []core.Event) []core.Event { return e[1:] })},
		{"gap", "model/watch/event", events(func(e []core.Event) []core.Event { return []core.Event{e[0], e[2]} })},
		{"repeated", "model/watch/event", events(func(e []core.Event) []core.Event { return append(e, e[4]) })},
		{"last missing", "lagging", events(func(e []core.Event) []core.Event { return e[:4] })},
		{"value", "model/watch/event", func(s *scenario) { s.events[1].Value = []byte("2") }},
		{"partition", "model/watch/key", func(s *scenario) { s.events[3].Partition = 1 }},
		{"reset", "", events(func(e []core.Event) []core.Event { return []core.Event{e[0], reset, e[2], synced, e[3], e[4]} })},
		{"reset goes back", "model/watch/event", events(func(e []core.Event) []core.Event { return []core.Event{e[0], e[1], reset, e[0], synced} })},
		{"reset omits a key", "model/watch/event", events(func(e []core.Event) []core.Event { return []core.Event{e[0], reset, synced, e[1]} })},
	})
}
