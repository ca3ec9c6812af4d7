package operations

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/scenario"
)

const (
	// OracleSelfHarm requires that a cluster which could serve after its last fault does not lose that
	// ability, or a majority's copy of its data, through its own actions.
	OracleSelfHarm = "self-harm"
	// OracleHonesty requires that the statuses of the nodes agree with what clients experience.
	OracleHonesty = "honesty"

	// lastingTime is how long the cluster is watched after its last fault. It includes a scrub after a
	// restart, and the repair that follows.
	lastingTime = 22 * time.Second
	samplePause = 500 * time.Millisecond
)

// lasting ends a run with faults that are never healed, on any number of nodes.
type lasting struct {
	run      *inprocess.Run
	random   *rand.Rand
	operator *inprocess.Operator
	// members are the nodes that may get a fault.
	members []*inprocess.Node
	// These have the nodes with each kind of fault. unusable also has those that may fail to start.
	stopped, lossy, unusable []*inprocess.Node
}

// NewLastingFaults ends some runs with lasting faults: damage, lost large messages, full disks and
// stopped nodes. It leaves the cluster in any state.
func NewLastingFaults(r *inprocess.Run) *inprocess.Activity {
	l := &lasting{run: r, random: r.Stream("lasting")}
	if r.Plan.Has(plan.HangDisk) || r.Plan.Nodes < 3 || r.Plan.Restored != nil || LosesMajority(r) {
		return nil
	}
	return &inprocess.Activity{Finale: l.play, FinaleTime: lastingTime}
}

func (l *lasting) play(ctx context.Context) error {
	r := l.run
	l.operator = inprocess.NewOperator(r)
	defer l.operator.Close()
	defer r.Unblock()
	canaries, err := newCanaries(ctx, r, l.random)
	if err != nil {
		return err
	}
	defer canaries.close()
	if l.members = r.Cluster.DependentNodes(); len(l.members) < 3 {
		r.Count("clusters too small for lasting faults", 1)
		return nil
	}
	// A cluster that is still repairing itself has fewer failures to spare than its voters suggest.
	var voters map[uint64][]uint64
	for tries := 0; voters == nil; tries++ {
		if tries == 10 || !sleep.For(ctx, samplePause) {
			r.Count("clusters too unsettled for lasting faults", 1)
			return nil
		}
		voters = l.settledVoters()
	}
	var before []*kvpb.NodeStatus
	for _, n := range l.members {
		before = append(before, n.Status())
	}
	l.injectFaults(ctx, plan.Pick(l.random, canaries.all...).group)

	watching, end := context.WithTimeout(ctx, lastingTime)
	defer end()
	var running sync.WaitGroup
	running.Go(func() { canaries.run(watching) })
	for i, n := range l.members {
		if !slices.Contains(l.stopped, n) {
			running.Go(func() { l.supervise(watching, n, before[i]) })
		}
	}
	for sleep.For(watching, samplePause) {
		canaries.compare(r.Cluster.Statuses())
	}
	// The canaries end now, but a node that is starting can keep its supervisor much longer.
	ended := time.Now()
	running.Wait()
	for _, c := range canaries.all {
		switch {
		case !l.couldServe(voters[c.group]):
			r.Count("partitions that lasting faults may stop", 1)
		case c.starved(ended):
			r.Report(verdict.Violationf(OracleSelfHarm, "outage", "partition %d could serve, but no write has succeeded for %v: %v\n%s",
				c.group, starvedAfter, c.lastError, r.Cluster.Describe()))
		default:
			r.Count("partitions that outlasted lasting faults", 1)
		}
	}
	return nil
}

// settledVoters returns the voters of each group, or nil if a group has no leader or is changing.
func (l *lasting) settledVoters() map[uint64][]uint64 {
	voters, statuses := map[uint64][]uint64{}, l.run.Cluster.Statuses()
	for _, group := range l.run.Cluster.Groups() {
		_, g := scenario.LeaderOf(statuses, group)
		joining := func(m *kvpb.GroupMember) bool {
			return m.Role != kvpb.MemberRole_VOTER && l.run.Plan.Sharded() || m.Promote
		}
		if g == nil || g.Joint || slices.ContainsFunc(g.Configuration, joining) {
			return nil
		}
		voters[group] = g.Voters
	}
	for _, n := range l.run.Cluster.Nodes {
		if n.Status() == nil {
			l.unusable = append(l.unusable, n)
		}
	}
	return voters
}

