package nemesis

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/attack/course"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/sleep"
)

const (
	// searchTime is how long a step waits for a leader, or for a client that it can pause.
	searchTime = 5 * time.Second
	// leaderPoll is the time between two queries for the leader.
	leaderPoll = 200 * time.Millisecond
)

// Report is the result of Inject.
type Report struct {
	// Case has the counters of the faults, and requires each listed fault to have had an effect.
	Case verdict.Case
	// Err is set if a fault could not be carried out (NEMESIS-3).
	Err error
	// Ended is when the last fault ended. It is zero if there was none.
	Ended time.Time
}

// Inject applies the schedule of a plan to a target. It returns after Plan.For, or after the first
// error, with all faults ended and all nodes restarted. If ctx ends, it returns promptly, restarts
// no node, and reports the case as undecided. The course and log may be nil.
func Inject(ctx context.Context, p Plan, t Target, c *course.Course, log func(string)) *Report {
	if err := p.Validate(); err != nil {
		return &Report{Err: err}
	}
	if err := p.Check(t); err != nil {
		return &Report{Err: err}
	}
	in := &injector{plan: p, target: t, x: NewExecutor(t, c), log: log}
	in.x.IgnoreExits = true
	in.lasts, in.stop = context.WithTimeout(ctx, p.For)
	defer in.stop()
	var schedules sync.WaitGroup
	for _, steps := range p.Schedules() {
		schedules.Go(func() { in.play(ctx, steps) })
	}
	schedules.Wait()
	<-in.lasts.Done()
	in.x.Heal(ctx)
	in.restartExited(ctx)

	r := &Report{Case: verdict.Case{Evidence: *in.x.Evidence()}, Ended: in.x.lastEnd}
	idle, ok := t.Network.(IdleNetwork)
	unused := ok && idle.Unused()
	for i, f := range p.Faults {
		r.Case.Evidence.Add(p.Counter(i), 0)
		if unused && f.Kind.affectsLinks() {
			continue
		}
		r.Case.Requirements = append(r.Case.Requirements, verdict.Requirement{
			Counter: p.Counter(i), AtLeast: 1, Because: fmt.Sprintf("the fault %s is listed, and %s", f.Kind, f.Kind.effect()),
		})
	}
	if ctx.Err() != nil {
		r.Case.Undecided = []string{"the run was interrupted during the faults"}
	} else {
		r.Err = errors.Join(in.x.Errors()...)
	}
	return r
}

// Counter returns the name of the counter for the injections of Faults[i] that had an effect.
func (p Plan) Counter(i int) string {
	name := fmt.Sprintf("%s faults with an effect", p.Faults[i].Kind)
	for j, f := range p.Faults {
		if j != i && f.Kind == p.Faults[i].Kind {
			return fmt.Sprintf("%s (entry %d)", name, i+1)
		}
	}
	return name
}

// effect says what counts as an effect of the kind (NEMESIS-4).
func (k Kind) effect() string {
	switch k {
	case Partition, Delay, Throttle:
		return "it counts only if there is traffic on the links that it affects"
	case PowerLoss:
		return "it counts only if it kills a node that has written to its data directory"
	case Wipe, Corrupt:
		return "it counts only if a running node has files in its data directory"
	case Burst:
		return "it counts only if it sends a write"
	case SyncError, SlowSync, HangSync:
		return "it counts only if a node syncs a file in its data directory"
	case FullDisk:
		return "it counts only if a node creates or extends a file in its data directory"
	case Clock:
		return "it counts only if a node reads its wall clock"
	case PauseClient:
		return "it counts only if a client gets to a point at which it can be paused"
	}
	return "it counts only if it hits a running node"
}

// injector plays the steps of a plan on an Executor.
type injector struct {
	plan   Plan
	target Target
	x      *Executor
	// logging is held during each call of log, since the schedules share it.
	logging sync.Mutex
	log     func(string)
	// lasts ends with the time for faults, or with the first error. It only cuts waits short: a
	// fault is carried out and undone with the context of the run.
	lasts context.Context
	stop  context.CancelFunc
	// recrashing is the time that second crashes have taken. Only the schedule of the nodes uses it.
	recrashing time.Duration
	// sawLeader is set once Target.Leader has named a node.
	sawLeader atomic.Bool
}

