package model

import (
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
)

// The states of the keys before and after the transaction of the correct run.
var (
	oldA = core.Pair{Key: a, Value: []byte("3"), Version: 3}
	newA = core.Pair{Key: a, Value: []byte("x"), Version: 6}
	newB = core.Pair{Key: b, Value: []byte("y"), Version: 2}
)

// lists returns a change that adds a list, which lasts from 3 ms before until 3 ms after a time.
func lists(at time.Duration, spec core.ListSpec, r core.Result) func(*scenario) {
	return func(s *scenario) {
		s.lists = append(s.lists, List{Span: Span{4, at - 3*ms, at + 3*ms}, Spec: spec, Result: r})
	}
}

func pairs(all ...core.Pair) core.Result { return core.Result{Pairs: all, Count: len(all)} }

func cut(all ...core.Pair) core.Result { return core.Result{Pairs: all, Count: len(all), More: true} }

// MODEL-8. The transaction of the correct run takes effect at 50 ms, and writes b at 60 ms.
func TestWrongListsAreRejected(t *testing.T) {
	all, count := core.ListSpec{}, core.ListSpec{CountOnly: true}
	withOwn := func(r core.Result, spec core.ListSpec) func(*scenario) {
		return func(s *scenario) {
			lists(55*ms, spec, r)(s)
			s.lists[0].Own = map[string][]byte{"a": nil, "c": []byte("z")}
		}
	}
	runFalsifications(t, []falsification{
		{"before", "", lists(50*ms, all, pairs(oldA))},
		{"after", "", lists(50*ms, all, pairs(newA, newB))},
		{"the log ends before the participant writes", "", func(s *scenario) {
			s.entry(2, 3).command = machine.Command{Kind: machine.CmdKeepAlive}
			s.events, s.scan = append(s.events[:3:3], s.events[4]), Scan{}
			lists(55*ms, all, pairs(newA, newB))(s)
		}},
		{"half of a transaction", "model/list/not-atomic", lists(50*ms, all, pairs(newA))},
		{"the other half", "model/list/not-atomic", lists(50*ms, all, pairs(oldA, newB))},
		{"decided write missing", "model/list/real-time", lists(55*ms, all, pairs(newA))},
		{"undecided write", "model/list/real-time", lists(45*ms, core.ListSpec{From: b}, pairs(newB))},
		{"key that was never written", "model/list/real-time", lists(45*ms, all, pairs(oldA, core.Pair{Key: []byte("c"), Version: 1}))},
		{"order", "model/list/malformed", lists(55*ms, core.ListSpec{Reverse: true}, pairs(newA, newB))},
		{"outside the range", "model/list/malformed", lists(55*ms, core.ListSpec{To: b}, pairs(newA, newB))},
		{"limit", "", lists(55*ms, core.ListSpec{Limit: 1, Reverse: true}, cut(newB))},
		{"limit exceeded", "model/list/malformed", lists(55*ms, core.ListSpec{MaxBytes: 2}, pairs(newA, newB))},
		{"cut short early", "model/list/malformed", lists(55*ms, core.ListSpec{Limit: 2}, cut(newA))},
		{"more without another key", "model/list/count", lists(50*ms, core.ListSpec{Limit: 1}, cut(oldA))},
		{"count", "", lists(50*ms, count, core.Result{Count: 2})},
		{"early count", "model/list/count", lists(45*ms, count, core.Result{Count: 2})},
		{"late count", "model/list/count", lists(55*ms, count, core.Result{Count: 1})},
		{"own writes", "", withOwn(pairs(newB, core.Pair{Key: []byte("c"), Value: []byte("z")}), all)},
		{"own delete ignored", "model/list/malformed", withOwn(cut(newA), core.ListSpec{Limit: 1})},
		{"count with own writes", "", withOwn(core.Result{Count: 2}, count)},
		{"phantom in a transaction", "model/txn/stale-read", func(s *scenario) {
			s.commit(3, 1, 45*ms, apply(1, put("c", "z")))
			s.txn.Lists = []List{{Result: pairs(oldA)}}
		}},
	})
}

// MODEL-4.
func TestWrongRangeChecksAreRejected(t *testing.T) {
	check := func(pairs ...core.Pair) kvop.Op {
		op := kvop.Op{Kind: kvop.CheckRange, Key: a, RangeArgs: &kvop.RangeArgs{}}
		for _, p := range pairs {
			op.RangeArgs.Expect.Add(p.Key, p.Version)
		}
		return op
	}
	executed := &Report{State: []machine.Pair{{Key: b, Value: []byte("y"), Version: 2}}}
	commit := func(s *scenario, index uint64, c machine.Command) {
		s.commit(2, index, time.Minute, c)
		s.entry(2, index).Report = executed
	}
	runFalsifications(t, []falsification{
		{"unchanged", "", func(s *scenario) { commit(s, 4, apply(1, check(newB))) }},
		{"phantom", "model/status", func(s *scenario) { commit(s, 4, apply(1, check())) }},
		{"prepared write ignored", "model/executed/locked", func(s *scenario) {
			e := s.entry(2, 3)
			e.command, e.Report = apply(1, check()), &Report{}
		}},
		{"range lock ignored", "model/executed/locked", func(s *scenario) {
			commit(s, 4, machine.Command{Kind: machine.CmdPrepare, Session: 9, Seq: 5, Ops: []kvop.Op{check(newB)}, Txn: &machine.TxnPart{Coordinator: 1}})
			commit(s, 5, apply(1, put("c", "z")))
		}},
	})
}

// MODEL-9.
func TestWrongRangeDeletesAreRejected(t *testing.T) {
	kept := []machine.Pair{{Key: b, Value: []byte("y"), Version: 2}}
	deletes := func(fewerThan uint64, status machine.Status, state []machine.Pair) func(*scenario) {
		return func(s *scenario) {
			s.commit(2, 4, time.Minute, machine.Command{Kind: machine.CmdRaiseLevel, Session: 1, Seq: 8})
			s.commit(2, 5, time.Minute, apply(1, kvop.Op{Kind: kvop.DeleteRange, Key: a, RangeArgs: &kvop.RangeArgs{FewerThan: fewerThan}}))
			s.entry(2, 5).Report = &Report{Result: machine.Result{Status: status}, State: state}
		}
	}
	withBytes := func(scanned int, change func(*scenario)) func(*scenario) {
		return func(s *scenario) {
			s.cfg.DeletedKeyBytes = 1
			s.cfg.DeleteScanBytes = scanned
			change(s)
		}
	}
	runFalsifications(t, []falsification{
		{"too many bytes", "", withBytes(1, deletes(2, machine.StatusConditionFailed, kept))},
		{"bytes ignored", "model/status", withBytes(1, deletes(2, machine.StatusOK, nil))},
		{"refused although the bytes fit", "model/status", withBytes(2, deletes(2, machine.StatusConditionFailed, kept))},
		{"above the limit", "", deletes(1, machine.StatusConditionFailed, kept)},
		{"limit ignored", "model/status", deletes(1, machine.StatusOK, nil)},
		{"key survives", "model/state", deletes(2, machine.StatusOK, kept)},
	})
}
