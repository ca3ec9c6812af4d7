package node

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/auth/users"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/confchange"
)

// agent is a node's part in the placement: it reports what the node stores, keeps a copy of the
// table, creates the initial replicas that the table assigns to the node, and moves the groups that
// the node leads. The leader of the metadata group also drives the placement (drive.go).
type agent struct {
	node *Node
	// table is the newest table that the node knows, nil before the first one (NODE-13).
	table *placement.State
	// encoded is the table as it is sent and stored.
	encoded []byte
	// leaders are hints, by group.
	leaders map[raft.GroupID]env.NodeID
	// store keeps the table in the engine.
	store tableStore
	// onUsers may be nil.
	onUsers func(*users.List)

	// driverNode is the last known driver, 0 if unknown; address is its address, for nodes without
	// a table. attempts chooses whom to ask otherwise.
	driverNode env.NodeID
	address    string
	attempts   int
	// heard is when the driver last responded, next when to report again.
	heard, next env.Instant
	// advanceNext is when to compare the groups that are led here with the table again.
	advanceNext env.Instant
	// reports counts the reports; measuring is set while the sizes of the groups are measured.
	reports   int
	measuring bool
	// load is loadReports times the average load, 0 if it is not known.
	load int
	// refused is why the cluster rejects this node, "" if it does not.
	refused string

	drive driverState
}

// init loads the stored table.
func (a *agent) init(n *Node) (err error) {
	*a = agent{node: n, leaders: map[raft.GroupID]env.NodeID{}, store: tableStore{node: n}}
	a.drive.agent = a
	if !n.cfg.sharded() {
		return nil
	}
	if a.table, err = ReadTable(n.deps.Engine); a.table != nil {
		a.encoded = placement.AppendTable(nil, a.table)
	}
	return err
}

// Table returns the newest table that the node knows, nil without one. Callers must not modify it.
func (n *Node) Table() *placement.State { return n.agent.table }

// recorded reports whether the cluster's records name the store that this node has now.
func (a *agent) recorded() bool {
	me := a.self()
	return me != nil && me.Store == a.node.deps.Recovery.Store
}

// version is that of the table, 0 without one.
func (a *agent) version() uint64 {
	if a.table == nil {
		return 0
	}
	return a.table.Version
}

// inMetaGroup reports whether the table has this node in the metadata group.
func (a *agent) inMetaGroup() bool { return a.holdsMetadata(a.node.cfg.ID) }

// holdsMetadata reports whether the table has a node in the metadata group.
func (a *agent) holdsMetadata(id env.NodeID) bool {
	if a.table == nil {
		return false
	}
	p := a.table.Partition(placement.MetaGroup)
	return p != nil && slices.Contains(p.Replicas, uint64(id))
}

// isStranger reports whether a node was never in the cluster, as far as the table says.
func (a *agent) isStranger(id env.NodeID) bool {
	return a.table != nil && a.table.Node(uint64(id)) == nil
}

// self is this node's record, nil if there is none.
func (a *agent) self() *placement.Node {
	if a.table == nil {
		return nil
	}
	return a.table.Node(uint64(a.node.cfg.ID))
}

// turn does what is due, and returns when it must be called again.
func (a *agent) turn(now env.Instant) env.Instant {
	n := a.node
	if !n.cfg.sharded() {
		return env.Never
	}
	if now >= a.next {
		a.report(now)
	}
	if now >= a.advanceNext {
		a.advanceNext = a.advance(now)
	}
	return min(a.next, a.advanceNext, a.turnDriver(now))
}

// report sends the driver a report. If the driver is unknown, nodes that may know it are asked in
// turn, more often.
func (a *agent) report(now env.Instant) {
	n := a.node
	a.measure()
	a.destroyEmpty()
	every := n.cfg.Sharding.ReportEvery
	if a.driverNode != 0 && now.Sub(a.heard) > 3*every {
		a.driverNode = 0
	}
	r := report{
		join: n.cfg.Join || n.cfg.Start == StartBootstrap, rejoin: n.cfg.Start == StartRejoin && !a.recorded(),
		version: a.version(), zone: n.cfg.Sharding.Zone, weight: n.cfg.Sharding.Weight, body: a.ownReport(),
	}
	r.body.Load = a.averageLoad()
	a.next = now.Add(every)
	if meta := n.Replica(placement.MetaGroup); meta != nil {
		if meta.Raft().Role() == raft.Leader {
			a.driverNode, a.heard = n.cfg.ID, now
			a.handleReport(now, &r)
			return
		}
		// This node's replica may have been removed, and its leader may be outdated: other nodes
		// are asked alternately.
		if leader := meta.Raft().Leader(); leader != 0 && a.driverNode == 0 && a.attempts%2 == 0 {
			a.driverNode, a.heard = env.NodeID(leader.Node()), now
			a.attempts++
		}
	}
	to := a.driverNode
	if to == 0 || to == n.cfg.ID {
		to = a.nextCandidate()
		a.next = now.Add(min(every, n.cfg.ElectionTimeout))
	}
	if to != 0 {
		if !a.recorded() {
			n.levels.sendReadiness(to) // the driver needs that before it admits the node
		}
		n.host.Send(to, env.ChannelControl, appendReport(nil, &r))
	}
}

