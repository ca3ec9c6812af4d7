package control

import (
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/raft"
)

// Agent carries out the placement on one node of a sharded cluster. It reports the node's replicas
// to the driver, keeps the partition table up to date, creates the initial replicas that the table
// assigns to the node, and moves the groups that the node leads towards their targets.
type Agent struct {
	local
	dir       *Directory
	levels    *Levels
	driver    *Driver
	lifecycle Lifecycle
	store     tableStore
	usage     usage

	// attempts rotates through the nodes to ask while the driver is unknown.
	attempts int
	// driverHeard is when the driver last responded.
	driverHeard env.Instant
	// responses counts the responses of drivers.
	responses  uint64
	nextReport env.Instant
	// nextAdvance is when to compare the groups that this node leads with the table again.
	nextAdvance env.Instant
}

// Turn does the work that is due, and returns when it must be called again.
func (a *Agent) Turn(now env.Instant) env.Instant {
	if !a.cfg.sharded() {
		return env.Never
	}
	if now >= a.nextReport {
		a.report(now)
	}
	if now >= a.nextAdvance {
		a.nextAdvance = a.advance(now)
	}
	return min(a.nextReport, a.nextAdvance)
}

// Receive processes a report or the response to one. It returns false if it drops the payload.
func (a *Agent) Receive(now env.Instant, from env.NodeID, payload []byte) bool {
	m, err := envelope.Decode(payload)
	if err != nil || !a.cfg.sharded() {
		return false
	}
	if m.Kind == envelope.KindReport {
		return a.receiveReport(now, from, &m.Report)
	}
	a.receiveResponse(now, from, &m.Response)
	return true
}

// receiveResponse processes the response to a report. It comes from the driver, or from a node that
// redirects to the driver.
func (a *Agent) receiveResponse(now env.Instant, from env.NodeID, resp *envelope.ReportResponse) {
	dir := a.dir
	// The sender is authorized before the table in its message is adopted, or it could vouch for
	// itself (NODE-19). The driver repeats orders that were ignored.
	if !dir.assigned(placement.MetaGroup, from) {
		resp.Gone = nil
	}
	switch resp.Leader {
	case 0:
	case from:
		dir.driverNode, dir.driverAddress, a.driverHeard = from, resp.Address, now
		a.responses++
	case dir.driverNode: // This driver is already known, but has not responded yet.
	default:
		dir.driverNode, dir.driverAddress, a.driverHeard = resp.Leader, resp.Address, now
		// Report to the new driver soon, but do not ping-pong between two nodes.
		a.nextReport = min(a.nextReport, now.Add(a.cfg.HeartbeatInterval))
	}
	dir.rejection = resp.Rejection
	if len(resp.Table) > 0 {
		// Three kinds of tables are ignored. An undecodable table is from another version of the
		// program. The table of a removed node lacks the users (tableFor). A table with another
		// cluster ID is from a node that was left over when a new cluster reused the name.
		t, err := placement.DecodeTable(resp.Table)
		if err == nil && !removedIn(&t, from) && (dir.table == nil || t.Cluster.ID() == dir.table.Cluster.ID()) {
			a.adopt(now, &t)
		}
	}
	a.noteLeaders(resp.Leaders)
	for _, g := range resp.Gone {
		a.lifecycle.Destroy(raft.GroupID(g.Group), raft.ReplicaID(g.Replica))
	}
	if dir.driverAddress != "" {
		dir.updatePeers()
	}
}

func (a *Agent) noteLeaders(leaders []envelope.GroupLeader) {
	for _, l := range leaders {
		a.dir.leaders[l.Group] = l.Node
	}
}

// adopt switches to a table if it is newer than the current one (NODE-13).
func (a *Agent) adopt(now env.Instant, t *placement.State) {
	if a.dir.table != nil && t.Version <= a.dir.table.Version {
		return
	}
	mustFlush := a.dir.setTable(t)
	a.store.save(a.dir.encoded, mustFlush)
	a.nextAdvance = now
	a.CreateInitialReplicas()
	a.levels.raiseGroups()
	a.dir.updatePeers()
	if a.driver.active() {
		a.broadcastTable()
	}
}

