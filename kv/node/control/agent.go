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
	dir        *Directory
	levels     *Levels
	driver     *Driver
	lifecycle  Lifecycle
	store      tableStore
	usage      usage
	mover      mover
	complaints complaints

	// attempts rotates through the nodes to ask while the driver is unknown.
	attempts int
	// driverHeard is when the driver last responded.
	driverHeard env.Instant
	// responses counts the responses of drivers, and responded is the time of the last one. Unlike
	// driverHeard, it is not advanced by a redirection.
	responses uint64
	responded env.Instant
	// reported is when the last report was sent, and nextReport when the next one is due.
	// nextMeasurement is when a report is next accompanied by new measurements.
	reported, nextReport, nextMeasurement env.Instant
	// hasNews is set if something that the driver waits for has happened since the last report.
	hasNews bool
}

// Turn does the work that is due, and returns when it must be called again.
func (a *Agent) Turn(now env.Instant) env.Instant {
	if !a.cfg.sharded() {
		return env.Never
	}
	if now >= a.nextReport {
		a.report(now)
	}
	if (now >= a.mover.next || len(a.mover.followed) > 0) && a.mover.turn(now) {
		a.reportEarly(now)
	}
	return min(a.nextReport, a.mover.next)
}

// reportEarly brings the next report forward, because the driver waits for its contents. It first
// waits for the response to the last one, so that a busy driver gets no more than it can handle.
func (a *Agent) reportEarly(now env.Instant) {
	a.hasNews = true
	if a.driver.active() || a.responded >= a.reported {
		a.nextReport = min(a.nextReport, max(now, a.reported.Add(a.cfg.Sharding.ReportEvery/placement.EarlyReports)))
	}
}

// NewTerm must be called when a replica has entered a new term. If it wins the election, it
// continues the move of its group at once.
func (a *Agent) NewTerm(r *replica.Replica) {
	if a.cfg.sharded() && r.Raft().Role() != raft.Follower {
		a.mover.follow(r.Group(), stage{})
	}
}

// Receive processes a report, the response to one, a complaint, a node's room or a ping. It returns
// false if it drops the payload.
func (a *Agent) Receive(now env.Instant, from env.NodeID, payload []byte) bool {
	m, err := envelope.Decode(payload)
	if err != nil || !a.cfg.sharded() {
		return false
	}
	switch m.Kind {
	case envelope.KindReport:
		return a.receiveReport(now, from, &m.Report)
	case envelope.KindReportResponse:
		a.receiveResponse(now, from, &m.Response)
	case envelope.KindComplaint:
		a.driver.handleComplaint(now, from, &m.Complaint)
	case envelope.KindRoom:
		a.driver.handleRoom(from, m.Room)
	default:
		a.complaints.receivePing(from, m.Kind == envelope.KindPong)
	}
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
		a.responded = now
		if a.hasNews {
			a.reportEarly(now)
		}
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
	if a.dir.table == nil {
		a.reportEarly(now) // A node gets no replicas until the driver knows that it can be reached.
	}
	mustFlush := a.dir.setTable(t)
	a.store.save(a.dir.encoded, mustFlush)
	a.mover.next = now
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
