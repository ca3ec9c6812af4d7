package control

import (
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/raft"
)

// report sends this node's report to the driver. While the driver is unknown, reports go out more
// often, and rotate through the nodes that may know it.
func (a *Agent) report(now env.Instant) {
	dir, every := a.dir, a.cfg.Sharding.ReportEvery
	complaint := a.measure(now)
	a.destroyEmptyReplicas()
	if dir.driverNode != 0 && now.Sub(a.driverHeard) > 3*every {
		dir.driverNode = 0
	}
	r := a.ownReport()
	bytes, measured := a.complaints.monitor.Space.Room()
	room := placement.Room{Store: a.cfg.Store, Bytes: bytes}
	a.reported, a.nextReport, a.hasNews = now, a.nextMeasurement, false
	if meta := a.replicas.Replica(placement.MetaGroup); meta != nil {
		if meta.Raft().Role() == raft.Leader {
			dir.driverNode, a.driverHeard = a.cfg.ID, now
			resp := a.driver.handleReport(now, &r)
			if complaint != nil {
				a.driver.handleComplaint(now, a.cfg.ID, complaint)
			}
			if measured {
				a.driver.handleRoom(a.cfg.ID, room)
			}
			a.noteLeaders(resp.Leaders)
			for _, g := range resp.Gone {
				a.lifecycle.Destroy(raft.GroupID(g.Group), raft.ReplicaID(g.Replica))
			}
			return
		}
		// This node's replica may have been removed, in which case the leader that it remembers is
		// out of date. Every other attempt therefore goes to another node.
		if leader := meta.Raft().Leader(); leader != 0 && dir.driverNode == 0 && a.attempts%2 == 0 {
			dir.driverNode, a.driverHeard = env.NodeID(leader.Node()), now
			a.attempts++
		}
	}
	to := dir.driverNode
	if to == 0 || to == a.cfg.ID {
		to = a.nextCandidate()
		a.nextReport = min(a.nextReport, now.Add(a.cfg.ElectionTimeout))
	}
	if to != 0 {
		if !dir.recorded() {
			a.levels.sendReadiness(to) // The driver needs it before it admits the node.
		}
		a.host.Send(to, env.ChannelControl, envelope.AppendReport(nil, &r))
		if complaint != nil {
			a.host.Send(to, env.ChannelControl, envelope.AppendComplaint(nil, complaint))
		}
		if measured {
			a.host.Send(to, env.ChannelControl, envelope.AppendRoom(nil, room))
		}
	}
}

// measure does the work that is due once per report interval, however often the node reports. It
// returns the complaint to send, or nil.
func (a *Agent) measure(now env.Instant) *placement.Complaint {
	every := a.cfg.Sharding.ReportEvery
	if now < a.nextMeasurement {
		return nil
	}
	a.nextMeasurement = now.Add(every)
	a.usage.measureSizes()
	a.usage.measureLoad()
	return a.complaints.next(now, a.driver.active() || a.responses > 0 && now.Sub(a.responded) <= reportRounds*every)
}

// nextCandidate returns the next node to ask for the driver. It alternates between the nodes that
// probably know the driver and all nodes in the table. The metadata group may have moved since the
// table was made, and nobody sends a newer table to a node that has been removed in the meantime.
func (a *Agent) nextCandidate() env.NodeID {
	a.attempts++
	candidates := a.likelyCandidates()
	if all := a.dir.otherNodes(); len(candidates) == 0 || len(all) > 0 && a.attempts%2 == 0 {
		candidates = all
	}
	if len(candidates) == 0 {
		return 0
	}
	return candidates[a.attempts/2%len(candidates)]
}

// likelyCandidates returns the nodes that probably know the driver.
func (a *Agent) likelyCandidates() (candidates []env.NodeID) {
	t := a.dir.table
	if t != nil {
		if p := t.Partition(placement.MetaGroup); p != nil {
			for _, id := range p.Replicas {
				candidates = append(candidates, env.NodeID(id))
			}
		}
	}
	for i := range a.cfg.Members {
		candidates = append(candidates, a.cfg.Members[i].ID)
	}
	if t == nil {
		// The other members of this node's groups may have a table.
		for r := range a.replicas.All() {
			for _, m := range r.Raft().Configuration().Members {
				candidates = append(candidates, env.NodeID(m.Node()))
			}
		}
	}
	return slices.DeleteFunc(candidates, func(id env.NodeID) bool { return id == a.cfg.ID })
}

// ownReport describes this node and its replicas.
func (a *Agent) ownReport() envelope.Report {
	cfg := a.cfg
	body := placement.Report{Node: uint64(cfg.ID), Store: cfg.Store, Address: cfg.Address, Load: a.usage.averageLoad()}
	for r := range a.replicas.All() {
		x := describeReplica(r)
		x.Bytes = max(x.Bytes, a.usage.sizes[r.Group()])
		body.Replicas = append(body.Replicas, x)
	}
	return envelope.Report{
		Join: cfg.Join || cfg.Start == StartBootstrap, Rejoin: cfg.Start == StartRejoin && !a.dir.recorded(),
		Version: a.dir.TableVersion(), Zone: cfg.Sharding.Zone, Weight: cfg.Sharding.Weight, Body: body,
	}
}

// activeWithin is how recently a follower must have responded to count as active.
const activeWithin = time.Second

func describeReplica(r *replica.Replica) placement.ReplicaReport {
	core := r.Raft()
	config := core.Configuration()
	applied, _ := r.Applied()
	out := placement.ReplicaReport{
		Group: uint64(r.Group()), Replica: uint64(r.ID()), Term: core.Term(), Epoch: config.Epoch, Generation: config.Generation,
		Index: applied, Bytes: r.SnapshotReceiver().StagedBytes(), Leader: core.Role() == raft.Leader && !r.Stopped(),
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
		// A group only stays quiescent while the nodes of its members are alive (NODE-12).
		active := known && (core.Quiescent() || p.SinceHeard < activeWithin)
		out.Members = append(out.Members, placement.MemberReport{
			Replica: m.ID, Store: m.Store, Match: p.Match, Voter: m.Voter, Outgoing: m.Outgoing, CaughtUp: m.Voter && active || p.CaughtUp,
		})
	}
	return out
}

// receiveReport responds to another node's report. The leader of the metadata group passes the
// report to its driver, and any other node redirects the sender. Both include a newer table.
func (a *Agent) receiveReport(now env.Instant, from env.NodeID, r *envelope.Report) bool {
	if env.NodeID(r.Body.Node) != from || from == a.cfg.ID {
		return false
	}
	if a.dir.IsUnknown(from) || a.dir.IsRemoved(from) {
		r.Body.Disclaim()
	}
	var resp envelope.ReportResponse
	if a.leading(placement.MetaGroup) != nil {
		resp = a.driver.handleReport(now, r)
		resp.Leader, resp.Address = a.cfg.ID, a.dir.AddressOf(a.cfg.ID)
		a.noteLeaders(resp.Leaders)
	} else {
		leader, address := a.dir.driverHint(from)
		resp.Leader, resp.Address = env.NodeID(leader), address
	}
	if a.dir.TableVersion() > r.Version {
		resp.Table = a.dir.tableFor(from)
	}
	a.host.Send(from, env.ChannelLog, envelope.AppendReportResponse(nil, &resp))
	return true
}
