package load

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Oracles returns no names, because the violations are those of liveness.
func (definition) Oracles() []string { return nil }

// violate records the first violation of each aspect. The trial continues, so that one symptom does
// not hide the others.
func (d *driver) violate(aspect, format string, args ...any) {
	if d.violated[aspect] {
		return
	}
	d.violated[aspect] = true
	d.run.Violate(verdict.Violationf(verdict.OracleLiveness, "load/"+aspect, "%s, with %s at %d %% of one call per %v: %s",
		d.Disturbance, d.Calls, d.Percent, d.perCall.Round(10*us), fmt.Sprintf(format, args...)))
}

func (d *driver) count(what string, n int) { d.run.Oracle.Count("load "+what, int64(n)) }

// begunIn returns the calls that began in the period [from, to).
func (d *driver) begunIn(from, to time.Duration) []*call {
	first := func(at time.Duration) int {
		return sort.Search(len(d.calls), func(i int) bool { return d.calls[i].began >= at })
	}
	return d.calls[first(from):first(to)]
}

// completedIn counts the calls that succeeded in the period [from, to).
func (d *driver) completedIn(from, to time.Duration) (n int) {
	for _, c := range d.calls {
		if c.ok && c.ended >= from && c.ended < to {
			n++
		}
	}
	return n
}

func (d *driver) judgedCalls() []*call { return d.begunIn(d.recoveredAt(), d.recoveredAt()+judgedFor) }

func (d *driver) judgedCallsEnded() bool {
	return d.now() >= d.recoveredAt()+judgedFor && !slices.ContainsFunc(d.judgedCalls(), func(c *call) bool { return c.ended == 0 })
}

// startOracles schedules the checks of the trial. It is called just before the disturbance.
func (d *driver) startOracles() {
	if d.loadAlone() {
		d.forbidElections()
		d.limitAmplification()
	}
	if d.Disturbance == overload && d.Length > d.Timeout {
		d.at(disturbAt+d.Length, d.checkGoodput)
	}
	if d.Disturbance == hungDisk {
		d.at(d.recoveredAt()-hangNoticedWithin, d.expectResignation)
	}
	if d.Disturbance == outage {
		d.at(d.recoveredAt(), func() { d.awaitCatchUp(d.now(), func() {}) })
	}
	if d.Disturbance == catchUp {
		d.at(disturbAt+d.Length, d.watchCatchUp)
	}
	d.at(d.judgeAt(), d.judge)
}

func (d *driver) judge() {
	d.count("trials", 1)
	d.count("trials with "+d.Disturbance, 1)
	d.count("calls offered", len(d.calls))
	d.count("calls completed", d.completedIn(0, d.now()))
	switch {
	case d.lasting():
		d.require("majority/latency", d.judgedCalls(), 90, 3*d.baselineLatency()+100*ms)
	case d.allSlow() && d.Delay > maxPromisedDelay:
		// Only a leader is required. The end of the run checks that the cluster recovers.
		d.requireService()
	case d.allSlow():
		percent := 90
		if 4*d.Delay >= d.Timeout {
			// A write waits for a sync in progress and for its own, on the leader and on a follower. So
			// the calls that also meet an election or a transfer cannot be in time.
			percent = 85
		}
		d.require("slow/service", d.judgedCalls(), percent, d.Timeout)
		d.requireTransfer(transferTries)
	default:
		d.require("recovery", d.judgedCalls(), 90, d.Timeout)
	}
	// The other nodes can carry a low load, so the victim's return must not interrupt them.
	if d.Disturbance == outage && d.Percent < 50 {
		d.require("recovery/return", d.begunIn(disturbAt+d.Length, d.recoveredAt()), 90, d.Timeout)
	}
	if d.fits() {
		d.count("bursts that fit their deadlines", 1)
		d.require("burst", d.begunIn(disturbAt, d.recoveredAt()), 100, d.Timeout)
	}
}

// require checks that a percentage of some calls have succeeded within a latency.
func (d *driver) require(aspect string, calls []*call, percent int, latency time.Duration) {
	good := 0
	var firstErr error
	for _, c := range calls {
		if c.ok && c.ended-c.began <= latency {
			good++
		}
		firstErr = cmp.Or(firstErr, c.err)
	}
	d.count("calls judged", len(calls))
	if good < len(calls)*percent/100 {
		d.violate(aspect, "only %d of the %d calls from %v on have succeeded within %v (first error: %v)",
			good, len(calls), calls[0].began.Round(ms), latency.Round(ms), firstErr)
	}
}

