package hunt

import (
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/gc"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/search/explore"
	"github.com/holdfastdb/holdfast/testsuite/sim"
	"github.com/holdfastdb/holdfast/testsuite/sim/coverage"
	"github.com/holdfastdb/holdfast/testsuite/sim/oracle"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/all"
)

// Options of a hunt.
type Options struct {
	// From and Seeds give the seeds From, From+1, ..., From+Seeds-1.
	From, Seeds uint64
	// Stride is the distance of the seeds; 0 stands for 1.
	Stride uint64
	// Workers is the number of runs at a time, at least 1.
	Workers int
	// Sharded draws clusters with partitions.
	Sharded bool
	// Plan makes the plans; nil draws them from the seeds. It is called by several goroutines.
	Plan func(seed uint64) *plan.Plan
	// Covered is called with the states of each run, one run at a time, in no order, and whether
	// the run ended in an unknown violation; it may be nil.
	Covered func(seed uint64, seen coverage.Seen, res *sim.Result, unknown bool)
	// Mute reports whether to ignore an oracle (sim.Options); it may be nil.
	Mute func(oracle string) bool
	// Stop ends the hunt after the current runs when it is closed; it may be nil.
	Stop <-chan struct{}
	// Known violations do not end the hunt, nor fail it; nil for none.
	Known Known
	// KeepGoing does not stop at the first violation.
	KeepGoing bool
	// Failed is called with each run that ended in an unknown violation, one at a time.
	Failed func(*sim.Result)
	// Sound is called with each other run, one at a time.
	Sound func(*sim.Result)
	// Progress is called after each run, one at a time.
	Progress func(*Report)
}

// Report is what a hunt found.
type Report struct {
	Runs uint64 `json:"runs"`
	// Sharded is how many of the runs had partitions.
	Sharded  uint64                     `json:"sharded,omitempty"`
	Outcomes map[verdict.Outcome]uint64 `json:"outcomes"`
	Virtual  time.Duration              `json:"virtual_ns"`
	Events   uint64                     `json:"events"`
	Evidence verdict.Evidence           `json:"evidence"`
	// Known counts the runs that ended in known violations only, by the fingerprint of their first;
	// they are in no outcome.
	Known map[string]uint64 `json:"known,omitempty"`
	// Found is the failed run of the lowest seed, nil if there is none.
	Found *Found `json:"found,omitempty"`

	known Known
}

// Found describes a failed run.
type Found struct {
	// Seed is the run's seed. Only a plan that was drawn from it alone (Strategy swarm, or none)
	// can be drawn again; others are in Plan.
	Seed        uint64           `json:"seed"`
	Strategy    explore.Strategy `json:"strategy,omitempty"`
	Plan        *plan.Plan       `json:"plan,omitempty"`
	Outcome     verdict.Outcome  `json:"outcome"`
	Oracle      string           `json:"oracle,omitempty"`
	Fingerprint string           `json:"fingerprint,omitempty"`
	Message     string           `json:"message,omitempty"`
	At          time.Duration    `json:"at_ns"`
}

// Run hunts. Its report does not depend on Workers unless it stops early; then the lowest seed that
// failed is still the one reported, because every lower seed has been run to its end.
func Run(o Options) *Report {
	report := &Report{Outcomes: make(map[verdict.Outcome]uint64), known: o.Known}
	var (
		mu   sync.Mutex
		next atomic.Uint64
		stop atomic.Bool
		wg   sync.WaitGroup
	)
	for range max(o.Workers, 1) {
		wg.Go(func() {
			for !stop.Load() && !o.stopped() {
				i := next.Add(1) - 1
				if i >= o.Seeds {
					return
				}
				seed := o.From + i*max(o.Stride, 1)
				seen := o.seen()
				res := sim.Execute(o.draw(seed), sim.Options{Seen: seen, Mute: o.Mute})
				mu.Lock()
				unknown := report.add(res)
				if unknown && !o.KeepGoing {
					stop.Store(true)
				}
				o.notify(res, unknown)
				if o.Covered != nil {
					o.Covered(seed, seen, res, unknown)
				}
				if o.Progress != nil {
					o.Progress(report)
				}
				mu.Unlock()
			}
		})
	}
	wg.Wait()
	return report
}

