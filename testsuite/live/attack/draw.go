package attack

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/all"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/backups"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/canaries"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/registers"
)

// The kinds that Draw uses.
var (
	anyCluster = []plan.FaultKind{
		plan.Kill, plan.Kill, plan.Pause, plan.Pause, plan.Isolate, plan.Isolate, plan.Split, plan.OneWay, plan.OneWay,
		plan.Bridge, plan.Ring, plan.Clog, plan.Blackout, plan.Wipe,
	}
	oneGroup   = []plan.FaultKind{plan.AddNode, plan.RemoveNode, plan.TransferLeader}
	partitions = []plan.FaultKind{plan.Join, plan.Drain, plan.Retire, plan.Reweight, plan.Rezone}
)

// Draw returns a seed's plan for real processes. It is like the simulation's, but has longer times,
// more operations, and only faults that can be applied to processes.
func Draw(seed uint64, sharded bool) *plan.Plan {
	p := DrawRegisters(seed, sharded)
	drawWorkloads(p, "")
	drawShellFaults(p)
	drawSpeedFaults(p)
	p.Finish()
	if p.Restored != nil {
		p.Restored = DrawRegisters(p.Restored.Seed, p.Restored.Sharded())
		drawWorkloads(p.Restored, backups.Workload.Name())
		for w := range plan.Workloads[plan.Prefixer] {
			w.Prefix(p.Restored, "again-")
		}
	}
	return mustBeValid(p)
}

// addedCanaries is the number of canaries of AddWorkloads.
const addedCanaries = 64

// AddWorkloads adds all workloads to a plan from DrawRegisters, but no faults and no second
// cluster.
func AddWorkloads(p *plan.Plan) {
	faults := p.Faults
	p.Faults = nil
	s := netsim.NewStream(p.Seed, "live/all")
	for _, w := range all.Workloads {
		ensure(p, s, w, 100)
	}
	// Without faults there is no gap for the canaries.
	canaries.Workload.Schedule(p, s, addedCanaries, 0, p.HealAt/2)
	p.Faults, p.Restored = faults, nil
}

// ensure draws a workload with other seeds until the plan has it, because the seed decides that.
func ensure(p *plan.Plan, s *rand.Rand, w plan.Workload, attempts int) {
	seed := p.Seed
	for i := 0; i < attempts && !w.In(p); i++ {
		p.Seed = s.Uint64() >> 11
		w.Draw(p)
	}
	p.Seed = seed
}

// drawWorkloads adds each workload but one to two of three plans. That is more often than in the
// simulation, because live runs are few. Of the workloads' faults it keeps the crashes of clients.
func drawWorkloads(p *plan.Plan, except string) {
	const attempts = 8
	faults, s := p.Faults, netsim.NewStream(p.Seed, "live/workloads")
	p.Faults = slices.Clone(faults)
	for _, w := range all.Workloads {
		if w.Stage() != plan.Last && s.IntN(3) != 0 && w.Name() != except {
			ensure(p, s, w, attempts)
		}
	}
	p.Faults = append(faults, slices.DeleteFunc(p.Faults, func(f plan.Fault) bool { return f.Kind != plan.CrashClient })...)
	for range pick(s, 0, 0, 1, 3) {
		at := time.Duration(s.Int64N(int64(p.HealAt))).Round(time.Millisecond)
		p.Faults = append(p.Faults, plan.Fault{At: at, Kind: plan.CrashClient, Param: 1 + s.Int64N(int64(p.Clients))})
	}
	p.SortFaults()
}

// DrawRegisters is like Draw, but the plan only has operations on registers, which every store can
// execute.
func DrawRegisters(seed uint64, sharded bool) *plan.Plan {
	p := plan.Unfinished(seed, sharded)
	if sharded {
		h := p.Sharding
		h.Replicas, h.Weights, h.Zones, h.DeafSpare, h.StayDeaf = 3, nil, nil, false, false
		h.ReportEvery, h.DeadAfter = time.Second, pick[time.Duration](netsim.NewStream(seed, "live/sharding"), 5, 40, 40)*time.Second
		h.ExpectFor = 8 * h.ReportEvery
	}
	s := netsim.NewStream(seed, "live/size")
	p.Nodes, p.Spares, p.StayDead = pick(s, 3, 3, 3, 5), pick(s, 0, 1, 2), nil
	p.Clients = 2 + s.IntN(5)
	p.HealAt = 8*time.Second + time.Duration(s.Int64N(int64(8*time.Second))).Round(time.Millisecond)
	st := &p.Settings
	st.Heartbeat, st.ElectionTimeout = 100*time.Millisecond, pick[time.Duration](s, 400, 600)*time.Millisecond
	st.NoPreVote, st.NoCheckQuorum, st.Priorities, st.ApplyDelay = false, false, nil, 0
	st.AttemptTimeout, st.OperationTimeout = pick[time.Duration](s, 1, 2)*st.ElectionTimeout, pick[time.Duration](s, 3, 10)*time.Second
	st.MaxClockDrift = 10_000
	p.Disk, p.Upgrade, p.Restored = plan.Disk{}, nil, nil
	p.ClearSections()
	p.Network = plan.Network{
		DelayBase: pick[time.Duration](s, 0, 0, 1, 5) * time.Millisecond, DelayJitter: pick[time.Duration](s, 0, 1, 10) * time.Millisecond, FIFO: true,
	}
	drawOperations(netsim.NewStream(seed, "live/operations"), p)
	registers.DrawMultiKey(p, netsim.NewStream(seed, "live/several"))
	drawFaults(netsim.NewStream(seed, "live/faults"), p)
	drawPowerLosses(p)
	drawReplicaChanges(netsim.NewStream(seed, "live/replicas"), p)
	return mustBeValid(p)
}

