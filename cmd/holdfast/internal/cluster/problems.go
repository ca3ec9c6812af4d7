package cluster

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/internal/plural"
	"github.com/holdfastdb/holdfast/kv/placement"
)

// Problem is something that an operator should fix.
type Problem struct {
	// Text is the line of `cluster status`.
	Text string `json:"text"`
	// Fix says what to do, with commands in backticks. It is empty if Text already includes the
	// advice.
	Fix string `json:"fix,omitempty"`
}

// texts are the lines of `cluster status`.
func texts(problems []Problem) []string {
	out := make([]string, len(problems))
	for i, x := range problems {
		out[i] = x.Text
	}
	return out
}

// problems lists what an operator should fix, most severe first.
func (p *Placement) problems() []Problem {
	var out []Problem
	add := func(phase placement.Phase, format, fix string) {
		groups := p.groupNames(func(g *PlacedGroup) bool { return g.Phase == phase.String() && !p.growing(g) && !g.Stuck })
		if groups != "" && p.known() {
			out = append(out, Problem{fmt.Sprintf(format, groups), fix})
		}
	}
	if !p.known() {
		out = append(out, Problem{noDriver, "restart the nodes of the metadata group with `holdfast server`: it needs a majority"})
	}
	if p.restoring {
		out = append(out, Problem{Text: unfinishedRestore})
	}
	add(placement.PhaseUnavailable, "no leader for %s: restart the nodes that hold its replicas",
		"`holdfast cluster partitions` shows these nodes; if most of them are permanently lost, use `holdfast recover`")
	if groups := p.groupNames(func(g *PlacedGroup) bool { return g.Stuck }); groups != "" {
		out = append(out, Problem{"no write succeeds in " + groups + ": " + stuckReason, "solve the problems of the nodes; `holdfast status` shows each of them"})
	}
	for i := range p.Nodes {
		if x := p.trouble(&p.Nodes[i]); x.Text != "" {
			out = append(out, x)
		}
	}
	if text := p.tooFewNodes(); text != "" {
		out = append(out, Problem{Text: text})
	}
	add(placement.PhaseUnderReplicated, "under-replicated: %s",
		"restart the nodes that are down, or wait for new replicas: `holdfast cluster rebalance --watch`")
	if groups := p.groupNames(p.growing); groups != "" {
		out = append(out, Problem{fmt.Sprintf("growing to %d replicas: %s", p.Replicas, groups), "wait: `holdfast cluster rebalance --watch`"})
	}
	const startAll = "start all nodes of the new cluster with `holdfast server`"
	add(placement.PhaseCreating, "not created yet: %s", startAll)
	if missing := p.unplaced(); missing > 0 && p.known() {
		out = append(out, Problem{"not created yet: " + plural.Of(missing, "partition"), startAll})
	}
	add(placement.PhaseUnknown, "state unknown, the leader does not respond: %s", "`holdfast status` shows each node: restart the node that does not respond")
	return out
}

const stuckReason = "the leader cannot get a majority to store writes, or cannot apply them"

// tooFewNodes describes that the nodes are too few for all replicas, or returns "". A cluster that
// has only one node is taken to be meant that way.
func (p *Placement) tooFewNodes() string {
	usable, all := p.usable(0), inService(p.Nodes)
	if !p.known() || usable >= int(p.Replicas) || all == 1 {
		return ""
	}
	text := fmt.Sprintf("replication factor is %d but only %s available: add a node (`holdfast server --join`)",
		p.Replicas, plural.Of(usable, "node")+plural.Form(usable, " is", " are"))
	if all == 2 && usable == 2 {
		text += "; until then a majority needs both nodes, so the cluster stops if either node fails"
	}
	return text
}

// growing reports whether a partition lacks replicas only because it is still getting them.
func (p *Placement) growing(g *PlacedGroup) bool {
	lost := slices.ContainsFunc(g.Wanted, func(id uint64) bool { n := p.node(id); return n == nil || n.troubled() })
	waiting := g.Phase == placement.PhaseUnderReplicated.String() && len(g.Wanted) < int(p.Replicas)
	copying := len(g.Holds) > 0 && len(g.Holds) < min(len(g.Wanted), int(p.Replicas))
	return (waiting || copying) && !g.Metadata && p.usable(0) >= int(p.Replicas) && !lost
}

// warnings lists what ends by itself, or may be intended.
func (p *Placement) warnings() (out []string) {
	for i := range p.Nodes {
		if n := &p.Nodes[i]; n.ProbationMS > 0 && n.usable() && !n.troubled() {
			out = append(out, fmt.Sprintf("node %d was considered dead, and gets no new replicas for another %s", n.Node, roughly(n.ProbationMS)))
		}
	}
	if p.Replicas%2 == 0 {
		out = append(out, fmt.Sprintf("%d replicas tolerate no more failures than %d: see `holdfast cluster replicas --help`", p.Replicas, p.Replicas-1))
	}
	return out
}

// stalledOrOverloaded lists the nodes that report to be so.
func stalledOrOverloaded(reports []nodestatus.Report) (out []Problem) {
	for _, r := range reports {
		for _, p := range nodestatus.Problems(r.Status) {
			if !p.IsWarning() {
				out = append(out, Problem{p.String(), p.Fix(r.Status.Sharded)})
			}
		}
	}
	return out
}

