package attack

import (
	"context"
	"sync"

	"github.com/holdfastdb/holdfast/checker/history"
	realclients "github.com/holdfastdb/holdfast/testsuite/clients"
	"github.com/holdfastdb/holdfast/testsuite/live"
	"github.com/holdfastdb/holdfast/testsuite/live/target"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// Names of counters in the evidence.
const (
	counterSeveral = realclients.CounterMultiKey
	counterScans   = realclients.CounterScans
)

// play performs an operation of the plan and returns how many operations of the history it
// acknowledged. Each key is one, and for a scan each key of the plan.
func (c *clients) play(ctx context.Context, a *live.Actor, op *plan.Operation) (acknowledged int64) {
	how := target.How{NoSession: op.NoSession, Follower: op.Follower}
	ins := c.inputs(a, op)
	several, can := a.Client.(target.Several)
	answers := make([]target.Answer, len(ins))
	switch {
	case can && op.Scan > 0:
		c.scans.Add(1)
		answers = a.Record(ins, func() []target.Answer { return scanned(ctx, several, ins, op.Scan, how) })
	case can && len(ins) > 1:
		c.many.Add(1)
		answers = a.Record(ins, func() []target.Answer { return several.DoSeveral(ctx, ins, how) })
	default:
		var each sync.WaitGroup
		for i, in := range ins {
			each.Go(func() { answers[i] = a.Do(ctx, in, how) })
		}
		each.Wait()
	}
	for _, answer := range answers {
		if answer.Outcome == history.OK {
			acknowledged++
		}
	}
	return acknowledged
}

// inputs are the operations of the history, one for each key.
func (c *clients) inputs(a *live.Actor, op *plan.Operation) (ins []history.Input) {
	if op.Scan > 0 {
		for _, key := range c.keys {
			ins = append(ins, history.Input{Kind: history.Get, Key: key})
		}
		return ins
	}
	ins = append(ins, op.Input(a.Seen(op.Key)))
	for _, item := range op.Also {
		ins = append(ins, history.Input{Kind: item.Kind, Key: item.Key, Value: item.Value, Stale: op.Stale})
	}
	return ins
}

// scanned is the result of a scan for each key; a missing key does not exist.
func scanned(ctx context.Context, client target.Several, ins []history.Input, page int, how target.How) []target.Answer {
	found, outcome, why := client.Scan(ctx, page, how)
	out := make([]target.Answer, len(ins))
	for i := range ins {
		out[i] = target.Answer{Result: found[ins[i].Key], Outcome: outcome, Why: why}
	}
	return out
}
