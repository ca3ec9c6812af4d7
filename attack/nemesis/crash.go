package nemesis

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/attack/disk"
	"github.com/holdfastdb/holdfast/internal/plural"
)

const (
	// servicePoll is the time between two looks at nodes that are starting.
	servicePoll = 5 * time.Millisecond
	// seriesGap is the longest time for which nodes serve before the next crash of a series is armed.
	seriesGap = 60 * time.Millisecond
	// Second crashes take at most one of this many parts of the time.
	recrashShare = 6
	// In a cluster, at most one of this many crashes is a second crash.
	clusterRecrashShare = 4
	// aftermath is how long nodes work with a repaired disk before they lose power.
	aftermath = 250 * time.Millisecond
)

// crash carries out a kill or a power loss, or a series of them. It reports whether nodes have
// crashed again during their recovery.
func (in *injector) crash(ctx context.Context, s Step) (twice bool) {
	random, until := rand.New(rand.NewPCG(in.plan.Seed, uint64(s.At))), in.x.Elapsed()+s.For
	for {
		twice = in.crashOnce(ctx, s, random)
		// Otherwise a server that recovers slowly would never get to acknowledge anything.
		if len(s.Nodes) == in.plan.Nodes && !in.awaitService(s.Nodes, in.plan.For) {
			return twice
		}
		if s.series() && in.plan.Reactive { // The next crash is for nodes that serve.
			await(in.lasts, until-in.x.Elapsed(), func() bool { return len(in.rejoining()) == 0 })
		}
		if !s.series() || in.x.Elapsed() >= until || !in.wait(time.Duration(random.Int64N(int64(seriesGap)))) {
			return twice
		}
	}
}

// crashOnce crashes nodes while they serve, and sometimes again while they recover.
func (in *injector) crashOnce(ctx context.Context, s Step, random *rand.Rand) (twice bool) {
	aim := disk.PowerLoss
	if s.Kind == Kill {
		aim = disk.Kill
	}
	a := in.strike(ctx, s, aim)
	in.noteCrash(0)
	in.hold(s)
	downtime := s.For
	if s.series() {
		downtime = 0
	}
	for ; in.wait(downtime) && in.target.Crashes != nil && len(a.Killed) > 0 && in.mayRecrash(s, twice); downtime = 0 {
		next, began := s, in.x.Elapsed()
		aim = disk.PowerLossAtStart
		if s.Kind == Kill {
			aim = disk.KillAtStart
		}
		// A crash during recovery is quick, since the nodes need not serve first.
		chance := 0.25
		if in.target.Crashes.Unexplored(a.Killed[0], aim) {
			chance = 0.7
		}
		if s.Mode == modeTwice {
			chance = 1
		}
		if s.Kind == Kill && in.plan.losesPowerAnywhere() && in.plan.Script == nil && random.IntN(2) == 0 {
			next.Kind, aim = PowerLoss, disk.PowerLossAtFirstSync
		} else if random.Float64() >= chance {
			break
		}
		for _, id := range a.Killed {
			in.target.Crashes.ArmStart(id, aim)
		}
		in.end(ctx, a, s, 0)
		next.Nodes = a.Killed
		a, s = in.strike(ctx, next, aim), next
		twice = true
		in.noteCrash(in.x.Elapsed() - began)
	}
	in.end(ctx, a, s, 0)
	return twice
}

// noteCrash counts a crash. recrashing is the time that it has taken if it is a second crash.
func (in *injector) noteCrash(recrashing time.Duration) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.crashes++
	if recrashing > 0 {
		in.recrashes++
		in.recrashing += recrashing
	}
}

// mayRecrash reports whether a crash during the recovery may follow. It has to leave enough time
// for the scheduled faults, and in a cluster most crashes must hit nodes that serve.
func (in *injector) mayRecrash(s Step, hasRecrashed bool) bool {
	if s.Mode == modeOnce || s.Mode == modeTwice {
		return s.Mode == modeTwice && !hasRecrashed
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	rare := in.plan.Nodes == 1 || (in.recrashes+1)*clusterRecrashShare <= in.crashes+1
	return rare && !s.Opening && in.recrashing < in.x.Elapsed()/recrashShare
}

// strike waits for a crash point, and begins a crash there.
func (in *injector) strike(ctx context.Context, s Step, aim disk.Aim) *Active {
	site := ""
	if in.target.Crashes != nil {
		site = in.target.Crashes.AwaitCrashPoint(in.lasts, aim, s.Nodes...)
	}
	a := in.begin(s)
	in.apply(ctx, a, s, site)
	return a
}

// awaitService waits until one of the nodes serves, and reports whether that has happened. It gives
// up if none of them runs.
func (in *injector) awaitService(ids []uint64, limit time.Duration) bool {
	among := func(found []uint64) bool {
		return slices.ContainsFunc(found, func(id uint64) bool { return slices.Contains(ids, id) })
	}
	for until := in.x.Elapsed() + limit; in.target.Crashes != nil && in.x.Elapsed() < until; {
		if among(in.target.Crashes.Serving()) {
			return true
		}
		if !among(in.target.Nodes.Running()) || !in.wait(servicePoll) {
			break
		}
	}
	return false
}

// failDisks carries out a disk error. What a node has mishandled stays hidden in its memory and in
// the page cache, so the fault ends with a power loss. Before that, a node that has exited is
// started again, as a supervisor would do, and gets to acknowledge further writes.
func (in *injector) failDisks(ctx context.Context, a *Active, s Step) {
	failure := disk.Full
	if s.Kind == SyncError {
		failure = disk.OneSyncFails
		if s.Mode == modeSevere {
			failure = disk.SyncsFail
		}
	}
	in.logf(s.Kind, "%s", in.plan.describe(s))
	breakDisks := func() {
		for _, id := range s.Nodes {
			in.target.DiskErrors.BreakDisk(id, failure, s.For/2)
		}
	}
	restart := func() {
		for _, id := range s.Nodes {
			if ctx.Err() == nil {
				in.x.Try("starting", in.x.Restart(ctx, id))
			}
		}
	}
	failed := 0
	repair := func() {
		for _, id := range s.Nodes {
			failed += in.target.DiskErrors.RepairDisk(id)
		}
	}
	breakDisks()
	if failure == disk.Full && in.wait(s.For/2) {
		s.For /= 2
		repair()
		breakDisks()
		// A server that writes into preallocated files may need no space until it starts again.
		if s.Mode == modeSevere || failed == 0 {
			in.x.Kill(ctx, a, s.Nodes...)
			restart()
			in.awaitService(s.Nodes, searchTime)
		}
	}
	in.wait(s.For)
	if failure != disk.SyncsFail {
		repair()
		restart()
		in.awaitService(s.Nodes, searchTime)
		in.wait(aftermath)
	}
	losses := in.x.LosePower(ctx, a, s.Nodes...)
	repair()
	in.logf(s.Kind, "%s failed; %s without power", plural.Of(failed, "call"), are(s.Nodes))
	for _, line := range describeLosses(losses) {
		in.logf(s.Kind, "%s", line)
	}
	a.Killed, a.Effects = s.Nodes, uint64(failed)
}