// averageLoad returns the load of about the last loadReports reports, so that a moment does not
// change who leads.
func (a *agent) averageLoad() int {
	if a.node.deps.Load == nil {
		return 0
	}
	if load := a.node.deps.Load(); load == 0 || a.load == 0 {
		a.load = load * loadReports
	} else {
		a.load += load - a.load/loadReports
	}
	return a.load / loadReports
}

// nextCandidate returns one of the nodes that may know the driver, in turn: alternately one that
// probably does, and any node of the table. The metadata group may have moved since that table, and
// nobody sends a newer one to a node that was removed meanwhile.
func (a *agent) nextCandidate() env.NodeID {
	a.attempts++
	candidates := a.likelyCandidates()
	if all := a.nodesInService(); len(candidates) == 0 || len(all) > 0 && a.attempts%2 == 0 {
		candidates = all
	}
	if len(candidates) == 0 {
		return 0
	}
	return candidates[a.attempts/2%len(candidates)]
}

// likelyCandidates are the nodes that probably know the driver.
func (a *agent) likelyCandidates() (candidates []env.NodeID) {
	n := a.node
	if a.table != nil {
		if p := a.table.Partition(placement.MetaGroup); p != nil {
			for _, id := range p.Replicas {
				candidates = append(candidates, env.NodeID(id))
			}
		}
	}
	for i := range n.cfg.Members {
		candidates = append(candidates, n.cfg.Members[i].ID)
	}
	if a.table == nil {
		// Members of this node's groups may know.
		for r := range n.Replicas() {
			for _, m := range r.Raft().Configuration().Members {
				candidates = append(candidates, env.NodeID(m.Node()))
			}
		}
	}
	return slices.DeleteFunc(candidates, func(id env.NodeID) bool { return id == n.cfg.ID })
}

// nodesInService are the other nodes that the table has, without removed ones.
func (a *agent) nodesInService() (nodes []env.NodeID) {
	if a.table == nil {
		return nil
	}
	for i := range a.table.Nodes {
		if x := &a.table.Nodes[i]; x.State != placement.Removed && env.NodeID(x.ID) != a.node.cfg.ID {
			nodes = append(nodes, env.NodeID(x.ID))
		}
	}
	return nodes
}

// destroyEmpty destroys replicas without any state on a removed node. A leader created them and
// then lost the uncommitted entry about them, so no settled configuration shows that they are gone
// (PLACE-7). They have acknowledged nothing, and the node's id is never used again (NODE-11).
func (a *agent) destroyEmpty() {
	if me := a.self(); me == nil || me.State != placement.Removed || me.Store != a.node.deps.Recovery.Store {
		return
	}
	for r := range a.node.Replicas() {
		if core := r.Raft(); core.Term() == 0 && core.LastIndex() == 0 {
			a.node.destroy(a.node.groups.get(r.Group()), r.ID())
		}
	}
}

// ownReport is what this node stores.
func (a *agent) ownReport() placement.Report {
	n := a.node
	out := placement.Report{Node: uint64(n.cfg.ID), Store: n.deps.Recovery.Store, Address: n.cfg.Address}
	for r := range n.Replicas() {
		x := describeReplica(r)
		x.Bytes = max(x.Bytes, n.groups.get(r.Group()).bytes)
		out.Replicas = append(out.Replicas, x)
	}
	return out
}

const loadReports = 4

// activeWithin is the time since its last response within which a follower counts as active.
const activeWithin = time.Second

func describeReplica(r *replica.Replica) placement.ReplicaReport {
	core := r.Raft()
	config := core.Configuration()
	applied, _ := r.Applied()
	out := placement.ReplicaReport{
		Group: uint64(r.Group()), Replica: uint64(r.ID()), Term: core.Term(), Epoch: config.Epoch, Generation: config.Generation,
		Index: applied, Bytes: r.Bytes(), Leader: core.Role() == raft.Leader && !r.Stopped(),
	}
	if !out.Leader {
		return out
	}
	out.Settled = core.ConfigIndex() <= core.Commit() && !config.Joint()
	peers := map[raft.ReplicaID]raft.PeerStatus{r.ID(): {Match: core.LastIndex()}}
	for _, p := range core.Status().Peers {
		peers[p.ID] = p
	}
	for _, m := range config.Members {
		p, known := peers[raft.ReplicaID(m.ID)]
		// While a group is quiescent, the nodes check each other's liveness (liveness.go).
		active := known && (core.Quiescent() || p.SinceHeard < activeWithin)
		out.Members = append(out.Members, placement.MemberReport{
			Replica: m.ID, Store: m.Store, Match: p.Match, Voter: m.Voter, Outgoing: m.Outgoing, CaughtUp: m.Voter && active || p.CaughtUp,
		})
	}
	return out
}

