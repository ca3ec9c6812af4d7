package cluster

import (
	"cmp"
	"context"
	"fmt"

	"github.com/holdfastdb/holdfast/kv/placement"
)

// Overview is the state of a sharded cluster as text for the console. It contains no keys or
// values.
type Overview struct {
	Cluster string `json:"cluster"`
	// Size counts nodes, partitions and replicas.
	Size string `json:"size"`
	// Health describes the fault tolerance of a cluster without problems.
	Health   string    `json:"health,omitempty"`
	Problems []Problem `json:"problems"`
	Warnings []string  `json:"warnings"`
	Nodes    []NodeRow `json:"nodes"`
	// Leaderless and UnderReplicated count partitions. The latter is "unknown" without the driver.
	Leaderless      int         `json:"leaderless"`
	UnderReplicated string      `json:"under_replicated"`
	Groups          []GroupCell `json:"groups"`
	// Moving is what remains to be moved, and Moves are the partitions that are being copied.
	Moving string    `json:"moving"`
	Moves  []MoveRow `json:"moves"`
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
}

// GroupCell is a partition or the metadata group.
type GroupCell struct {
	Name string `json:"name"`
	// Leader is a node, 0 if there is none.
	Leader uint64 `json:"leader"`
	Phase  string `json:"phase"`
	Level  Level  `json:"level"`
}

// MoveRow is a partition that is being copied.
type MoveRow struct {
	Name        string `json:"name"`
	Holds       string `json:"holds"`
	Wanted      string `json:"wanted"`
	Transferred string `json:"transferred"`
}

const unknown = "unknown"

// Overview queries the nodes as `cluster status` does.
func (m *Mover) Overview(ctx context.Context) (*Overview, error) {
	p, reports, err := m.survey(ctx)
	if err != nil {
		return nil, err
	}
	return overview(p, summarize(p, reports)), nil
}

func overview(p *Placement, sum *Summary) *Overview {
	out := &Overview{
		Cluster: sum.Cluster, Size: sum.size(), Health: sum.health(), Problems: append([]Problem{}, sum.found...),
		Warnings: append([]string{}, sum.Warnings...), Nodes: []NodeRow{}, Groups: []GroupCell{}, Moves: []MoveRow{},
		Moving: unknown, UnderReplicated: unknown,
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
		cell := GroupCell{Name: fmt.Sprint(g.Group), Leader: g.Leader, Phase: cmp.Or(g.Phase, unknown), Level: g.level()}
		if g.Metadata {
			cell.Name = "metadata"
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
	case n.Dead, n.silent(), n.Health != "" && n.Health != healthOK:
		out.Level = LevelBad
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