// broadcastTable sends the table to all other nodes. A node that misses it gets the table in the
// response to its next report.
func (a *Agent) broadcastTable() {
	payload := envelope.AppendReportResponse(nil, &envelope.ReportResponse{
		Leader: a.cfg.ID, Address: a.dir.AddressOf(a.cfg.ID), Table: a.dir.encoded,
	})
	for _, id := range a.dir.otherNodes() {
		a.host.Send(id, env.ChannelLog, slices.Clone(payload))
	}
}

// CreateInitialReplicas creates the initial replicas that the table assigns to this node (NODE-5).
// The node calls it once at startup, in case it crashed after storing the table.
func (a *Agent) CreateInitialReplicas() {
	t := a.dir.table
	if t == nil {
		return
	}
	for _, id := range t.InitialGroups(uint64(a.cfg.ID), a.cfg.Store) {
		a.lifecycle.CreateInitial(t.Partition(id))
	}
}

// destroyEmptyReplicas destroys the replicas of a removed node that have no state at all. A leader
// created them and then lost the uncommitted entry that added them, so no settled configuration
// will ever show that they are gone (PLACE-7). Destroying them is safe, because they have
// acknowledged nothing and the node's ID is never reused (NODE-11).
func (a *Agent) destroyEmptyReplicas() {
	if !a.dir.recorded() || !a.dir.IsRemoved(a.cfg.ID) {
		return
	}
	for r := range a.replicas.All() {
		if core := r.Raft(); core.Term() == 0 && core.LastIndex() == 0 {
			a.lifecycle.Destroy(r.Group(), r.ID())
		}
	}
}

// advance moves the groups that this node leads towards their targets. It returns when to call it
// again, which is soon while a move is in progress.
func (a *Agent) advance(now env.Instant) env.Instant {
	t := a.dir.table
	if t == nil {
		return env.Never
	}
	a.levels.raiseGroups()
	pause := a.cfg.Sharding.ReportEvery
	for r := range a.replicas.All() {
		p := t.Partition(uint64(r.Group()))
		if r.Raft().Role() != raft.Leader || p == nil || p.Group == placement.MetaGroup && a.awaitsInitialMembers(now, r, p) {
			continue
		}
		if !r.Membership().Converge(now, targetOf(t, p)) {
			// A quiescent leader does not track the progress of its followers, so it must be awake.
			a.replicas.Use(r).Wake(now, now)
			pause = min(pause, a.cfg.ElectionTimeout/2)
		}
	}
	return now.Add(pause)
}

// awaitsInitialMembers reports whether the metadata group would shrink below its initial size only
// because some initial members had not reported when the cluster was bootstrapped. They may just be
// late, and become part of the target as soon as they join.
func (a *Agent) awaitsInitialMembers(now env.Instant, meta *replica.Replica, p *placement.Partition) bool {
	voters := 0
	for _, m := range meta.Raft().Configuration().Members {
		if m.Voter {
			voters++
		}
	}
	if a.cfg.Start == StartBootstrap {
		// An initial member that lost its data may be temporarily missing from the configuration.
		voters = max(voters, len(InitialMetaMembers(a.cfg.Members)))
	}
	cfg := &a.cfg.Sharding.Driver
	return p.Epoch == 1 && len(p.Replicas) < voters && now.Sub(a.driver.since) < max(cfg.DeadAfter, cfg.ExpectFor)
}

// targetOf converts the target of a group to the form that kv/replica expects.
func targetOf(t *placement.State, p *placement.Partition) *replica.Target {
	epoch, nodes := t.Target(p.Group)
	target := &replica.Target{Epoch: epoch}
	for _, x := range nodes {
		target.Nodes = append(target.Nodes, replica.TargetNode{Node: env.NodeID(x.Node), Store: x.Store, Replaced: x.Replaced})
	}
	return target
}
