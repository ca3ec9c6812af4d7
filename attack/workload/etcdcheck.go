package workload

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/checker/etcdcheck"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/internal/plural"
)

// Check takes linear time, so it needs no timeout.
func (w *etcdWorkload) Check(_ context.Context, run *Run) *Checked {
	r := NewReview(run)
	r.requireWritesAndFinalReads()
	const promise = "against etcd's guarantees: one order of revisions, linearizable reads, errors that have their cause, watches without gaps or repetitions, and leases that last while they are renewed."
	if w.start == nil {
		return r.Checked("No read succeeded, so nothing was checked " + promise)
	}
	r.checkRefusals(0)
	checkRevisions(r)
	result := etcdcheck.Check(w.history(run))
	for _, f := range result.Findings {
		var ids []history.OpID
		for _, id := range f.IDs {
			ids = append(ids, history.OpID(id))
		}
		for i := range run.Entries { // A compaction at a missed revision is the first suspect.
			if c, compacts := run.Entries[i].Op.Custom.(*compaction); compacts && c.Revision == f.Missed {
				ids = append(ids, history.OpID(run.Entries[i].ID))
			}
		}
		// Watches and leases go wrong without any help from a torn file.
		r.Add(Finding{Oracle: Etcd, Aspect: f.Aspect, Message: fmt.Sprintf("%.1500s", f.Message), Entries: r.entries(ids), stale: !strings.HasPrefix(f.Aspect, "history/")})
	}
	checkErrors(r, result.Model)
	if result.Unchecked > 0 && len(r.findings) == 0 {
		r.Undecided("no watch has received revision %d, so %s could not be checked", result.Model.Revision()+1, plural.Of(result.Unchecked, "response"))
	}
	r.Require("etcd events checked", result.Events, 1, "the watches must receive something")
	r.Case.Evidence.Add("etcd ranges checked", int64(result.Ranges))
	r.Case.Evidence.Add("etcd leases expired", int64(result.Expiries))
	r.Case.Evidence.Add("etcd writes that were applied without a response", int64(result.WritesWithoutResponse))
	return r.Checked(fmt.Sprintf("Checked %s and %s %s", plural.Of(len(run.Entries), "operation"), plural.Of(result.Events, "event"), promise))
}

func (w *etcdWorkload) history(run *Run) *etcdcheck.History {
	h := &etcdcheck.History{Start: w.start, Compacted: w.compacted}
	for i := range run.Entries {
		e := &run.Entries[i]
		// An invalid request that was accepted has been reported, and has no response.
		if request, ok := e.Op.Custom.(kvRequest); ok && !(e.Invalid && e.Outcome == history.OK) {
			response, _ := e.Result.Custom.(kvResponse)
			h.Calls = append(h.Calls, etcdcheck.Call{ID: e.ID, Op: request.RequestOp, Outcome: e.Outcome, Response: response.ResponseOp})
		}
	}
	for _, node := range slices.Sorted(maps.Keys(w.keepers)) {
		for _, watch := range w.keepers[node].watches {
			h.Watches = append(h.Watches, *watch)
		}
		for _, lease := range w.keepers[node].leases {
			h.Leases = append(h.Leases, *lease)
		}
	}
	return h
}

// checkRevisions checks the order in real time: a response has at least the highest revision that
// any response had before its call, and a write has a higher one.
func checkRevisions(r *Review) {
	var calls []*Entry
	for i := range r.run.Entries {
		if _, answered := r.run.Entries[i].Result.Custom.(kvResponse); answered {
			calls = append(calls, &r.run.Entries[i])
		}
	}
	revision := func(e *Entry) int64 { return e.Result.Custom.(kvResponse).revision() }
	returns := slices.SortedFunc(slices.Values(calls), func(a, b *Entry) int { return cmp.Compare(a.Return, b.Return) })
	var highest *Entry
	reported := map[string]bool{}
	for _, e := range calls {
		for ; returns[0].Return < e.Call; returns = returns[1:] {
			if highest == nil || revision(returns[0]) > revision(highest) {
				highest = returns[0]
			}
		}
		aspect, wrong := "revision/stale-read", highest != nil && revision(e) < revision(highest)
		if e.Op.Writes {
			aspect, wrong = "revision/went-back", highest != nil && revision(e) <= revision(highest)
		}
		if wrong && !reported[aspect] {
			reported[aspect] = true
			message := fmt.Sprintf("node %d responded with revision %d, after node %d had responded with revision %d", e.Node, revision(e), highest.Node, revision(highest))
			r.Add(Finding{Oracle: Etcd, Aspect: aspect, Message: message, Entries: []Entry{*highest, *e}})
		}
	}
}
