package clients

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/clients/ledger"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	_ "github.com/holdfastdb/holdfast/testsuite/sim/workload/all" // registers the workloads with package plan
)

// Config describes a run. Clients and nodes are numbered from 1. Client numbers reach
// Plan.AllClients(), and node numbers Plan.Machines().
type Config struct {
	Plan *plan.Plan
	// Scale multiplies the times of the plan, except TTLs. 0 means 1.
	Scale float64
	// Connect returns the configuration of a client. If its RequestTimeout or AttemptTimeout is 0,
	// the scaled timeout of the plan is used. RequestTimeout applies to all front ends.
	Connect func(number int) client.Config
	// DialRedis connects a client to the Redis port of a node. If it is nil, Redis is not used.
	DialRedis func(ctx context.Context, client, node int) (net.Conn, error)
	// DialGRPC returns a new connection from a client to a node, without waiting for it. The run
	// closes it. If DialGRPC is nil, the gRPC calls are not used directly.
	DialGRPC func(client, node int) (*grpc.ClientConn, error)
	// RedisReplied is called, from any goroutine, with each reply to a Redis command. It may be
	// nil.
	RedisReplied func(command string, reply any)
	// UnderFault reports whether a fault is active, for CounterUnderFault. It may be nil.
	UnderFault func() bool
	// Upgraded reports whether the whole cluster has reached the highest feature level. If it is
	// nil, that is assumed unless the plan has an upgrade.
	Upgraded func() bool
	// Backups makes the run take backups even if its plan has none.
	Backups bool
	// BackupTLSDir, if set, has the certificate with which all clients take backups. Keyspaces with
	// a CA of their own require an operator's.
	BackupTLSDir string
	// Logs returns the committed entries of the cluster, or nil if some are lost. Check calls it
	// once to compare the responses with the sequential model. It may be nil.
	Logs func() *Logs
	// Header is the header of the history. Its Seed is taken from the plan.
	Header history.Header
}

// Run is the execution of a plan's workloads.
type Run struct {
	cfg  Config
	plan *plan.Plan
	// ctx ends when the run is closed.
	ctx    context.Context
	cancel context.CancelFunc
	began  time.Time

	actors   []*actor
	drivers  []driver
	recorder *history.SyncRecorder
	// ledger has the writes and reads of all workloads.
	ledger    ledger.Ledger
	responses responses
	holders   holders
	serving   servingNodes
	// versionBase is the highest known version of the cluster whose backup was restored, or 0.
	versionBase uint64
	// planned counts the goroutines that Wait waits for, and background those that may run until
	// Close.
	planned, background sync.WaitGroup

	mu         sync.Mutex
	violations []verdict.Violation
	evidence   verdict.Evidence
	// viaRedis has the operations on registers that were sent as Redis commands.
	viaRedis map[history.OpID]bool
}

// New connects the clients. They stop when ctx ends.
func New(ctx context.Context, cfg Config) (*Run, error) {
	cfg.Scale = cmp.Or(cfg.Scale, 1)
	r := &Run{cfg: cfg, plan: cfg.Plan, recorder: history.NewSyncRecorder(), viaRedis: map[history.OpID]bool{}}
	r.ledger.Foreign, r.responses.origin = isForeign, time.Now()
	r.holders.current, r.holders.newest = map[*holding]bool{}, map[string]*holding{}
	r.ctx, r.cancel = context.WithCancel(ctx)
	for number := 1; number <= r.plan.AllClients(); number++ {
		a, err := newActor(r, number)
		if err != nil {
			return nil, errors.Join(err, r.Close())
		}
		r.actors = append(r.actors, a)
	}
	for _, d := range drivers {
		if d.workload.In(r.plan) {
			r.drivers = append(r.drivers, d.new(r))
		}
	}
	if _, planned := driverOf[*backupDriver](r); cfg.Backups && !planned {
		r.drivers = append(r.drivers, newBackups(r))
	}
	if d := newLeaseHolders(r); d != nil {
		r.drivers = append(r.drivers, d)
	}
	if cfg.DialRedis != nil {
		r.drivers = append(r.drivers, newHotKeys(r))
	}
	if cfg.DialRedis != nil && cfg.DialGRPC != nil {
		r.drivers = append(r.drivers, dialogDriver{r})
	}
	r.drivers = append(r.drivers, newRangeDeletes(r))
	if d := newChurn(r); d != nil {
		r.drivers = append(r.drivers, d)
	}
	return r, nil
}

// Ready waits until each client has read a key.
func (r *Run) Ready(ctx context.Context) error {
	for _, a := range r.actors {
		if _, err := a.insistOn(ctx, client.Op{Kind: client.KindGet, Key: []byte("ready")}); err != nil {
			return err
		}
	}
	return nil
}

// Begin starts the workloads. Time 0 of the plan is when it is called.
func (r *Run) Begin() {
	r.began = time.Now()
	for _, d := range r.drivers {
		d.start()
	}
}

// Wait returns when the planned operations have ended, with any outcome.
func (r *Run) Wait() { r.planned.Wait() }

