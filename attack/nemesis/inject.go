package nemesis

import (
	"cmp"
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

// searchTime is how long a step waits for a leader, or for a client that it can pause.
const searchTime = 5 * time.Second

// Report is the result of Inject.
type Report struct {
	// Case has the counters of the faults, and requires each listed fault to have had an effect.
	Case verdict.Case
	// Err is set if a fault could not be carried out (NEMESIS-3).
	Err error
	// Ended is when the last fault ended. It is zero if there was none.
	Ended time.Time
	// Script has the steps as they were carried out, and Lasted is the time for all of them.
	Script []ScriptStep
	Lasted time.Duration
	// Failovers says how many failovers there were, or why there was none. It is empty unless the
	// plan is reactive.
	Failovers string
}

// Inject applies the schedule of a plan to a target. It returns after Plan.For and its overtime,
// or after the first error, with all faults ended and all nodes restarted. If ctx ends, it returns
// promptly, restarts no node, and reports the case as undecided. The course and log may be nil.
func Inject(ctx context.Context, p Plan, t Target, c *course.Course, log func(string)) *Report {
	if err := p.Validate(); err != nil {
		return &Report{Err: err}
	}
	if err := p.Check(t); err != nil {
		return &Report{Err: err}
	}
	p.Patience = cmp.Or(p.Patience, DefaultPatience)
	in := &injector{plan: p, target: t, x: NewExecutor(t, c), log: log, pace: newPace(), leaders: leaders{course: c}}
	in.x.IgnoreExits = true
	in.lasts, in.stop = context.WithCancel(ctx)
	defer in.stop()
	in.tell(Witness.Opened)
	stopFollowing := in.followLeaders(ctx)
	var schedules, firstRounds sync.WaitGroup
	for _, steps := range p.Schedules() {
		firstRounds.Add(1)
		schedules.Go(func() { in.play(ctx, steps, sync.OnceFunc(firstRounds.Done)) })
	}
	schedules.Go(in.stopIfDead)
	in.awaitEnd(&firstRounds)
	in.stop()
	lasted := in.x.Elapsed()
	schedules.Wait()
	in.x.Heal(ctx)
	in.tell(Witness.Healed)
	in.restartExited(ctx)
	in.awaitAftermath(ctx)
	stopFollowing()

	r := &Report{Case: verdict.Case{Evidence: *in.x.Evidence()}, Ended: in.x.lastEnd, Script: in.performed, Lasted: lasted}
	slices.SortStableFunc(r.Script, func(a, b ScriptStep) int { return cmp.Compare(a.At, b.At) })
	in.reportFailovers(r)
	idle, ok := t.Network.(IdleNetwork)
	unused := ok && idle.Unused()
	for i, f := range p.Faults {
		r.Case.Evidence.Add(p.Counter(i), 0)
		required := slices.ContainsFunc(r.Case.Requirements, func(q verdict.Requirement) bool { return q.Counter == p.Counter(i) })
		if required || unused && f.Kind.affectsLinks() || slices.Contains(p.Optional, f.Kind) {
			continue
		}
		r.Case.Requirements = append(r.Case.Requirements, verdict.Requirement{
			Counter: p.Counter(i), AtLeast: 1, Because: f.Kind.WhyRequired(),
		})
	}
	if ctx.Err() != nil {
		r.Case.Undecided = []string{"the run was interrupted during the faults"}
	} else {
		r.Err = errors.Join(in.x.Errors()...)
	}
	return r
}

// Counter returns the name of the counter for the injections of Faults[i] that had an effect. The
// steps of a script have one counter for each kind.
func (p Plan) Counter(i int) string {
	name := p.Faults[i].Kind.Counter()
	for j, f := range p.Faults {
		if j != i && f.Kind == p.Faults[i].Kind && p.Script == nil {
			return fmt.Sprintf("%s (entry %d)", name, i+1)
		}
	}
	return name
}

// WhyRequired says why a run without an effect of the kind is inconclusive.
func (k Kind) WhyRequired() string {
	return fmt.Sprintf("the fault %s is listed, and %s", k, k.effect())
}

// Counter returns the name of the counter for the steps of a script that have this kind, and that
// had an effect.
func (k Kind) Counter() string { return fmt.Sprintf("%s faults with an effect", k) }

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
	case Command:
		return "it counts only if it succeeds; clients.log has its errors"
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
	lasts   context.Context
	stop    context.CancelFunc
	pace    *pace
	leaders leaders
	// sawLeader is set once Target.Leader has named a node.
	sawLeader atomic.Bool

	mu sync.Mutex
	// recrashes counts the second crashes among crashes, and recrashing is the time that they took.
	crashes, recrashes int
	recrashing         time.Duration
	performed          []ScriptStep
}

func (in *injector) logf(k Kind, format string, args ...any) {
	if in.log != nil {
		in.logging.Lock()
		defer in.logging.Unlock()
		in.log(string(k) + ": " + fmt.Sprintf(format, args...))
	}
}

func (in *injector) tell(event func(Witness)) {
	if in.target.Witness != nil {
		event(in.target.Witness)
	}
}

