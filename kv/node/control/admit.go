package control

import (
	"errors"
	"fmt"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/raft"
)

// handleReport passes a node's report to the planner, and returns the driver's part of the
// response: the leaders, the replicas to destroy, and the reason for a rejection.
func (d *Driver) handleReport(now env.Instant, r *envelope.Report) (resp envelope.ReportResponse) {
	if !d.active() {
		return resp
	}
	r.Body.Outdated = r.Version == 0 || r.Version < d.firstTable
	d.planner.HandleReport(now, r.Body)
	if d.records == nil {
		return resp
	}
	resp.Rejection = d.admit(now, r)
	for _, l := range d.planner.Leaders() {
		resp.Leaders = append(resp.Leaders, envelope.GroupLeader{Group: raft.GroupID(l.Group), Node: env.NodeID(l.Node)})
	}
	resp.Gone = d.planner.Gone(r.Body.Node, r.Body.Store)
	return resp
}

// handleComplaint passes a node's complaint to the planner.
func (d *Driver) handleComplaint(now env.Instant, from env.NodeID, c *placement.Complaint) {
	if d.active() {
		d.planner.HandleComplaint(now, uint64(from), *c)
	}
}

// handleRoom passes the room on a node's disk to the planner.
func (d *Driver) handleRoom(from env.NodeID, room placement.Room) {
	if d.active() {
		d.planner.HandleRoom(uint64(from), room)
	}
}

// admit adds a reporting node to the cluster, or records its new address. It returns why the node
// is rejected, or "".
func (d *Driver) admit(now env.Instant, r *envelope.Report) (rejection string) {
	x := placement.Node{ID: r.Body.Node, Address: r.Body.Address, Store: r.Body.Store, Weight: r.Weight, Zone: r.Zone}
	rejoin := r.Rejoin
	if !d.records.Bootstrapped() {
		if d.cfg.Start == StartBootstrap {
			d.bootstrap(now, &x)
		} else if r.Join && !rejoin {
			d.transferToInitialMember(now, env.NodeID(x.ID))
		}
		return ""
	}
	if d.records.Node(x.ID) == nil && !r.Join {
		return fmt.Sprintf("node %d is not part of this cluster: start it with --join to add it", x.ID)
	}
	join := func(s *placement.State) (placement.Txn, error) {
		old := s.Node(x.ID)
		// A store that is already recorded is protected from older programs, so it needs no check.
		if old == nil || old.Store != x.Store {
			if why := d.levels.checkNewNode(env.NodeID(x.ID), x.Store, s.Cluster.Level); why != "" {
				return placement.Txn{}, errors.New(why)
			}
		}
		var evidence placement.Evidence
		if old != nil && old.Store != x.Store {
			evidence = d.planner.Evidence(d.host.Now(), s, x.ID)
		}
		return placement.Join(s, x, rejoin, evidence)
	}
	txn, err := join(d.records)
	if err != nil {
		return err.Error()
	}
	if !txn.Empty() {
		d.enqueue(pendingChange{node: env.NodeID(x.ID), decide: join})
	}
	return ""
}

// bootstrapReports is the number of report intervals for which the driver waits for all initial
// members of the metadata group. After that, a majority of them is enough.
const bootstrapReports = 10

// bootstrap notes that a node has reported, and writes the first records of the cluster once the
// initial members of the metadata group have all done so. The other initial members of the cluster
// then join like any new node.
func (d *Driver) bootstrap(now env.Instant, x *placement.Node) {
	cfg := d.cfg
	d.reported[x.ID] = *x
	var members, ready []placement.Node
	var unready []placement.Replica
	all := InitialMetaMembers(cfg.Members)
	for _, m := range all {
		member, ok := d.reported[uint64(m.ID)]
		if !ok {
			continue
		}
		members = append(members, member)
		if d.levels.isReady(m.ID, member.Store, cfg.MaxLevel) {
			ready = append(ready, member)
		} else {
			unready = append(unready, placement.Replica{Node: member.ID, Store: member.Store})
		}
	}
	timedOut := now.Sub(d.since) >= bootstrapReports*cfg.Sharding.ReportEvery
	if !timedOut && len(members) < len(all) || len(members) <= len(all)/2 {
		return
	}
	cluster := placement.Cluster{
		Name: cfg.ClusterName, Partitions: cfg.Sharding.Partitions, Replicas: cfg.Sharding.Replicas, Seed: cfg.Seed,
		Level: feature.LevelFirst,
	}
	keyTags := cfg.Sharding.KeyTags
	switch {
	case len(ready) == len(all), timedOut && keyTags && len(ready) > len(all)/2:
		// Key tags require the feature level, so a member that has not confirmed it joins later.
		members = ready
		cluster.Level, cluster.KeyTags = cfg.MaxLevel, keyTags && d.levels.enabled()
	case !timedOut || keyTags:
		d.levels.ask(unready, cfg.MaxLevel)
		return
	}
	d.enqueue(pendingChange{node: cfg.ID, decide: func(s *placement.State) (placement.Txn, error) {
		if s.Bootstrapped() {
			return placement.Txn{}, nil
		}
		return placement.Bootstrap(s, cluster, members)
	}})
}

// transferToInitialMember transfers the leadership to a node that can bootstrap the cluster. This
// node cannot, because it lost its data before the bootstrap and does not know the parameters.
func (d *Driver) transferToInitialMember(now env.Instant, to env.NodeID) {
	// The transfer fails if the node is not a voter or another transfer is in progress. The node's
	// next report triggers a retry.
	_ = d.replicas.Use(d.replicas.Replica(placement.MetaGroup)).Membership().TransferLeadership(now, to)
}
