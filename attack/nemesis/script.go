package nemesis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/internal/suggest"
)

// The events for which the steps of a script can wait.
const (
	eventFailover = "failover"
	eventRejoin   = "rejoin"
)

// ScriptStep is a fault that is injected once.
type ScriptStep struct {
	Fault `yaml:",inline"`
	// At is when the step begins, whether or not the earlier steps have ended. Each Wait postpones
	// it. By default, a step begins after all earlier steps have ended, and a quiet period.
	At time.Duration `yaml:"at,omitempty"`
	// Wait delays the step until another node has taken over from the nodes of the previous step
	// ("failover"), or until all nodes that earlier steps took down serve again ("rejoin").
	Wait string `yaml:"wait,omitempty"`
	// Until is "failover" if For counts from the time at which another node has taken over.
	Until string `yaml:"until,omitempty"`
	// Bridge is a node that both sides of a partition still reach, or 0.
	Bridge uint64 `yaml:"bridge,omitempty"`
	// Seed chooses the damage of the kind Corrupt.
	Seed uint64 `yaml:"seed,omitempty"`
}

// Scripted returns the plan with a script in place of its faults.
func (p Plan) Scripted(script []ScriptStep) Plan {
	p.Script, p.Faults = script, nil
	for _, s := range script {
		p.Faults = append(p.Faults, s.Fault)
	}
	return p
}

func (p Plan) validateScriptStep(i int) error {
	s := &p.Script[i]
	selections, _ := p.selections(s.Fault) // The fault is valid.
	switch events := []string{eventFailover, eventRejoin}; {
	case s.Wait != "" && !slices.Contains(events, s.Wait):
		return driver.Within(suggest.Unknown("event", s.Wait, events), "wait")
	case s.Until != "" && s.Until != eventFailover:
		return driver.Settingf("until", "a step can only last until a failover, but until is %.40q", s.Until)
	case (s.Wait != "" || s.Until != "") && !p.Reactive:
		return errors.New("a single node neither fails over nor rejoins: remove wait and until")
	case s.Until != "" && !s.Kind.isolates():
		return driver.Settingf("until", "the fault %s causes no failover", s.Kind)
	case s.Wait == eventFailover && (i == 0 || !p.Script[i-1].Kind.isolates()):
		return driver.Settingf("wait", "a failover needs a previous step that isolates a node, such as a partition")
	case s.Bridge != 0 && (s.Kind != Partition || s.Bridge > uint64(p.Nodes) || slices.Contains(selections[0].ids, s.Bridge)):
		return driver.Settingf("bridge", "bridge must be the ID of a node that a partition does not select")
	case s.Seed != 0 && s.Kind != Corrupt:
		return driver.Settingf("seed", "only the fault %q has a seed", Corrupt)
	}
	return checkDuration("at", s.At)
}

// scriptSteps returns the steps of a script. The seed fills in what the script leaves open.
func (p Plan) scriptSteps() (steps []Step) {
	if len(p.Script) == 0 {
		return nil
	}
	s := newScheduler(p, []int{0})
	for i, given := range p.Script {
		step := s.draw(i)
		step.At, step.Held, step.Bridge, step.Seed = given.At, given.Until != "", given.Bridge, cmp.Or(given.Seed, step.Seed)
		steps = append(steps, step)
	}
	return steps
}

// scriptStep returns the step of a script that repeats a step.
func (p Plan) scriptStep(s Step, at time.Duration) ScriptStep {
	out := ScriptStep{Fault: p.Faults[s.Fault], At: max(time.Millisecond, at.Round(time.Millisecond)), Bridge: s.Bridge, Seed: s.Seed}
	out.For, out.Mode, out.Offset = s.For, s.Mode, s.Offset
	out.Nodes = strings.ReplaceAll(strings.Trim(fmt.Sprint(s.Nodes), "[]"), " ", ",")
	if s.Leader {
		out.Nodes = string(leader)
	}
	if s.Kind == Delay || s.Kind == SlowSync {
		out.Delay = s.Delay
	}
	if out.instant() {
		out.For = 0
	}
	if s.Held {
		out.Until = eventFailover
	}
	if p.Script != nil {
		out.Wait = p.Script[s.Fault].Wait
	} else if p.Reactive && s.Kind.track() == Kill {
		out.Wait = eventRejoin
	}
	return out
}