const unfinishedRestore = "a restore has not finished, so clients are rejected: wait for `holdfast backup restore`, or repeat it if it was interrupted"

// restoring reports whether a restore has begun and not ended. Only leaders count, because a
// follower may not have applied the end yet.
func restoring(reports []nodestatus.Report) bool {
	for _, r := range reports {
		for _, g := range r.Status.GetGroups() {
			if g.Restoring && leading(g) {
				return true
			}
		}
	}
	return false
}

// trouble returns the problem of a node. Its text is empty if the node has no problem.
func (p *Placement) trouble(n *PlacedNode) Problem {
	const restart = "restart it with `holdfast server`"
	switch {
	case n.State == stateDraining && p.known() && p.leftOn(n.Node).nothing():
		return Problem{} // it is not needed, and may be switched off
	case n.obstructed():
		return p.obstruction(n)
	case n.Dead && p.leftOn(n.Node).nothing():
		return Problem{Text: fmt.Sprintf("node %d is down (last heartbeat %s ago) and holds no replicas: restart it, or run `holdfast cluster remove %d --force`",
			n.Node, roughly(*n.SilentMS), n.Node)}
	case n.Dead:
		fate, needed := p.fateOfReplicas(n)
		fix := fmt.Sprintf("%s; if it is permanently lost, run `holdfast cluster remove %d --force`", restart, n.Node)
		if needed {
			fix = restart + "; if it is permanently lost, use `holdfast recover` or a backup"
		}
		return Problem{fmt.Sprintf("node %d is down (last heartbeat %s ago); %s", n.Node, roughly(*n.SilentMS), fate), fix}
	case n.silent():
		return Problem{fmt.Sprintf("node %d is silent (last heartbeat %s ago)", n.Node, roughly(*n.SilentMS)), restart}
	case n.Health == healthUnreachable:
		return Problem{
			fmt.Sprintf("node %d is unreachable: leaders do not hear from it; check its address (%s) and the network", n.Node, n.Address),
			"if it is not running, " + restart,
		}
	case n.Health == healthNoAnswer, n.Health == healthUnknown:
		return Problem{fmt.Sprintf("node %d does not respond at %s", n.Node, n.Address), restart}
	}
	return Problem{}
}

// obstruction is the problem of a node that reports, but cannot take replicas.
func (p *Placement) obstruction(n *PlacedNode) Problem {
	consequence := "it gets no new replicas"
	if n.Dead && p.leftOn(n.Node).holds() == "" {
		consequence = "other nodes take its share"
	} else if n.Dead {
		consequence, _ = p.fateOfReplicas(n)
	}
	if n.Obstacle != healthUnreachable {
		return Problem{fmt.Sprintf("the disk of node %d is %s; %s", n.Node, n.Obstacle, consequence), "`holdfast status` shows the node's disk"}
	}
	return Problem{
		fmt.Sprintf("node %d is unreachable: it reports, but other nodes cannot reach it at %s; %s", n.Node, n.Address, consequence),
		"restart it with the right `holdfast server --advertise`, or open its port",
	}
}

// fateOfReplicas says what becomes of the replicas of a dead node. needed is set if some partitions
// cannot do without it.
func (p *Placement) fateOfReplicas(n *PlacedNode) (fate string, needed bool) {
	only, noMajority := 0, 0
	for i := range p.Groups {
		g := &p.Groups[i]
		live := slices.DeleteFunc(slices.Clone(g.Wanted), func(id uint64) bool { x := p.node(id); return x == nil || x.Dead })
		switch {
		case g.Metadata || !slices.Contains(g.Wanted, n.Node):
		case len(g.Wanted) == 1:
			only++
		case len(live) <= len(g.Wanted)/2:
			noMajority++
		}
	}
	switch {
	case only > 0:
		return fmt.Sprintf("it has the only copy of %s, which cannot be rebuilt: keep its disk", plural.Of(only, "partition")), true
	case noMajority > 0:
		return fmt.Sprintf("the replicas of %s cannot be rebuilt without a majority: keep its disk", plural.Of(noMajority, "partition")), true
	case p.usable(0) < int(p.Replicas):
		return "its replicas cannot be rebuilt until another node joins", false
	}
	return "its replicas are being rebuilt on other nodes", false
}

// groupNames names the groups that match. It returns "" if there are none.
func (p *Placement) groupNames(matches func(*PlacedGroup) bool) string {
	const most = 8
	var ids, parts []string
	for i := range p.Groups {
		switch g := &p.Groups[i]; {
		case !matches(g):
		case g.Metadata:
			parts = append(parts, "the metadata group")
		default:
			ids = append(ids, fmt.Sprint(g.Group))
		}
	}
	switch {
	case len(ids) == 1:
		parts = append(parts, "partition "+ids[0])
	case len(ids) > most:
		parts = append(parts, fmt.Sprintf("partitions %s and %d more", strings.Join(ids[:most], ", "), len(ids)-most))
	case len(ids) > 1:
		parts = append(parts, "partitions "+strings.Join(ids, ", "))
	}
	return strings.Join(parts, " and ")
}
