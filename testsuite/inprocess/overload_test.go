package inprocess_test

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/server"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/bubble"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/memnet"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// Goal: the guarantees under overload hold through each front end. Method: each disturbance through
// each front end, on random clusters with slow links.
func TestLoadTrials(t *testing.T) {
	testsize.Require(t, testsize.Full)
	for seed := uint64(1); seed <= loadTrialSeeds(); seed++ {
		for _, disturbance := range slices.Sorted(maps.Keys(disturbances)) {
			for _, front := range slices.Sorted(maps.Keys(loadedFrontEnds)) {
				t.Run(fmt.Sprintf("%s-%s-%d", disturbance, front, seed), func(t *testing.T) {
					l := drawLoadTrial(seed, disturbance, front)
					l.ownReplica = seed%2 == 0
					l.requirePass(t)
				})
			}
		}
	}
}

// Goal: writes do not wait for the engine's manifest (STO-6), which is the same for all front ends.
func TestHangingManifestsDelayNoWrites(t *testing.T) {
	testsize.Require(t, testsize.Full)
	for seed := uint64(1); seed <= loadTrialSeeds(); seed++ {
		l := drawLoadTrial(seed, "manifest", "Go")
		l.disturb = (*loadTrial).hangManifests
		if seed%2 == 1 {
			l.reserve = inprocess.DiskReserve // The log is then compacted, and the engine flushed, all the time.
		}
		t.Run(fmt.Sprint(seed), l.requirePass)
	}
}

// Goal: the partitions of a slow cluster agree on a time for a backup (FLOW-5), which is the same
// for all front ends.
func TestBackupsOfSlowClusters(t *testing.T) {
	testsize.Require(t, testsize.Full)
	for seed := uint64(1); seed <= loadTrialSeeds(); seed++ {
		for _, part := range []string{"disks", "links"} {
			t.Run(fmt.Sprintf("%s-%d", part, seed), func(t *testing.T) {
				l := drawLoadTrial(seed, "slow", "Go")
				l.slowPart = part
				l.partitions = 8
				l.interruptedBackup = true
				if part == "disks" && seed%2 == 1 {
					l.reserve = inprocess.DiskReserve
				}
				l.requirePass(t)
			})
		}
	}
}

