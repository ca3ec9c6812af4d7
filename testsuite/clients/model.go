package clients

import (
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/testsuite/sim/model"
)

// CounterNoLogs counts the runs that the sequential model could not check, because the beginning of
// a log was gone.
const CounterNoLogs = "runs without the logs for the model"

// responses keeps the successful calls that the sequential model can predict. Its times are those
// since origin on the monotonic clock, so a slow machine only widens the span of a call (REAL-2).
type responses struct {
	origin time.Time

	mu sync.Mutex
	// complete is set after the final operations. Later calls are not kept, since the logs may end
	// before them.
	complete bool
	records  []func(*model.Model)
}

func (r *responses) now() time.Duration { return time.Since(r.origin) }

func (r *responses) add(record func(*model.Model)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.complete {
		r.records = append(r.records, record)
	}
}

func (r *responses) finish() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.complete = true
}

// predicted returns a function that calls do, which executes op on f, and keeps the response for
// the model. That needs the operation as it is in the log and the index of its entry, which only
// the Go client has. For a get, the version is enough.
func (a *actor) predicted(f frontEnd, op client.Op, do func() reply) func() reply {
	return func() reply {
		kept := &a.run.responses
		span := model.Span{Client: a.number, Begin: kept.now()}
		got := do()
		span.End = kept.now()
		_, isGo := f.(goFront)
		switch {
		case got.outcome != history.OK || !model.CanRecord(&op) || got.inTransaction:
			return got
		case isGo && (got.Index != 0 || len(got.Items) > 0):
		case op.Kind == client.KindGet && (!got.Found || got.Version != 0):
			op.ReadTTL = false // Other front ends round it.
		default:
			return got
		}
		op, _ = cloneOp(&op)
		result := got.Result
		result.Items = slices.Clone(result.Items)
		kept.add(func(m *model.Model) { m.Record(span, &op, client.OK, &result) })
		return got
	}
}

// checkModel executes the logs in the sequential model, and compares the responses with it. It
// requires that Finish has succeeded.
func (r *Run) checkModel(evidence *verdict.Evidence) *verdict.Violation {
	kept := &r.responses
	kept.mu.Lock()
	defer kept.mu.Unlock()
	if r.cfg.Logs == nil || !kept.complete {
		return nil
	}
	logs := r.cfg.Logs()
	if logs == nil {
		evidence.Add(CounterNoLogs, 1)
		return nil
	}
	cfg := model.ConfigFor(&logs.limits)
	cfg.MaxClockDrift = fastestClock(r.plan)
	m := model.New(cfg)
	defer m.AddEvidence(evidence)
	for _, e := range logs.collected() {
		e.At = max(e.at.Sub(kept.origin), 0)
		if v := m.Apply(&e.Entry); v != nil {
			return v
		}
	}
	for _, record := range kept.records {
		record(m)
	}
	return m.Check()
}