// notify calls Failed or Sound.
func (o *Options) notify(res *sim.Result, unknown bool) {
	switch {
	case unknown && o.Failed != nil:
		o.Failed(res)
	case !failed(res) && o.Sound != nil:
		o.Sound(res)
	}
}

func (o *Options) stopped() bool {
	select {
	case <-o.Stop:
		return true
	default:
		return false
	}
}

// seen is a set for the states of a run, nil if not needed.
func (o *Options) seen() coverage.Seen {
	if o.Covered == nil {
		return nil
	}
	return make(coverage.Seen)
}

func (o *Options) draw(seed uint64) *plan.Plan {
	if o.Plan != nil {
		return o.Plan(seed)
	}
	return all.Draw(seed, o.Sharded)
}

// failed reports whether a run found something. A run without an answer is counted, but there is
// nothing to show of it.
func failed(res *sim.Result) bool {
	return res.Verdict.Outcome == verdict.Violated || res.Verdict.Outcome == verdict.Stalled
}

// add counts a run and reports whether it failed, in a way that is not known.
func (r *Report) add(res *sim.Result) bool {
	r.Runs++
	if res.Plan.Sharded() {
		r.Sharded++
	}
	r.Virtual += res.Virtual
	r.Events += res.Events
	r.Evidence.Merge(&res.Verdict.Evidence)
	if r.known.covers(&res.Verdict) {
		if r.Known == nil {
			r.Known = make(map[string]uint64)
		}
		r.Known[res.Verdict.Violations[0].Fingerprint]++
		return false
	}
	r.Outcomes[res.Verdict.Outcome]++
	if !failed(res) {
		return false
	}
	if r.Found == nil || res.Plan.Seed < r.Found.Seed {
		r.Found = newFound(res)
	}
	return true
}

func newFound(res *sim.Result) *Found {
	f := &Found{Seed: res.Plan.Seed, Outcome: res.Verdict.Outcome}
	if len(res.Verdict.Violations) > 0 {
		v := res.Verdict.Violations[0]
		f.Oracle, f.Fingerprint, f.Message = v.Oracle, v.Fingerprint, v.Message
		f.At = time.Duration(v.At)
	}
	return f
}

// idleAfter is the number of runs after which each kind of fault must have had an effect. Sharded
// and unsharded clusters have different faults, so each of them that occurs needs so many runs.
const idleAfter = 500

func (r *Report) longEnough() bool {
	enough := func(runs uint64) bool { return runs == 0 || runs >= idleAfter }
	return r.Runs > 0 && enough(r.Sharded) && enough(r.Runs-r.Sharded)
}

// Idle are the effects that never happened in so many runs: their faults do nothing.
func (r *Report) Idle() []string {
	if !r.longEnough() {
		return nil
	}
	var idle []string
	for _, c := range r.Evidence.Counters() {
		if strings.HasSuffix(c.Name, " took effect") && c.Count == 0 {
			idle = append(idle, c.Name)
		}
	}
	return idle
}

// UnusedSteps are the steps of the specification that never occurred in so many runs: nothing
// checks the code that takes them.
func (r *Report) UnusedSteps() []string {
	if !r.longEnough() {
		return nil
	}
	var unused []string
	for _, c := range r.Evidence.Counters() {
		if step, ok := oracle.StepOf(c.Name); ok && c.Count == 0 {
			unused = append(unused, step)
		}
	}
	return unused
}

// Outcome is the worst of all runs. A hunt is vacuous if no run passed, a kind of fault never took
// effect, or a step of the specification never occurred.
func (r *Report) Outcome() verdict.Outcome {
	for _, o := range []verdict.Outcome{verdict.Violated, verdict.Stalled, verdict.Unknown} {
		if r.Outcomes[o] > 0 {
			return o
		}
	}
	if r.Outcomes[verdict.Pass] == 0 || len(r.Idle()) > 0 || len(r.UnusedSteps()) > 0 {
		return verdict.Vacuous
	}
	return verdict.Pass
}

// EaseGC collects garbage less often: simulations create much and keep little, and spent a third of
// their time on it. GOGC in the environment takes precedence.
func EaseGC() { gc.Ease() }
