package load

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/plan/limits"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/canaries"
)

const (
	us = time.Microsecond
	ms = time.Millisecond
)

// trialCanaries is the number of canaries of a trial. They are few, because a slow cluster must
// read them back.
const trialCanaries = 8

// Draw returns a seed's plan with a trial. The nodes have the timeouts of production.
func Draw(seed uint64, sharded bool) *plan.Plan {
	s := netsim.NewStream(seed, "plan/load")
	p := &plan.Plan{
		Version: plan.Version, Seed: seed, Nodes: plan.Pick(s, 3, 3, 3, 5), Clients: 2, Settings: plan.ServerSettings(),
		Network: plan.Network{DelayBase: plan.Pick(s, 200*us, ms), DelayJitter: 200 * us, FIFO: true},
		Disk:    plan.Disk{FsyncBase: plan.Pick(s, 200*us, 2*ms), FsyncJitter: 500 * us, ApplyJitter: 50 * us},
	}
	p.Settings.LeaseReads = s.IntN(2) == 0
	p.Settings.MaxClockDrift = 200
	p.Settings.ApplyDelay = 20 * ms
	p.Settings.CompactBytes = 1 << 20
	p.Settings.FlushEvery = 1000
	if sharded {
		p.Sharding = &plan.Sharding{
			Partitions: plan.Pick(s, 2, 4, 6), Replicas: 3, ReportEvery: time.Second, QuiesceAfter: time.Second,
			DeadAfter: 5 * time.Minute, FlapDamping: time.Minute, ExpectFor: 30 * time.Second, MaxMoves: 8,
		}
	}
	t := Trial{Calls: plan.Pick(s, callKinds...), ValueBytes: 64, Clients: plan.Pick(s, 1, 3, 24)}
	switch s.IntN(10) {
	case 0, 1:
		t.drawClientLinks(p, s)
	case 2:
		t.drawCatchUp(p, s)
	default:
		t.drawCosts(p, s)
		t.drawDisturbance(p, s)
	}
	Workload.Add(p, t)
	p.HealAt = t.endAt().Truncate(time.Second) + time.Second
	drawRegisters(p, s)
	// These canaries are acknowledged before the trial measures anything.
	canaries.Workload.Schedule(p, s, trialCanaries, prepareAt-2*time.Second, prepareAt-time.Second)
	return p
}

// drawCosts chooses the bottleneck. It limits a node to about a hundred calls per second, which
// keeps the run cheap. The batches of that resource are scaled down with it.
func (t *Trial) drawCosts(p *plan.Plan, s *rand.Rand) {
	perCall := plan.Pick(s, 8*ms, 16*ms)
	if p.Sharded() {
		perCall += 4 * ms // several nodes share the work
	}
	switch {
	case t.Calls == lists || t.Calls == keyspaceRanges:
		p.Costs.Record = perCall / storedKeys
		return
	case t.Calls == gets:
		p.Costs.Record = perCall / keysPerGet
		return
	case t.Calls == largePuts:
		t.ValueBytes = 2 << 10
		p.Limits = limits.Set{limit.LargeWriteBytes: 1 << 10, limit.LargeAdmittedBytes: 4 << 10, limits.ClientLargeBytes: 1 << 10}
		perCall /= 2 // large writes get only a part of the node's time
	case s.IntN(3) == 0:
		p.Costs.Record = perCall / 4
		p.Settings.MaxApplyBytes = 2 << 10
		return
	default:
		t.ValueBytes = 1 << 10
	}
	rate := int64(t.ValueBytes) * int64(time.Second/perCall)
	p.Settings.MaxAppendBytes = 8 * t.ValueBytes
	if s.IntN(2) == 0 {
		p.Costs.LinkBytesPerSecond = rate
	} else {
		p.Costs.DiskBytesPerSecond = rate
	}
}

// drawClientLinks makes the link to a single client the bottleneck, as it is for a node that
// forwards calls. The links between the nodes may be just as narrow.
func (t *Trial) drawClientLinks(p *plan.Plan, s *rand.Rand) {
	t.Calls = plan.Pick(s, puts, puts, keyspacePuts, bulkyGets)
	t.ValueBytes = plan.Pick(s, 4<<10, 8<<10, 16<<10)
	t.Clients = 1
	rate := int64(t.ValueBytes * plan.Pick(s, 24, 32, 48))
	p.Costs = plan.Costs{ClientBytesPerSecond: rate, LinkBytesPerSecond: plan.Pick(s, 0, rate)}
	p.Settings.MaxAppendBytes = 8 * t.ValueBytes
	p.Settings.CompactBytes = 16 << 20
	if t.Calls == puts && s.IntN(3) == 0 {
		p.Limits = limits.Set{limit.LargeWriteBytes: 4 << 10, limits.ClientLargeBytes: 4 << 10}
	}

	t.Disturbance = plan.Pick(s, burst, overload, overload, overload, stall, allDisksSlow, allDisksSlow, allLinksSlow)
	t.Percent = plan.Pick(s, 20, 60, 60)
	t.Timeout = plan.Pick(s, 2*time.Second, 3*time.Second)
	switch t.Disturbance {
	case burst:
		t.Length = 5 * time.Second * time.Duration(100-t.Percent) / 100
		t.Timeout = plan.Pick(s, t.Timeout, 2*t.drainTime(t.Length))
	case overload:
		t.Length = 12 * time.Second
		if t.singleEntry() && s.IntN(3) == 0 {
			t.Delay = t.Timeout / 8
			t.Length += t.adaptTime()
		}
	case stall:
		t.Length = 1500 * ms
	default:
		t.Delay = plan.Pick(s, 350*ms, 500*ms)
		t.Percent = 30
	}
}

