package clients

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/watches"
)

// churnDriver adds traffic that matters only to the shells, and that plans therefore lack:
//
//   - Bursts of requests for one key on one connection, which fill its buffers and pipelines. Many
//     begin just before a fault, so that it finds requests in flight.
//   - Values that are tiny or large in turn, so that a key moves between the paths that caches and
//     buffers have for each size.
//   - Keys that are created once and deleted once, so that no later write repairs a lost event.
//   - Writes without a session through every node at once, so that a fault finds some that are
//     being forwarded.
//
// The ledger checks the results. Watches of these keys show it every version that was written.
type churnDriver struct {
	*watchDriver
	times []time.Duration
}

const (
	churnPrefix = "churn/"
	churnBursts = 8
	// largestChurnValue is the lowest limit on values that a plan can have.
	largestChurnValue = 2 << 10
)

// newChurn returns nil in half of the runs.
func newChurn(r *Run) *churnDriver {
	p, s := r.plan, r.stream("churn", 0)
	if s.IntN(2) == 0 {
		return nil
	}
	d := &churnDriver{watchDriver: &watchDriver{Run: r}}
	write := r.writeTime()
	for range churnBursts {
		at := time.Duration(s.Float64() * float64(p.HealAt))
		if len(p.Faults) > 0 && s.IntN(3) > 0 {
			at = min(max(plan.Pick(s, p.Faults...).At-plan.Between(s, write/2, 3*write), 0), p.HealAt)
		}
		d.times = append(d.times, at)
	}
	slices.Sort(d.times)
	if _, scarce := p.Limits[limit.Watches]; !scarce { // otherwise the plan's watches need the room
		d.add("the fast watch of the churn", watches.Watch{RestartEvery: plan.Pick(s, 0, 1, 3)}, churnPrefix)
		d.add("the slow watch of the churn", watches.Watch{
			State: true, RestartEvery: 1, Buffer: plan.Pick(s, 0, 1), Pause: p.HealAt / plan.Pick[time.Duration](s, 5, 20),
		}, churnPrefix)
	}
	return d
}

func (d *churnDriver) start() {
	d.watchDriver.start()
	d.schedule(len(d.times), func(i int) time.Duration { return d.times[i] }, func(i int) {
		d.planned.Go(func() { d.transient(i) })
		if d.cfg.DialGRPC != nil {
			d.planned.Go(func() { d.forward(i) })
		}
		d.burst(d.stream("churn/burst", i))
	})
}

// transient creates a key, scans a prefix that most partitions have no key for, and deletes the key
// some time before healing.
func (d *churnDriver) transient(i int) {
	s := d.stream("churn/transient", i)
	a, key := d.anyActor(s), fmt.Appendf(nil, "%stransient-%d", churnPrefix, i)
	a.do(s, client.Op{Kind: client.KindPut, Key: key, Value: churnValue(s)})
	ctx, cancel := a.context(s)
	a.scan(ctx, s, client.Op{Kind: client.KindScan, Prefix: key})
	cancel()
	if d.until(d.times[i] + time.Duration(s.Float64()*float64(d.plan.HealAt-d.times[i]))) {
		a.do(s, client.Op{Kind: client.KindDelete, Key: key})
	}
}

// forward creates new keys through each node, over the time of a few writes. Only one call writes
// each key, so a call that finds its key was executed twice.
func (d *churnDriver) forward(i int) {
	const perNode = 3
	s := d.stream("churn/forward", i)
	a := d.anyActor(s)
	var wg sync.WaitGroup
	for n := range perNode * d.plan.Nodes {
		f, s := grpcFront{a, 1 + n%d.plan.Nodes}, fork(s)
		wg.Go(func() {
			sleep.For(d.ctx, plan.Between(s, 0, 3*d.writeTime()))
			op := client.Op{Kind: client.KindPutIfAbsent, Key: fmt.Appendf(nil, "forwarded/%x", s.Uint64()), Value: churnValue(s)[:16], NoSession: true}
			ctx, cancel := context.WithTimeout(d.ctx, a.config.RequestTimeout)
			defer cancel()
			if got := a.doOn(ctx, s, f, op); got.outcome == history.OK && got.ConditionFailed {
				d.violate(OracleOutcomes, "twice", "node %d found key %q, which no other call writes", f.node, op.Key)
			}
		})
	}
	wg.Wait()
}

// burst lets several workers of one client use one key through one front end.
func (d *churnDriver) burst(s *rand.Rand) {
	const operations = 12
	a, node := d.anyActor(s), 1+s.IntN(d.plan.Nodes)
	fronts := []frontEnd{goFront{a}}
	if d.cfg.DialGRPC != nil {
		fronts = append(fronts, grpcFront{a, node}, storeFront{a, node})
	}
	if d.cfg.DialRedis != nil {
		fronts = append(fronts, redisFront{a, node})
	}
	f, key, noSession := plan.Pick(s, fronts...), []byte(churnPrefix+plan.Pick(s, "a", "b")), s.IntN(3) > 0
	workers, kinds := plan.Pick(s, 2, 4, operations), churnKinds
	if s.IntN(3) == 0 {
		kinds = []churnKind{plan.Pick(s, churnPut, churnExchange)}
	}
	var wg sync.WaitGroup
	for range workers {
		s := fork(s)
		wg.Go(func() {
			for n := operations / workers; n > 0 && d.ctx.Err() == nil; n-- {
				op := plan.Pick(s, kinds...)(s, f, key)
				op.NoSession = noSession
				ctx, cancel := a.context(s)
				got := a.doOn(ctx, s, f, op)
				cancel()
				if got.err != nil { // more timeouts in a row would outlast the faults
					return
				}
				d.count("churn operations acknowledged", 1)
			}
		})
	}
	wg.Wait()
}

// churnKind draws an operation of one kind.
type churnKind func(s *rand.Rand, f frontEnd, key []byte) client.Op

var churnKinds = []churnKind{churnPut, churnPut, churnPut, churnGet, churnGet, churnGet, churnExchange, churnDelete}

// churnPut draws a put, or for Redis sometimes a pipeline of puts.
func churnPut(s *rand.Rand, f frontEnd, key []byte) client.Op {
	if _, isRedis := f.(redisFront); isRedis && s.IntN(2) == 0 {
		return client.Op{Kind: client.KindMultiPut, Items: []client.Item{
			{Kind: client.KindPut, Key: key, Value: churnValue(s)}, {Kind: client.KindPut, Key: key, Value: churnValue(s)},
		}}
	}
	return client.Op{Kind: client.KindPut, Key: key, Value: churnValue(s)}
}

func churnGet(_ *rand.Rand, _ frontEnd, key []byte) client.Op {
	return client.Op{Kind: client.KindGet, Key: key}
}

func churnDelete(_ *rand.Rand, _ frontEnd, key []byte) client.Op {
	return client.Op{Kind: client.KindDelete, Key: key}
}

// churnExchange draws a write whose result may be much larger than its request.
func churnExchange(s *rand.Rand, _ frontEnd, key []byte) client.Op {
	get := client.Item{Kind: client.KindGet, Key: key}
	return client.Op{Kind: client.KindBatch, Items: []client.Item{get, get, get, {Kind: client.KindPut, Key: key, Value: churnValue(s)}}}
}

// churnValue returns a unique value with a readable beginning.
func churnValue(s *rand.Rand) []byte {
	value := fmt.Appendf(nil, "%016x", s.Uint64())
	rest := largestChurnValue - len(value)
	return append(value, randomBytes(s, plan.Pick(s, 0, 0, s.IntN(rest), rest, rest))...)
}
