package play

import (
	"cmp"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/checker/events"
	"github.com/holdfastdb/holdfast/checker/linear"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
)

// Run executes a script up to a length and records it. If final is set, the recording continues
// while the cluster recovers from all faults, and the verdict includes the recovery. Otherwise the
// verdict covers only what happened before. Scripts that are not Open are always final.
func Run(s *Script, length time.Duration, final bool) (*Recording, error) {
	p, err := s.Build(length)
	if err != nil {
		return nil, err
	}
	return record(p, final || !s.Open()), nil
}

// maxEvents bounds the log of events, which has few for each fault and election.
const maxEvents = 100_000

func record(p *plan.Plan, final bool) *Recording {
	if p.Restored != nil { // the page shows one cluster
		p = p.Clone()
		p.Restored = nil
	}
	r := newRecorder(p)
	log := events.NewLog(maxEvents)
	result := sim.Execute(p, sim.Options{
		Sink: r.trace, Sent: r.sent, Events: log,
		Look:       func(_ time.Duration, c *cluster.Cluster) { r.attach(c) },
		LookEvery:  time.Millisecond,
		FaultBegan: func(b sim.FaultBegan) { r.began = append(r.began, b) },
	})
	r.settle()
	r.learnFirst()
	rec := r.recording
	rec.Length = micros(result.Virtual)
	if p.Overtime > 0 { // which may postpone healing, or see the run end before it
		rec.Healed = max(rec.Healed, micros(cmp.Or(result.HealedAt, result.Virtual)))
	}
	r.readLog(log)
	r.readHistory(result.History)
	var findings []linear.Finding
	if result.Linear != nil {
		findings = result.Linear.Findings
	}
	rec.addVerdict(&result.Verdict, findings, result.History)
	if len(result.Verdict.Violations) == 0 {
		rec.Verdict.Reasons = advise(result)
	}
	if !final {
		rec.trim(rec.Healed)
	}
	// The events come from several sources.
	slices.SortStableFunc(rec.Events, func(a, b Event) int { return cmp.Compare(a.At, b.At) })
	return rec
}

func micros(d time.Duration) int64 { return int64(d / time.Microsecond) }

// number is a process as in Message.From.
func number[T ~uint64](id T) int {
	if uint64(id) >= uint64(netsim.FirstClient) {
		return int(uint64(netsim.FirstClient)) - int(id)
	}
	return int(id)
}
