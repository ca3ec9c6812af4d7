package inprocess

import (
	"context"
	"fmt"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/holdfastdb/holdfast/checker/events"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/secure"
	"github.com/holdfastdb/holdfast/testsuite/clients"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/bubble"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/memnet"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/plan/limits"
	"github.com/holdfastdb/holdfast/testsuite/scenario"
)

// Options configure a run.
type Options struct {
	// Variant replaces DrawVariant of the plan's seed, if it is not nil.
	Variant *Variant
	// Activities are those that may be part of the run, in the order of their hooks.
	Activities []NamedActivity
}

// Result is a finished run.
type Result struct {
	scenario.Result
	Variant Variant
	// Calls says whether a gRPC method or a Redis command has succeeded at least once. It has the
	// full name of each method that was called, "Redis NAME" for each command that is known, and names
	// that begin with "etcd" for the methods and protocols of etcd's API.
	Calls map[string]bool
}

// Execute runs a plan and checks it. It does not fail the test if it finds a violation. It must not
// be called inside a bubble of testing/synctest.
func Execute(t *testing.T, p *plan.Plan, o Options) *Result {
	if o.Variant == nil {
		o.Variant = new(DrawVariant(p.Seed))
	}
	r := &Result{Variant: *o.Variant, Calls: map[string]bool{}}
	// WithRestore only passes on the errors of the function.
	whole, _ := scenario.WithRestore(p, func(p *plan.Plan, restore *clients.Backup) (*scenario.Result, error) {
		return r.add(executeOne(t, p, o, restore, (*execution).execute)), nil
	})
	r.Result = *whole
	return r
}

// ExecuteFunc is like Execute, but calls play in place of the plan's workloads and faults, and of
// all activities. The run has no machines until play adds them, and stops them afterwards.
func ExecuteFunc(t *testing.T, p *plan.Plan, v Variant, play func(context.Context, *Run)) *Result {
	r := &Result{Variant: v, Calls: map[string]bool{}}
	r.Result = *r.add(executeOne(t, p, Options{Variant: &v}, nil, func(e *execution) {
		ctx, cancel := context.WithCancel(context.Background())
		defer cancel()
		e.open(cancel, 0)
		play(ctx, e.Run)
		cancel()
		e.virtual = e.Now()
		e.shutDown()
	}))
	return r
}

// add adds the calls of an execution, and returns the rest of its result.
func (r *Result) add(e *execution) *scenario.Result {
	e.mu.Lock()
	defer e.mu.Unlock()
	for name, succeeded := range e.calls {
		r.Calls[name] = r.Calls[name] || succeeded
	}
	res := &scenario.Result{Plan: e.Plan, Took: e.virtual, Observations: e.seen}
	res.Course, res.Log, res.Backup = e.course, e.journal.String(), e.Backup
	res.Verdict, res.Differences = e.Judge()
	return res
}

// executeOne calls play in a bubble. If restore is not nil, it is restored before the workloads
// start.
func executeOne(t *testing.T, p *plan.Plan, o Options, restore *clients.Backup, play func(*execution)) *execution {
	// An abandoned attempt never ends, so nothing else orders its store before the load below.
	var last atomic.Pointer[execution]
	stuck, frozen := bubble.Run(t, func(*testing.T) {
		r := &Run{Plan: p, Variant: *o.Variant, restore: restore, course: events.NewLog(events.DefaultLimit), calls: map[string]bool{}}
		e := &execution{Run: r, options: o}
		if abandoned := last.Swap(e); abandoned != nil {
			abandoned.removeTempDirs(t)
		}
		requireFree := r.watchSemaphores()
		play(e)
		requireFree()
	})
	e := last.Load()
	e.removeTempDirs(t)
	// A frozen run has no history, since its clients cannot be asked for it.
	switch {
	case frozen == nil:
		if stuck != nil && !e.Violated() {
			e.Violate(verdict.Violationf(OracleShutdown, "goroutines", "%v\n%s", stuck, e.leftovers))
		}
		e.checkClients()
	case frozen.InLibrary():
		e.Undecided("virtual time has stopped for a library's mutex:\n%v", frozen)
	default:
		e.Violate(verdict.Violationf(OracleDeadlock, "mutex", "all goroutines are blocked, and these wait for a mutex:\n%v", frozen))
	}
	return e
}

func (r *Run) removeTempDirs(t *testing.T) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, dir := range r.tempDirs {
		if err := os.RemoveAll(dir); err != nil {
			t.Log(err)
		}
	}
}

