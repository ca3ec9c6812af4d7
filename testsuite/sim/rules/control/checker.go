package control

import (
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
	"github.com/holdfastdb/holdfast/testsuite/sim/rules"
)

// New returns the checker for a run. An unsharded cluster has no control plane, apart from its
// feature level.
func New(e *rules.Env) rules.Checker {
	c := &checker{levelChecker: levelChecker{e}, env: e, nodes: make([]*nodeState, e.Cluster.Size()+1)}
	switch p := e.Cluster.Plan(); {
	case p.Sharded():
		return &shardedChecker{c}
	case p.Upgrade != nil:
		return c
	}
	return c.levelChecker
}

// checker has the hooks that all clusters need.
type checker struct {
	levelChecker
	env *rules.Env
	// nodes are the current incarnations, by number.
	nodes []*nodeState
}

// shardedChecker adds the hooks for messages and responses.
type shardedChecker struct{ *checker }

// subject is the incarnation of a node that a rule is checked for.
type subject struct {
	*cluster.Member
	env  *rules.Env
	plan *plan.Plan
}

func (s *subject) broken(rule string, group raft.GroupID, format string, args ...any) {
	s.env.Broken(rule, group, s.Number, "node %d "+format, append([]any{s.Number}, args...)...)
}

// checked counts that a rule had something to check.
func (s *subject) checked(what string) { s.env.Oracle.Count("rules: "+what+" checked", 1) }

// now returns the time on the node's own monotonic clock.
func (s *subject) now() env.Instant { return s.Process.Host().Now() }

// nodeState is what the checker knows about one incarnation of a node.
type nodeState struct {
	subject
	standing   standing
	tables     tables
	reports    reports
	proposals  proposals
	targets    targets
	driver     driver
	checks     leaderChecks
	quiescence quiescence
}

// Recovered implements rules.RecoveryHook.
func (c *checker) Recovered(m *cluster.Member) {
	n := &nodeState{subject: subject{Member: m, env: c.env, plan: c.env.Cluster.Plan()}}
	s := &n.subject
	n.standing.subject, n.reports.subject, n.targets.subject, n.driver.subject, n.checks.subject = s, s, s, s, s
	n.tables = tables{subject: s, current: m.Table()}
	n.proposals = proposals{subject: s, driver: &n.driver}
	n.quiescence = quiescence{subject: s, groups: map[raft.GroupID][]dependency{}}
	c.nodes[m.Number] = n
	n.tables.checkInitialReplicas()
}

// node returns the state of an incarnation, or nil while it is starting and after it has failed.
func (c *checker) node(m *cluster.Member) *nodeState {
	if n := c.nodes[m.Number]; n != nil && n.Member == m && m.Failed() == nil {
		return n
	}
	return nil
}

// RaftEvent implements rules.RaftHook.
func (c *checker) RaftEvent(group raft.GroupID, id raft.ReplicaID, e raft.Event) {
	if e.Kind != raft.EventPropose && e.Kind != raft.EventGrant {
		return
	}
	switch n := c.nodes[id.Node()]; {
	case n == nil:
	case e.Kind == raft.EventPropose:
		n.proposals.add(group, e.Entries)
	default:
		n.checks.granted(group)
	}
}

// AfterTurn implements rules.TurnHook.
func (c *checker) AfterTurn(m *cluster.Member) {
	n := c.node(m)
	if n == nil {
		return
	}
	n.proposals.afterTurn()
	if n.plan.Sharded() {
		n.tables.afterTurn()
		n.targets.afterTurn()
		n.driver.afterTurn()
		n.quiescence.afterTurn()
	}
}

// Sending implements rules.SendHook.
func (c *shardedChecker) Sending(m *cluster.Member, to env.NodeID, _ env.Channel, payload []byte) {
	n := c.node(m)
	if n == nil || to >= netsim.FirstClient {
		return
	}
	n.standing.sending(to, payload)
	switch kind := envelope.KindOf(payload); {
	case kind == envelope.KindReport:
		n.reports.sending(to)
	case kind == envelope.KindLeaderCheckResponse:
		n.checks.confirming(payload)
	}
}

// Receiving implements rules.ReceiveHook.
func (c *shardedChecker) Receiving(m *cluster.Member, from env.NodeID, payload []byte) {
	n := c.node(m)
	if n == nil {
		return
	}
	kind := envelope.KindOf(payload)
	n.standing.receiving(from, kind)
	switch {
	case kind == envelope.KindReport:
		n.driver.receivingReport(payload)
	case kind == envelope.KindReportResponse:
		n.reports.answered()
	case kind == envelope.KindLeaderCheckResponse:
		n.checks.receiving(payload)
	}
}

// Received implements rules.ReceiveHook.
func (c *shardedChecker) Received(m *cluster.Member, from env.NodeID, payload []byte) {
	n := c.node(m)
	if n == nil {
		return
	}
	kind := envelope.KindOf(payload)
	n.standing.received(from, kind)
	switch {
	case kind == envelope.KindReportResponse:
		n.tables.observe()
	case kind == envelope.KindLeaderCheckResponse:
		n.checks.received()
	case kind == envelope.KindAlive:
		n.quiescence.heard(from, payload)
	}
}

// Responding implements rules.ResponseHook.
func (c *shardedChecker) Responding(m *cluster.Member, client env.NodeID, req *kvpb.Request, resp *kvpb.Response) {
	c.levelChecker.Responding(m, client, req, resp)
	if n := c.node(m); n != nil {
		checkRouting(&n.subject, req, resp)
	}
}
