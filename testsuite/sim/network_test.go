package sim

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
)

// blocked names the directions in which nothing arrives between four nodes and two clients (a and
// b).
func blocked(w *netsim.World) string {
	ids := []env.NodeID{1, 2, 3, 4, netsim.FirstClient + 1, netsim.FirstClient + 2}
	var out []string
	for i, from := range ids {
		for j, to := range ids {
			if w.IsBlocked(from, to) {
				out = append(out, fmt.Sprintf("%c%c", "1234ab"[i], "1234ab"[j]))
			}
		}
	}
	return strings.Join(out, " ")
}

// Goal: each fault of the network blocks exactly its directions while it is active. Method: all
// directions between four nodes and two clients, during each fault and around it.
func TestFaultsOfTheNetworkBlockWhatTheySay(t *testing.T) {
	const at, lasts = 300 * time.Millisecond, 400 * time.Millisecond
	for _, c := range []struct {
		fault plan.Fault
		want  string
	}{
		{plan.Fault{Kind: plan.Isolate, Targets: []int{2}}, "12 21 23 24 2a 2b 32 42 a2 b2"},
		{plan.Fault{Kind: plan.Isolate, Targets: []int{2}, Param: 1}, "12 21 23 24 32 42"},
		{plan.Fault{Kind: plan.Split, Targets: []int{1, 3}}, "12 14 1a 21 23 2b 32 34 3a 41 43 4b a1 a3 ab b2 b4 ba"},
		{plan.Fault{Kind: plan.OneWay, Targets: []int{3}}, "31 32 34"},
		{plan.Fault{Kind: plan.OneWay, Targets: []int{3}, Param: 1}, "13 23 43"},
		{plan.Fault{Kind: plan.Bridge}, "23 32 34 43"},
		{plan.Fault{Kind: plan.Ring}, "13 24 31 42"},
		{plan.Fault{Kind: plan.Clog, Targets: []int{4}}, "41 42 43"},
		{plan.Fault{Kind: plan.DeafClient, Param: 2}, "1b 2b 3b 4b"},
		{plan.Fault{Kind: plan.DivertClient, Targets: []int{3}, Param: 1}, "3a a3"},
	} {
		f := c.fault
		f.At, f.For = at, lasts
		p := quiet(f)
		p.Nodes, p.Clients = 4, 2
		require.NoError(t, p.Validate())
		Execute(p, Options{LookEvery: 50 * time.Millisecond, Look: func(now time.Duration, cl *cluster.Cluster) {
			want := ""
			if now >= at && now < at+lasts {
				want = c.want
			}
			require.Equal(t, want, blocked(cl.World), "%s %d at %v", f.Kind, f.Param, now)
		}})
	}
}

// Goal: with Leader, a fault hits the leader at its begin. Method: the node that is cut off, in
// clusters with different leaders, none of which is the plan's target.
func TestLeadersAreIsolated(t *testing.T) {
	leaders := map[int]bool{}
	for seed := range uint64(12) {
		p := quiet(plan.Fault{Kind: plan.Isolate, At: 500 * time.Millisecond, For: 200 * time.Millisecond, Leader: true, Targets: []int{1}})
		p.Seed = seed
		leader := 0
		Execute(p, Options{LookEvery: 50 * time.Millisecond, Look: func(now time.Duration, c *cluster.Cluster) {
			switch now {
			case 450 * time.Millisecond:
				leader = c.Leader()
			case 550 * time.Millisecond:
				for n := 1; n <= 3 && leader != 0; n++ {
					require.Equal(t, n == leader, c.World.IsCut(env.NodeID(n), env.NodeID(1+n%3)) && c.World.IsCut(env.NodeID(n), env.NodeID(1+(n+1)%3)))
				}
			}
		}})
		leaders[leader] = true
	}
	require.True(t, leaders[1] && leaders[2] && leaders[3], "%v", leaders)
}

