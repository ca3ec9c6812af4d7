package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/kv/placement"
)

// Overview is the state of a sharded cluster as text for the console. It contains no keys or
// values.
type Overview struct {
	Cluster string `json:"cluster"`
	// Size counts nodes, partitions and replicas.
	Size string `json:"size"`
	// Health describes the fault tolerance of a cluster without problems.
	Health    string        `json:"health,omitempty"`
	Problems  []Problem     `json:"problems"`
	Warnings  []string      `json:"warnings"`
	Totals    []Total       `json:"totals"`
	Nodes     []NodeRow     `json:"nodes"`
	Keyspaces []KeyspaceRow `json:"keyspaces"`
	// Leaderless and UnderReplicated count partitions. The latter is "unknown" without the driver.
	Leaderless      int         `json:"leaderless"`
	UnderReplicated string      `json:"under_replicated"`
	Groups          []GroupCell `json:"groups"`
	// Moving is what remains to be moved, and Moves are the partitions that are being copied.
	Moving string    `json:"moving"`
	Moves  []MoveRow `json:"moves"`

	survey keyspaceSurvey
}

// Level is how urgent a state is.
type Level string

// The levels, the most urgent first.
const (
	LevelBad     Level = "bad"
	LevelWarning Level = "warning"
	LevelBusy    Level = "busy"
	LevelOK      Level = "ok"
)

// NodeRow is a node in the console. Unavailable values are "unknown".
type NodeRow struct {
	Node    uint64 `json:"node"`
	Address string `json:"address"`
	State   string `json:"state"`
	Level   Level  `json:"level"`
	Zone    string `json:"zone"`
	// Held and Led count partitions.
	Held string `json:"held"`
	Led  uint32 `json:"led"`
	// Heard is the time since the last heartbeat.
	Heard string `json:"heard"`
	Resources
}

// GroupCell is a partition or the metadata group.
type GroupCell struct {
	Name string `json:"name"`
	// Leader is a node, 0 if there is none.
	Leader uint64 `json:"leader"`
	Phase  string `json:"phase"`
	Level  Level  `json:"level"`
	// Contents gives the number and size of the keys. It is empty for the metadata group.
	Contents string        `json:"contents"`
	Replicas []ReplicaCell `json:"replicas"`
}

// ReplicaCell is a node that holds a replica of a group, or is to get one.
type ReplicaCell struct {
	Node uint64 `json:"node"`
	// Role is "leader", "follower", "behind" (it lags, or its node is down) or "planned".
	Role string `json:"role"`
}

// MoveRow is a partition that is being copied.
type MoveRow struct {
	Name        string `json:"name"`
	Holds       string `json:"holds"`
	Wanted      string `json:"wanted"`
	Transferred string `json:"transferred"`
}

const unknown = "unknown"

// Overview queries the nodes as `cluster status` does, and asks for their key counts and disks.
func (m *Mover) Overview(ctx context.Context) (*Overview, error) {
	p, reports, err := m.survey(ctx)
	if err != nil {
		return nil, err
	}
	reports = nodestatus.WithUsage(ctx, reports)
	o := overview(p, summarize(p, reports))
	o.addResources(p, reports, time.Now())
	return o, nil
}

func overview(p *Placement, sum *Summary) *Overview {
	out := &Overview{
		Cluster: sum.Cluster, Size: sum.size(), Health: sum.health(), Problems: append([]Problem{}, sum.found...),
		Warnings: append([]string{}, sum.Warnings...), Totals: []Total{}, Nodes: []NodeRow{}, Groups: []GroupCell{}, Moves: []MoveRow{},
		Moving: unknown, UnderReplicated: unknown, Keyspaces: sum.survey.rows(), survey: sum.survey,
	}
	if p.known() {
		out.Moving = cmp.Or(sum.Progress.moving(), "nothing to copy at the moment")
		out.UnderReplicated = fmt.Sprint(sum.Progress.Phases[placement.PhaseUnderReplicated.String()])
	}
	for i := range p.Nodes {
		if n := &p.Nodes[i]; n.State != stateRemoved {
			out.Nodes = append(out.Nodes, n.row())
		}
	}
	for i := range p.Groups {
		g := &p.Groups[i]
		cell := GroupCell{
			Name: fmt.Sprint(g.Group), Leader: g.Leader, Phase: cmp.Or(g.Phase, unknown), Level: g.level(),
			Contents: "size unknown", Replicas: p.replicaCells(g),
		}
		if g.Metadata {
			cell.Name, cell.Contents = "metadata", ""
		} else if g.Leader == 0 {
			out.Leaderless++
		}
		out.Groups = append(out.Groups, cell)
		if g.BytesTotal > 0 {
			out.Moves = append(out.Moves, MoveRow{cell.Name, list(g.Holds), list(g.Wanted), sizes(g.BytesDone, g.BytesTotal)})
		}
	}
	return out
}

// replicaCells lists the nodes of a group in ascending order. Only the driver knows which nodes
// hold replicas. Without it, they are taken to be the nodes that should.
func (p *Placement) replicaCells(g *PlacedGroup) []ReplicaCell {
	nodes := slices.Concat(g.Holds, g.Wanted, []uint64{g.Leader})
	slices.Sort(nodes)
	cells := []ReplicaCell{}
	for _, id := range slices.Compact(nodes) {
		role := "follower"
		switch n := p.node(id); {
		case id == 0:
			continue
		case len(g.Holds) > 0 && !slices.Contains(g.Holds, id) && id != g.Leader:
			role = "planned"
		case id == g.Leader:
			role = "leader"
		case n == nil || slices.Contains(g.Behind, id):
			role = "behind"
		case n.troubled() && n.Health != healthUnreachable: // Behind says which leaders cannot reach it
			role = "behind"
		}
		cells = append(cells, ReplicaCell{id, role})
	}
	return cells
}

// troubled reports whether the node is down, or cannot be reached.
func (n *PlacedNode) troubled() bool {
	return n.Dead || n.silent() || n.obstructed() || n.Health != "" && n.Health != healthOK
}

func (n *PlacedNode) row() NodeRow {
	out := NodeRow{
		Node: n.Node, Address: n.Address, State: n.shown(), Level: LevelOK, Zone: n.Zone, Held: unknown, Led: n.Leads, Heard: unknown,
	}
	if n.Held != nil {
		out.Held = fmt.Sprint(*n.Held)
	}
	if n.SilentMS != nil {
		out.Heard = roughly(*n.SilentMS) + " ago"
	}
	switch {
	case n.troubled():
		out.Level = LevelBad
	case len(n.Problems) > 0:
		out.Level = LevelWarning
	case n.State != stateUp:
		out.Level = LevelBusy
	}
	return out
}

// level is how urgent the phase is.
func (g *PlacedGroup) level() Level {
	switch g.Phase {
	case phaseOK:
		return LevelOK
	case placement.PhaseUnavailable.String():
		return LevelBad
	case placement.PhaseUnderReplicated.String(), placement.PhaseUnknown.String(), "":
		return LevelWarning
	}
	return LevelBusy
}