// injectFaults gives one to three nodes a fault each. The first is usually the leader of a group
// that a canary watches.
func (l *lasting) injectFaults(ctx context.Context, watched uint64) {
	r := l.run
	victims := slices.Clone(l.members)
	l.random.Shuffle(len(victims), func(i, j int) { victims[i], victims[j] = victims[j], victims[i] })
	if at := slices.Index(victims, r.Cluster.Leader(watched)); at >= 0 && l.random.IntN(4) > 0 {
		victims[0], victims[at] = victims[at], victims[0]
	}
	victims = victims[:plan.Pick(l.random, 1, 1, 2, 2, 2, 2, 3)]
	// Without these features, a node with bad links may keep deposing leaders, or keep leading.
	toleratesBadLinks := !r.Plan.Settings.NoCheckQuorum && !r.Plan.Settings.NoPreVote
	first := plan.Pick(l.random, l.damage, l.damage, l.damage, l.damage, l.stop, l.fill)
	kinds := []func(*inprocess.Node){l.damage, l.damage, l.damage, l.stop, l.fill}
	if toleratesBadLinks && l.random.IntN(3) > 0 {
		first, kinds = l.loseLargeMessages, []func(*inprocess.Node){l.damage, l.stop, l.stop, l.fill, l.loseLargeMessages}
	}
	first(victims[0])
	for _, n := range victims[1:] {
		plan.Pick(l.random, kinds...)(n)
	}
	// One node may find its damage long before the others.
	switch n := plan.Pick(l.random, victims...); {
	case slices.Contains(l.stopped, n):
	case l.random.IntN(3) > 0:
		l.scrub(ctx, n)
	default:
		if n.IsDamaged() {
			l.unusable = append(l.unusable, n)
		}
		n.Stop() // supervise starts it.
	}
}

func (l *lasting) damage(n *inprocess.Node) {
	unreadable := l.random.IntN(2) == 0
	name := n.Damage(l.random.IntN(3) > 0, unreadable)
	if name == "" {
		name = n.Damage(false, unreadable)
	}
	l.run.Logf("%v: %s is permanently damaged (unreadable: %t)", n, name, unreadable)
	l.run.Count("lasting damage", 1)
}

func (l *lasting) loseLargeMessages(n *inprocess.Node) {
	l.run.Logf("%v permanently loses large messages", n)
	l.lossy, l.unusable = append(l.lossy, n), append(l.unusable, n)
	l.run.LoseLargeWrites(l.lossy)
	l.run.Count("lasting loss of large messages", 1)
}

func (l *lasting) stop(n *inprocess.Node) {
	l.stopped, l.unusable = append(l.stopped, n), append(l.unusable, n)
	n.Kill()
}

func (l *lasting) fill(n *inprocess.Node) {
	l.run.Logf("the disk of %v is permanently full", n)
	l.unusable = append(l.unusable, n)
	n.Disk.ReportUsage(0, inprocess.RoomyDisk)
}

// scrub makes a node verify its files. It returns nil if the node does not respond in time.
func (l *lasting) scrub(ctx context.Context, n *inprocess.Node) *kvpb.ScrubStatus {
	conn, err := l.operator.Connect(n)
	if err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	pass, _ := kvpb.NewClusterClient(conn).Scrub(ctx, &kvpb.ScrubRequest{})
	return pass
}

// couldServe reports whether a majority of some voters can store entries, and one of them has no
// damage.
func (l *lasting) couldServe(voters []uint64) bool {
	usable, sound := 0, false
	for _, id := range voters {
		if n := l.run.Cluster.Node(int(id)); !slices.Contains(l.unusable, n) {
			usable++
			sound = sound || !n.IsDamaged()
		}
	}
	return sound && usable > len(voters)/2
}

// supervise restarts a node whenever it exits, as a service manager does. If the node then has
// another log than before, it has given up its data.
func (l *lasting) supervise(ctx context.Context, n *inprocess.Node, before *kvpb.NodeStatus) {
	for sleep.For(ctx, samplePause) {
		_ = n.Start() // Start reports an error that no fault explains
		now := n.Status()
		if before != nil && now != nil && now.Store != before.Store {
			l.run.Count("repairs under lasting faults", 1)
			l.requireIntactMajority(ctx, before)
		}
		if now != nil && now.Failure == "" {
			before = now
		}
	}
}

// requireIntactMajority checks that the groups of a node did not need the data that it had.
func (l *lasting) requireIntactMajority(ctx context.Context, discarded *kvpb.NodeStatus) {
	for _, g := range discarded.Groups {
		if !slices.Contains(g.Voters, discarded.Node) {
			continue
		}
		intact, silent := 0, 0
		for _, id := range g.Voters {
			n := l.run.Cluster.Node(int(id))
			if id == discarded.Node || slices.Contains(l.stopped, n) {
				continue
			}
			if pass := l.scrub(ctx, n); pass == nil {
				silent++
			} else if pass.Damage == "" {
				intact++
			}
		}
		switch half := len(g.Voters) / 2; {
		case intact > half:
			l.run.Count("intact majorities verified after a repair", 1)
		case intact+silent > half:
			l.run.Count("majorities that could not be verified after a repair", 1)
		default:
			l.run.Report(verdict.Violationf(OracleSelfHarm, "discarded", "node %d has given up its data, although at most %d of the voters %v of group %d have theirs intact",
				discarded.Node, intact+silent, g.Voters, g.Group))
			return
		}
	}
}
