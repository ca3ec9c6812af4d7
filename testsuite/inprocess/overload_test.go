package inprocess

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/server"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/memfs"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/memnet"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// disturbances are what a load trial does to a cluster. Each returns what has gone wrong.
var disturbances = map[string]func(*loadTrial) error{
	"burst":       (*loadTrial).burst,
	"overload":    (*loadTrial).overload,
	"outage":      (*loadTrial).overloadWithOutage,
	"maintenance": (*loadTrial).overloadWithMaintenance,
	"reads":       (*loadTrial).overloadWithReads,
	"slow":        (*loadTrial).slowDisks,
}

// Goal: the guarantees under overload hold through each front end. Method: each disturbance through
// each front end, on random clusters with slow links.
func TestLoadTrials(t *testing.T) {
	for seed := uint64(1); seed <= loadTrialSeeds(); seed++ {
		for _, disturbance := range slices.Sorted(maps.Keys(disturbances)) {
			for _, front := range slices.Sorted(maps.Keys(loadedFrontEnds)) {
				t.Run(fmt.Sprintf("%s-%s-%d", disturbance, front, seed), func(t *testing.T) {
					drawLoadTrial(seed, disturbance, front).requirePass(t)
				})
			}
		}
	}
}

// Goal: writes do not wait for the engine's manifest (STO-6), which is the same for all front ends.
func TestHangingManifestsDelayNoWrites(t *testing.T) {
	for seed := uint64(1); seed <= loadTrialSeeds(); seed++ {
		l := drawLoadTrial(seed, "manifest", "Go")
		l.disturb = (*loadTrial).hangManifests
		l.requirePass(t)
	}
}

// Goal: gRPC clients whose link is too slow for their responses recover from an overload (FLOW-4).
// They are also served during it, unless the buffers of the network hold much of a timeout.
func TestResponsesOnSlowClientLinks(t *testing.T) {
	for seed := uint64(1); seed <= loadTrialSeeds(); seed++ {
		for _, front := range []string{"Store", "etcd"} {
			t.Run(fmt.Sprintf("recovery-%s-%d", front, seed), func(t *testing.T) {
				l := drawLoadTrial(seed, "reads", front)
				l.slowClient = true
				l.disturb = (*loadTrial).recoverFromReads
				l.requirePass(t)
			})
			t.Run(fmt.Sprintf("goodput-%s-%d", front, seed), func(t *testing.T) {
				l := drawLoadTrial(seed, "reads", front)
				l.slowClient = true
				l.valueBytes = 32 << 10 // the buffers then hold less than half a second
				l.requirePass(t)
			})
		}
	}
}

func loadTrialSeeds() uint64 {
	if os.Getenv("HOLDFAST_LONG") != "" {
		return 20
	}
	return 1
}

// loadSettings are the random choices of a trial.
type loadSettings struct {
	nodes, partitions int
	// Each connection between two nodes carries valuesPerSecond values of valueBytes.
	valueBytes, valuesPerSecond int
	timeoutSeconds              int
	// outage is a key of outages, and task one of maintenanceTasks.
	outage, task string
}

// loadTrial offers calls through one node.
type loadTrial struct {
	loadSettings
	offeredLoad
	connect frontEndDialer
	disturb func(*loadTrial) error
	// slowClient makes the client call the leader itself, and limits its links too.
	slowClient bool

	run *Run
	// leader leads the first partition when the trial begins.
	leader *Node
}

func drawLoadTrial(seed uint64, disturbance, front string) *loadTrial {
	s := netsim.NewStream(seed, "load/"+disturbance+"/"+front)
	l := &loadTrial{connect: loadedFrontEnds[front], disturb: disturbances[disturbance]}
	l.loadSettings = loadSettings{
		nodes:           plan.Pick(s, 3, 3, 4),
		partitions:      plan.Pick(s, 1, 2, 2, 4),
		valueBytes:      plan.Pick(s, 4<<10, 8<<10, 16<<10),
		valuesPerSecond: plan.Pick(s, 24, 32, 48),
		timeoutSeconds:  plan.Pick(s, 2, 2, 3),
		outage:          plan.Pick(s, slices.Sorted(maps.Keys(outages))...),
	}
	if disturbance == "maintenance" {
		// The front ends take turns, so that each seed has all tasks.
		tasks := slices.Sorted(maps.Keys(maintenanceTasks))
		turn := slices.Index(slices.Sorted(maps.Keys(loadedFrontEnds)), front)
		l.task = tasks[(int(seed)+turn)%len(tasks)]
	}
	if l.task == "join" {
		l.partitions = 4 // enough for the new node to get some
	}
	if disturbance == "reads" {
		// All responses must cross a limited link. The Go client calls the leader itself.
		l.partitions = 1
		l.slowClient = front == "Go"
	}
	if disturbance == "burst" {
		l.timeoutSeconds *= 3
	}
	l.keys = 16
	l.timeout = time.Duration(l.timeoutSeconds) * time.Second
	return l
}

