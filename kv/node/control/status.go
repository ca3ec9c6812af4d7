package control

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/progress"
)

// Placement responds with the nodes and partitions of the cluster. The driver adds the progress of
// moves.
func (o *Operator) Placement(_ *kvpb.PlacementRequest, reply func(*kvpb.PlacementResponse)) {
	resp := &kvpb.PlacementResponse{Code: kvpb.Code_UNAVAILABLE}
	resp.LeaderNode, resp.LeaderAddress = o.dir.driverHint(0)
	switch {
	case o.run.Stopped():
		resp.Message = o.run.StopMessage()
	case !o.cfg.sharded():
		resp.Message = "this cluster is not sharded: see its status"
	case o.dir.table == nil:
		resp.Message = o.dir.NoTableMessage()
	default:
		resp.Code = kvpb.Code_OK
		nodes := o.describeTable(resp)
		if resp.Driver = o.driver.active(); resp.Driver {
			o.describeProgress(resp, nodes)
		}
	}
	reply(resp)
}

// describeTable adds the table to a response, and returns the nodes of the response by ID.
func (o *Operator) describeTable(resp *kvpb.PlacementResponse) map[uint64]*kvpb.PlacedNode {
	t := o.dir.table
	resp.TableVersion, resp.Partitions, resp.Replicas = t.Version, uint32(t.Cluster.Partitions), uint32(t.Cluster.Replicas)
	nodes := map[uint64]*kvpb.PlacedNode{}
	for i := range t.Nodes {
		x := &t.Nodes[i]
		p := &kvpb.PlacedNode{Node: x.ID, Address: x.Address, State: x.State.String(), Weight: x.Weight, Zone: x.Zone, Store: x.Store, Forced: x.Forced}
		nodes[x.ID] = p
		resp.Nodes = append(resp.Nodes, p)
	}
	for i := range t.Partitions {
		p := &t.Partitions[i]
		leader := uint64(o.dir.LeaderOf(raft.GroupID(p.Group)))
		resp.Groups = append(resp.Groups, &kvpb.PlacedGroup{
			Group: p.Group, Metadata: p.Group == placement.MetaGroup, Epoch: p.Epoch, Wanted: p.Replicas, Leader: leader,
		})
		if p.Group == placement.MetaGroup {
			continue
		}
		for _, id := range p.Replicas {
			nodes[id].Wanted++
		}
		if x := nodes[leader]; x != nil {
			x.Led++
		}
	}
	return nodes
}

// describeProgress adds the progress of moves and the health of nodes, which only the driver knows.
func (o *Operator) describeProgress(resp *kvpb.PlacementResponse, nodes map[uint64]*kvpb.PlacedNode) {
	state := o.driver.planner.Progress(o.host.Now(), o.dir.table)
	for i := range state.Groups {
		g := &state.Groups[i]
		for _, out := range resp.Groups {
			if out.Group != g.Group {
				continue
			}
			out.Phase, out.Holds, out.BytesDone, out.BytesTotal = g.Phase.String(), g.Voters, g.Done, g.Bytes
			out.Copies, out.Behind = uint32(g.Copies), g.Behind
			if out.Metadata {
				continue
			}
			for _, id := range g.Voters {
				if x := nodes[id]; x != nil {
					x.Held++
				}
			}
		}
	}
	for i := range state.Nodes {
		p := &state.Nodes[i]
		if x := nodes[p.ID]; x != nil {
			x.Alive, x.Dead, x.SilentMs = p.Heard && !p.Dead, p.Dead, uint64(p.Silent/time.Millisecond)
			x.Obstacle, x.ProbationMs = p.Obstacle.String(), uint64(p.Probation/time.Millisecond)
		}
	}
	resp.LeftMs = uint64(max(state.Left, 0) / time.Millisecond)
}

// silentAfter is how long a member of an unsharded cluster may be unresponsive before it counts as
// silent.
const silentAfter = 4 * time.Second

// Counts returns the numbers of nodes and groups in each state. It returns false unless this node
// is the placement driver or the leader of an unsharded cluster.
func (o *Operator) Counts() (placement.Counts, bool) {
	if o.cfg.sharded() {
		if o.run.Stopped() || !o.driver.bootstrapped() {
			return placement.Counts{}, false
		}
		return o.driver.planner.Counts(o.host.Now(), o.driver.records), true
	}
	r := o.leading(TheGroup)
	if o.run.Stopped() || r == nil {
		return placement.Counts{}, false
	}
	c, phase := placement.NoCounts(), placement.PhaseOK
	c.Nodes[placement.HealthUp]++
	for _, p := range r.Raft().Status().Peers {
		health := placement.HealthUp
		if p.SinceHeard >= silentAfter {
			health = placement.HealthSilent
		}
		c.Nodes[health]++
		if p.SinceHeard >= activeWithin || p.State != progress.Replicate {
			phase = placement.PhaseUnderReplicated
		}
	}
	c.Groups[phase]++
	return c, true
}