// applyResponse processes the response to a report, from the driver or a node that knows it.
func (a *agent) applyResponse(now env.Instant, from env.NodeID, o *reportResponse) {
	if !a.holdsMetadata(from) {
		// Asked before the table in this message is adopted: that would let the sender vouch for
		// itself. The driver repeats its orders.
		o.gone = nil
	}
	switch o.leader {
	case 0:
	case from:
		a.driverNode, a.heard, a.address = from, now, o.address
	case a.driverNode: // known, but it has not responded yet
	default:
		a.driverNode, a.heard, a.address = o.leader, now, o.address
		// Report to the new driver soon, but do not ping-pong between two nodes.
		a.next = min(a.next, now.Add(a.node.cfg.HeartbeatInterval))
	}
	if a.refused = o.refused; len(o.table) > 0 {
		// A table that cannot be decoded is from another version of the program. One of another
		// cluster is from a node that was left over when a new cluster got the same name. The
		// table of a removed node lacks the users (tableFor).
		if t, err := placement.DecodeTable(o.table); err == nil && !removedIn(&t, from) && (a.table == nil || t.Cluster.ID() == a.table.Cluster.ID()) {
			a.adopt(now, &t)
		}
	}
	for _, l := range o.leaders {
		a.leaders[l.group] = l.node
	}
	for _, g := range o.gone {
		if known := a.node.groups.get(raft.GroupID(g.Group)); known != nil {
			a.node.destroy(known, raft.ReplicaID(g.Replica))
		}
	}
	if a.address != "" {
		a.node.updatePeers()
	}
}

// adopt replaces the table by a newer one (NODE-13).
func (a *agent) adopt(now env.Instant, t *placement.State) {
	if a.table != nil && t.Version <= a.table.Version {
		return
	}
	same := a.table != nil && slices.EqualFunc(a.table.Nodes, t.Nodes, func(x, y placement.Node) bool {
		return x.ID == y.ID && x.Address == y.Address
	})
	sameUsers := a.table != nil && a.table.UsersVersion == t.UsersVersion
	if !sameUsers && a.onUsers != nil {
		a.onUsers(t.Users)
	}
	a.table = t
	a.encoded = placement.AppendTable(nil, t)
	a.store.save(a.encoded, !same || !sameUsers)
	a.advanceNext = now
	a.createInitial()
	a.raiseGroups()
	a.node.updatePeers()
	if a.drive.driver != nil {
		a.broadcastTable()
	}
}

// broadcastTable sends the table to all nodes. A node that misses it gets it with the response to a
// report.
func (a *agent) broadcastTable() {
	payload := appendReportResponse(nil, &reportResponse{leader: a.node.cfg.ID, address: a.node.addressOf(a.node.cfg.ID), table: a.encoded})
	for _, id := range a.nodesInService() {
		a.node.host.Send(id, env.ChannelLog, slices.Clone(payload))
	}
}

// createInitial creates the initial replicas of partitions on this node (NODE-5).
func (a *agent) createInitial() {
	n := a.node
	if a.table == nil {
		return
	}
	for _, id := range a.table.InitialGroups(uint64(n.cfg.ID), n.deps.Recovery.Store) {
		if g := n.groups.add(raft.GroupID(id)); g.newest == 0 && g.beginning == 0 {
			first, restored := beginning(initial(a.table.Partition(id)))
			n.begin(g, raft.MakeReplicaID(uint64(n.cfg.ID), 0), first, restored)
		}
	}
}

// initial is the initial configuration of a partition.
func initial(p *placement.Partition) confchange.Config {
	c := confchange.Config{Epoch: 1}
	for _, r := range p.Initial {
		c.Members = append(c.Members, confchange.Member{ID: uint64(raft.MakeReplicaID(r.Node, 0)), Voter: true, Store: r.Store})
	}
	return c.Sorted()
}