func (l *loadTrial) requirePass(t *testing.T) {
	t.Logf("%+v", l.loadSettings)
	l.value = bytes.Repeat([]byte{'v'}, l.valueBytes)
	requireOutcome(t, verdict.Pass, executeWith(t, l.plan(), l.prepare))
}

func (l *loadTrial) plan() *plan.Plan {
	p := smallPlan()
	p.Nodes = l.nodes
	if l.task == "join" {
		p.Spares = 1
	}
	p.Settings.CompactBytes = 64 << 20
	p.Settings.SegmentBytes = 1 << 20
	p.Sharding = &plan.Sharding{
		Partitions: l.partitions, Replicas: 3, ReportEvery: time.Second, DeadAfter: time.Minute, MaxMoves: 1, ExpectFor: time.Minute,
	}
	return p
}

func (l *loadTrial) prepare(r *Run) *Activity {
	l.run = r
	r.Cluster.Configure = append(r.Cluster.Configure, func(n *Node, cfg *server.Config) {
		cfg.Etcd = append(cfg.Etcd, server.Keyspace{Name: "load", Address: loadedKeyspaceAddress(n)})
		cfg.RedisTimeout = l.timeout
		cfg.Tuning.MemTableBytes = 4 << 20
	})
	// Healing waits for the trial, which begins when the plan's own attack is over.
	return &Activity{Attack: func(ctx context.Context) {
		<-ctx.Done()
		if err := l.execute(); err != nil {
			r.Report(verdict.Violationf(verdict.OracleLiveness, "load", "at a capacity of one call per %v: %v", l.perCall, err))
		}
	}}
}

func (l *loadTrial) execute() (err error) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	l.leader = l.run.Cluster.Leader(1)
	// This node has to forward at least the calls for the first partition.
	through := l.run.Cluster.Node(l.leader.Number%l.nodes + 1)
	if l.slowClient {
		through = l.leader
	}
	l.front, err = l.connect(ctx, l.run.Operator, through)
	if err != nil {
		return err
	}
	l.limitBandwidth()
	defer unblock(l.run)
	l.measure()
	return l.disturb(l)
}

func (l *loadTrial) limitBandwidth() {
	isNode := func(ip netip.Addr) bool { return ip.As4()[2] < clientSubnet }
	l.run.Net.SetLinks(func(route memnet.Route) memnet.Link {
		link := calmLink
		if isNode(route.From) && (isNode(route.To) || l.slowClient) {
			link.BytesPerSecond = int64(l.valuesPerSecond * l.valueBytes)
		}
		return link
	})
}

// burst offers a third of a timeout's worth of calls at once, beside 60 % of the capacity. All must
// succeed, although no caller retries.
func (l *loadTrial) burst() error {
	terms := l.terms()
	calls := int(l.timeout / 3 / l.perCall)
	if l.reading {
		calls = max(calls, minCalls) // trials of reads have shorter timeouts
	}
	burst := l.offer(calls, 0)
	beside := l.offerFor(10*time.Second, 60)
	return errors.Join(burst.require("in the burst", 100), beside.require("beside the burst", 100), l.requireIsolation(terms))
}

// overload offers three times the capacity, of which the cluster must keep using 70 % well.
func (l *loadTrial) overload() error {
	terms := l.terms()
	l.offerFor(2*l.timeout, 300) // until the queues are full
	overloaded := l.offerFor(6*time.Second, 300)
	l.offerFor(l.timeout, 300)
	return errors.Join(l.requireRecovery(), overloaded.require("at three times the capacity", 70/3), l.requireIsolation(terms))
}