// Goal: a swizzle cuts nodes off and reconnects them one by one, in orders drawn from its
// parameter. Method: the cuts during swizzles of three nodes of five.
func TestSwizzleGoesOneByOne(t *testing.T) {
	orders := map[string]bool{}
	for param := range int64(12) {
		p := suited(plan.Swizzle)
		p.Nodes, p.Faults[0].Targets, p.Faults[0].Param = 5, []int{1, 2, 4}, param
		course, last := "", ""
		sizes := []int{0}
		looks(t, p, func(_ time.Duration, during bool, c *cluster.Cluster) {
			off := ""
			for n := env.NodeID(1); n <= 5; n++ {
				// Node 5 is never a target, so who does not reach it is cut off.
				if c.World.IsCut(n, 5) {
					require.True(t, c.World.IsCut(5, n))
					require.True(t, during)
					off += fmt.Sprint(n)
				}
			}
			if off != last {
				course, last, sizes = course+" "+off, off, append(sizes, len(off))
			}
		})
		require.Equal(t, []int{0, 1, 2, 3, 2, 1, 0}, sizes, "param %d: %s", param, course)
		orders[course] = true
	}
	require.Greater(t, len(orders), 6)
}

// Goal: a throttled link carries no more than its limit. Method: the bytes that arrive from each
// node, one of which leads and replicates long values.
func TestThrottledLinksCarryLittle(t *testing.T) {
	p := suited(plan.Throttle)
	f := &p.Faults[0]
	f.Leader, f.Param = false, 1000
	for i := range p.Operations {
		p.Operations[i].Value += strings.Repeat("x", 400)
	}
	for n := 1; n <= 3; n++ {
		f.Targets = []int{n}
		bytes := map[env.NodeID]int64{}
		Execute(p, Options{Sink: func(e netsim.Event) {
			if e.Kind != netsim.KindDeliver || e.From != env.NodeID(n) || e.To >= netsim.FirstClient {
				return
			}
			if at := time.Duration(e.At); at >= f.At && at < f.At+f.For {
				bytes[e.To] += int64(e.Size)
			}
		}})
		for to, got := range bytes {
			// Each of two channels that nodes use has the bandwidth for itself; what was under way
			// comes on top.
			require.LessOrEqual(t, got, 2*f.Param*int64(f.For)/int64(time.Second)+1000, "%d>%d", n, to)
		}
	}
}

// Goal: ranked links delay messages by their ranks, half of the links not at all, and the fault's
// end ends that. Method: messages before, during and after a fault, each passed to the nemesis.
func TestRankedLinksHoldMessagesBack(t *testing.T) {
	const begin, end = 300 * time.Millisecond, 700 * time.Millisecond
	late := func(order int64) map[plan.Link]time.Duration {
		p := quiet(plan.Fault{Kind: plan.RankLinks, At: begin, For: end - begin, Param: order})
		out := make(map[plan.Link]time.Duration)
		outside := 0
		r := Execute(p, Options{})
		require.EqualValues(t, 1, r.Verdict.Evidence.Count(plan.RankLinks.Counter()))
		n := &nemesis{runner: &runner{plan: p, world: netsim.New(1, netsim.DefaultConfig())}}
		a := &plan.ActiveFault{Fault: &p.Faults[0], Nemesis: n, Plan: p, World: n.world}
		a.Kind.Begin(a)
		for _, active := range [][]*plan.ActiveFault{nil, {a}, nil} {
			n.active = active
			for from := env.NodeID(1); from <= 3; from++ {
				for to := env.NodeID(1); to <= 3; to++ {
					m := netsim.Message{From: from, To: to}
					n.sent(&m)
					if len(active) == 0 && m.Delay != 0 {
						outside++
					} else if m.Delay > 0 {
						out[plan.Link{From: from, To: to}] = m.Delay
					}
				}
			}
		}
		require.Zero(t, outside)
		return out
	}
	one, two := late(1), late(2)
	require.Len(t, one, 3, "of six links half")
	require.NotEqual(t, one, two)
	longest := time.Duration(0)
	seen := make(map[time.Duration]bool)
	for _, d := range one {
		longest = max(longest, d)
		seen[d] = true
	}
	require.Len(t, seen, 3, "each has a rank of its own")
	require.Equal(t, 300*time.Millisecond, longest, "one and a half election timeouts")
	require.Equal(t, one, late(1))
}