// Draw returns the schedules of a plan as a script, and the index in Faults for each of its steps.
// hold chooses which of the steps that could cause a failover last until then.
func (p Plan) Draw(hold func() bool) (script []ScriptStep, faults []int) {
	var steps []Step
	for _, schedule := range p.Schedules() {
		steps = slices.AppendSeq(steps, schedule)
	}
	slices.SortStableFunc(steps, func(a, b Step) int { return cmp.Compare(a.At, b.At) })
	for _, s := range steps {
		s.Held = p.Reactive && p.Faults[s.Fault].For == 0 && p.mayFailOver(s) && hold()
		if s.Long {
			s.For += longAbsence
		}
		script = append(script, p.scriptStep(s, s.At))
		faults = append(faults, s.Fault)
	}
	return script, faults
}

// playScript begins the steps in order, and returns when all have ended.
func (in *injector) playScript(ctx context.Context, steps []Step) {
	var all, takingNodes sync.WaitGroup
	defer all.Wait()
	var late time.Duration
	var previous Step
	var previousBegan time.Time
	for i, s := range steps {
		pause := s.At + late - in.x.Elapsed()
		if s.At == 0 && in.plan.Script[i].Wait != eventFailover {
			all.Wait()
			pause = s.Quiet
		}
		if !in.wait(pause) {
			return
		}
		began := in.x.Elapsed()
		switch in.plan.Script[i].Wait {
		case eventFailover:
			in.awaitFailover(previous, previousBegan)
		case eventRejoin:
			takingNodes.Wait()
			in.awaitRejoin(s)
		}
		late += in.x.Elapsed() - began
		if !in.aimAtLeader(&s) {
			continue
		}
		previous, previousBegan = s, time.Now()
		done := func() {}
		if s.Kind.track() == Kill {
			takingNodes.Add(1)
			done = takingNodes.Done
		}
		postpones := in.plan.Drawn && s.Held
		released := make(chan struct{})
		s.released = sync.OnceFunc(func() { close(released) })
		all.Go(func() {
			defer done()
			defer s.released()
			in.perform(ctx, s)
		})
		if postpones {
			began = in.x.Elapsed()
			<-released
			late += in.x.Elapsed() - began
		}
		// Like the schedule that it was drawn from, the script has a limited overtime.
		if in.plan.Drawn && late > maxOvertime && !slices.ContainsFunc(steps[i+1:], isNewAfter(steps[:i+1])) {
			return
		}
	}
}

// isNewAfter returns a function that reports whether none of some steps has the kind of a step.
func isNewAfter(earlier []Step) func(Step) bool {
	return func(s Step) bool {
		return !slices.ContainsFunc(earlier, func(other Step) bool { return other.Kind == s.Kind })
	}
}

// describeScript is Describe for a script.
func (p Plan) describeScript(steps []Step) string {
	var b strings.Builder
	for i, s := range steps {
		when := "    then"
		if s.At != 0 {
			when = fmt.Sprintf("%7.2fs", s.At.Seconds())
		}
		fmt.Fprintf(&b, "%s  for %5.2fs  %s: %s", when, s.For.Seconds(), s.Kind, p.describe(s))
		if wait := p.Script[i].Wait; wait != "" {
			b.WriteString("; it first waits for the " + wait)
		}
		if s.Held {
			b.WriteString("; its time counts from the failover")
		}
		b.WriteString("\n")
	}
	return b.String()
}