// advance moves the groups that are led here towards their targets. It returns when to call it
// again: soon, while one is in progress.
func (a *agent) advance(now env.Instant) env.Instant {
	n := a.node
	if a.table == nil {
		return env.Never
	}
	a.raiseGroups()
	pause := n.cfg.Sharding.ReportEvery
	for r := range n.Replicas() {
		p := a.table.Partition(uint64(r.Group()))
		if r.Raft().Role() != raft.Leader || p == nil || p.Group == placement.MetaGroup && a.foundersMissing(now, r, p) {
			continue
		}
		if !r.Reach(now, a.target(p)) {
			// A quiescent leader does not know the progress of its followers: it needs them active.
			n.use(r).Wake(now, now)
			pause = min(pause, n.cfg.ElectionTimeout/2)
		}
	}
	return now.Add(pause)
}

// foundersMissing reports whether the metadata group would shrink below its initial size because
// founders had not reported when the cluster was founded. They may only be late, and are in the
// target as soon as they join.
func (a *agent) foundersMissing(now env.Instant, r *replica.Replica, p *placement.Partition) bool {
	voters := 0
	for _, m := range r.Raft().Configuration().Members {
		if m.Voter {
			voters++
		}
	}
	if a.node.cfg.Start == StartBootstrap {
		// One may be removed at the moment because it lost its data
		voters = max(voters, len(a.node.cfg.metaFounders()))
	}
	cfg := &a.node.cfg.Sharding.Driver
	return p.Epoch == 1 && len(p.Replicas) < voters && now.Sub(a.drive.since) < max(cfg.DeadAfter, cfg.ExpectFor)
}

// target is the target of a group, as kv/replica takes it.
func (a *agent) target(p *placement.Partition) *replica.Target {
	epoch, nodes := a.table.Target(p.Group)
	w := &replica.Target{Epoch: epoch}
	for _, x := range nodes {
		w.Nodes = append(w.Nodes, replica.TargetNode{Node: env.NodeID(x.Node), Store: x.Store, Replaced: x.Replaced})
	}
	return w
}

// members are the known nodes, for Status.
func (a *agent) members() (members []*kvpb.Member) {
	addresses := a.addresses()
	for _, id := range slices.Sorted(maps.Keys(addresses)) {
		members = append(members, &kvpb.Member{Node: uint64(id), PeerAddress: addresses[id], ClientAddress: addresses[id]})
	}
	return members
}

// addresses are those of all known nodes.
func (a *agent) addresses() map[env.NodeID]string {
	n := a.node
	addresses := map[env.NodeID]string{}
	for i := range n.cfg.Members {
		addresses[n.cfg.Members[i].ID] = n.cfg.Members[i].ClientAddress
	}
	if a.driverNode != 0 && a.address != "" {
		addresses[a.driverNode] = a.address
	}
	if a.table != nil {
		for i := range a.table.Nodes {
			if x := &a.table.Nodes[i]; x.State != placement.Removed {
				addresses[env.NodeID(x.ID)] = x.Address
			} else {
				delete(addresses, env.NodeID(x.ID))
			}
		}
	}
	return addresses
}

// routingTable is the table for clients.
func (a *agent) routingTable() *kvpb.RoutingTable {
	if a.table == nil {
		return nil
	}
	t := &kvpb.RoutingTable{
		Version: a.table.Version, Partitions: uint32(a.table.Cluster.Partitions), Seed: a.table.Cluster.Seed,
		ClusterId: a.node.clusterID(), KeyTags: a.table.Cluster.KeyTags,
	}
	for i := range a.table.Nodes {
		if x := &a.table.Nodes[i]; x.State != placement.Removed {
			t.Nodes = append(t.Nodes, &kvpb.RoutingNode{Node: x.ID, Address: a.node.located(env.NodeID(x.ID), x.Address)})
		}
	}
	for i := range a.table.Partitions {
		p := &a.table.Partitions[i]
		if p.Group != placement.MetaGroup {
			t.Places = append(t.Places, &kvpb.RoutingPartition{
				Partition: p.Group, Epoch: p.Epoch, Replicas: p.Replicas, Leader: uint64(a.leaderOf(raft.GroupID(p.Group))),
			})
		}
	}
	return t
}

// leaderOf is the node that leads a group, 0 if unknown.
func (a *agent) leaderOf(g raft.GroupID) env.NodeID {
	if r := a.node.Replica(g); r != nil {
		if leader := r.Raft().Leader(); leader != 0 {
			return env.NodeID(leader.Node())
		}
	}
	return a.leaders[g]
}

// absentMessage says why this node has no table.
func (a *agent) absentMessage() string {
	if a.refused != "" {
		return fmt.Sprintf("the cluster rejected node %d: %s", a.node.cfg.ID, a.refused)
	}
	return fmt.Sprintf("node %d is waiting for a response from the other nodes of its cluster", a.node.cfg.ID)
}
