package control

import (
	"fmt"
	"strings"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
	"github.com/holdfastdb/holdfast/testsuite/sim/rules"
)

// levelChecker checks the responses that ask for an upgrade. Clients do not retry them, and the
// workloads have to accept them, because a cluster may really have a low feature level.
type levelChecker struct{ env *rules.Env }

// Responding implements rules.ResponseHook.
func (c levelChecker) Responding(m *cluster.Member, _ env.NodeID, _ *kvpb.Request, resp *kvpb.Response) {
	if resp.Reason != kvpb.Reason_FEATURE_LEVEL_TOO_LOW {
		return
	}
	s, group := subject{Member: m, env: c.env}, raft.GroupID(resp.Partition)
	s.checked("requests for an upgrade")
	var needed uint64
	_, rest, _ := strings.Cut(resp.Message, " needs feature level ")
	if _, err := fmt.Sscanf(rest, "%d", &needed); err != nil {
		s.broken("needless-upgrade", group, "asks for an upgrade without naming a feature level: %s", resp.Message)
	} else if level := c.levelOf(m, group); level >= needed {
		s.broken("needless-upgrade", group, "asks for an upgrade to feature level %d, but the log of the group has level %d", needed, level)
	}
}

// levelOf returns the feature level that a node has to allow for. A leader goes by its own log,
// including the entries that it has not applied. A follower knows that it may lag, but not that it
// was removed while a deposed leader still leads it.
func (c levelChecker) levelOf(m *cluster.Member, group raft.GroupID) (level uint64) {
	own := m.Replica(group)
	if own == nil {
		return 0
	}
	if own.Raft().Role() == raft.Leader {
		level, _ = own.Levels().Required()
		return level
	}
	isMember := func(of *replica.Replica) bool { return of.Raft().Configuration().Contains(uint64(own.ID())) }
	seemsInService := isMember(own) && own.Raft().Leader() != 0
	for other := range c.env.Cluster.Running {
		if r := other.Replica(group); r != nil && (isMember(r) || !seemsInService) {
			applied, _ := r.Level()
			level = max(level, applied)
		}
	}
	return level
}