// drawCatchUp lets a node return to a cluster whose links are the bottleneck.
func (t *Trial) drawCatchUp(p *plan.Plan, s *rand.Rand) {
	t.Calls = plan.Pick(s, puts, keyspacePuts)
	t.ValueBytes = 1 << 10
	p.Costs.LinkBytesPerSecond = int64(t.ValueBytes * plan.Pick(s, 48, 64))
	p.Settings.MaxAppendBytes = 8 * t.ValueBytes
	// With the smaller log, the victim needs a Raft snapshot, and the log is compacted many times
	// while it receives that.
	p.Settings.CompactBytes = plan.Pick[int64](s, 1<<20, 8<<10)
	p.Settings.SnapshotChunkBytes = 8 << 10
	p.Settings.SnapshotWindow = 4

	t.Disturbance = catchUp
	t.Percent = plan.Pick(s, 20, 40)
	t.Timeout = 2 * time.Second
	t.Length = plan.Pick(s, 2*time.Second, 4*time.Second)
	t.Group = s.IntN(8)
	t.Follower = s.IntN(2) == 0
	t.Wiped = s.IntN(3) == 0
	t.Saturated = s.IntN(3) > 0
}

func (t *Trial) drawDisturbance(p *plan.Plan, s *rand.Rand) {
	t.Disturbance = plan.Pick(s, burst, burst, burst, overload, overload, stall, outage, allDisksSlow, allLinksSlow, allEnginesSlow,
		plan.Pick(s, slowDisk, hungDisk), plan.Pick(s, lastingFaults...))
	t.Percent = plan.Pick(s, 20, 60, 60)
	t.Timeout = plan.Pick(s, time.Second, 2*time.Second)
	t.Released = s.IntN(3) == 0
	if t.lasting() || t.allSlow() {
		t.drawFault(p, s)
		return
	}
	switch t.Disturbance {
	case burst:
		// The ideal time to drain the burst is the same at each level of load.
		t.Length = plan.Pick(s, 5*time.Second, 7500*ms) * time.Duration(100-t.Percent) / 100
		t.Timeout = plan.Pick(s, t.Timeout, 5*time.Second, 2*t.drainTime(t.Length))
	case overload:
		// Estimates that drift under load need the longer time to do harm.
		t.Length = plan.Pick(s, 8*time.Second, 8*time.Second, 8*time.Second, 24*time.Second)
		if t.Released {
			t.Timeout = 3 * time.Second // the nodes do not know it, so it must exceed their own bounds
		} else if t.singleEntry() && p.Costs.LinkBytesPerSecond > 0 && s.IntN(2) == 0 {
			// The latency takes much of the timeout, but leaves the capacity of the links as it is.
			t.Delay = t.Timeout / plan.Pick[time.Duration](s, 5, 8)
			t.Length = t.adaptTime() + 12*time.Second
			t.FastLeader = s.IntN(3) == 0
		}
	case outage:
		t.Group = s.IntN(8)
		t.Length = plan.Pick(s, 2*time.Second, 5*time.Second)
		// A full append of the larger size occupies a slow link for many heartbeat intervals.
		p.Settings.MaxAppendBytes = plan.Pick(s, p.Settings.MaxAppendBytes, 64<<10)
		if p.Sharded() && p.Costs.LinkBytesPerSecond > 0 && t.Percent > 50 {
			// The other leaders may have only two thirds of the links, so no spare capacity remains.
			t.Disturbance = catchUp
		}
	case stall:
		t.Length = plan.Pick(s, 1500*ms, 1500*ms, 3*time.Second)
	}
}

func (t *Trial) drawFault(p *plan.Plan, s *rand.Rand) {
	t.Group = s.IntN(8)
	if p.Sharded() {
		// The nodes that remain must be able to carry the load, even if one of them leads all groups.
		t.Percent = 20
	}
	switch {
	case t.allSlow():
		t.Delay = plan.Pick(s, 120*ms, 200*ms, 350*ms, 500*ms)
		if t.Disturbance == allDisksSlow && s.IntN(5) == 0 {
			t.Delay = 1200 * ms // two such syncs take longer than one that counts as a stall
		}
		t.FastLeader = t.Disturbance == allDisksSlow && s.IntN(3) == 0
		t.Length = plan.Pick(s, 0, 8*time.Second)
		t.Timeout = 2*time.Second + 16*t.Delay
		t.Percent = 10
		if t.singleEntry() && s.IntN(2) == 0 && t.Delay <= maxPromisedDelay && !t.Released {
			// A write waits for the sync in progress, and then for its own. It has twice that time.
			t.Timeout = max(4*t.Delay, time.Second)
			t.Percent = 30
		}
		// Windows of a few writes per round trip would allow less than that load.
		p.Limits = p.Limits.Without(limit.LargeAdmittedBytes)
		if t.Calls == transactions && p.Sharded() {
			// With this timeout, a participant is as late as one with a very large part in production.
			p.Limits = plan.Pick(s, nil, limits.Set{limit.TxnTimeout: 500})
		}
		return
	case t.Disturbance == slowDisk || t.Disturbance == slowLinks:
		t.Delay = plan.Pick(s, 300*ms, 800*ms)
	}
	t.Follower = !p.Sharded() && s.IntN(4) == 0
}

// drawRegisters adds a few operations whose history is checked for linearizability.
func drawRegisters(p *plan.Plan, s *rand.Rand) {
	for at := baselineAt; at < p.HealAt; at += plan.Between(s, ms, 2*time.Second) {
		op := plan.Operation{At: at, Client: 1 + s.IntN(p.Clients), Kind: history.Get, Key: "k1"}
		if s.IntN(2) == 0 {
			op.Kind = history.Put
			op.Value = fmt.Sprintf("v%d", len(p.Operations)+1)
		}
		p.Operations = append(p.Operations, op)
	}
}
