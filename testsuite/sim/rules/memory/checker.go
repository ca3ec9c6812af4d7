package memory

import (
	"maps"
	"slices"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/kv/node"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/plan/limits"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
	"github.com/holdfastdb/holdfast/testsuite/sim/rules"
)

// Oracle is the name under which violations are reported. The fingerprint names the bound.
const Oracle = "memory"

type checker struct {
	env *rules.Env
	// cfg has the limits of all nodes.
	cfg     node.Config
	reached map[limit.Name]int64
	// nodes is indexed by the number of the node.
	nodes []nodeState
}

// nodeState is what the checker remembers of one incarnation of a node.
type nodeState struct {
	turns int
	// due is the applied index from which each state machine is measured again.
	due map[raft.GroupID]uint64
	// read is the size of the values that each partition has returned to reads in this turn.
	read map[raft.GroupID]int
	// delivered is the size of the changes that each open watch request has received.
	delivered map[*kvpb.Request]int
}

// ReservationsLost is the counter of the reservations that were refused or ended early. Unlike the
// counters of limits, it is kept up to date during the run.
const ReservationsLost = "reservations lost"

// New returns the checker for a run.
func New(e *rules.Env) rules.Checker {
	c := &checker{
		env: e, cfg: cluster.NodeLimits(e.Cluster.Plan()), reached: map[limit.Name]int64{},
		nodes: make([]nodeState, e.Cluster.Size()+1),
	}
	for name := range e.Cluster.Plan().Limits {
		c.reached[name] = 0
	}
	e.Cluster.OnLimit = func(name limit.Name) {
		c.reached[name]++
		if name == limit.ReservationClaims || name == limit.ReservationWait || name == limit.ReservationRevoked {
			e.Oracle.Count(ReservationsLost, 1)
		}
	}
	return c
}

// Recovered implements rules.RecoveryHook.
func (c *checker) Recovered(m *cluster.Member) {
	c.nodes[m.Number] = nodeState{due: map[raft.GroupID]uint64{}, read: map[raft.GroupID]int{}, delivered: map[*kvpb.Request]int{}}
}

// End implements rules.EndHook. It adds the limits that were reached to the evidence.
func (c *checker) End() {
	for _, name := range slices.Sorted(maps.Keys(c.reached)) {
		c.env.Oracle.Count(limits.Counter(name), c.reached[name])
	}
}

// place is the node and the group that a measurement belongs to. The group may be 0.
type place struct {
	*checker
	node  int
	group raft.GroupID
}

func (p place) violate(aspect, format string, args ...any) {
	p.env.Oracle.Check(verdict.Violationf(Oracle, aspect, format, args...).On(uint64(p.group), uint64(p.node)))
}

// atMost reports a violation if a measurement exceeds its bound. what describes the measurement,
// and names the rule.
func (p place) atMost(aspect string, measured, bound int, what string) {
	if measured > bound {
		p.violate(aspect, "node %d has %d %s, but the bound is %d", p.node, measured, what, bound)
	}
}

// accounted reports a violation if a measurement has found a wrong running total.
func (p place) accounted(aspect string, err error) {
	if err != nil {
		p.violate("accounting/"+aspect, "node %d: %v", p.node, err)
	}
}