func (in *injector) logf(k Kind, format string, args ...any) {
	if in.log != nil {
		in.logging.Lock()
		defer in.logging.Unlock()
		in.log(string(k) + ": " + fmt.Sprintf(format, args...))
	}
}

// wait waits for a duration, and reports whether the faults go on.
func (in *injector) wait(d time.Duration) bool {
	if len(in.x.Errors()) > 0 {
		in.stop()
	}
	return sleep.For(in.lasts, d)
}

// play carries out one schedule. If a step has ended late, half of the next quiet period may be
// used to catch up.
func (in *injector) play(ctx context.Context, steps iter.Seq[Step]) {
	defer in.wait(0)
	for s := range steps {
		switch {
		case !in.wait(max(s.At-in.x.Elapsed(), s.Quiet/2)):
			return
		case s.Leader && !in.aimAtLeader(in.lasts, &s):
		case s.Kind.crashes():
			in.crash(ctx, s)
		default:
			in.inject(ctx, s)
		}
	}
}

func (in *injector) begin(s Step) *Active {
	var targets []int
	for _, id := range s.Nodes {
		targets = append(targets, int(id))
	}
	return in.x.Begin(string(s.Kind), targets)
}

// end undoes a fault, and counts it for its step. client is the one that it has paused, or 0.
func (in *injector) end(ctx context.Context, a *Active, s Step, client int) {
	in.x.End(ctx, a)
	if a.Effects > 0 && s.Kind == in.plan.Faults[s.Fault].Kind {
		in.x.Count(in.plan.Counter(s.Fault), 1)
	}
	if ctx.Err() == nil && len(in.x.Errors()) == 0 && !s.Series {
		in.logf(s.Kind, "%s", describeEnd(a, client))
	}
}

// inject carries out a step that is no crash. The fault gets its full duration, however long it
// took to begin.
func (in *injector) inject(ctx context.Context, s Step) {
	a, client := in.begin(s), 0
	switch s.Kind {
	case PauseClient:
		if client = in.x.PauseClient(in.lasts, a, searchTime); client != 0 {
			in.logf(s.Kind, "client %d is paused", client)
		}
		in.wait(s.For)
	case Clock:
		in.logf(s.Kind, "%s", in.plan.describe(s))
		shifted, cancel := context.WithTimeout(in.lasts, s.For)
		defer cancel()
		a.Effects = ShiftClocks(shifted, in.target.Clocks, s.Offset, s.Flicker, s.Nodes...)
	case SlowSync, HangSync:
		in.logf(s.Kind, "%s", in.plan.describe(s))
		delayed, cancel := context.WithTimeout(in.lasts, s.For)
		defer cancel()
		a.Effects = DelaySyncs(delayed, in.target.Syncs, s.Delay, s.Nodes...)
	case Burst:
		in.logf(s.Kind, "%s", in.plan.describe(s))
		a.Effects = uint64(in.target.Load.Burst(in.lasts, in.plan.Faults[s.Fault].Rate, s.For))
	case SyncError, FullDisk:
		in.failDisks(ctx, a, s)
	default:
		in.apply(ctx, a, s, "")
		in.wait(s.For)
	}
	in.end(ctx, a, s, client)
}

// aimAtLeader replaces the nodes of a step with the leader. It reports whether the step can begin.
func (in *injector) aimAtLeader(ctx context.Context, s *Step) bool {
	s.Leader = false
	if in.target.Leader == nil {
		return true // Check has made sure that the step has a substitute.
	}
	id, err := in.findLeader(ctx, len(s.Nodes) == 0)
	switch {
	case ctx.Err() != nil:
		return false
	case id > uint64(in.plan.Nodes):
		return in.x.Try("finding the leader", fmt.Errorf("there is no node %d", id))
	case id != 0:
		in.sawLeader.Store(true)
		s.Nodes = []uint64{id}
		in.logf(s.Kind, "the leader is node %d", id)
	case len(s.Nodes) > 0 && err != nil:
		in.logf(s.Kind, "choosing a node at random, because the leader was not found: %v", err)
	case len(s.Nodes) > 0:
	case err != nil && !in.sawLeader.Load():
		// A query that has worked before probably fails because of the faults.
		in.x.Try("finding the leader", err)
	default:
		in.logf(s.Kind, "skipped, because there is no leader")
	}
	return len(s.Nodes) > 0
}

