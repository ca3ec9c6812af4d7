package cluster

import (
	"fmt"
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
		if groups := p.in(phase); groups != "" && p.known() {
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
	for i := range p.Nodes {
		if x := p.trouble(&p.Nodes[i]); x.Text != "" {
			out = append(out, x)
		}
	}
	if n := p.usable(0); n < int(p.Replicas) && p.known() {
		out = append(out, Problem{Text: fmt.Sprintf("replication factor is %d but only %s available: add a node (`holdfast server --join`)",
			p.Replicas, plural.Of(n, "node")+plural.Form(n, " is", " are"))})
	}
	add(placement.PhaseUnderReplicated, "under-replicated: %s",
		"restart the nodes that are down, or wait for new replicas: `holdfast cluster rebalance --watch`")
	add(placement.PhaseCreating, "not created yet: %s", "start all nodes of the new cluster with `holdfast server`")
	add(placement.PhaseUnknown, "state unknown, the leader does not respond: %s", "`holdfast status` shows each node: restart the node that does not respond")
	return out
}

// stalledOrOverloaded lists the nodes that report to be so.
func stalledOrOverloaded(reports []nodestatus.Report) (out []Problem) {
	for _, r := range reports {
		for _, p := range nodestatus.Problems(r.Status) {
			if !p.IsWarning() {
				out = append(out, Problem{p.String(), p.Fix()})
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
	case n.Dead && p.leftOn(n.Node).nothing():
		return Problem{Text: fmt.Sprintf("node %d is down (last heartbeat %s ago) and holds no replicas: restart it, or run `holdfast cluster remove %d --force`",
			n.Node, roughly(*n.SilentMS), n.Node)}
	case n.Dead:
		return Problem{
			fmt.Sprintf("node %d is down (last heartbeat %s ago); its replicas are being rebuilt on other nodes, capacity permitting", n.Node, roughly(*n.SilentMS)),
			fmt.Sprintf("%s; if it is permanently lost, run `holdfast cluster remove %d --force`", restart, n.Node),
		}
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

// in names the groups that are in a phase. It returns "" if there are none.
func (p *Placement) in(phase placement.Phase) string {
	const most = 8
	var ids, parts []string
	for i := range p.Groups {
		switch g := &p.Groups[i]; {
		case g.Phase != phase.String():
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