// Goal: gRPC clients whose link is too slow for their responses recover from an overload (FLOW-4).
// They are also served during it, unless the buffers of the network hold much of a timeout.
func TestResponsesOnSlowClientLinks(t *testing.T) {
	testsize.Require(t, testsize.Full)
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

// Goal: when more responses are ready than a link can carry in time, the first ones do not wait for
// the rest. The stream between two nodes is the same for all front ends.
func TestFloodOfReadsIsPartlyServed(t *testing.T) {
	testsize.Require(t, testsize.Full)
	for seed := uint64(1); seed <= loadTrialSeeds(); seed++ {
		l := drawLoadTrial(seed, "reads", "etcd")
		l.valueBytes = 8 << 10 // a batch of responses then takes at most a third of a second
		l.disturb = (*loadTrial).flood
		t.Run(fmt.Sprint(seed), l.requirePass)
	}
}

// Goal: a new node gets its partitions although writes saturate the links (NODE-42).
func TestJoinsUnderOverload(t *testing.T) {
	testsize.Require(t, testsize.Full)
	fronts := slices.Sorted(maps.Keys(loadedFrontEnds))
	for seed := uint64(1); seed <= 2*loadTrialSeeds(); seed++ {
		front := fronts[int(seed)%len(fronts)]
		l := drawLoadTrial(seed, "overload", front)
		l.task = "join"
		l.partitions = 4
		l.disturb = (*loadTrial).overloadWithMaintenance
		t.Run(fmt.Sprintf("%s-%d", front, seed), l.requirePass)
	}
}

func loadTrialSeeds() uint64 {
	return testsize.Pick[uint64](1, 1, 20)
}

// loadSettings are the random choices of a trial.
type loadSettings struct {
	nodes, partitions int
	// Each connection between two nodes carries valuesPerSecond values of valueBytes.
	valueBytes, valuesPerSecond int
	timeoutSeconds              int
	// outage is a key of outages, and task one of maintenanceTasks.
	outage, task string
	// reads makes the trial fill the links with responses instead of requests.
	reads bool
	// slowPart is what becomes slow on all machines: "disks" or "links".
	slowPart string
}

// loadTrial offers calls through one node.
type loadTrial struct {
	loadSettings
	offeredLoad
	connect frontEndDialer
	disturb func(*loadTrial) error
	// inKeyspace is set if all calls go to the partition of one keyspace.
	inKeyspace bool
	// slowClient makes the client call the leader itself, and limits its links too.
	slowClient bool
	// ownReplica lets a node serve the reads of a keyspace from its own replica.
	ownReplica bool
	// reserve is the disk reserve of the nodes.
	reserve int64
	// interruptedBackup precedes each backup with one that has paused only one partition.
	interruptedBackup bool

	run *inprocess.Run
	// leader leads a partition that gets calls, when the trial begins.
	leader *inprocess.Node
}

func drawLoadTrial(seed uint64, disturbance, front string) *loadTrial {
	s := netsim.NewStream(seed, "load/"+disturbance+"/"+front)
	l := &loadTrial{connect: loadedFrontEnds[front], inKeyspace: front == "etcd", disturb: disturbances[disturbance]}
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
	switch disturbance {
	case "reads":
		l.reads = true
	case "outage", "maintenance":
		l.reads = s.IntN(2) == 0
	case "slow":
		l.slowPart = plan.Pick(s, "disks", "links")
	}
	// Responses must cross a limited link. The Go client calls the leaders itself.
	l.slowClient = l.reads && front == "Go"
	if disturbance == "burst" {
		l.timeoutSeconds *= 3
	}
	l.reserve = inprocess.RoomyDisk / 4 // the default
	l.keys = 16
	l.timeout = time.Duration(l.timeoutSeconds) * time.Second
	return l
}

// needsNodeWithoutReplica reports whether a replica would keep the responses off the limited links,
// by serving the reads of its node itself.
func (l *loadTrial) needsNodeWithoutReplica() bool {
	return l.inKeyspace && l.reads && !l.slowClient && !l.ownReplica
}

func (l *loadTrial) requirePass(t *testing.T) {
	if bubble.Delegate(t) {
		return
	}
	// A sync.Pool keeps a finished cluster and its disks alive for one collection. Left alone, each
	// collection would find more such clusters, and postpone the next one further.
	runtime.GC()
	if l.needsNodeWithoutReplica() {
		l.nodes = 4
	}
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

func (l *loadTrial) prepare(r *inprocess.Run) *inprocess.Activity {
	l.run = r
	r.Cluster.Configure = append(r.Cluster.Configure, func(n *inprocess.Node, cfg *server.Config) {
		cfg.Etcd = append(cfg.Etcd, server.Keyspace{Name: loadedKeyspace, Address: loadedKeyspaceAddress(n)})
		cfg.RedisTimeout = l.timeout
		n.Disk.ReportUsage(inprocess.RoomyDisk, inprocess.RoomyDisk)
		cfg.DiskReserve = l.reserve
		cfg.Tuning.MemTableBytes = 4 << 20
	})
	// Healing waits for the trial, which begins when the plan's own attack is over.
	return &inprocess.Activity{Attack: func(ctx context.Context) {
		<-ctx.Done()
		if err := l.execute(); err != nil {
			r.Report(verdict.Violationf(verdict.OracleLiveness, "load", "at a capacity of one call per %v: %v", l.perCall, err))
		}
	}}
}

func (l *loadTrial) execute() (err error) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	partition, err := l.loadedPartition(ctx)
	if err != nil {
		return err
	}
	l.leader = l.run.Cluster.Leader(partition)
	// This node has to forward at least the calls for that partition.
	through := l.run.Cluster.Node(l.leader.Number%l.nodes + 1)
	if l.slowClient {
		through = l.leader
	}
	for _, st := range l.run.Cluster.Statuses() {
		if l.needsNodeWithoutReplica() && inprocess.ReplicaOf(st, partition) == nil {
			through = l.run.Cluster.Node(int(st.Node))
		}
	}
	l.front, err = l.connect(ctx, l.run.Operator, through)
	if err != nil {
		return err
	}
	l.limitLinks(0)
	defer l.run.Unblock()
	l.measure()
	if l.reads { // the first measurement has written the keys
		l.reading = true
		l.measure()
	}
	return l.disturb(l)
}

// loadedPartition returns the partition of the keyspace, or of one of the keys.
func (l *loadTrial) loadedPartition(ctx context.Context) (uint64, error) {
	c, err := client.Dial(ctx, l.run.Operator.Config())
	if err != nil {
		return 0, err
	}
	defer c.Close()
	key := []byte("load/0")
	if l.inKeyspace {
		key = []byte(loadedKeyspace)
	}
	layout, err := c.Layout(ctx)
	if err != nil {
		return 0, err
	}
	return uint64(layout.PartitionOf(key)), nil
}

// limitLinks limits the bandwidth between the nodes, and adds to the time of their round trips.
func (l *loadTrial) limitLinks(roundTrip time.Duration) {
	isNode := func(ip netip.Addr) bool {
		return slices.ContainsFunc(l.run.Cluster.Nodes, func(n *inprocess.Node) bool { return n.IP == ip })
	}
	l.run.Net.SetLinks(func(route memnet.Route) memnet.Link {
		link := inprocess.CalmLink
		if isNode(route.From) && (isNode(route.To) || l.slowClient) {
			link.BytesPerSecond = int64(l.valuesPerSecond * l.valueBytes)
			link.Delay += roundTrip / 2
		}
		return link
	})
}
