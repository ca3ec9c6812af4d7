package bench

import (
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim"
)

// Result is what was measured.
type Result struct {
	// SteadyRatio is simulated seconds per CPU second of the steady plan.
	SteadyRatio float64 `json:"steady_simulated_seconds_per_cpu_second"`
	// ShardedRatio is the same ratio for the steady plan with eight partitions.
	ShardedRatio float64 `json:"sharded_simulated_seconds_per_cpu_second"`
	// SwarmRatio and SeedsPerSecond are of plans drawn from seeds.
	SwarmRatio     float64 `json:"swarm_simulated_seconds_per_cpu_second"`
	SeedsPerSecond float64 `json:"swarm_seeds_per_cpu_second"`
}

// Steady is the reference plan for the simulation's speed: ten minutes of five nodes with
// production settings, ten clients with an operation every five seconds each, and occasional
// faults.
func Steady(seed uint64) *plan.Plan {
	const (
		length  = 10 * time.Minute
		clients = 10
	)
	p := plan.Draw(seed)
	p.Upgrade = nil
	p.Nodes, p.Spares, p.Clients, p.HealAt, p.StayDead = 5, 0, clients, length, nil
	p.Settings = plan.ServerSettings()
	p.Network = plan.Network{DelayBase: 200 * time.Microsecond, DelayJitter: 800 * time.Microsecond}
	p.Disk = plan.Disk{FsyncBase: 150 * time.Microsecond, FsyncJitter: 150 * time.Microsecond, ApplyJitter: 50 * time.Microsecond}
	p.Operations, p.Faults, p.Quirks = nil, nil, plan.Quirks{}
	p.ClearSections()
	s := netsim.NewStream(seed, "bench/steady")
	for at, i := time.Duration(0), 0; at < length; i++ {
		op := plan.Operation{At: at, Client: 1 + i%clients, Kind: history.Get, Key: fmt.Sprintf("k%d", s.IntN(50))}
		if i%2 == 0 {
			op.Kind, op.Value = history.Put, fmt.Sprintf("v%d", i)
		}
		p.Operations = append(p.Operations, op)
		at += time.Duration(s.Int64N(int64(time.Second)))
	}
	for at := 10 * time.Second; at < length; at += 20 * time.Second {
		kind := []plan.FaultKind{plan.Kill, plan.PowerLoss, plan.Pause, plan.Isolate}[s.IntN(4)]
		p.Faults = append(p.Faults, plan.Fault{At: at, For: 2 * time.Second, Kind: kind, Leader: true, Targets: []int{1 + s.IntN(5)}})
	}
	return p
}

// Sharded is Steady with eight partitions of three replicas, and the default settings of servers.
func Sharded(seed uint64) *plan.Plan {
	p := Steady(seed)
	p.Sharding = &plan.Sharding{
		Partitions: 8, Replicas: 3, ReportEvery: time.Second, DeadAfter: 5 * time.Minute, FlapDamping: time.Minute, MaxMoves: 8,
		ExpectFor: 30 * time.Second, QuiesceAfter: time.Second, GatherAfter: time.Minute,
	}
	return p
}

// Measure measures each figure for about the given CPU time.
func Measure(each time.Duration) Result {
	var r Result
	r.SteadyRatio, _ = measure(Steady, each)
	r.ShardedRatio, _ = measure(Sharded, each)
	r.SwarmRatio, r.SeedsPerSecond = measure(plan.Draw, each)
	return r
}

// measure returns how many seconds, and how many plans, are simulated in a CPU second.
func measure(draw func(seed uint64) *plan.Plan, each time.Duration) (seconds, plans float64) {
	virtual, begin := time.Duration(0), CPU()
	var seed uint64
	for CPU()-begin < each {
		seed++
		virtual += sim.Execute(draw(seed), sim.Options{}).Virtual
	}
	used := (CPU() - begin).Seconds()
	return virtual.Seconds() / used, float64(seed) / used
}
