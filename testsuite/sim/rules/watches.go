package rules

import (
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
)

type resetChecker struct {
	env *Env
	// journaled is an index after which all replicas of a group record the effects of entries.
	journaled map[raft.GroupID]uint64
	// compacted is the highest index that a node has ever dropped from its log. A crash may bring
	// entries back, but not their effects.
	compacted map[place]uint64
	// positions has the last index that was delivered to each request that continues.
	positions map[*kvpb.Request]uint64
}

type place struct {
	node  int
	group raft.GroupID
}

// WatchResets checks that a node resets a watch only if it has to (HUB-6). The workloads check the
// events of watches, but have to accept a reset at any time. It returns nil if the plan makes the
// journals too small to rely on.
func WatchResets(e *Env) Checker {
	if _, lowered := e.Cluster.Plan().Limits[limit.JournalBytes]; lowered {
		return nil
	}
	return &resetChecker{env: e, journaled: map[raft.GroupID]uint64{}, compacted: map[place]uint64{}, positions: map[*kvpb.Request]uint64{}}
}

// AfterTurn implements TurnHook.
func (c *resetChecker) AfterTurn(m *cluster.Member) {
	for group := range m.Turned() {
		r := m.Replica(group)
		if r == nil {
			continue
		}
		at := place{m.Number, group}
		c.compacted[at] = max(c.compacted[at], r.Raft().FirstIndex()-1)
		if level, _ := r.Level(); level >= feature.LevelDeletion && c.journaled[group] == 0 {
			c.journaled[group], _ = r.Applied()
		}
	}
}

// Responding implements ResponseHook.
func (c *resetChecker) Responding(m *cluster.Member, _ env.NodeID, req *kvpb.Request, resp *kvpb.Response) {
	if req.Kind != kvpb.RequestKind_WATCH {
		return
	}
	if resp.Watching {
		c.positions[req] = resp.Index
		return
	}
	after := max(req.WatchAfter, c.positions[req])
	delete(c.positions, req)
	r := m.Replica(raft.GroupID(req.Partition))
	if resp.Code != kvpb.Code_HISTORY_GONE || r == nil || m.Failed() != nil {
		return
	}
	if c.env.Oracle.Damaged(m.Number) { // the entries may be in the log, but unreadable
		return
	}
	c.env.Oracle.Count("rules: resets of watches checked", 1)
	group, journaled := r.Group(), c.journaled[r.Group()]
	first := max(r.Raft().FirstIndex(), c.compacted[place{m.Number, group}]+1)
	if restore, _ := r.Restore(); restore == 0 && journaled != 0 && after >= max(journaled, first-1) && after <= r.Raft().LastIndex() {
		c.env.Broken("needless-reset", group, m.Number, "node %d resets a watch at entry %d, but its log has all entries from %d on", m.Number, after, first)
	}
}
