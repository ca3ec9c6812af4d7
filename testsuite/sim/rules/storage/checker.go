package storage

import (
	"fmt"
	"path"
	"strings"

	"github.com/holdfastdb/holdfast/kv/datadir"
	kvnode "github.com/holdfastdb/holdfast/kv/node"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
	"github.com/holdfastdb/holdfast/testsuite/sim/rules"
)

// checker passes the hooks on to the records of the nodes.
type checker struct {
	env *rules.Env
	// nodes has the newest incarnation of each node, by number.
	nodes []*node
	// The audits of each kind of occasion are sampled separately.
	reports, commits, checkpoints, deletions, flushes, installs, restores sampler
}

// node is the checker's record of one incarnation of a node.
type node struct {
	*checker
	member *cluster.Member
	// logDir and engineDir are the directories of the node's files.
	logDir, engineDir string

	log logRecord
	// applied has the durable applied index that the last audit of the engine found for each group.
	applied   map[raft.GroupID]position
	transfers transfers
}

// sampler selects the occasions to audit: all of the first ones, and then occasions at growing
// distances.
type sampler struct{ seen, next int }

// due counts an occasion, and reports whether to audit it.
func (s *sampler) due(first int) bool {
	s.seen++
	if s.seen <= first {
		return true
	}
	if s.seen < s.next {
		return false
	}
	s.next = 2*s.seen + 1 // The distance is odd, so that alternating occasions are all audited.
	return true
}

// New returns the checker for a run.
func New(e *rules.Env) rules.Checker {
	c := &checker{env: e, nodes: make([]*node, e.Cluster.Size()+1)}
	for number := 1; number <= e.Cluster.Size(); number++ {
		e.Cluster.Process(number).Disk().BeforeChange(func(op netsim.Op, name string) {
			if n := c.auditable(number); n != nil {
				n.beforeChange(op, name)
			}
		})
	}
	return c
}

// auditable returns the record of a node that has finished its start and has an intact disk, or
// nil.
func (c *checker) auditable(number int) *node {
	n := c.nodes[number]
	if n == nil || n.member.Incarnation != n.member.Process.Incarnation() || c.env.Cluster.Alive(number) == nil {
		return nil
	}
	if c.env.Oracle.Damaged(number) {
		return nil
	}
	return n
}

func (n *node) broken(rule string, group raft.GroupID, format string, args ...any) {
	n.env.Broken(rule, group, n.member.Number, "node %d %s", n.member.Number, fmt.Sprintf(format, args...))
}

// runs reports whether the node runs a replica.
func (n *node) runs(group raft.GroupID, id raft.ReplicaID) bool {
	r := n.member.Replica(group)
	return r != nil && r.ID() == id && !r.Stopped() && n.member.Failed() == nil
}

// beforeChange is called before a disk operation.
func (n *node) beforeChange(op netsim.Op, name string) {
	switch {
	case strings.HasPrefix(name, n.logDir):
		n.beforeLogChange(op, name)
	case strings.HasPrefix(name, n.engineDir) && op == netsim.OpRemove:
		// The engine deletes a checkpoint when the next one is durable.
		if n.transfers.installing && n.installs.due(9) || n.flushes.due(1) {
			n.auditEngine(name)
		}
	}
}

// Recovered implements rules.RecoveryHook.
func (c *checker) Recovered(m *cluster.Member) {
	restarted := c.nodes[m.Number] != nil
	n := &node{
		checker: c, member: m, logDir: path.Join(m.DataDir(), datadir.WALDir), engineDir: path.Join(m.DataDir(), datadir.EngineDir),
	}
	c.nodes[m.Number] = n
	n.recoverLog()
	if m.Data().Start != kvnode.StartRejoin {
		return
	}
	if restarted && !c.env.Oracle.Damaged(m.Number) {
		n.broken("intact-data-set-aside", 0, "has set its data aside, although no fault damaged it: %s", m.Data().SetAside)
	}
	owner, err := datadir.ReadIdentity(m.Process.Disk().DurableView(), m.DataDir())
	if err == nil && len(owner.InitialMembers) > 0 {
		n.broken("may-bootstrap-again", 0, "has lost its data, but its identity still lists the initial members %v (DDIR-3)", owner.InitialMembers)
	}
}

// Written implements rules.PersistHook.
func (c *checker) Written(group raft.GroupID, id raft.ReplicaID, p *raft.Persist) {
	c.nodes[id.Node()].log.write(group, id, p)
}

// RaftEvent implements rules.RaftHook.
func (c *checker) RaftEvent(group raft.GroupID, id raft.ReplicaID, e raft.Event) {
	if e.Kind != raft.EventRestore {
		return
	}
	if n := c.auditable(int(id.Node())); n != nil {
		n.transfers.installing = false
		if c.restores.due(3) || c.env.Oracle.MayFail(n.member.Number) {
			n.auditRestore(group, e.Index)
		}
	}
}

// AfterTurn implements rules.TurnHook.
func (c *checker) AfterTurn(m *cluster.Member) {
	n := c.nodes[m.Number]
	n.endLogJob()
	n.endTransferTurn()
}