// requireService checks that some call has succeeded since the cluster should have adapted.
func (d *driver) requireService() {
	if d.completedIn(d.recoveredAt(), d.now()) == 0 {
		d.violate("slow/service", "no call has succeeded since %v", d.recoveredAt())
	}
}

// baselineLatency returns the longest latency of the calls that ended before the disturbance.
func (d *driver) baselineLatency() (longest time.Duration) {
	for _, c := range d.begunIn(baselineAt, disturbAt) {
		if c.ok && c.ended < disturbAt {
			longest = max(longest, c.ended-c.began)
		}
	}
	return longest
}

// checkGoodput requires that an overloaded cluster spends most of its capacity on calls that meet
// their deadlines. The first calls find empty queues, so they do not count.
func (d *driver) checkGoodput() {
	percent := 80
	needsSeveralNodes := d.run.Plan.Sharded() && (d.Calls == lists || d.Calls == gets)
	switch {
	case needsSeveralNodes && d.Released:
		return // Nothing in its requests lets the nodes shed the same calls.
	case needsSeveralNodes:
		percent = 70 // If one node sheds its part, the others have worked in vain.
	case d.Released:
		percent = 50 // A node cannot tell a retry that is about to expire from a new call.
	}
	warmUp := d.Timeout
	if d.Delay > 0 {
		warmUp = d.adaptTime()
	}
	d.requireGoodput(disturbAt+warmUp, percent)
}

// requireGoodput checks that the calls that have succeeded since some time add up to a percentage
// of the capacity.
func (d *driver) requireGoodput(since time.Duration, percent int) {
	possible := int((d.now() - since) / d.perCall)
	completed := d.completedIn(since, d.now())
	d.count("calls possible under overload", possible)
	d.count("calls completed under overload", completed)
	if completed < possible*percent/100 {
		d.violate("goodput", "at %d times its capacity, the cluster has completed %d calls in the time for %d", overloadFactor, completed, possible)
	}
}

// forbidElections requires that no leader changes, not even by a transfer.
func (d *driver) forbidElections() {
	evidence := &d.run.Oracle.Evidence
	electedBefore := evidence.Count("leaders elected")
	transfersBefore := evidence.Count(transfersCounter)
	d.every(100*ms, d.judgeAt(), func() {
		transfers := evidence.Count(transfersCounter) - transfersBefore
		if evidence.Count("leaders elected")-electedBefore > transfers {
			d.violate("isolation/election", "load alone has caused an election")
		}
		if transfers > 0 {
			d.violate("isolation/transfers", "load alone has caused a leadership transfer")
		}
	})
}

const transfersCounter = "leaders elected by transfer"

// hangNoticedWithin is how long a node may keep a leadership while a write to its disk hangs.
const hangNoticedWithin = 6 * time.Second

// expectResignation requires that the victim also gives up the groups that no call uses.
func (d *driver) expectResignation() {
	if d.run.Cluster.Process(d.victim).LaneDepth(env.LaneWAL) == 0 {
		return // a node that has not written cannot know
	}
	d.run.World.After(hangNoticedWithin, func() {
		for _, group := range d.run.Cluster.Groups() {
			if d.run.Cluster.LeaderOf(group) == d.victim {
				d.violate("majority/leader", "node %d still leads group %d, although its disk hangs", d.victim, group)
			}
		}
	})
}

// requireTransfer asks for a leadership transfer until one has succeeded.
func (d *driver) requireTransfer(tries int) {
	if tries == 0 {
		d.violate("slow/transfer", "group %d has not transferred its leadership in %d tries", d.group(), transferTries)
		return
	}
	before := d.run.Oracle.Evidence.Count(transfersCounter)
	if leader := d.run.Cluster.LeaderOf(d.group()); leader != 0 {
		req := new(kvpb.TransferLeaderRequest)
		if d.run.Plan.Sharded() {
			req.Partition = uint64(d.group())
		}
		d.run.Cluster.TransferLeader(leader, req, func(*kvpb.TransferLeaderResponse) {})
	}
	d.run.World.After(d.transferTime(), func() {
		if d.run.Oracle.Evidence.Count(transfersCounter) == before {
			d.requireTransfer(tries - 1)
		}
	})
}
