package cluster

import (
	"context"
	"encoding/json"
	"slices"
	"sync"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/kv/placement"
)

// The health of a node, as others see it (PlacedNode.Health).
const (
	healthOK = "ok"
	// healthDead and healthSilent mean that the driver does not hear from the node.
	healthDead   = "dead"
	healthSilent = "silent"
	// healthUnreachable means that leaders do not hear from the node.
	healthUnreachable = "unreachable"
	// healthNoAnswer means that the node does not respond to this program, and healthUnknown that
	// the driver does not respond either.
	healthNoAnswer = "no answer"
	healthUnknown  = "unknown"
)

// Look is like Ask, but adds the current status of the nodes, because leaders notice problems
// before the driver does.
func (m *Mover) Look(ctx context.Context) (*Placement, error) {
	p, _, err := m.survey(ctx)
	return p, err
}

// survey is like Look, but also returns the reports of the nodes.
func (m *Mover) survey(ctx context.Context) (*Placement, []nodestatus.Report, error) {
	var reports []nodestatus.Report
	var asked sync.WaitGroup
	endpoints := slices.Clone(m.Endpoints)
	asked.Go(func() { reports = nodestatus.QueryAll(ctx, endpoints) })
	p, err := m.Ask(ctx)
	asked.Wait()
	if err != nil {
		return nil, nil, err
	}
	return p, p.compare(ctx, reports), nil
}

// compare queries the nodes that have not been queried yet, and sets the health of all nodes. It
// returns all reports.
func (p *Placement) compare(ctx context.Context, reports []nodestatus.Report) []nodestatus.Report {
	var more []string
	for i := range p.Nodes {
		n := &p.Nodes[i]
		known := slices.ContainsFunc(reports, func(r nodestatus.Report) bool { return r.Endpoint == n.Address || r.Status.GetNode() == n.Node })
		if !known && n.Address != "" {
			more = append(more, n.Address)
		}
	}
	reports = append(reports, nodestatus.Query(ctx, more)...)
	p.assess(reports, nodestatus.FindLagging(ctx, reports))
	return reports
}

// assess sets the health of nodes and groups from the reports of the leaders.
func (p *Placement) assess(reports []nodestatus.Report, lagging []nodestatus.Lagging) {
	p.restoring = restoring(reports)
	replies, unreachable := map[uint64]bool{}, map[uint64]bool{}
	for _, r := range reports {
		if r.Status != nil {
			replies[r.Status.Node] = true
		}
		if n := p.node(r.Status.GetNode()); n != nil {
			n.Problems = nodestatus.Problems(r.Status)
		}
	}
	for i := range p.Groups {
		g := &p.Groups[i]
		for _, l := range lagging {
			if l.Group != g.Group {
				continue
			}
			if !slices.Contains(g.Behind, l.Node) {
				g.Behind = append(g.Behind, l.Node)
			}
			unreachable[l.Node] = unreachable[l.Node] || l.Silent
		}
		leader, led := nodestatus.Leader(reports, g.Group)
		if leader != nil {
			g.Leader = leader.Node
		} else {
			g.leaderless(reports)
		}
		if g.Stuck = led.GetStuck(); g.Stuck {
			g.Phase = placement.PhaseUnavailable.String()
		}
		slices.Sort(g.Behind)
		if len(g.Behind) > 0 && g.Phase == phaseOK {
			g.Phase = placement.PhaseUnderReplicated.String()
		}
	}
	for i := range p.Nodes {
		n := &p.Nodes[i]
		n.Leads = 0
		for _, g := range p.Groups {
			if g.Leader == n.Node && !g.Metadata {
				n.Leads++
			}
		}
		switch {
		case n.State == stateRemoved:
		case n.obstructed() && n.Obstacle == healthUnreachable:
			n.Health = healthUnreachable
		case n.Dead:
			n.Health = healthDead
		case n.silent():
			n.Health = healthSilent
		case unreachable[n.Node]:
			n.Health = healthUnreachable
		case replies[n.Node]:
			n.Health = healthOK
		case p.known():
			n.Health = healthNoAnswer
		default:
			n.Health = healthUnknown
		}
	}
}

// leaderless handles a group that no responding node leads. If another node may lead it, its phase
// is unknown.
func (g *PlacedGroup) leaderless(reports []nodestatus.Report) {
	if g.Phase == placement.PhaseCreating.String() {
		return
	}
	phase := placement.PhaseUnavailable
	g.Leader = 0
	for _, r := range reports {
		for _, x := range r.Status.GetGroups() {
			if x.Group == g.Group && x.LeaderNode != 0 {
				g.Leader, phase = x.LeaderNode, placement.PhaseUnknown
			}
		}
	}
	if g.Phase != "" { // else the driver did not answer
		g.Phase = phase.String()
	}
}

// MarshalJSON reports the health of a node as its state if the node is up in the table but
// unhealthy.
func (n PlacedNode) MarshalJSON() ([]byte, error) {
	type plain PlacedNode
	if n.State == stateUp && n.Health != "" && n.Health != healthOK {
		n.State = n.Health
	}
	return json.Marshal(plain(n))
}
