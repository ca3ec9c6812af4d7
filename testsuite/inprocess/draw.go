package inprocess

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/server"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/memnet"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	_ "github.com/holdfastdb/holdfast/testsuite/sim/workload/all" // registers the workloads that plans draw
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/backups"
)

// Draw returns a seed's plan. It is a plan of the simulation, for a sharded cluster in three of
// five seeds, with the faults that Execute can inject and more power losses.
func Draw(seed uint64) *plan.Plan {
	s := netsim.NewStream(seed, "inprocess/plan")
	// Most of a run's CPU time goes into opening connections, of which each pair of nodes has six.
	sharded, machines := s.IntN(5) < 3, plan.Pick(s, 3, 3, 4, 4, 4, 5, 5, 6)
	if DrawVariant(seed).TLS {
		machines = min(machines, 4)
	}
	swarm := func(from uint64) *plan.Plan {
		p := plan.Unfinished(from, sharded)
		if seed%restoreEvery == 0 {
			backups.Workload.Ensure(p)
		}
		// No spare is deaf here, so none may excuse the cluster from reaching the highest level.
		for q := p; q != nil; q = q.Restored {
			if q.Sharded() {
				q.Sharding.DeafSpare = false
			}
		}
		return p
	}
	p := swarm(seed)
	for p.Machines() > machines || p.Restored != nil && p.Restored.Machines() > machines {
		p = swarm(s.Uint64())
	}
	p.Seed = seed
	adapt(p, s)
	p.Finish()
	if p.Restored != nil {
		adapt(p.Restored, s) // It is finished already.
	}
	for q := p; q != nil; q = q.Restored {
		q.Lulls = nil // adapt has calmed the network instead.
	}
	if err := p.Validate(); err != nil {
		panic(fmt.Sprintf("inprocess: the plan of seed %d is not valid: %v", seed, err))
	}
	return p
}

// Every restoreEvery-th seed restores a backup. Hardly any would by chance, because both of its
// clusters must be small.
const restoreEvery = 12

// A plan keeps at most this many faults of each kind, and of each kind that restarts nodes. Real
// nodes need time to reconnect, and under denser faults they would hardly serve.
const maxFaultsOfAKind, maxRestartsOfAKind = 6, 3

// adapt turns a plan for the simulation into one for real servers.
func adapt(p *plan.Plan, s *rand.Rand) {
	p.Quirks = plan.Quirks{}
	// One late packet delays everything after it, and a lost one costs a connection.
	n := &p.Network
	n.Tail, n.Loss, n.Duplicate, n.FIFO = n.Tail/10, n.Loss/50, 0, true
	s.Shuffle(len(p.Faults), func(i, j int) { p.Faults[i], p.Faults[j] = p.Faults[j], p.Faults[i] })
	kept := map[plan.FaultKind]int{}
	p.Faults = slices.DeleteFunc(p.Faults, func(f plan.Fault) bool {
		most := maxFaultsOfAKind
		if f.Kind.Class == plan.ClassProcess || f.Kind.Class == plan.ClassDisk {
			most = maxRestartsOfAKind
		}
		kept[f.Kind]++
		return !Supports(f.Kind) || kept[f.Kind] > most
	})
	// Only the loss of power on a majority shows that a node acknowledges what it has not synced.
	if kept[plan.Blackout] == 0 && s.IntN(3) > 0 {
		p.Faults = append(p.Faults, plan.Fault{
			At: p.HealAt - plan.Between(s, time.Millisecond, p.HealAt), For: plan.Between(s, time.Millisecond, time.Second),
			Kind: plan.Blackout, Param: s.Int64N(1000),
		})
	}
	for range plan.Pick(s, 0, 1, 2, 4) {
		p.Faults = append(p.Faults, plan.Fault{
			At: time.Duration(s.Int64N(int64(p.HealAt))).Truncate(time.Microsecond), For: plan.Between(s, time.Millisecond, time.Second),
			Kind: plan.Pick(s, plan.Kill, plan.Kill, plan.PowerLoss), Leader: s.IntN(2) == 0, Targets: []int{1 + s.IntN(p.Nodes)},
		})
	}
	p.SortFaults()
}