// wait waits for a duration, and reports whether the faults go on.
func (in *injector) wait(d time.Duration) bool {
	if len(in.x.Errors()) > 0 {
		in.stop()
	}
	return sleep.For(in.lasts, d)
}

// play carries out one schedule, and calls opened once each of its faults has been injected. If a
// step has ended late, half of the next quiet period may be used to catch up.
func (in *injector) play(ctx context.Context, steps iter.Seq[Step], opened func()) {
	defer opened()
	defer in.wait(0)
	if in.plan.Script != nil {
		in.playScript(ctx, slices.Collect(steps))
		return
	}
	// late is the time that the schedule has spent waiting for the cluster.
	var late time.Duration
	for s := range steps {
		if !in.wait(max(s.At+late-in.x.Elapsed(), s.Quiet/2)) {
			return
		}
		if in.plan.Reactive {
			late += in.performWhenReady(ctx, s)
		} else if in.aimAtLeader(&s) {
			in.perform(ctx, s)
		}
		if s.First {
			in.pace.extend(late)
		}
		if !s.Opening {
			opened()
		}
	}
}

// perform carries out a step whose nodes are known, and records it.
func (in *injector) perform(ctx context.Context, s Step) {
	began, aimed := in.x.Elapsed(), s
	s.Leader = false
	if in.lasts.Err() != nil || !in.runBefore(s) {
		return
	}
	switch {
	case s.Kind == Command:
		in.command(ctx, s)
	case !s.Kind.Crashes():
		in.inject(ctx, s)
	case in.crash(ctx, s) && s.Mode == "":
		aimed.Mode = modeTwice
	}
	if s.Long {
		aimed.For = (in.x.Elapsed() - began).Round(time.Millisecond)
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	in.performed = append(in.performed, in.plan.scriptStep(aimed, began))
}

func (in *injector) begin(s Step) *Active {
	var targets []int
	for _, id := range s.Nodes {
		targets = append(targets, int(id))
	}
	if in.plan.mayFailOver(s) {
		in.pace.noteFault()
	}
	in.tell(func(w Witness) { w.Began(s, in.plan.describe(s)) })
	return in.x.Begin(string(s.Kind), targets)
}

// end undoes a fault, and counts it for its step. client is the one that it has paused, or 0.
func (in *injector) end(ctx context.Context, a *Active, s Step, client int) {
	in.runAfter(ctx, s)
	in.x.End(ctx, a)
	in.tell(func(w Witness) { w.Ended(s) })
	if a.Effects > 0 && s.Kind == in.plan.Faults[s.Fault].Kind {
		in.x.Count(in.plan.Counter(s.Fault), 1)
	}
	if ctx.Err() == nil && len(in.x.Errors()) == 0 && !s.series() && !in.plan.Faults[s.Fault].instant() {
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
		a.Effects = ShiftClocks(shifted, in.target.Clocks, s.Offset, s.Mode == modeFlicker, s.Nodes...)
	case SlowSync, HangSync:
		in.logf(s.Kind, "%s", in.plan.describe(s))
		delayed, cancel := context.WithCancel(in.lasts)
		go func() {
			defer cancel()
			in.hold(s)
			in.wait(s.For)
		}()
		a.Effects = DelaySyncs(delayed, in.target.Syncs, s.Delay, s.Nodes...)
	case Burst:
		in.logf(s.Kind, "%s", in.plan.describe(s))
		a.Effects = uint64(in.target.Load.Burst(in.lasts, in.plan.Faults[s.Fault].Rate, s.For))
	case SyncError, FullDisk:
		in.failDisks(ctx, a, s)
	default:
		in.apply(ctx, a, s, "")
		in.hold(s)
		in.wait(s.For)
	}
	in.end(ctx, a, s, client)
}

// apply begins a step that has nodes, and logs what it did. site is where a crash has stopped them.
func (in *injector) apply(ctx context.Context, a *Active, s Step, site string) {
	var details []string
	switch s.Kind {
	case Partition, Delay, Throttle:
		in.x.disturb(a, s.linkRules(in.plan.Nodes))
	case Kill:
		in.x.Kill(ctx, a, s.Nodes...)
	case Stop:
		details = in.stopNodes(ctx, a, s)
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
			if damage := in.x.Corrupt(ctx, a, id, s.Seed+id, in.plan.Faults[s.Fault].Files); damage != "" {
				details = append(details, fmt.Sprintf("node %d: %s", id, damage))
			}
		}
	}
	if len(a.rules) == 0 {
		hit := slices.Concat(a.Killed, a.Paused)
		missed := slices.DeleteFunc(slices.Clone(s.Nodes), func(id uint64) bool { return slices.Contains(hit, id) })
		if len(missed) > 0 && len(in.x.Errors()) == 0 {
			details = append(details, are(missed)+" down already")
		}
		s.Nodes = hit
	}
	if len(s.Nodes) > 0 {
		once := s
		if s.series() {
			once.Mode = modeOnce // The log has a line for each crash of a series.
		}
		what := in.plan.describe(once)
		if site != "" {
			what += " at " + site
		}
		details = slices.Insert(details, 0, what)
	}
	if s.series() {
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
	case len(a.rules) > 0:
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