// findLeader queries the leader, repeatedly if insist is set. Without a leader it returns 0, and
// the error of the last query that was not cut short.
func (in *injector) findLeader(ctx context.Context, insist bool) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, searchTime)
	defer cancel()
	var last error
	for {
		id, err := in.target.Leader(ctx)
		if err == nil && id != 0 {
			return id, nil
		}
		if ctx.Err() == nil {
			last = err
		}
		if !insist || !sleep.For(ctx, leaderPoll) {
			return 0, last
		}
	}
}

// apply begins a step that has nodes, and logs what it did. site is where a crash has stopped them.
func (in *injector) apply(ctx context.Context, a *Active, s Step, site string) {
	var details []string
	switch s.Kind {
	case Partition, Delay, Throttle:
		in.x.Disturb(a, s.links(in.plan.Nodes), s.rule())
	case Kill:
		in.x.Kill(ctx, a, s.Nodes...)
	case Pause:
		in.x.Pause(ctx, a, s.Nodes...)
	case PowerLoss:
		details = describeLosses(in.x.LosePower(ctx, a, s.Nodes...))
	case Wipe:
		for _, id := range s.Nodes {
			if files := in.x.Wipe(ctx, a, id); files == 1 {
				details = append(details, fmt.Sprintf("node %d lost 1 file", id))
			} else if files > 1 {
				details = append(details, fmt.Sprintf("node %d lost %d files", id, files))
			}
		}
	case Corrupt:
		for _, id := range s.Nodes {
			if damage := in.x.Corrupt(ctx, a, id, s.Seed+id); damage != "" {
				details = append(details, fmt.Sprintf("node %d: %s", id, damage))
			}
		}
	}
	if len(a.links) == 0 {
		hit := slices.Concat(a.Killed, a.Paused)
		missed := slices.DeleteFunc(slices.Clone(s.Nodes), func(id uint64) bool { return slices.Contains(hit, id) })
		if len(missed) > 0 && len(in.x.Errors()) == 0 {
			details = append(details, are(missed)+" down already")
		}
		s.Nodes = hit
	}
	if len(s.Nodes) > 0 {
		once := s
		once.Series = false // The log has a line for each crash of a series.
		what := in.plan.describe(once)
		if site != "" {
			what += " at " + site
		}
		details = slices.Insert(details, 0, what)
	}
	if s.Series {
		details = []string{strings.Join(details, "; ")}
	}
	for _, line := range details {
		in.logf(s.Kind, "%s", line)
	}
}

// describeEnd says what the end of a fault did.
func describeEnd(a *Active, client int) string {
	text := "ended"
	switch {
	case client != 0:
		text = fmt.Sprintf("client %d is resumed", client)
	case len(a.Killed) > 0:
		text = are(a.Killed) + " restarted"
	case len(a.Paused) > 0:
		text = are(a.Paused) + " resumed"
	case len(a.links) > 0:
		text = "the network is restored"
	}
	if a.Effects == 0 {
		text += " (the fault had no effect)"
	}
	return text
}

// restartExited starts the nodes that have exited by themselves. If that fails, no fault is to
// blame, so it is not an error.
func (in *injector) restartExited(ctx context.Context) {
	if in.target.Nodes == nil {
		return
	}
	for _, id := range in.target.Nodes.Members() {
		if ctx.Err() != nil || in.x.running(id) {
			continue
		}
		if err := in.x.Restart(ctx, id); err != nil {
			in.logf("heal", "node %d is down and cannot be restarted: %v", id, err)
		} else {
			in.logf("heal", "node %d was down and is restarted", id)
		}
	}
}
