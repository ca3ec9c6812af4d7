package zone

import (
	"slices"

	"github.com/holdfastdb/holdfast/checker/budget"
	"github.com/holdfastdb/holdfast/checker/history"
)

// Answer is how a check ended.
type Answer uint8

// The three answers. The zero value claims nothing.
const (
	// Undecided: this package does not decide the history.
	Undecided Answer = iota
	// Accept: Result.Order is a linear order, and was verified to be one.
	Accept
	// Reject: there is no linear order.
	Reject
)

// String is the answer in a word.
func (a Answer) String() string {
	switch a {
	case Accept:
		return "accept"
	case Reject:
		return "reject"
	}
	return "undecided"
}

// Rules by which a history is rejected, for tests and statistics.
const (
	RuleOrigin      = "origin"       // a value or version that no write can have given
	RuleFuture      = "future"       // seen before its write was called
	RuleVersions    = "versions"     // two versions for one write
	RuleSameVersion = "same-version" // one version for two writes
	RuleRefusal     = "refusal"      // no write although the condition held
	RuleSuccessors  = "successors"   // two compare-and-sets replaced one write
	RuleCycle       = "cycle"        // compare-and-sets that each need the other first
	RuleBlock       = "block"        // real time against a chain of compare-and-sets
	RuleVersionGap  = "version-gap"  // versions against a chain of compare-and-sets
	RuleZones       = "zones"        // two zones that each must come first
	RuleAbsence     = "absence"      // the key was absent inside a zone
	RuleEmpty       = "empty"        // something was deleted before anything was written
	RuleNoErasure   = "no-erasure"   // absence after a write, without any delete
	RuleSearch      = "search"       // all orders that matter were tried
)

// Result is the answer for one key.
type Result struct {
	Answer Answer
	// Order is the linear order of an accepted history: indexes of the operations that took effect,
	// in the order in which they did. Operations of unknown outcome that are not in it did not take
	// effect.
	Order []int
	// Set holds the ascending indexes of two or a few operations that contradict each other in a
	// rejected history. After RuleSearch these operations have no linear order by themselves, and
	// the other operations cannot explain them. Unless minimizing the set took too long, none of
	// their responses can be dropped.
	Set []int
	// Rule is the rule by which the history was rejected.
	Rule string
	// Reason explains why the history was rejected or not decided.
	Reason string
}

func undecided(reason string) *Result { return &Result{Reason: reason} }

// stopped is the result of a check whose limits are exhausted.
func (r *register) stopped() *Result { return undecided(r.limits.Err().Error()) }

// Check checks the operations of one key, which must be in the order of their calls. Only events up
// to the horizon, an event number, are considered: later calls are left out, and later returns are
// treated as unknown outcomes. history.Never checks everything. Memory and time are about
// proportional to len(ops).
//
// The work is charged to limits. If they are exhausted before there is an answer, the result is
// Undecided. If they are exhausted later, the answer stands, but Result.Set need not be small.
func Check(ops []*history.Operation, horizon int64, limits *budget.Budget) Result {
	j, d := attempt(ops, horizon, limits)
	if j.Answer == Reject && j.Rule == RuleSearch {
		return d.minimal(j)
	}
	return j
}

// Decide is like Check, but does not minimize the set, so after RuleSearch, Result.Set need not be
// small.
func Decide(ops []*history.Operation, horizon int64, limits *budget.Budget) Result {
	j, _ := attempt(ops, horizon, limits)
	return j
}

// attempt implements Decide. After RuleSearch it also returns the reduction that can minimize the
// set.
func attempt(ops []*history.Operation, horizon int64, limits *budget.Budget) (Result, *reduction) {
	j, s := decide(ops, horizon, false, limits)
	switch {
	case j.Answer == Reject && j.Rule == RuleSearch:
		return j, newReduction(ops, horizon, limits)
	case s == nil || s.answer != Undecided || limits.Err() != nil:
		return j, nil
	}
	d := newReduction(ops, horizon, limits)
	if near := d.around(int(s.items[s.byReturn[s.farthest]].at)); near.Answer == Reject {
		return near, d
	}
	return j, nil
}

// decide applies the rules and then searches for an order. If refute is set, it skips the
// heuristics and starts with the exhaustive search. It also returns the search, if one was run.
func decide(ops []*history.Operation, horizon int64, refute bool, limits *budget.Budget) (Result, *search) {
	r := &register{ops: ops, limits: limits}
	for _, pass := range []func() *Result{
		func() *Result { return r.admit(horizon) }, r.resolve, r.chain, r.measure,
		r.sortVersions, r.compareZones, r.compareAbsence,
	} {
		if !limits.Spend(int64(len(ops))) {
			return *r.stopped(), nil
		}
		if j := pass(); j != nil {
			return *j, nil
		}
	}
	if len(r.items) == 0 {
		return Result{Answer: Accept}, nil
	}
	s := newSearch(r)
	if refute {
		s.refute()
	} else {
		s.run()
	}
	return r.conclude(s, horizon), s
}

// conclude turns the outcome of the search into a result. An order is verified by code that is
// independent of the search (ZONE-1).
func (r *register) conclude(s *search, horizon int64) Result {
	switch {
	case s.answer == Accept:
		order := make([]int, len(s.order))
		for i, it := range s.order {
			order[i] = int(r.items[it].at)
		}
		if err := Verify(r.ops, order, horizon); err != nil {
			return *undecided("the order that was found is not a linear order: " + err.Error())
		}
		return Result{Answer: Accept, Order: order}
	case s.answer == Undecided && r.limits.Err() != nil:
		return *r.stopped()
	case s.answer == Undecided:
		return *undecided("the search for an order hit its bound")
	}
	all := make([]int, len(r.items))
	for i := range r.items {
		all[i] = int(r.items[i].at)
	}
	return Result{Answer: Reject, Rule: RuleSearch, Set: all, Reason: "no order of the writes and deletes agrees with all responses"}
}

// reject returns a rejection that names the contradicting items. It adds the writes whose values
// they saw, since these are part of the contradiction.
func (r *register) reject(rule, reason string, items ...int32) *Result {
	j := &Result{Answer: Reject, Rule: rule, Reason: reason}
	for _, it := range items {
		if it < 0 {
			continue
		}
		j.Set = append(j.Set, int(r.items[it].at))
		if c := r.items[it].cluster; c >= 0 {
			j.Set = append(j.Set, int(r.items[r.clusters[c].writer].at))
		}
	}
	slices.Sort(j.Set)
	j.Set = slices.Compact(j.Set)
	return j
}
