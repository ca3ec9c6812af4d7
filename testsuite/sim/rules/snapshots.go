package rules

import (
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
)

// Snapshots checks the rules by which a cluster snapshot captures all partitions at one point in
// time. The steps of two-phase commit are checked against spec/commit.spec, so only the way in
// which the two protocols meet is checked here: no transaction may be prepared or decided while a
// view waits for its confirmation.
func Snapshots(e *Env) Checker {
	return &snapshotChecker{env: e, nodes: make([]map[raft.GroupID]*viewedPartition, e.Cluster.Size()+1)}
}

type snapshotChecker struct {
	env *Env
	// nodes has, by number, the partitions of which the node's current incarnation has taken a
	// view.
	nodes []map[raft.GroupID]*viewedPartition
}

// viewedPartition counts what one node has done in a partition since it took its first view of it.
type viewedPartition struct {
	// requested and granted are the IDs of the latest read that the leader has requested a read
	// index for, and of the latest one that a majority or a read lease has confirmed.
	requested, granted uint64
	// changes counts the proposed entries that may change or lock keys.
	changes uint64
	// replicas counts the replicas that have started. Each numbers its reads from 1.
	replicas uint64
	// views are the latest views, the newest last.
	views []view
}

// maxViews bounds the views of a partition that are remembered. Older ones are not checked.
const maxViews = 16

// view is the state of a partition when a node took a view of it for a cluster snapshot.
type view struct {
	snapshot, index, term        uint64
	requested, changes, replicas uint64
	// request is the ID of the client's request for the view.
	request uint64
	// retaken is set if the node took another view for the same snapshot. A response may then be
	// about either of them.
	retaken bool
}

// Recovered implements RecoveryHook.
func (c *snapshotChecker) Recovered(m *cluster.Member) { c.nodes[m.Number] = nil }

// RaftEvent implements RaftHook.
func (c *snapshotChecker) RaftEvent(group raft.GroupID, id raft.ReplicaID, e raft.Event) {
	if e.Kind == raft.EventSend || e.Kind == raft.EventOutput {
		return // most events
	}
	switch p := c.nodes[id.Node()][group]; {
	case p == nil:
	case e.Kind == raft.EventStart:
		p.requested, p.granted = 0, 0
		p.replicas++
	case e.Kind == raft.EventRead:
		p.requested = e.ReadID
	case e.Kind == raft.EventGrant:
		p.granted = slices.Max(e.ReadIDs)
	case e.Kind == raft.EventPropose && slices.ContainsFunc(e.Entries, changesKeys):
		p.changes++
	}
}

// changesKeys reports whether an entry must wait for the write barrier. Only the commands that
// resolve transactions pass it, and a view has no prepared transaction left for them to commit.
func changesKeys(e raft.Entry) bool {
	resolving := []machine.CommandKind{machine.CmdCommitPrepared, machine.CmdAbortPrepared, machine.CmdQueryDecision, machine.CmdForget}
	return e.Kind == raft.EntryNormal && len(e.Data) > 0 && !slices.Contains(resolving, machine.KindOf(e.Data))
}

// Responding implements ResponseHook.
func (c *snapshotChecker) Responding(m *cluster.Member, _ env.NodeID, req *kvpb.Request, resp *kvpb.Response) {
	if req.Snapshot == 0 || resp.Code != kvpb.Code_OK {
		return
	}
	group := raft.GroupID(resp.Partition)
	if req.Kind == kvpb.RequestKind_SNAPSHOT_TAKE {
		c.taken(m, group, req, resp.Index)
		return
	}
	p := c.nodes[m.Number][group]
	v := p.find(req.Snapshot)
	switch {
	case v == nil || v.retaken:
	case req.Kind == kvpb.RequestKind_SNAPSHOT_CONFIRM && req.Id < v.request:
		// The client sent it to find the leader, and gave up on it before it asked for the view.
		// Its read may have begun while the view was being taken.
	case req.Kind == kvpb.RequestKind_SNAPSHOT_CONFIRM:
		c.confirmed(m, group, p, v)
	case req.Kind == kvpb.RequestKind_SNAPSHOT_SCAN && !req.SnapshotEnd && resp.Index != v.index:
		c.env.Broken("page-of-another-view", group, m.Number, "node %d took its view of group %d at index %d, but returns a page at index %d",
			m.Number, group, v.index, resp.Index)
	}
}

func (p *viewedPartition) find(snapshot uint64) *view {
	for i := 0; p != nil && i < len(p.views); i++ {
		if p.views[i].snapshot == snapshot {
			return &p.views[i]
		}
	}
	return nil
}

// taken records a view.
func (c *snapshotChecker) taken(m *cluster.Member, group raft.GroupID, req *kvpb.Request, index uint64) {
	rep := m.Replica(group)
	if rep == nil {
		return
	}
	if c.nodes[m.Number] == nil {
		c.nodes[m.Number] = map[raft.GroupID]*viewedPartition{}
	}
	p := c.nodes[m.Number][group]
	if p == nil {
		p = &viewedPartition{}
		c.nodes[m.Number][group] = p
	}
	if v := p.find(req.Snapshot); v != nil {
		v.retaken = true
		return
	}
	p.views = append(p.views[max(0, len(p.views)-maxViews+1):], view{
		snapshot: req.Snapshot, request: req.Id, index: index, term: rep.Raft().Term(),
		requested: p.requested, changes: p.changes, replicas: p.replicas,
	})
}

// confirmed requires that the partition was still in the state of its view at some point after the
// view was taken: the leader has proposed no change, and a majority has confirmed it (REP-18).
func (c *snapshotChecker) confirmed(m *cluster.Member, group raft.GroupID, p *viewedPartition, v *view) {
	c.env.Oracle.Count("rules: confirmed views checked", 1)
	broken := func(rule, why string) {
		c.env.Broken(rule, group, m.Number, "node %d confirms its view of group %d at index %d, although %s", m.Number, group, v.index, why)
	}
	switch rep := m.Replica(group); {
	case rep == nil || p.replicas != v.replicas || rep.Raft().Term() != v.term || rep.Raft().Role() != raft.Leader:
		broken("view-of-former-leader", "it has not been the leader ever since")
	case p.changes != v.changes:
		broken("view-after-writes", "it has proposed writes since")
	case p.granted <= v.requested:
		broken("view-without-majority", "no majority has confirmed its leadership since")
	}
}
