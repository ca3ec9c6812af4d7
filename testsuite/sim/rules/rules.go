package rules

import (
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
	"github.com/holdfastdb/holdfast/testsuite/sim/oracle"
)

// Oracle is the name under which broken rules are reported. The fingerprint names the rule.
const Oracle = "rules"

// Env is the run that a checker watches.
type Env struct {
	Cluster *cluster.Cluster
	// Oracle counts evidence, and knows which nodes a fault has damaged.
	Oracle *oracle.Oracle
}

// Broken reports that a node has broken a rule. group is 0 if the rule is not about a group.
func (e *Env) Broken(rule string, group raft.GroupID, node int, format string, args ...any) {
	e.Oracle.Check(verdict.Violationf(Oracle, rule, format, args...).On(uint64(group), uint64(node)))
}

// Checker is a value that implements at least one hook.
type Checker any

// RecoveryHook is called after a node has started from its disk, before its first turn.
type RecoveryHook interface {
	Recovered(m *cluster.Member)
}

// TurnHook is called after each turn of a node.
type TurnHook interface {
	AfterTurn(m *cluster.Member)
}

// SendHook is called before a message leaves a node.
type SendHook interface {
	Sending(m *cluster.Member, to env.NodeID, channel env.Channel, payload []byte)
}

// ReceiveHook is called before and after a node handles a message of another node.
type ReceiveHook interface {
	Receiving(m *cluster.Member, from env.NodeID, payload []byte)
	Received(m *cluster.Member, from env.NodeID, payload []byte)
}

// ResponseHook is called before a node responds to a client.
type ResponseHook interface {
	Responding(m *cluster.Member, client env.NodeID, req *kvpb.Request, resp *kvpb.Response)
}

// RaftHook is called for each step of a Raft core. The core is in the middle of an input, so the
// hook may only read its state.
type RaftHook interface {
	RaftEvent(group raft.GroupID, id raft.ReplicaID, e raft.Event)
}

// PersistHook is called for each record that a log has made durable.
type PersistHook interface {
	Written(group raft.GroupID, id raft.ReplicaID, p *raft.Persist)
}

// EndHook is called once at the end of a run, also after a violation.
type EndHook interface {
	End()
}