// overloadWithReads fills the links with responses instead of requests.
func (l *loadTrial) overloadWithReads() error {
	l.reading = true
	l.measure()
	return errors.Join(l.burst(), l.overload())
}

// recoverFromReads is overloadWithReads without any requirement while the overload lasts.
func (l *loadTrial) recoverFromReads() error {
	l.reading = true
	l.measure()
	l.offerFor(15*time.Second, 300)
	return l.requireRecovery()
}

// slowDisks makes each sync take a quarter of the timeout. A write waits for two of them.
func (l *loadTrial) slowDisks() error {
	for _, n := range l.run.Cluster.Nodes {
		defer n.brakes.release(n.brakes.apply(env.LaneWAL, min(l.timeout/4, 500*time.Millisecond)))
	}
	l.offerFor(15*time.Second, 30) // until the windows have adapted
	return l.offerFor(5*time.Second, 30).require("on slow disks", 90)
}

// hangManifests blocks the syncs of all manifests for as long as the memtables have room, and takes
// a backup meanwhile.
func (l *loadTrial) hangManifests() error {
	var hanging atomic.Int32
	repaired := make(chan struct{})
	defer close(repaired)
	for _, n := range l.run.Cluster.Nodes {
		defer n.Disk.AddHook(func(op memfs.Op, name string) error {
			if op == memfs.OpSync && strings.Contains(name, "MANIFEST") {
				hanging.Add(1)
				<-repaired
			}
			return nil
		})()
	}
	const mebibyte = 1 << 20
	l.keys = math.MaxInt64 // the engine's buffer absorbs writes that replace each other
	interval := 2 * l.perCall
	for written := 0; hanging.Load() < 2; written += l.valueBytes {
		if written > 32*mebibyte {
			return errors.New("the engines do not flush")
		}
		l.offer(1, interval)
	}
	ctx, cancel := context.WithTimeout(context.Background(), l.timeout)
	defer cancel()
	if err := l.backUp(ctx); err != nil {
		return err
	}
	return l.offer(3*mebibyte/l.valueBytes, interval).require("while the manifests hang", 100)
}

const outageLength = 1500 * time.Millisecond

// outages interrupt a cluster for about outageLength.
var outages = map[string]func(*loadTrial){
	"restart":    func(l *loadTrial) { l.restartLeader((*Node).Stop) },
	"power loss": func(l *loadTrial) { l.restartLeader((*Node).PowerLoss) },
	"stall": func(l *loadTrial) {
		l.run.Cluster.Each(func(n *Node) {
			defer n.brakes.release(n.brakes.apply(env.LaneWAL, 0))
			time.Sleep(outageLength)
		})
	},
}

func (l *loadTrial) restartLeader(stop func(*Node) bool) {
	stop(l.leader)
	time.Sleep(outageLength)
	_ = l.leader.Start() // Start reports an error that no fault explains
}

// overloadWithOutage interrupts a cluster whose queues are full.
func (l *loadTrial) overloadWithOutage() error {
	l.offerFor(l.timeout, 300)
	var outage sync.WaitGroup
	defer outage.Wait()
	outage.Go(func() { outages[l.outage](l) })
	l.offerFor(2*outageLength, 300)
	return l.requireRecovery()
}

// requireRecovery continues at 60 % of the capacity.
func (l *loadTrial) requireRecovery() error {
	// This is three times as long as the spare capacity needs for a timeout's worth of calls.
	l.offerFor(3*l.timeout*100/40, 60)
	return l.offerFor(3*time.Second, 60).require("after the overload", 90)
}

// requireIsolation requires that no leader has changed, and that the lease has not been lost.
func (l *loadTrial) requireIsolation(before []uint64) error {
	if after := l.terms(); !slices.Equal(before, after) {
		return fmt.Errorf("load alone has changed the terms from %v to %v", before, after)
	}
	return l.front.checkLease()
}

func (l *loadTrial) terms() (terms []uint64) {
	for _, st := range l.run.Cluster.Statuses() {
		for _, g := range st.Groups {
			terms = append(terms, g.Term)
		}
	}
	return terms
}