// execution has the parts of a run that activities do not see.
type execution struct {
	*Run
	options    Options
	activities []liveActivity
	workloads  *clients.Run
	virtual    time.Duration
	seen       scenario.Observations
	// leftovers has the stacks of the goroutines that remained after the shutdown.
	leftovers string
}

// liveActivity is an activity that is part of the run.
type liveActivity struct {
	name string
	*Activity
}

// attackAfter calls Attack when the backup is restored and checked, since that check expects no
// other keys, or when ctx has ended.
func (a liveActivity) attackAfter(ctx context.Context, restored <-chan struct{}) {
	if !a.DuringRestore {
		select {
		case <-restored:
		case <-ctx.Done():
		}
	}
	a.Attack(ctx)
}

func (e *execution) execute() {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	e.prepare(cancel)
	n := &nemesis{Run: e.Run, links: newLinks(e.Run), operator: NewOperator(e.Run)}
	faults := scenario.NewExecutor(e.Plan, n.engine(), &e.Record)
	var err error
	if e.workloads, err = clients.New(ctx, e.clientsConfig(faults)); err != nil {
		e.Undecided("%v", err)
	} else {
		n.workloads = e.workloads
		e.play(ctx, n, faults)
	}
	e.virtual = e.Now()
	n.operator.Close()
	e.shutDown()
	for _, a := range e.activities {
		if a.Check != nil {
			a.Check()
		}
	}
}

// open creates the network, and sets time 0 to the end of the warm-up.
func (e *execution) open(abort context.CancelFunc, warmUp time.Duration) {
	e.began = time.Now().Add(warmUp)
	e.abort = abort
	e.Net = memnet.New(e.Variant.Network)
	e.journal.began = e.began
}

// prepare creates the machines and the activities.
func (e *execution) prepare(abort context.CancelFunc) {
	var warmUp time.Duration
	if e.Variant.WarmUp {
		warmUp = 4 * e.Plan.Settings.ElectionTimeout
		if h := e.Plan.Sharding; h != nil {
			warmUp += 3 * h.ReportEvery
		}
	}
	e.open(abort, warmUp)
	e.Cluster = e.NewCluster(ClusterName, e.Plan)
	for number := 1; number <= e.Plan.AllClients(); number++ {
		role := secure.User
		if number == 1 && e.restore != nil {
			role = secure.Operator
		}
		e.Clients = append(e.Clients, e.Cluster.NewClient(role, ClientName(number)))
	}
	e.Operator = e.Cluster.NewClient(secure.Operator, "operator")
	for _, name := range e.Plan.Limits.Names() {
		e.Count(limits.Counter(name), 0)
	}
	clients.ListSkipped(e.Plan, e.Skipped)
	if e.Plan.Quirks != (plan.Quirks{}) {
		e.Skipped("quirks", "only simulated machines have them")
	}
	if e.Plan.Network.Duplicate > 0 {
		e.Skipped("duplication of messages", "connections deliver each byte once")
	}
	for _, entry := range slices.Concat(everyRun, e.options.Activities) {
		if a := entry.New(e.Run); a != nil {
			e.activities = append(e.activities, liveActivity{entry.Name, a})
		}
	}
}

func (e *execution) clientsConfig(faults *scenario.Executor) clients.Config {
	needsBackup := slices.ContainsFunc(e.activities, func(a liveActivity) bool { return a.NeedsBackup })
	return clients.Config{
		Plan: e.Plan, UnderFault: faults.UnderFault, RedisReplied: e.NoteRedisReply, Header: history.Header{Source: "in-process", Clock: "virtual"},
		Backups: needsBackup, BackupTLSDir: e.Operator.TLSDir, Upgraded: e.upgraded.Load,
		Connect: func(number int) client.Config { return e.Clients[number-1].Config() },
		Logs:    func() *clients.Logs { return e.logs },
		DialRedis: func(ctx context.Context, client, node int) (net.Conn, error) {
			return e.Clients[client-1].Dial(ctx, e.Cluster.Node(node).RedisAddress())
		},
		DialGRPC: func(client, node int) (*grpc.ClientConn, error) {
			return e.Clients[client-1].DialGRPC(e.Cluster.Node(node))
		},
	}
}

// begin starts the workloads at time 0, or when the restore is done. It then closes begun, and the
// returned function waits for that.
func (e *execution) begin(ctx context.Context, begun chan struct{}) (wait func(context.Context) error) {
	ctx, cancel := context.WithCancel(ctx)
	var err error
	go func() {
		defer close(begun)
		if e.restore != nil {
			err = e.workloads.Restore(ctx, e.restore)
		}
		if err == nil && sleep.For(ctx, -e.Now()) {
			e.workloads.Begin()
		}
	}()
	return func(ctx context.Context) error {
		defer cancel()
		defer context.AfterFunc(ctx, cancel)()
		<-begun
		return err
	}
}

