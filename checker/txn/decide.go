package txn

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/holdfastdb/holdfast/checker/budget"
	"github.com/holdfastdb/holdfast/checker/history"
)

// analysis is a history with its reads resolved, and the facts that follow from them.
type analysis struct {
	*resolver
	facts *graph
}

// status says whether a history satisfies a level.
type status uint8

const (
	untried status = iota
	satisfied
	violated
	undecided
)

// decision is the result for one level.
type decision struct {
	status status
	// witness is the search that found an order which satisfies the level.
	witness *search
	// core lists the transactions that contradict each other, if it took the search to show the
	// violation.
	core []int32
	// reasons say why the level is undecided, and stopped why the search ended early.
	reasons []string
	stopped error
}

// decider decides the levels of one history, each at most once.
type decider struct {
	ctx     context.Context
	h       *history.History
	options Options
	// committed is the analysis for read committed and all stronger levels. uncommitted is built
	// on demand.
	committed, uncommitted *analysis
	decisions              [levels]decision
	// reached is the number of transactions that were reported as progress.
	reached int
}

// analyze resolves the reads of a problem and gathers its facts. It returns nil if ctx has ended.
func analyze(ctx context.Context, p *problem) *analysis {
	if ctx.Err() != nil {
		return nil
	}
	r := resolve(p)
	if ctx.Err() != nil {
		return nil
	}
	return &analysis{r, gather(r)}
}

func (d *decider) analysisFor(l level) *analysis {
	if l > readUncommitted {
		return d.committed
	}
	if d.uncommitted == nil && d.ctx.Err() == nil {
		p := newProblem(d.h, d.options, readUncommitted)
		dropUncommitted(p)
		d.uncommitted = analyze(d.ctx, p)
	}
	return d.uncommitted
}

func (d *decider) decide(l level) status {
	if d.decisions[l].status == untried {
		d.decisions[l] = d.search(l)
	}
	return d.decisions[l].status
}

func (d *decider) search(l level) decision {
	a := d.analysisFor(l)
	if a != nil && len(slices.Concat(a.findings[:l+1]...)) > 0 {
		return decision{status: violated}
	}
	if err := context.Cause(d.ctx); err != nil {
		return stopped(err)
	}
	var s *search
	var b *budget.Budget
	for _, t := range l.timings() {
		b = budget.New(d.ctx, d.options.MaxSteps, 0, d.options.Progress)
		if s = newSearch(a.resolver, a.facts, l, t, b); s != nil && s.run(d.reach) {
			return a.pass(s)
		}
		if err := context.Cause(d.ctx); err != nil {
			return stopped(err)
		}
	}
	switch {
	case s == nil:
		return decision{status: violated}
	case s.Refuted():
		return decision{status: violated, core: s.core()}
	}
	return stopped(b.Err())
}

// pass returns the decision for a search that has found an order.
func (a *analysis) pass(s *search) decision {
	var reasons []string
	for _, key := range slices.Sorted(maps.Keys(a.mixed)) {
		reasons = append(reasons, fmt.Sprintf("key %s is used both as a list and as a single value", quote(a.keys[key])))
	}
	for _, key := range slices.Compact(a.ambiguous) {
		reasons = append(reasons, fmt.Sprintf("committed and uncommitted transactions appended the same element to key %s", quote(a.keys[key])))
	}
	if len(reasons) > 0 {
		return decision{status: undecided, reasons: reasons}
	}
	return decision{status: satisfied, witness: s}
}

func stopped(err error) decision {
	return decision{status: undecided, stopped: err, reasons: []string{"no order of the transactions was found or ruled out: " + err.Error()}}
}

// reach reports the progress of the search that has come farthest.
func (d *decider) reach(txns int) {
	if txns > d.reached {
		d.options.Progress.Finish(txns - d.reached)
		d.reached = txns
	}
}

// settle decides the requested level. If its search is inconclusive, a stronger level that holds
// settles it too, and often narrows the search down enough.
func (d *decider) settle(requested level) status {
	for l := requested; l < levels; l++ {
		if a := d.decide(l); a == satisfied || a == violated && l == requested {
			return a
		}
	}
	return undecided
}

// descend decides the levels below one that does not hold. It returns the weakest level that is
// violated and the strongest level that is satisfied, or -1 for either if there is none.
func (d *decider) descend(from level) (weakestViolated, strongestSatisfied level) {
	weakestViolated = -1
	for l := from; l >= 0; l-- {
		switch d.decide(l) {
		case satisfied:
			return weakestViolated, l
		case violated:
			weakestViolated = l
		}
	}
	return weakestViolated, -1
}

// explain returns the findings for the levels from weakest to requested, all of which are violated.
// The first finding shows that the weakest level is violated.
func (d *decider) explain(weakest, requested level) []Finding {
	if weakest < strictSerializable {
		requested = min(requested, serializable) // real time is not to blame
	}
	var found []Finding
	if weakest == readUncommitted {
		found = d.anomalies(d.uncommitted, readUncommitted, readUncommitted)
	}
	if requested > readUncommitted {
		found = found[:min(len(found), 1)]
		for _, f := range d.anomalies(d.committed, weakest, requested) {
			if len(found) == 0 || !f.same(found[0]) {
				found = append(found, f)
			}
		}
	}
	if len(found) == 0 {
		// A result without findings would be taken for a pass.
		panic("txn: SER-8: a level is violated, but no finding shows that")
	}
	return found[:min(len(found), d.options.MaxFindings)]
}

// anomalies returns the findings of one analysis, those of weaker levels first.
func (d *decider) anomalies(a *analysis, weakest, strongest level) (found []Finding) {
	if core := d.decisions[weakest].core; core != nil && a == d.analysisFor(weakest) {
		found = append(found, d.refutation(a, weakest, core))
	}
	f := newFinder(d.ctx, a.facts)
	cycles := f.cycles(weakest, strongest, d.options.MaxFindings)
	for l := weakest; l <= strongest; l++ {
		found = append(found, a.findings[l]...)
		for _, c := range cycles {
			if c.level == l && !a.covers(found, c) {
				f.shorten(&c)
				found = append(found, a.cyclic(c))
			}
		}
	}
	return found
}

// covers reports whether a cycle only repeats a lost update or a non-repeatable read.
func (a *analysis) covers(found []Finding, c cycle) bool {
	return c.level >= snapshotIsolation && slices.ContainsFunc(found, func(f Finding) bool {
		return (f.Anomaly == LostUpdate || f.Anomaly == Internal) &&
			slices.ContainsFunc(c.hops, func(h hop) bool { return slices.Contains(f.Transactions, a.names(h.from)[0]) })
	})
}

// refutation explains why the search has found no order.
func (d *decider) refutation(a *analysis, l level, core []int32) Finding {
	if l > readCommitted && d.decisions[l-1].witness != nil {
		assumed := assume(a.facts, d.decisions[l-1].witness, core)
		if cycles := newFinder(d.ctx, assumed.graph).cycles(l, l, 1); len(cycles) > 0 {
			f := a.cyclic(cycles[0])
			assumed.complete(&f, cycles[0], core)
			return f
		}
	}
	return a.noOrder(core, l == strictSerializable && d.decisions[serializable].status == satisfied)
}
