package cluster

import (
	"slices"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Placement describes where the replicas of a cluster are and where they should be, as commands
// print it.
type Placement struct {
	// Driver is the node that reported the placement, if that node is the placement driver (the
	// leader of the metadata group). Otherwise it is 0, and the fields that only the driver knows
	// are missing: replicas, phases, bytes and heartbeats.
	Driver       uint64 `json:"driver"`
	TableVersion uint64 `json:"table_version"`
	Partitions   uint32 `json:"partitions"`
	Replicas     uint32 `json:"replicas"`
	// LeftMS estimates the milliseconds until the cluster is balanced, 0 if nothing moves or it is
	// unknown.
	LeftMS uint64        `json:"left_ms,omitempty"`
	Nodes  []PlacedNode  `json:"nodes"`
	Groups []PlacedGroup `json:"groups"`
	// restoring is set by assess if a restore has not finished.
	restoring bool
}

// PlacedNode is a node with its replicas.
type PlacedNode struct {
	Node    uint64 `json:"node"`
	Address string `json:"address,omitempty"`
	// State is "up", "draining" or "removed". In JSON, Health replaces "up" if the node is
	// unhealthy.
	State string `json:"state"`
	// Health is "ok" or the node's problem; see assess.
	Health string `json:"health,omitempty"`
	// Problems says why the node reports to be stalled, slow or overloaded.
	Problems []nodestatus.Problem `json:"problems,omitempty"`
	Weight   uint32               `json:"weight"`
	Zone     string               `json:"zone,omitempty"`
	// Wanted, Held and Leads count the partitions that the node should hold, holds and leads.
	Wanted uint32  `json:"wanted"`
	Held   *uint32 `json:"held,omitempty"`
	Leads  uint32  `json:"leads"`
	// Alive is set if the node has reported to the driver and is not dead. SilentMS is the time
	// since its last heartbeat.
	Alive *bool `json:"alive,omitempty"`
	// Dead is set if the node has been silent, or has had an obstacle, for so long that its replicas
	// are rebuilt on other nodes.
	Dead     bool    `json:"dead,omitempty"`
	SilentMS *uint64 `json:"silent_ms,omitempty"`
	// Forced is set if the node is drained by force, and so drops replicas that no other node can
	// take.
	Forced bool `json:"forced,omitempty"`
	// Obstacle is "unreachable", "stalled" or "full" if the node reports, but cannot take replicas.
	Obstacle string `json:"obstacle,omitempty"`
	// ProbationMS is how much longer a node that was dead gets no new replicas.
	ProbationMS uint64 `json:"probation_ms,omitempty"`
}

// PlacedGroup is a partition, or the metadata group.
type PlacedGroup struct {
	Group    uint64   `json:"group"`
	Metadata bool     `json:"metadata,omitempty"`
	Epoch    uint64   `json:"epoch"`
	Wanted   []uint64 `json:"wanted"`
	Holds    []uint64 `json:"holds,omitempty"`
	// Behind are the nodes of Holds that the leader does not hear from, or that lack entries.
	Behind []uint64 `json:"behind,omitempty"`
	// Leader is 0 if it is unknown.
	Leader uint64 `json:"leader"`
	Phase  string `json:"phase,omitempty"`
	// BytesDone of BytesTotal have been transferred to new replicas.
	BytesDone  uint64 `json:"bytes_done,omitempty"`
	BytesTotal uint64 `json:"bytes_total,omitempty"`
	// Copies is the number of replicas to create.
	Copies uint32 `json:"copies_left,omitempty"`
	// Stuck is set if the group is unavailable although it has a leader.
	Stuck bool `json:"stuck,omitempty"`
}

// placementOf converts a response for printing.
func placementOf(r *kvpb.PlacementResponse) *Placement {
	p := &Placement{
		TableVersion: r.TableVersion, Partitions: r.Partitions, Replicas: r.Replicas, LeftMS: r.LeftMs,
		Nodes: []PlacedNode{}, Groups: []PlacedGroup{},
	}
	for _, n := range r.Nodes {
		is := PlacedNode{Node: n.Node, Address: n.Address, State: n.State, Weight: n.Weight, Zone: n.Zone, Wanted: n.Wanted, Leads: n.Led}
		if r.Driver && n.State != stateRemoved {
			is.Held, is.Alive, is.Dead, is.SilentMS, is.Forced = &n.Held, &n.Alive, n.Dead, &n.SilentMs, n.Forced
			is.Obstacle, is.ProbationMS = n.Obstacle, n.ProbationMs
		}
		p.Nodes = append(p.Nodes, is)
	}
	for _, g := range r.Groups {
		p.Groups = append(p.Groups, PlacedGroup{
			Group: g.Group, Metadata: g.Metadata, Epoch: g.Epoch, Wanted: g.Wanted, Holds: g.Holds, Behind: g.Behind, Leader: g.Leader, Phase: g.Phase,
			BytesDone: g.BytesDone, BytesTotal: g.BytesTotal, Copies: g.Copies,
		})
		if g.Metadata && r.Driver {
			p.Driver = g.Leader
		}
	}
	return p
}

// The states of a node in the table.
const (
	stateDraining = "draining"
	stateRemoved  = "removed"
)

// known reports whether the driver responded.
func (p *Placement) known() bool { return p.Driver != 0 }

// node returns the record of a node, or nil if there is none.
func (p *Placement) node(id uint64) *PlacedNode {
	if i := slices.IndexFunc(p.Nodes, func(n PlacedNode) bool { return n.Node == id }); i >= 0 {
		return &p.Nodes[i]
	}
	return nil
}

// metadata returns the metadata group, or nil if it has no record.
func (p *Placement) metadata() *PlacedGroup {
	if i := slices.IndexFunc(p.Groups, func(g PlacedGroup) bool { return g.Metadata }); i >= 0 {
		return &p.Groups[i]
	}
	return nil
}

// silentAfterMS is the time after which a node counts as silent. Nodes report about once a second.
const silentAfterMS = 3000

func (n *PlacedNode) silent() bool { return n.SilentMS != nil && *n.SilentMS >= silentAfterMS }

// obstructed reports whether the node reports, but cannot take replicas.
func (n *PlacedNode) obstructed() bool { return n.Obstacle != "" && !n.silent() }

// usable reports whether the node should hold its share of the replicas.
func (n *PlacedNode) usable() bool { return n.State == stateUp && !n.Dead }

// inService counts the nodes that have not been removed.
func inService(nodes []PlacedNode) (n int) {
	for i := range nodes {
		if nodes[i].State != stateRemoved {
			n++
		}
	}
	return n
}

// usable counts the nodes that should hold their share, apart from one node, which may be 0.
func (p *Placement) usable(without uint64) (n int) {
	for i := range p.Nodes {
		if p.Nodes[i].usable() && p.Nodes[i].Node != without {
			n++
		}
	}
	return n
}

// full reports whether the other nodes are too few to take the replicas of a node, which can then
// only be drained by force.
func (p *Placement) full(id uint64) bool {
	n := p.node(id)
	return p.known() && n != nil && !n.Forced && p.usable(id) < int(p.Replicas)
}

// shown returns the state of the node in a word or two.
func (n *PlacedNode) shown() string {
	word := ""
	switch {
	case n.obstructed():
		word = n.Obstacle
	case n.Dead:
		word = healthDead
	case n.silent():
		word = healthSilent
	case n.Health != "" && n.Health != healthOK:
		word = n.Health
	case len(n.Problems) > 0 && n.State != stateRemoved:
		word = n.Problems[0].State
	default:
		return n.State
	}
	if n.State == stateUp {
		return word
	}
	return word + ", " + n.State
}
