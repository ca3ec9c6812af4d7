package clients

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// actor is one client of the plan, with its connections for each front end.
type actor struct {
	run    *Run
	number int
	config client.Config
	// grpcShare and redisShare are the fractions of operations for those front ends, and storeShare
	// is the fraction of the rest for Store. hasty is the fraction that is given up early.
	grpcShare, redisShare, storeShare, hasty float64
	grpc                                     grpcConns
	redis                                    redisConns

	mu      sync.Mutex
	current *client.Client
	closed  bool
}

func newActor(r *Run, number int) (*actor, error) {
	s := r.stream("actor", number)
	a := &actor{
		run: r, number: number, config: r.cfg.Connect(number),
		grpcShare: plan.Pick(s, 0, 0.2, 0.4), redisShare: plan.Pick(s, 0, 0.2, 0.4), hasty: plan.Pick(s, 0, 0.03, 0.15),
		storeShare: plan.Pick(s, 0, 0.2, 0.5),
	}
	a.grpc.actor, a.redis.actor = a, a
	a.config.RequestTimeout = cmp.Or(a.config.RequestTimeout, r.scaled(r.plan.Settings.OperationTimeout))
	a.config.AttemptTimeout = cmp.Or(a.config.AttemptTimeout, r.scaled(r.plan.Settings.AttemptTimeout))
	return a, a.restart()
}

// client returns the current Go client.
func (a *actor) client() *client.Client {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.current
}

// restart replaces the Go client, and closes the connections of the other front ends.
func (a *actor) restart() error {
	c, err := client.Dial(context.Background(), a.config)
	if err != nil {
		return fmt.Errorf("clients: connecting client %d: %w", a.number, err)
	}
	a.mu.Lock()
	if !a.closed {
		c, a.current = a.current, c
	}
	a.mu.Unlock()
	if c == nil {
		return nil
	}
	a.grpc.disconnect()
	a.redis.disconnect()
	return c.Close()
}

func (a *actor) close() error {
	a.mu.Lock()
	a.closed = true
	a.mu.Unlock()
	a.grpc.disconnect()
	a.redis.disconnect()
	return a.client().Close()
}

// reply is the result of an operation on any front end. What a front end does not report is 0, such
// as a version over Redis. The items of a MultiGet or a MultiPut always have their own outcomes.
type reply struct {
	client.Result
	outcome history.Outcome
	// err is nil if the outcome is OK.
	err error
	// viaRedis is set if the operation was sent as Redis commands.
	viaRedis bool
	// inTransaction is set if it was sent as a script or with MULTI. It may then have seen the writes
	// of other commands in a shared transaction, which the log does not show one by one (REDIS-11).
	inTransaction bool
}

// failure returns the reply for an error.
func failure(outcome history.Outcome, err error) reply { return reply{outcome: outcome, err: err} }

// item returns the reply for one key of a MultiGet or a MultiPut.
func (r *reply) item(i int) reply {
	if r.Items == nil {
		return *r
	}
	it := &r.Items[i]
	if it.Outcome != client.OK {
		return failure(outcomes[it.Outcome], it.Err)
	}
	return reply{Result: client.Result{ItemResult: *it, Partition: it.Partition, Index: it.Index, Node: it.Node}, outcome: history.OK}
}

var outcomes = map[client.Outcome]history.Outcome{client.OK: history.OK, client.Failed: history.Failed, client.Unknown: history.Unknown}

// message returns the error as text for the history.
func (r *reply) message() string {
	if r.err == nil {
		return ""
	}
	return r.err.Error()
}

// frontEnd is one way for an application to reach the store.
type frontEnd interface {
	name() string
	// supports reports whether the front end can express an operation.
	supports(op *client.Op) bool
	// do executes an operation, in one of the forms that the front end has for it.
	do(ctx context.Context, s *rand.Rand, op *client.Op) reply
}

// pick draws a front end, and a node unless it is the Go client.
func (a *actor) pick(s *rand.Rand) frontEnd {
	p, cfg := a.run.plan, &a.run.cfg
	node := a.run.serving.pick(s, plan.Pick(s, p.Nodes, p.Nodes, p.Nodes, p.Machines()))
	switch x := s.Float64(); {
	case x < a.grpcShare && cfg.DialGRPC != nil:
		return grpcFront{a, node}
	case x > 1-a.redisShare && cfg.DialRedis != nil:
		return redisFront{a, node}
	case s.Float64() < a.storeShare && cfg.DialGRPC != nil:
		return storeFront{a, node}
	}
	return goFront{a}
}

