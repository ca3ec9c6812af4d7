package play

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// basePlan returns a cluster without faults. Its network is as slow as one between continents, so
// that the user can watch messages travel.
func basePlan(seed uint64, partitions bool) *plan.Plan {
	p := &plan.Plan{
		Version: plan.Version, Seed: seed, Nodes: 3, Clients: 1,
		Settings: plan.ServerSettings(),
		Network:  plan.Network{DelayBase: 20 * time.Millisecond, DelayJitter: 10 * time.Millisecond, FIFO: true},
		Disk:     plan.Disk{FsyncBase: 8 * time.Millisecond, FsyncJitter: 6 * time.Millisecond, ApplyJitter: time.Millisecond},
	}
	t := &p.Settings
	t.Heartbeat, t.ElectionTimeout = 150*time.Millisecond, 600*time.Millisecond
	t.AttemptTimeout, t.OperationTimeout = 1200*time.Millisecond, 8*time.Second
	if partitions {
		p.Nodes, p.Spares = 5, 1
		p.Sharding = &plan.Sharding{
			Partitions: 4, Replicas: 3, ReportEvery: 500 * time.Millisecond, DeadAfter: 4 * time.Second, FlapDamping: 2 * time.Second,
			MaxMoves: 1, ExpectFor: 8 * time.Second, QuiesceAfter: time.Second,
		}
	}
	return p
}

// randomFaultsPeriod is the period within which the faults of one Trouble action begin.
const randomFaultsPeriod = 8 * time.Second

// addRandomFaults adds faults and requests that are drawn from a seed. A correct cluster survives
// them.
func (b *builder) addRandomFaults(seed uint64, from time.Duration) {
	s := netsim.NewStream(seed, "play/trouble", uint64(from))
	pause := func(mean time.Duration) time.Duration { return mean/2 + time.Duration(s.Int64N(int64(mean))) }
	for at := from + pause(400*time.Millisecond); at < from+randomFaultsPeriod; at += pause(1500 * time.Millisecond) {
		f := drawFault(s, b.plan.Nodes)
		f.At = at
		if at < b.plan.HealAt {
			b.faults = append(b.faults, f)
		}
	}
	for at, i := from, 1; at < from+randomFaultsPeriod; at, i = at+pause(400*time.Millisecond), i+1 {
		op := plan.Operation{At: at, Client: 1, Kind: history.Get, Key: fmt.Sprintf("k%d", 1+s.IntN(3))}
		if i%2 == 1 {
			op.Kind, op.Value = history.Put, fmt.Sprintf("s%d.%d", seed, i)
			for b.written[op.Value] {
				op.Value += "'"
			}
		}
		if at < b.plan.HealAt {
			b.plan.Operations = append(b.plan.Operations, op)
			b.written[op.Value] = op.Value != ""
		}
	}
}

func drawFault(s *rand.Rand, nodes int) *plan.Fault {
	kinds := []plan.Fault{
		{Kind: plan.Kill},
		{Kind: plan.PowerLoss},
		{Kind: plan.Pause},
		{Kind: plan.Isolate, Param: 1},
		{Kind: plan.Isolate},
		{Kind: plan.OneWay},
		{Kind: plan.OneWay, Param: 1},
		{Kind: plan.SlowDisk, Param: slowBy},
		{Kind: plan.Clog},
	}
	f := kinds[s.IntN(len(kinds))]
	f.Targets, f.Leader = []int{1 + s.IntN(nodes)}, s.IntN(2) == 0
	f.For = 500*time.Millisecond + time.Duration(s.Int64N(int64(2500*time.Millisecond)))
	return &f
}