// Variant has the settings of a run that plans do not describe, because the simulation has nothing
// like them.
type Variant struct {
	// TLS makes the cluster secure.
	TLS bool
	// WarmUp starts the nodes some election timeouts before time 0, so that the faults do not hit
	// the bootstrap.
	WarmUp bool
	// GracefulStops is the fraction of the faults of kind kill that stop the node gracefully.
	GracefulStops float64
	// ClientBreaks is the probability that a write between a client and a node breaks the
	// connection, until healing.
	ClientBreaks float64
	// Fragment is the probability that a write arrives in two parts.
	Fragment float64
	// Network has the buffer size and the timeout of connections.
	Network memnet.Options
	// CacheBytes is described in server.Config.
	CacheBytes int64
	// ShortRedisTimeout lets Redis commands time out after one election timeout, so that many do
	// while they are still in flight.
	ShortRedisTimeout bool
	// Busy allows the activities that keep the cluster busy during the whole run.
	Busy bool
	// OwnClientDelay bounds the random delays between a node and its own client.
	OwnClientDelay time.Duration
	// Tuning has the size of the memtables, and the bounds of the transport and of clients'
	// streams. The run sets its other fields.
	Tuning server.Tuning
}

// DrawVariant returns the variant of a seed.
func DrawVariant(seed uint64) Variant {
	s := netsim.NewStream(seed, "inprocess/variant")
	v := Variant{
		TLS: s.IntN(4) == 0, WarmUp: s.IntN(4) > 0, GracefulStops: plan.Pick(s, 0, 0.5, 0.5, 1),
		ClientBreaks: plan.Pick(s, 0, 0.005, 0.02, 0.06), Fragment: plan.Pick(s, 0, 0.02, 0.3),
		Network: memnet.Options{
			Seed: seed, BufferBytes: plan.Pick(s, 8<<10, 256<<10, 256<<10), UserTimeout: plan.Pick(s, 3*time.Second, 3*time.Second, 20*time.Second),
		},
		CacheBytes: plan.Pick[int64](s, 16<<10, 64<<10, 1<<20),
	}
	t := &v.Tuning
	t.MemTableBytes = plan.Pick[uint64](s, 16<<10, 64<<10, 1<<20)
	if s.IntN(3) == 0 {
		for i := range t.PeerQueues {
			t.PeerQueues[i].Messages = plan.Pick(s, 16, 64)
		}
	}
	if s.IntN(2) == 0 {
		t.FrameBytes, t.MaxBatchBytes = plan.Pick(s, 0, 1, 200), plan.Pick(s, 0, 1, 200)
		t.MaxOutstanding, t.MaxBuffered = plan.Pick(s, 0, 2, 8), plan.Pick(s, 0, 4<<10, 64<<10)
	}
	t.MaxHeld, t.WatchResponseBytes = plan.Pick(s, 0, 0, 0, 16<<10), plan.Pick(s, 0, 1, 1<<10)
	v.ShortRedisTimeout = s.IntN(3) == 0
	t.RedisAtOnce = plan.Pick(s, 0, 0, 2, 5)
	v.Busy = s.IntN(2) == 0
	v.OwnClientDelay = plan.Pick(s, 0, 0, 300*time.Microsecond, 3*time.Millisecond)
	t.Etcd.Memory = plan.Pick[int64](s, 0, 0, 0, 256<<10)
	t.Etcd.Page = plan.Pick[uint32](s, 0, 1, 2, 3)
	t.Etcd.Renewals = plan.Pick(s, 0, 2, 3)
	t.Etcd.Stream.Window = plan.Pick(s, 0, 1, 2<<10)
	t.Etcd.Stream.Response = plan.Pick(s, 0, 1, 1<<10)
	t.Etcd.Stream.Page = plan.Pick[uint32](s, 0, 1, 3)
	return v
}
