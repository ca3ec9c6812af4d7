package clients

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/client"
)

// interruptedTimeout exceeds the timeouts of a node, so that the node itself reports each outcome.
const interruptedTimeout = 15 * time.Second

// Outage is a fault of one node that begins while writes are in flight.
type Outage struct {
	Node int
	// Begin begins the fault. It returns when no more writes should be started.
	Begin func()
	// End ends the fault, once all writes have returned.
	End func()
	// Counters are incremented too, through front ends that this package does not have.
	Counters []Counter
}

// Counter is a number that starts at 0, and that clients increment through the node of an Outage.
type Counter struct {
	Name      string
	Increment func(context.Context) history.Outcome
	// Read retries until its context ends.
	Read func(context.Context) (int64, error)
}

// tally counts the outcomes of the increments of one key, which all use one front end.
type tally struct {
	front frontEnd
	// counter replaces front and key, if it is not nil.
	counter *Counter
	// pipelined makes a Redis front end send several commands at once, which its node combines.
	pipelined             bool
	key                   []byte
	acknowledged, unknown atomic.Int64
}

// Interrupt increments keys through each front end of a node until an outage has begun. Each key
// must then count all acknowledged increments, and at most the unknown ones besides. The faults of
// a plan rarely hit the moment at which a node has passed a write on and awaits its result.
//
// Call it after Finish, in a healthy cluster.
func (r *Run) Interrupt(ctx context.Context, s *rand.Rand, o Outage) error {
	a := r.anyActor(s)
	var tallies []*tally
	for i, f := range []frontEnd{redisFront{a, o.Node}, redisFront{a, o.Node}, grpcFront{a, o.Node}, storeFront{a, o.Node}} {
		tallies = append(tallies, &tally{front: f, pipelined: i == 0, key: fmt.Appendf(nil, "interrupted/%x", s.Uint64())})
	}
	for i := range o.Counters {
		tallies = append(tallies, &tally{counter: &o.Counters[i]})
	}
	var started, ended sync.WaitGroup
	var stop atomic.Bool
	for _, t := range tallies {
		writers := 6
		if t.counter != nil { // These have no batches to fill.
			writers = 2
		}
		for range writers {
			s := fork(s)
			started.Add(1)
			ended.Go(func() {
				ok := t.increment(ctx, s, a) // this opens the connections
				started.Done()
				for ok && !stop.Load() {
					ok = t.increment(ctx, s, a) && sleep.For(ctx, time.Duration(s.IntN(100))*time.Microsecond)
				}
			})
		}
	}
	started.Wait()
	o.Begin()
	stop.Store(true)
	ended.Wait()
	o.End()
	for _, t := range tallies {
		if err := t.check(ctx, a); err != nil {
			return err
		}
	}
	return nil
}

// increment reports whether the last increment that it has sent was acknowledged.
func (t *tally) increment(ctx context.Context, s *rand.Rand, a *actor) (ok bool) {
	ctx, cancel := context.WithTimeout(ctx, interruptedTimeout)
	defer cancel()
	if t.counter != nil {
		return t.note(a, t.counter.Increment(ctx))
	}
	if !t.pipelined {
		op := client.Op{Kind: client.KindIncrement, Key: t.key, Delta: 1, KeepTTL: true, NoSession: true}
		return t.note(a, t.front.do(ctx, s, &op).outcome)
	}
	conn, err := a.redis.to(ctx, t.front.(redisFront).node)
	if err != nil {
		return false
	}
	incr := command{"INCR", string(t.key)}
	for _, reply := range conn.send(ctx, incr, incr, incr) {
		outcome, _ := replyError(reply)
		ok = t.note(a, outcome)
	}
	return ok
}

// note counts an outcome, and reports whether it is a success.
func (t *tally) note(a *actor, outcome history.Outcome) bool {
	switch outcome {
	case history.OK:
		t.acknowledged.Add(1)
	case history.Unknown:
		t.unknown.Add(1)
		a.run.count("interrupted writes with an unknown outcome", 1)
	}
	return outcome == history.OK
}

// read returns the count, and describes the counter.
func (t *tally) read(ctx context.Context, a *actor) (sum int64, name string, err error) {
	if t.counter != nil {
		sum, err = t.counter.Read(ctx)
		return sum, t.counter.Name, err
	}
	var got client.Result
	err = insist(ctx, "reading an interrupted counter", func(int) (err error) {
		ctx, cancel := context.WithTimeout(ctx, a.config.RequestTimeout)
		defer cancel()
		got, err = a.client().Get(ctx, t.key)
		return err
	})
	sum, _ = strconv.ParseInt(string(got.Value), 10, 64) // a missing key counts as 0
	return sum, fmt.Sprintf("%s (key %q)", t.front.name(), t.key), err
}

func (t *tally) check(ctx context.Context, a *actor) error {
	sum, name, err := t.read(ctx, a)
	if err != nil {
		return err
	}
	if least, unknown := t.acknowledged.Load(), t.unknown.Load(); sum < least || sum > least+unknown {
		a.run.violate(OracleOutcomes, "interrupted", "a counter is %d after %d acknowledged and %d unknown increments through %s",
			sum, least, unknown, name)
	}
	return nil
}