// play attacks and heals the cluster, and lets the clients and the activities finish.
func (e *execution) play(ctx context.Context, n *nemesis, faults *scenario.Executor) {
	go e.Cluster.Each(n.revive)
	restored := make(chan struct{})
	begun := e.begin(ctx, restored)
	sleep.For(ctx, -e.Now())
	monitoring, endMonitoring := context.WithCancel(ctx)
	var attackers []func(context.Context)
	var monitors sync.WaitGroup
	for _, a := range e.activities {
		if a.Attack != nil {
			attackers = append(attackers, func(ctx context.Context) { a.attackAfter(ctx, restored) })
		}
		if a.Monitor != nil {
			monitors.Go(func() { a.Monitor(monitoring) })
		}
	}
	faults.Run(ctx, attackers...)
	monitors.Go(func() { n.supervise(monitoring) })
	e.bounded(ctx, "restore", begun)
	e.bounded(ctx, "clients", e.workloads.Finish)
	for _, a := range e.activities {
		e.bounded(ctx, a.name, a.Finish)
	}
	endMonitoring()
	monitors.Wait()
	for _, a := range e.activities {
		if a.UseClients != nil {
			e.bounded(ctx, a.name, func(ctx context.Context) error { return a.UseClients(ctx, e.workloads) })
		}
	}
	e.await("the clients", func() {
		if err := e.workloads.Close(); err != nil {
			e.Logf("closing the clients: %v", err)
		}
		e.Backup = e.workloads.Export()
	})
	for _, a := range e.activities {
		e.within(ctx, e.RecoveryBound()+a.FinaleTime, a.name, a.Finale)
	}
}

// bounded runs a step that must succeed in a healed cluster, unless the run was aborted.
func (e *execution) bounded(whole context.Context, name string, step func(context.Context) error) {
	e.within(whole, e.RecoveryBound(), name, step)
}

func (e *execution) within(whole context.Context, bound time.Duration, name string, step func(context.Context) error) {
	if step == nil || whole.Err() != nil {
		return
	}
	ctx, cancel := context.WithTimeout(whole, bound)
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- step(ctx) }()
	var err error
	select {
	case err = <-done:
	case <-time.After(bound + stopTimeout):
		err = fmt.Errorf("a call did not return when its context ended:\n%s", bubble.Stacks())
	}
	if err != nil && whole.Err() == nil {
		e.Report(verdict.Violationf(verdict.OracleLiveness, name, "%v after healing: %v\n%s", bound, err, e.Cluster.Describe()))
	}
}

// await calls a function that closes something, and reports a violation if it does not return.
func (e *execution) await(what string, closeIt func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		closeIt()
	}()
	select {
	case <-done:
	case <-time.After(stopTimeout):
		e.Report(verdict.Violationf(OracleShutdown, "hangs", "closing %s took more than %v:\n%s", what, stopTimeout, bubble.Stacks()))
	}
}

// shutDown stops all nodes gracefully, and waits for their goroutines (INP-4).
func (e *execution) shutDown() {
	for _, c := range e.clusters {
		c.Each(func(node *Node) {
			if node.brakes.applied() {
				node.Kill()
			}
			node.Stop()
			e.Count("disk syncs", node.Disk.Stats().Syncs)
			e.Count("unsynced sectors and names lost", node.Disk.Stats().Lost)
		})
	}
	stats := e.Net.Stats()
	e.Count("connections opened", stats.Connections)
	e.Count("connections broken at a random byte", stats.Broken)
	e.Count("connections timed out", stats.TimedOut)
	// Time stops when the bubble's first goroutine returns, so goroutines that end with a timeout
	// need their time now. Without running nodes that costs nothing.
	time.Sleep(2 * stopTimeout)
	if left := e.processes.Load(); left > 0 {
		e.Report(verdict.Violationf(OracleShutdown, "hangs", "%d servers never finished stopping:\n%s", left, bubble.Stacks()))
	}
	e.leftovers = bubble.Stacks()
}

// checkClients checks what the clients saw.
func (e *execution) checkClients() {
	if e.workloads != nil {
		checked := e.workloads.Check()
		e.seen = scenario.Observations{History: checked.History, Linear: checked.Linear, Transactions: checked.Transactions}
		e.Add(&checked.Case)
		e.RequireReadBack(checked.History)
	}
}
