package nemesis

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
)

// This file waits for failovers, and reports what was seen of them (NEMESIS-6, NEMESIS-7).

// The counters of a reactive plan.
const (
	CounterFailovers       = "failovers"
	counterTakeovers       = "faults that lasted until a failover had restored all keys"
	counterWritesAfterward = "runs with a write acknowledged after the first fault"
)

// mayHold reports whether a step is to wait for a failover, provided that it hits a leader.
func (in *injector) mayHold(s Step) (may bool) {
	if s.Leader && len(s.Nodes) == 0 {
		s.Nodes = []uint64{1} // The leader is not known yet, but is one node.
	}
	in.pace.locked(func() { may = !in.pace.waited[s.Fault] && in.pace.inVain == "" })
	return may && in.plan.Faults[s.Fault].For == 0 && !s.Long && in.plan.mayFailOver(s)
}

// shouldHold chooses every second injection of a fault that isolates a node that takes writes.
func (in *injector) shouldHold(s Step) bool {
	leaders, _ := in.leaders.known()
	hitsLeader := slices.ContainsFunc(s.Nodes, func(id uint64) bool { return slices.Contains(leaders, id) })
	mayBeLeaderless := len(leaders) == 0 && !in.plan.RequireFailover
	if !hitsLeader && !mayBeLeaderless || !in.plan.mayFailOver(s) {
		return false
	}
	hold := in.mayHold(s)
	in.pace.locked(func() { in.pace.waited[s.Fault] = hold })
	return hold
}

// awaitFailover waits until other nodes have acknowledged writes of all keys that a step may have
// made unavailable. A new leader would not be enough, since it may not accept writes yet.
func (in *injector) awaitFailover(s Step, since time.Time) {
	_, earlierChanges := in.leaders.known()
	outage := in.target.Service.Watch(s.Nodes, since)
	var unserved []string
	over := await(in.lasts, in.plan.Patience, func() (over bool) {
		unserved, over = outage.Unserved()
		return over
	})
	waited, felt := time.Since(since), outage.End()
	if over && !felt {
		// A failover may be over before the first write has timed out.
		_, _ = in.queryLeader(in.lasts) // After an error, the known leader stays the same.
		_, changes := in.leaders.known()
		felt = changes > earlierChanges
	}
	in.pace.mu.Lock()
	defer in.pace.mu.Unlock()
	switch {
	case over && felt:
		in.logf(s.Kind, "other nodes serve all keys again after %.1f s", waited.Seconds())
		in.pace.takeovers++
		in.pace.slowest = max(in.pace.slowest, waited)
	case over:
		in.logf(s.Kind, "other nodes serve all keys, and no failover was seen")
		in.pace.slowest = max(in.pace.slowest, waited)
		// The fault may have missed the leader, so its next injection waits as well.
		in.pace.waited[s.Fault] = false
	case in.lasts.Err() == nil:
		failure := fmt.Sprintf("no other node acknowledged a write%s within %v", ofKeys(unserved), in.plan.Patience)
		in.logf(s.Kind, "%s", failure)
		// A cluster that has never failed over is not waited for again.
		if in.pace.takeovers == 0 {
			in.pace.inVain = failure
		}
	}
}

// ofKeys names the first few keys, if they have names.
func ofKeys(keys []string) string {
	const most = 3
	if len(keys) == 0 || keys[0] == "" {
		return ""
	}
	return " of " + strings.Join(keys[:min(len(keys), most)], ", ")
}

// awaitAftermath lets the clients go on for a moment after the faults, until the cluster works
// again. A steady load measures that by itself.
func (in *injector) awaitAftermath(ctx context.Context) {
	first, service := in.pace.firstFault, in.target.Service
	if in.plan.Reactive && in.target.Load == nil && !first.IsZero() && len(in.x.Errors()) == 0 {
		await(ctx, min(in.plan.Patience, 3*searchTime), func() bool { return service.WroteSince(first) || service.Dead() })
	}
}

// reportFailovers counts the failovers. If the faults should have caused one, it requires one.
func (in *injector) reportFailovers(r *Report) {
	if !in.plan.Reactive {
		return
	}
	_, changes := in.leaders.known()
	r.Case.Evidence.Add(CounterFailovers, int64(changes))
	r.Case.Evidence.Add(counterTakeovers, int64(in.pace.takeovers))
	r.Failovers = in.describeFailovers()
	if in.pace.firstFault.IsZero() {
		return
	}
	require := func(counter, because string) {
		r.Case.Requirements = append(r.Case.Requirements, verdict.Requirement{Counter: counter, Because: because})
	}
	if in.target.Service.WroteSince(in.pace.firstFault) {
		r.Case.Evidence.Add(counterWritesAfterward, 1)
	}
	require(counterWritesAfterward, "a cluster that acknowledges nothing during the faults has nothing to lose in them")
	switch {
	case in.pace.inVain != "":
		require(counterTakeovers, in.pace.inVain+patienceAdvice)
	case in.plan.RequireFailover:
		require(CounterFailovers, "the test has the setting leader, and there was "+r.Failovers)
	}
}

const patienceAdvice = ". If the cluster needs longer, raise patience. If it acknowledges nothing until the node is back, " +
	"give the fault a `for`, or set `tolerates: 0`"

// describeFailovers says how many failovers were seen and by what, or why there was none.
func (in *injector) describeFailovers() string {
	leaders, changes := in.leaders.known()
	var text string
	switch {
	case changes > 0 && in.target.Leader != nil:
		text = fmt.Sprintf("%d, seen as changes of the leader", changes)
	case changes > 0:
		text = fmt.Sprintf("%d, seen as keys whose writes another node took over", changes)
	case in.pace.firstFault.IsZero():
		return "none, since no fault isolated a minority of the nodes: add partition, pause or kill"
	case in.pace.inVain != "":
		return "none, since " + in.pace.inVain + patienceAdvice
	case len(leaders) > 0:
		return "none was seen: for a fault to isolate the leader for long enough, remove `for` and `nodes` from a partition, pause or kill"
	default:
		text = "not known, since every node accepts writes: if the cluster has a leader, add the setting leader"
	}
	if in.pace.slowest > 0 {
		text += fmt.Sprintf("; the longest wait until other nodes served all keys took %.1f s", in.pace.slowest.Seconds())
	}
	return text
}
