package attack

import (
	"context"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/checker/history"
	realclients "github.com/holdfastdb/holdfast/testsuite/clients"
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
func (c *clients) play(ctx context.Context, a *actor, op *plan.Operation) (acknowledged int64) {
	how := target.How{NoSession: op.NoSession, Follower: op.Follower}
	ins := c.inputs(a, op)
	several, can := a.client.(target.Several)
	switch {
	case can && op.Scan > 0:
		c.count(&c.scans)
		return c.atOnce(a, ins, func() []target.Answer { return scanned(ctx, several, ins, op.Scan, how) })
	case can && len(ins) > 1:
		c.count(&c.many)
		return c.atOnce(a, ins, func() []target.Answer { return several.DoSeveral(ctx, ins, how) })
	}
	var each sync.WaitGroup
	var mu sync.Mutex
	for _, in := range ins {
		each.Go(func() {
			if _, outcome, _ := c.perform(ctx, a, in, how); outcome == history.OK {
				mu.Lock()
				acknowledged++
				mu.Unlock()
			}
		})
	}
	each.Wait()
	return acknowledged
}

// inputs are the operations of the history, one for each key.
func (c *clients) inputs(a *actor, op *plan.Operation) (ins []history.Input) {
	if op.Scan > 0 {
		for _, key := range c.keys {
			ins = append(ins, history.Input{Kind: history.Get, Key: key})
		}
		return ins
	}
	ins = append(ins, a.input(op))
	for _, item := range op.Also {
		ins = append(ins, history.Input{Kind: item.Kind, Key: item.Key, Value: item.Value, Stale: op.Stale})
	}
	return ins
}

// atOnce records the operations of one request, from its call to its end.
func (c *clients) atOnce(a *actor, ins []history.Input, do func() []target.Answer) (acknowledged int64) {
	ids := make([]history.OpID, len(ins))
	for i, in := range ins {
		ids[i] = c.invoke(a, in)
	}
	answers := do()
	now := time.Now().UnixNano()
	for i, in := range ins {
		c.complete(a, ids[i], in, answers[i], now)
		if answers[i].Outcome == history.OK {
			acknowledged++
		}
	}
	return acknowledged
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

func (c *clients) count(n *int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	*n++
}