// drawReplicaChanges changes the number of replicas in half of the sharded plans that remove no
// node, since a removal is rejected if too few nodes would remain.
func drawReplicaChanges(s *rand.Rand, p *plan.Plan) {
	if !p.Sharded() || p.Has(plan.Retire) || s.IntN(2) == 0 {
		return
	}
	for range 1 + s.IntN(3) {
		f := plan.Fault{At: plan.Between(s, time.Second, p.HealAt-time.Second), For: time.Second, Kind: plan.SetReplicas, Param: 1 + s.Int64N(5)}
		if p.Has(plan.Wipe) {
			f.Param = max(f.Param, 3)
		}
		p.Faults = append(p.Faults, f)
	}
	p.SortFaults()
}

func mustBeValid(p *plan.Plan) *plan.Plan {
	if err := p.Validate(); err != nil {
		panic(fmt.Sprintf("ATTACK-4: the plan of seed %d is not valid: %v", p.Seed, err))
	}
	return p
}

func pick[T any](s *rand.Rand, from ...T) T { return from[s.IntN(len(from))] }

// perSecond is the mean rate of operations. It is high enough for most faults to hit some, and low
// enough for a small machine.
const perSecond = 80

func drawOperations(s *rand.Rand, p *plan.Plan) {
	kinds := []history.Kind{
		history.Get, history.Get, history.Get, history.Put, history.Put, history.Put, history.Erase, history.CASVersion, history.CASValue, history.PutIfAbsent,
	}
	keys := 2 + s.IntN(6)
	noSession, follower := pick(s, 0, 0.2), pick(s, 0, 0, 0.3)
	at := make([]time.Duration, int(p.HealAt.Seconds()*perSecond))
	for i := range at {
		at[i] = time.Duration(s.Int64N(int64(p.HealAt))).Round(time.Microsecond)
	}
	slices.Sort(at)
	p.ClearSharedClients()
	for i, t := range at {
		op := plan.Operation{At: t, Client: 1 + s.IntN(p.Clients), Kind: pick(s, kinds...), Key: fmt.Sprintf("k%d", 1+s.IntN(keys))}
		if op.Kind.CarriesValue() {
			op.Value = fmt.Sprintf("v%d", i+1)
		}
		if op.Kind == history.Get {
			op.Follower = s.Float64() < follower
		} else {
			op.NoSession = s.Float64() < noSession
		}
		p.Operations = append(p.Operations, op)
	}
}

func drawFaults(s *rand.Rand, p *plan.Plan) {
	var bag []plan.FaultKind
	for range 2 + s.IntN(3) {
		bag = append(bag, pick(s, anyCluster...))
	}
	if s.IntN(2) == 0 {
		changes := oneGroup
		if p.Sharded() {
			changes = partitions
		}
		bag = append(bag, pick(s, changes...), pick(s, changes...))
	}
	p.Faults = nil
	wiped, joined := false, 0
	mean := pick[int64](s, 400, 800, 1600)
	for at := 500 * time.Millisecond; at < p.HealAt-time.Second; at += time.Duration(100+s.Int64N(2*mean)) * time.Millisecond {
		f := plan.Fault{
			At: at, For: time.Duration(200+s.Int64N(2500)) * time.Millisecond, Kind: pick(s, bag...), Leader: s.IntN(2) == 0,
			Targets: []int{1 + s.IntN(p.Nodes)}, Param: s.Int64N(2),
		}
		ok := true
		switch f.Kind {
		case plan.Wipe:
			ok, wiped = !wiped, true
		case plan.AddNode:
			f.Targets, f.Leader, f.Param, ok = []int{p.Machines()}, false, 0, p.Spares > 0
		case plan.Join:
			joined++
			f.Targets, f.Leader, ok = []int{min(p.Nodes+joined, p.Machines())}, false, joined <= p.Spares
		case plan.RemoveNode, plan.Retire:
			ok = p.Nodes > leastMembers || p.Spares > 0
		case plan.Split:
			order := s.Perm(p.Nodes)[:p.Nodes/2]
			for i, n := range order {
				order[i] = n + 1
			}
			slices.Sort(order)
			f.Targets = order
		case plan.Blackout, plan.Bridge, plan.Ring:
			f.Targets, f.Leader = nil, false
			ok = f.Kind != plan.Ring || p.Nodes > 3
		case plan.Reweight:
			f.Param = pick[int64](s, 50, 100, 200)
		}
		if ok {
			p.Faults = append(p.Faults, f)
		}
	}
	slices.SortStableFunc(p.Faults, func(a, b plan.Fault) int { return cmp.Compare(a.At, b.At) })
}
