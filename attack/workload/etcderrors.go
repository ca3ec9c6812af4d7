package workload

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"

	"github.com/holdfastdb/holdfast/attack/internal/rpc"
	"github.com/holdfastdb/holdfast/checker/etcdmodel"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// This file has the requests that etcd must refuse, and the check of its error responses.

// sendInvalid sends a request that must fail in any state. Most are transactions that begin with a
// valid put, which must then have no effect either.
func (w *etcdWorkload) sendInvalid(ctx context.Context, s Session) {
	random := s.Rand()
	key := fmt.Sprint("written/", random.IntN(4))
	flaw, standsAlone := w.flaw(key, random)
	var request rpc.Request
	switch n := random.IntN(8); {
	case n == 0:
		request = &compaction{Revision: rpc.FutureRevision}
	case n < 3 && standsAlone:
		request = kvRequest{flaw}
	case n < 5:
		request = kvRequest{txnOf(w.uniquePut(key, 0), txnOf(flaw))}
	default:
		request = kvRequest{txnOf(w.uniquePut(key, 0), flaw)}
	}
	s.Spoil(ctx, etcdOp(request, true))
}

func txnOf(ops ...*etcdpb.RequestOp) *etcdpb.RequestOp {
	return &etcdpb.RequestOp{RequestTxn: &etcdpb.TxnRequest{Success: ops}}
}

// flaw returns an operation that makes a transaction fail which also puts a key, and whether it
// fails by itself too.
func (w *etcdWorkload) flaw(key string, random *rand.Rand) (_ *etcdpb.RequestOp, standsAlone bool) {
	rangeAt := func(revision int64) *etcdpb.RequestOp {
		return &etcdpb.RequestOp{RequestRange: &etcdpb.RangeRequest{Key: []byte(key), Revision: revision}}
	}
	var gone int64
	w.locked(func() { gone = w.surelyCompacted - 1 })
	switch n := random.IntN(5); {
	case n == 0:
		return w.uniquePut(key, 0), false
	case n == 1:
		return w.uniquePut("never written", rpc.MissingLease), true
	case n == 2:
		return &etcdpb.RequestOp{RequestPut: &etcdpb.PutRequest{Key: []byte("never written"), IgnoreValue: true}}, true
	case n == 3 && gone > 0:
		return rangeAt(gone), true
	}
	return rangeAt(rpc.FutureRevision), true
}

// knowledge is what the clients knew about the keyspace around one call.
type knowledge struct {
	// The call has found a revision from earliest to latest.
	earliest, latest int64
	// compacted is the highest compaction that was acknowledged before the call, and mayBeCompacted
	// the highest one that was requested before its return.
	compacted, mayBeCompacted int64
}

// checkErrors checks that each error about the keys has its cause, and that no read succeeds below
// a compaction. The model has executed all writes.
func checkErrors(r *Review, model *etcdmodel.Model) {
	known := newTimeline(r.run.Entries, model.Revision())
	reported := map[string]bool{}
	checked := 0
	for i := range r.run.Entries {
		e := &r.run.Entries[i]
		request, ok := e.Op.Custom.(kvRequest)
		if !ok {
			continue
		}
		var aspect, message string
		failure := rpc.FailureOf(e.Error)
		switch k := known.around(e); {
		case failure != etcdpb.Failure_SUCCESS && e.refused():
			checked++
			if !k.justifies(failure, request.RequestOp, model) {
				aspect = "history/wrong-error"
				message = fmt.Sprintf("a request failed with an error that no revision from %d to %d explains: %s", k.earliest, k.latest, printable(e.Error))
			}
		case e.Outcome == history.OK && request.RequestRange.GetRevision() > 0 && request.RequestRange.Revision < k.compacted:
			aspect = "range/compacted"
			message = fmt.Sprintf("a range at revision %d succeeded after the compaction of revision %d", request.RequestRange.Revision, k.compacted)
		}
		if aspect != "" && !reported[aspect] {
			reported[aspect] = true
			r.Add(Finding{Oracle: Etcd, Aspect: aspect, Message: message, Entries: []Entry{*e}})
		}
	}
	r.Case.Evidence.Add("etcd errors checked", int64(checked))
}

