package maelstrom

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/workload"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/verdict"
)

// The names of the measurements in the evidence. Counters are integers, hence the hundred.
const (
	CounterMessages      = "messages between servers per 100 operations"
	CounterStableMedian  = "stable latency in ms, median"
	CounterStableHighest = "stable latency in ms, maximum"
)

// measured adds what is measured for all workloads to the check of one: availability, messages per
// operation and, for sets, how long an element takes to reach all nodes.
type measured struct {
	workload.Workload
	system *system
}

func (m measured) Name() string { return m.system.Workload }

// Probe lets the workload begin once the nodes have answered init, as in Maelstrom. An unfinished
// program, such as a Raft node that serves only while it leads, may never pass another probe.
func (measured) Probe() driver.Op { return driver.Op{Kind: initOnly} }

func (m measured) Check(ctx context.Context, run *workload.Run) *workload.Checked {
	c := m.Workload.Check(ctx, run)
	if v := checkAvailability(run.Entries, m.system.Availability, m.system.Nodes); v != nil {
		c.Case.Violations, c.Explanations = append(c.Case.Violations, *v), append(c.Explanations, v.Message)
	}
	// Repeated final reads would make a node that converges slowly look efficient.
	operations := slices.IndexFunc(run.Entries, func(e workload.Entry) bool { return e.Final }) + run.Clients
	if operations < run.Clients || operations > len(run.Entries) {
		operations = len(run.Entries)
	}
	if t := m.system.router.counts(); operations > 0 {
		each := float64(t.peers+t.services) / float64(operations)
		c.Case.Evidence.Add(CounterMessages, int64(100*each+0.5))
		c.Summary += fmt.Sprintf(" Servers sent %.2f messages per operation.", each)
	}
	if stable := stableLatencies(run.Entries); len(stable) > 0 {
		median, highest := stable[len(stable)/2].Milliseconds(), stable[len(stable)-1].Milliseconds()
		c.Case.Evidence.Add(CounterStableMedian, median)
		c.Case.Evidence.Add(CounterStableHighest, highest)
		c.Summary += fmt.Sprintf(" Stable latency: median %d ms, maximum %d ms.", median, highest)
	}
	return c
}

// checkAvailability returns a violation if less than the required fraction of the operations before
// the final reads has succeeded.
func checkAvailability(entries []workload.Entry, required float64, nodes Names) *verdict.Violation {
	var all, ok int
	var first *workload.Entry
	for i := range entries {
		switch e := &entries[i]; {
		case e.Final:
			continue
		case e.Outcome == history.OK:
			ok++
		case first == nil:
			first = e
		}
		all++
	}
	if first == nil || float64(ok)/float64(all) >= required {
		return nil
	}
	return verdict.Violationf(verdict.OracleLiveness, "availability",
		"only %d of %d operations succeeded, but the availability must be %.6g%%; the first other one was a %s on %s: %s",
		ok, all, 100*required, first.Op.Kind, nodes.name(uint64(first.Node)), excerpt(first.Error))
}

// stableLatencies returns, in ascending order, the time from the acknowledgement of each element to
// the call of the last read that lacked it, or 0 if no later read did. It leaves out the elements
// that a client's last read lacks, since they never became stable.
func stableLatencies(entries []workload.Entry) (latencies []time.Duration) {
	// pending has the inserts of the elements that are in all reads so far, going backwards.
	pending := map[string]*workload.Entry{}
	var reads []*workload.Entry
	lastRead := map[int]*workload.Entry{}
	for i := range entries {
		switch e := &entries[i]; {
		case e.Outcome != history.OK:
		case e.Op.Kind == driver.Insert:
			pending[e.Op.Value] = e
		case e.Op.Kind == driver.Members:
			reads, lastRead[e.Client] = append(reads, e), e
		}
	}
	if len(reads) == 0 {
		return nil
	}
	// removeMissing removes the elements that a read lacks from pending, and returns them.
	removeMissing := func(read *workload.Entry) (missing map[string]*workload.Entry) {
		missing, pending = pending, map[string]*workload.Entry{}
		for _, element := range read.Result.Values {
			if insert := missing[element]; insert != nil {
				pending[element] = insert
				delete(missing, element)
			}
		}
		return missing
	}
	for _, read := range lastRead {
		removeMissing(read)
	}
	for _, read := range slices.Backward(reads) {
		for _, insert := range removeMissing(read) {
			latencies = append(latencies, time.Duration(max(0, read.CallTime-insert.ReturnTime)))
		}
	}
	latencies = append(latencies, make([]time.Duration, len(pending))...)
	slices.Sort(latencies)
	return latencies
}