// context returns the context of a planned operation. Until healing some are given up early, by a
// deadline or by cancellation, which may happen at any stage of the operation.
func (a *actor) context(s *rand.Rand) (context.Context, context.CancelFunc) {
	timeout := a.config.RequestTimeout
	if s.Float64() >= a.hasty || a.run.serving.known() {
		return context.WithTimeout(a.run.ctx, timeout)
	}
	timeout = plan.Between(s, 0, plan.Pick(s, time.Millisecond, 10*time.Millisecond, 100*time.Millisecond))
	if s.IntN(2) == 0 {
		return context.WithTimeout(a.run.ctx, timeout)
	}
	ctx, cancel := context.WithCancel(a.run.ctx)
	timer := time.AfterFunc(timeout, cancel)
	return ctx, func() { timer.Stop(); cancel() }
}

// do executes a planned operation on a front end that s chooses.
func (a *actor) do(s *rand.Rand, op client.Op) reply {
	ctx, cancel := a.context(s)
	defer cancel()
	return a.doOn(ctx, s, a.pick(s), op)
}

// doOn executes an operation on a front end, or with the Go client if the front end lacks it.
func (a *actor) doOn(ctx context.Context, s *rand.Rand, f frontEnd, op client.Op) reply {
	if !f.supports(&op) {
		f = goFront{a}
	}
	return a.observe(f, &op, a.predicted(f, op, func() reply { return f.do(ctx, s, &op) }))
}

// observe calls do, which executes op on f, and records it in the ledger.
func (a *actor) observe(f frontEnd, op *client.Op, do func() reply) reply {
	e := a.enter(f.name(), op)
	got := a.counted(f.name(), func() reply {
		got := do()
		if got.outcome == history.Unknown && !writes(op) {
			got.outcome = history.Failed
		}
		return got
	})
	e.leave(&got)
	_, got.viaRedis = f.(redisFront)
	return got
}

// counted calls do, which executes an operation on a front end, and counts the outcome.
func (a *actor) counted(front string, do func() reply) reply {
	r := a.run
	underFault := r.cfg.UnderFault != nil && r.cfg.UnderFault()
	got := do()
	r.count(fmt.Sprintf("%s calls %s", front, got.outcome), 1)
	if got.outcome != history.OK {
		got.err = fmt.Errorf("%s: %w", front, got.err)
		return got
	}
	if underFault && r.cfg.UnderFault() {
		r.count(CounterUnderFault, 1)
	}
	return got
}

// attempt executes an operation with the Go client and its default timeout.
func (a *actor) attempt(ctx context.Context, op client.Op) reply {
	ctx, cancel := context.WithTimeout(ctx, a.config.RequestTimeout)
	defer cancel()
	f := goFront{a}
	return a.observe(f, &op, a.predicted(f, op, func() reply { return f.replyOf(&op)(a.client().Do(ctx, op)) }))
}

// insistOn repeats an idempotent operation until it succeeds.
func (a *actor) insistOn(ctx context.Context, op client.Op) (got reply, err error) {
	err = insist(ctx, fmt.Sprintf("client %d's %s of %q", a.number, op.Kind, op.Key), func(int) error {
		got = a.attempt(ctx, op)
		return got.err
	})
	return got, err
}

// itemsOf returns the items of an operation. An operation on one key has one item.
func itemsOf(op *client.Op) []client.Item {
	if len(op.Items) > 0 || op.Kind == client.KindScan {
		return op.Items
	}
	return []client.Item{{
		Kind: op.Kind, Key: op.Key, Value: op.Value, ExpectVersion: op.ExpectVersion, ExpectValue: op.ExpectValue, Delta: op.Delta,
		Lease: op.Lease, TTL: op.TTL, KeepTTL: op.KeepTTL, ReadTTL: op.ReadTTL, ExpireIf: op.ExpireIf,
	}}
}

// writes reports whether an operation may change the store.
func writes(op *client.Op) bool {
	for _, it := range itemsOf(op) {
		switch it.Kind {
		case client.KindGet, client.KindRequireAbsent, client.KindRequireValue, client.KindRequireVersion:
		default:
			return true
		}
	}
	return false
}

var errStopped = errors.New("the run has ended")