// Finish executes the final operations, and waits until keys have expired and watches have caught
// up. Call it after all faults have ended. It retries until ctx ends, and then reports what has not
// succeeded, which is a violation of liveness if ctx allowed enough time.
func (r *Run) Finish(ctx context.Context) error {
	r.Wait()
	defer r.serving.follow(ctx, r.actor(1))()
	err := inParallel(r.drivers, func(d driver) error {
		if f, ok := d.(finisher); ok {
			return f.finish(ctx)
		}
		return nil
	})
	if err != nil {
		return err
	}
	err = inParallel(r.drivers, func(d driver) error {
		if f, ok := d.(follower); ok {
			return f.catchUp(ctx)
		}
		return nil
	})
	if err == nil && ctx.Err() == nil {
		r.responses.finish()
	}
	return err
}

// Close stops the workloads, closes all connections, and waits for the run's goroutines. Check may
// be called before or after it.
func (r *Run) Close() error {
	r.cancel()
	r.planned.Wait()
	var errs []error
	for _, a := range r.actors {
		errs = append(errs, a.close())
	}
	r.background.Wait()
	return errors.Join(errs...)
}

// CrashClient closes the connections of a client while its operations are in flight, and replaces
// it with a new client, which has no sessions, leases or locks.
func (r *Run) CrashClient(number int) error { return r.actor(number).restart() }

func (r *Run) actor(number int) *actor { return r.actors[number-1] }

// anyActor draws one of the shared clients.
func (r *Run) anyActor(s *rand.Rand) *actor { return r.actor(1 + s.IntN(r.plan.Clients)) }

func (r *Run) scaled(d time.Duration) time.Duration { return time.Duration(float64(d) * r.cfg.Scale) }

// tick returns the number of a new event (REAL-2).
func (r *Run) tick() int64 { return r.ledger.Now().Event }

// now returns the timestamp of an event in the history, which is only for display.
func (r *Run) now() int64 { return time.Now().UnixNano() }

// stream returns the random stream of one item of a workload.
func (r *Run) stream(name string, item int) *rand.Rand {
	return netsim.NewStream(r.plan.Seed, "clients/"+name, uint64(item))
}

// fork returns a random stream for another goroutine.
func fork(s *rand.Rand) *rand.Rand { return rand.New(rand.NewPCG(s.Uint64(), 0)) }

// until waits for a time of the plan, and reports whether the run is still active.
func (r *Run) until(at time.Duration) bool {
	return sleep.For(r.ctx, time.Until(r.began.Add(r.scaled(at))))
}

// healed reports whether the plan's time for healing has come.
func (r *Run) healed() bool { return time.Since(r.began) >= r.scaled(r.plan.HealAt) }

// schedule calls do(i) in a goroutine of its own at each of n times, which must be sorted.
func (r *Run) schedule(n int, at func(i int) time.Duration, do func(i int)) {
	r.planned.Go(func() {
		for i := 0; i < n && r.until(at(i)); i++ {
			r.planned.Go(func() { do(i) })
		}
	})
}

// count adds to a counter of the evidence.
func (r *Run) count(name string, n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.evidence.Add(name, int64(n))
}

// violate reports a violation. Only the first one with each fingerprint is kept.
func (r *Run) violate(oracle, aspect, format string, args ...any) {
	r.report(verdict.Violationf(oracle, aspect, format, args...))
}

// report is like violate for a violation that may be nil.
func (r *Run) report(v *verdict.Violation) {
	if v == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if !slices.ContainsFunc(r.violations, func(known verdict.Violation) bool { return known.Fingerprint == v.Fingerprint }) {
		r.violations = append(r.violations, *v)
	}
}

// upgraded reports whether the cluster is known to have the highest feature level.
func (r *Run) upgraded() bool {
	if r.cfg.Upgraded == nil {
		return r.plan.Upgrade == nil
	}
	return r.cfg.Upgraded()
}

// violated reports whether a violation has been found so far.
func (r *Run) violated() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.violations) > 0
}

// writeTime returns about how long a write takes at most while the plan has no fault.
func (r *Run) writeTime() time.Duration {
	n, d := &r.plan.Network, &r.plan.Disk
	return 4*(n.DelayBase+n.DelayJitter) + d.FsyncBase + d.FsyncJitter
}

// retryPause is the time between two attempts of an operation that must succeed.
const retryPause = 50 * time.Millisecond

// insist calls try until it returns nil or ctx ends.
func insist(ctx context.Context, what string, try func(attempt int) error) error {
	var reason error
	for attempt := 1; ; attempt++ {
		err := try(attempt)
		if err == nil {
			return nil
		}
		if reason == nil || ctx.Err() == nil { // An attempt that ctx cuts short says nothing about the others.
			reason = err
		}
		if !sleep.For(ctx, retryPause) {
			return fmt.Errorf("%s did not succeed in time (attempts: %d): %w", what, attempt, reason)
		}
	}
}

// inParallel calls do for all items at once, and returns the error of the first item that has one.
func inParallel[T any](items []T, do func(T) error) error {
	errs := make([]error, len(items))
	var wg sync.WaitGroup
	for i, item := range items {
		wg.Go(func() { errs[i] = do(item) })
	}
	wg.Wait()
	return cmp.Or(errs...)
}
