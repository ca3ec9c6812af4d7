package node

import (
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/health"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/node/front"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/confchange"
)

// Status returns the state of the node and its groups.
func (n *Node) Status() *kvpb.NodeStatus {
	s := &kvpb.NodeStatus{
		Node: uint64(n.cfg.ID), Cluster: n.cfg.Cluster, ClusterName: n.cfg.ClusterName, Version: n.cfg.Version,
		UptimeMs: uint64(n.host.Now().Sub(n.started) / time.Millisecond), Store: n.store, Problems: n.Problems(),
		Scrub: n.scrub,
	}
	if n.run.failure != nil {
		s.Failure = n.run.failure.Error()
	}
	if n.Rejoining() {
		s.Health, s.HealthReason = kvpb.Health_REJOINING, n.cfg.Damage
	}
	dir := n.control.Directory
	s.Members = dir.Members()
	s.Sharded, s.TableVersion, s.Refused = n.cfg.sharded(), dir.TableVersion(), dir.Rejection()
	s.ClusterId, s.Level, s.MaxLevel = dir.ClusterID(), uint32(dir.Level()), uint32(n.cfg.Limits.MaxLevel)
	if t := n.Table(); t != nil {
		s.GroupCount = uint32(t.Cluster.Partitions) + 1
	}
	for r := range n.Replicas() {
		s.Groups = append(s.Groups, groupStatus(n.host.Now(), r))
	}
	return s
}

// Problems returns the reasons why the node is damaged, misconfigured, stalled, full,
// slow or overloaded.
func (n *Node) Problems() []*kvpb.NodeProblem {
	return slices.Concat(health.DamageProblems(n.Damage(), n.keptBecause, n.scrub), n.shellProblems,
		n.health.monitor.Problems(n.cfg.ElectionTimeout), n.front.Problems())
}

// SetShellProblems replaces the problems that only the shell can see.
func (n *Node) SetShellProblems(problems []*kvpb.NodeProblem) { n.shellProblems = problems }

// Counters count events since the node started.
type Counters struct {
	front.Counters
	// Elections counts the new terms that the node's replicas have entered.
	Elections uint64
}

// Counters returns the counters of the node.
func (n *Node) Counters() Counters { return Counters{n.front.Counters(), n.elections} }

// countElection records that a group's replica has another term than in its last turn.
func (n *Node) countElection(g *group) {
	if g.term != 0 { // The first term after a start is not new.
		n.elections++
	}
	g.term = g.replica.Raft().Term()
	n.control.Agent.NewTerm(g.replica)
}

func groupStatus(now env.Instant, r *replica.Replica) *kvpb.GroupStatus {
	core := r.Raft()
	st := core.Status()
	config := core.Configuration()
	applied, hash := r.Applied()
	g := &kvpb.GroupStatus{
		Group: uint64(r.Group()), Role: st.Role.String(), Term: st.Term, LeaderNode: st.Leader.Node(),
		Commit: st.Commit, Applied: applied, Durable: st.Durable, Last: st.LastIndex,
		Hash: hash, Sessions: uint64(r.Sessions()), ConfigIndex: core.ConfigIndex(), Joint: config.Joint(),
		TransferringTo: core.Transferring().Node(), SnapIndex: core.FirstIndex() - 1, First: core.FirstIndex(),
		LogBytes: uint64(r.Compactor().LogBytes()), Lease: st.Lease, Removed: st.Removed, Replica: uint64(r.ID()), Generation: config.Generation,
	}
	g.Stuck = r.Stuck(now)
	g.RestoreId, g.Restoring = r.Restore()
	if d := r.Digester().Digest(); d.Index != 0 {
		g.Digest = &kvpb.ReplicaDigest{Index: d.Index, Done: d.Done, Records: d.Records, Sum: d.Sum}
	}
	for i := range config.Members {
		m := groupMember(&config.Members[i])
		g.Configuration = append(g.Configuration, m)
		if m.Role != kvpb.MemberRole_LEARNER {
			g.Voters = append(g.Voters, m.Node)
		}
	}
	for _, p := range st.Peers {
		g.Peers = append(g.Peers, &kvpb.PeerProgress{
			Node: p.ID.Node(), Replica: uint64(p.ID), State: p.State.String(), Match: p.Match, Next: p.Next,
			Inflight: uint64(p.Inflight), SinceHeardMs: uint64(p.SinceHeard / time.Millisecond),
			NeedsSnapshot: p.NeedsSnapshot, CaughtUp: p.CaughtUp,
		})
	}
	for _, t := range r.Transfers() {
		g.Snapshots = append(g.Snapshots, &kvpb.SnapshotProgress{
			Peer: t.Peer.Node(), Sending: t.Sending, Index: t.Mark.Index, Term: t.Mark.Term, Bytes: t.Bytes, Chunks: t.Chunks,
			Resumed: t.Resumed, Repeated: t.Repeated,
		})
	}
	return g
}

func groupMember(m *confchange.Member) *kvpb.GroupMember {
	id := raft.ReplicaID(m.ID)
	out := &kvpb.GroupMember{
		Node: id.Node(), Replica: m.ID, Generation: id.Generation(), Address: m.Info, Role: kvpb.MemberRole_VOTER,
		Promote: m.Promote, Priority: uint32(m.Priority), Store: m.Store, AlsoOutgoing: m.Voter && m.Outgoing,
		ThenLearner: m.Outgoing && m.Learner,
	}
	switch {
	case m.Voter:
	case m.Outgoing:
		out.Role = kvpb.MemberRole_OUTGOING
	default:
		out.Role = kvpb.MemberRole_LEARNER
	}
	return out
}
