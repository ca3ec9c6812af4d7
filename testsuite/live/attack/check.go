package attack

import (
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/verdict"
	realclients "github.com/holdfastdb/holdfast/testsuite/clients"
	"github.com/holdfastdb/holdfast/testsuite/live/target"
	"github.com/holdfastdb/holdfast/testsuite/scenario"
)

// Names of counters in the evidence.
const (
	counterFinal = realclients.CounterFinal
	counterUnder = realclients.CounterUnderFault
)

func (r *Run) header() history.Header {
	return history.Header{Source: "live " + r.Store.Name(), Clock: "wall", Seed: r.Plan.Seed}
}

// check adds what the store and the nemesis have seen to the record.
func (r *Run) check(rec *scenario.Record, n *nemesis) {
	if o, ok := r.Store.(target.Observer); ok {
		rec.Add(new(o.Observed()))
	}
	all := verdict.Case{Evidence: *n.Evidence()}
	for _, id := range r.Store.Died() {
		all.Violations = append(all.Violations, *verdict.Violationf("process", "died",
			"node %d ended by itself; the end of its log:\n%s", id, target.Tail(r.Store.Log(id))).On(0, id))
	}
	for _, err := range n.Errors() {
		all.Undecided = append(all.Undecided, err.Error())
	}
	effects := r.Store.Net().Effects()
	all.Evidence.Add("bytes held by stalled links", effects.Held)
	all.Evidence.Add("bytes that came late", effects.Late)
	all.Evidence.Add("connections reset or refused", effects.Reset+effects.Refused)
	rec.Add(&all)
	rec.Require(counterFinal, "what was lost shows in the final reads")
}
