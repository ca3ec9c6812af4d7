package workload

import (
	"fmt"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/report"
	"github.com/holdfastdb/holdfast/internal/plural"
)

// This file checks the requests that a server must refuse, and those that it must not (LOAD-7).

// Unanswered is the rule for an invalid request that has no definite response.
const Unanswered = "the request was invalid on purpose"

const oracleRefusal = "refusal"

const pastInvalidWrites = "To look past this, give the workload `invalid-writes: false`."

// refused reports whether a server has answered an operation with a definite error.
func (e *Entry) refused() bool {
	return e.Outcome == history.Failed && e.Rule != driver.NotSent && e.Rule != Unanswered
}

// checkRefusals reports an invalid request that was accepted, and says how many were refused.
// others counts the workload's valid requests that had to be refused, and were. The workload's own
// check finds any effect of these requests, since they count as failed.
func (r *Review) checkRefusals(others int) {
	var accepted []Entry
	refusals := others
	for i := range r.run.Entries {
		switch e := &r.run.Entries[i]; {
		case !e.Invalid:
		case e.Outcome == history.OK:
			accepted = append(accepted, *e)
		case e.refused():
			refusals++
		}
	}
	if len(accepted) > 0 {
		r.Add(Finding{
			Oracle: oracleRefusal, Aspect: "accepted", Entries: accepted[:1], stale: true,
			Message: "the server accepted " + plural.Of(len(accepted), "request") + " that it had to refuse",
			Details: []string{pastInvalidWrites},
		})
	}
	r.Case.Evidence.Add("operations.refused as required", int64(refusals))
	text := plural.Of(refusals, "request") + " had to be refused, and the check looked for their effects"
	if refusals == 0 && len(accepted) == 0 {
		text = "none was tested; that needs `invalid-writes`, and a driver that can send them (see the driver reference)"
	}
	r.facts = append(r.facts, report.Fact{Name: "refusals", Value: text})
}

// checkImpossibleCAS reports a cas that was applied although nobody has written the value that it
// expects. It returns the number of those that were refused.
func checkImpossibleCAS(r *Review) (refused int) {
	written := map[string]bool{}
	for i := range r.run.Entries {
		written[r.run.Entries[i].Op.Value] = true
	}
	reported := false
	for i := range r.run.Entries {
		switch e := &r.run.Entries[i]; {
		case e.Op.Kind != driver.CAS || e.Outcome != history.OK || written[e.Op.From]:
		case !e.Result.Applied:
			refused++
		case !reported:
			reported = true
			r.Add(Finding{
				Oracle: oracleRefusal, Aspect: "accepted", Entries: []Entry{*e}, stale: true,
				Message: fmt.Sprintf("a cas of %s was applied, although no client has written the value %s that it expects", e.Op.Key, show(e.Op.From)),
			})
		}
	}
	return refused
}

// quietKey follows the operations on one register, in the order of their calls.
type quietKey struct {
	// busyUntil is the latest return of an operation so far, and writtenUntil that of a write.
	busyUntil, writtenUntil int64
	// current is the write whose value the register must have after writtenUntil, or nil.
	current *Entry
	// suspect is a refusal of a cas from that value, unless the next operation overlaps it.
	suspect *Finding
}

// checkNeedlessRefusal reports a cas that was refused although the register had its value. Some
// stores also refuse under contention, so only a cas that overlaps no other operation counts.
func checkNeedlessRefusal(r *Review) {
	keys := map[string]*quietKey{}
	for i := range r.run.Entries {
		e := &r.run.Entries[i]
		if keys[e.Op.Key] == nil {
			keys[e.Op.Key] = &quietKey{}
		}
		k := keys[e.Op.Key]
		if k.suspect != nil && e.Call > k.busyUntil {
			r.Add(*k.suspect)
			return
		}
		k.follow(e)
	}
}

func (k *quietKey) follow(e *Entry) {
	k.suspect = nil
	refusedCAS := e.Op.Kind == driver.CAS && e.Outcome == history.OK && !e.Result.Applied
	switch {
	case refusedCAS && k.current != nil && k.current.Op.Value == e.Op.From && e.Call > k.busyUntil:
		k.suspect = &Finding{
			Oracle: oracleRefusal, Aspect: "needless", Entries: []Entry{*k.current, *e},
			Message: fmt.Sprintf("a cas of %s was refused, although the register had the value %s and no other operation on it was in progress", e.Op.Key, e.Op.From),
			Details: []string{"If the store may refuse a cas for other reasons, the client must report those as errors."},
		}
	case refusedCAS, e.Outcome == history.Failed:
	case !IsWrite(&e.Op) && e.Outcome == history.Unknown:
		return // It has no return, but cannot change the register later.
	case IsWrite(&e.Op):
		k.current = nil
		if e.Outcome == history.OK && e.Call > k.writtenUntil {
			k.current = e
		}
		k.writtenUntil = max(k.writtenUntil, e.Return)
	}
	k.busyUntil = max(k.busyUntil, e.Return)
}