// justifies reports whether an operation may have failed in this way.
func (k knowledge) justifies(failure etcdpb.Failure, op *etcdpb.RequestOp, model *etcdmodel.Model) bool {
	switch failure {
	case etcdpb.Failure_DUPLICATE_KEY:
		return !etcdmodel.Valid(op)
	case etcdpb.Failure_LEASE_NOT_FOUND: // The check of the leases decides whether it ended too early.
		return anyPart(op, func(part *etcdpb.RequestOp) bool { return part.RequestPut.GetLease() != 0 })
	case etcdpb.Failure_FUTURE_REVISION:
		return anyPart(op, func(part *etcdpb.RequestOp) bool { return part.RequestRange.GetRevision() > k.earliest })
	case etcdpb.Failure_COMPACTED:
		return anyPart(op, func(part *etcdpb.RequestOp) bool {
			revision := part.RequestRange.GetRevision()
			return revision > 0 && revision < k.mayBeCompacted
		})
	}
	for revision := k.earliest; revision <= k.latest; revision++ {
		if then := model.At(revision); then == nil || then.Apply(&etcdpb.Command{Op: op}).Failure != etcdpb.Failure_SUCCESS {
			return true
		}
	}
	return k.earliest > k.latest // The check of the revisions reports that.
}

// anyPart reports whether an operation, or one that is nested in it, has a property.
func anyPart(op *etcdpb.RequestOp, has func(*etcdpb.RequestOp) bool) bool {
	return has(op) || slices.ContainsFunc(slices.Concat(op.RequestTxn.GetSuccess(), op.RequestTxn.GetFailure()),
		func(nested *etcdpb.RequestOp) bool { return anyPart(nested, has) })
}

// mark is a revision at an event number.
type mark struct{ event, revision int64 }

// timeline has the revisions that responses and compactions have shown, each list by event.
type timeline struct {
	// returned, compacted and requested have the highest revision up to each event, and called has the
	// lowest revision from each event on.
	returned, compacted, requested, called []mark
}

func newTimeline(entries []Entry, lastRevision int64) *timeline {
	t := &timeline{}
	for i := range entries {
		e := &entries[i]
		if response, ok := e.Result.Custom.(kvResponse); ok {
			t.returned = append(t.returned, mark{e.Return, response.revision()})
			t.called = append(t.called, mark{e.Call, response.revision()})
		}
		if c, ok := e.Op.Custom.(*compaction); ok && !e.Invalid {
			t.requested = append(t.requested, mark{e.Call, c.Revision})
			if e.Outcome == history.OK {
				t.compacted = append(t.compacted, mark{e.Return, c.Revision})
			}
		}
	}
	for _, marks := range [][]mark{t.returned, t.compacted, t.requested} {
		slices.SortFunc(marks, func(a, b mark) int { return cmp.Compare(a.event, b.event) })
		for i := 1; i < len(marks); i++ {
			marks[i].revision = max(marks[i].revision, marks[i-1].revision)
		}
	}
	// Beyond the last response, a write that nobody saw may have made one more revision.
	t.called = append(t.called, mark{math.MaxInt64, lastRevision + 1})
	for i := len(t.called) - 2; i >= 0; i-- {
		t.called[i].revision = min(t.called[i].revision, t.called[i+1].revision)
	}
	return t
}

func (t *timeline) around(e *Entry) knowledge {
	position := func(marks []mark, event int64) int {
		i, _ := slices.BinarySearchFunc(marks, event, func(m mark, event int64) int { return cmp.Compare(m.event, event) })
		return i
	}
	before := func(marks []mark, event int64) int64 {
		if i := position(marks, event); i > 0 {
			return marks[i-1].revision
		}
		return 0
	}
	return knowledge{
		earliest: before(t.returned, e.Call), latest: t.called[position(t.called, e.Return)].revision,
		compacted: before(t.compacted, e.Call), mayBeCompacted: before(t.requested, e.Return),
	}
}
