package inprocess

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/server"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/memnet"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// Goal: through each front end, a burst that fits its deadlines succeeds without any retry by the
// caller. Method: two seconds' worth of puts at once, beside 60 % of the capacity.
func TestEachFrontEndServesABurst(t *testing.T) {
	forEachFrontEnd(t, 6*time.Second, func(l *offeredLoad) error {
		burst := l.offer(int(2*time.Second/l.perPut), 0)
		beside := l.offerFor(10*time.Second, 60)
		return errors.Join(burst.require("in the burst", 100), beside.require("beside the burst", 100))
	})
}

// Goal: through each front end, an overloaded cluster keeps completing calls in time, and recovers
// while the ordinary load goes on. Method: three times the capacity, and then 60 % of it.
func TestEachFrontEndRecoversFromOverload(t *testing.T) {
	forEachFrontEnd(t, 2*time.Second, func(l *offeredLoad) error {
		l.offerFor(2*l.timeout, 300) // until the queues are full
		overloaded := l.offerFor(6*time.Second, 300)
		l.offerFor(l.timeout, 300)
		// This is three times as long as the spare capacity needs for a timeout's worth of calls.
		l.offerFor(3*l.timeout*100/40, 60)
		recovered := l.offerFor(3*time.Second, 60)
		return errors.Join(overloaded.require("at three times the capacity", 70/3), recovered.require("after the overload", 90))
	})
}

// forEachFrontEnd runs a trial on clusters with slow links. No leader may change meanwhile, and no
// lease may be lost.
func forEachFrontEnd(t *testing.T, timeout time.Duration, trial func(*offeredLoad) error) {
	for name, connect := range loadedFrontEnds {
		t.Run(name, func(t *testing.T) {
			p := smallPlan()
			p.Settings.CompactBytes = 64 << 20
			p.Settings.SegmentBytes = 1 << 20
			p.Sharding = &plan.Sharding{Partitions: 2, Replicas: 3, ReportEvery: time.Second, DeadAfter: time.Minute, MaxMoves: 1, ExpectFor: time.Minute}
			res := executeWith(t, p, func(r *Run) *Activity {
				r.Cluster.Configure = append(r.Cluster.Configure, func(n *Node, cfg *server.Config) {
					cfg.Etcd = append(cfg.Etcd, server.Keyspace{Name: "load", Address: loadedKeyspaceAddress(n)})
					cfg.RedisTimeout = timeout
					cfg.Tuning.MemTableBytes = 4 << 20
				})
				// Healing waits for the trial, which begins when the plan's own attack is over.
				return &Activity{Attack: func(ctx context.Context) {
					<-ctx.Done()
					l := &offeredLoad{run: r, timeout: timeout}
					if err := l.execute(connect, trial); err != nil {
						r.Report(verdict.Violationf(verdict.OracleLiveness, "load", "at a capacity of one put per %v: %v", l.perPut, err))
					}
				}}
			})
			requireOutcome(t, verdict.Pass, res)
		})
	}
}

// offeredLoad starts puts on a schedule, whether or not the earlier ones have ended.
type offeredLoad struct {
	run     *Run
	front   *loadedFrontEnd
	timeout time.Duration
	// perPut is the inverse of the measured capacity.
	perPut time.Duration
	puts   atomic.Int64
}

func (l *offeredLoad) execute(connect frontEndDialer, trial func(*offeredLoad) error) (err error) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	// This node has to forward at least the calls for the first partition.
	through := l.run.Cluster.Node(l.run.Cluster.Leader(1).Number%l.run.Plan.Nodes + 1)
	l.front, err = connect(ctx, l.run.Operator, through)
	if err != nil {
		return err
	}
	l.limitBandwidth()
	defer unblock(l.run)
	l.measure()
	before := l.terms()
	err = errors.Join(trial(l), l.front.checkLease())
	if after := l.terms(); !slices.Equal(before, after) {
		err = errors.Join(err, fmt.Errorf("load alone has changed the terms from %v to %v", before, after))
	}
	return err
}

// limitBandwidth lets each connection between two nodes carry 32 values per second.
func (l *offeredLoad) limitBandwidth() {
	isNode := func(ip netip.Addr) bool { return ip.As4()[2] == firstNodeSubnet }
	l.run.Net.SetLinks(func(route memnet.Route) memnet.Link {
		link := calmLink
		if isNode(route.From) && isNode(route.To) {
			link.BytesPerSecond = 32 * int64(len(loadValue))
		}
		return link
	})
}

func (l *offeredLoad) terms() (terms []uint64) {
	for _, st := range l.run.Cluster.Statuses() {
		for _, g := range st.Groups {
			terms = append(terms, g.Term)
		}
	}
	return terms
}

// measure finds the capacity with callers that wait for their responses.
func (l *offeredLoad) measure() {
	began := time.Now()
	var c loadedCalls
	for range 16 {
		c.running.Go(func() {
			for time.Since(began) < 3*time.Second && c.failure.Load() == nil {
				l.put(&c)
			}
		})
	}
	c.running.Wait()
	l.perPut = time.Since(began) / time.Duration(max(c.succeeded.Load(), 1))
}

func (l *offeredLoad) put(c *loadedCalls) {
	ctx, cancel := context.WithTimeout(context.Background(), l.timeout)
	defer cancel()
	if err := l.front.put(ctx, fmt.Appendf(nil, "load/%d", l.puts.Add(1)%16)); err != nil {
		c.failure.Store(&err)
		return
	}
	c.succeeded.Add(1)
}

// offer starts n puts, and returns without waiting for their responses.
func (l *offeredLoad) offer(n int, interval time.Duration) *loadedCalls {
	c := &loadedCalls{offered: int64(n)}
	for range n {
		c.running.Go(func() { l.put(c) })
		time.Sleep(interval)
	}
	return c
}

// offerFor offers a percentage of the capacity for some time.
func (l *offeredLoad) offerFor(d time.Duration, percent int) *loadedCalls {
	interval := l.perPut * 100 / time.Duration(percent)
	return l.offer(int(d/interval), interval)
}

// loadedCalls are the puts of one phase.
type loadedCalls struct {
	running   sync.WaitGroup
	offered   int64
	succeeded atomic.Int64
	failure   atomic.Pointer[error]
}

// require waits for the puts, of which a percentage must succeed.
func (c *loadedCalls) require(when string, percent int64) error {
	c.running.Wait()
	switch n := c.succeeded.Load(); {
	case c.offered < 20:
		return fmt.Errorf("the capacity allows only %d puts %s", c.offered, when)
	case n < c.offered*percent/100:
		return fmt.Errorf("%d of %d puts %s have succeeded: %w", n, c.offered, when, *c.failure.Load())
	}
	return nil
}
