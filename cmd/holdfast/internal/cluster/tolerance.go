package cluster

import (
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	nodehealth "github.com/holdfastdb/holdfast/kv/health"
)

// toleratedFailures returns how many more nodes can fail, whichever they are, before a group loses
// its majority. It returns nil if that is unknown, or if a group has no majority now.
func (p *Placement) toleratedFailures() *int {
	if !p.known() || len(p.Groups) <= int(p.Partitions) {
		return nil
	}
	least := len(p.Nodes)
	for i := range p.Groups {
		g := &p.Groups[i]
		if g.Phase == phaseSwapping {
			return nil // the previous voters may still be needed, and Holds does not list them
		}
		working := 0
		for _, id := range g.Holds {
			if n := p.node(id); n != nil && !n.failed() && !slices.Contains(g.Behind, id) {
				working++
			}
		}
		spare := working - (len(g.Holds)/2 + 1)
		if g.Leader == 0 || spare < 0 {
			return nil
		}
		least = min(least, spare)
	}
	return &least
}

// failed reports whether a group cannot count on the node for its majority. A full node may still
// be up to date, but it does not let the group grow, and a damaged one may stop at any read.
func (n *PlacedNode) failed() bool {
	disables := func(p nodestatus.Problem) bool { return p.State == nodehealth.Full || p.State == nodehealth.Damaged }
	return n.Dead || n.silent() || n.Obstacle == nodehealth.Full || slices.ContainsFunc(n.Problems, disables)
}

const swappingAdvice = "replicas are being swapped: check again before you stop a node"

// health describes the fault tolerance of a cluster without problems. It returns "" if the cluster
// has problems.
func (s *Summary) health() string {
	switch {
	case len(s.Problems) > 0:
		return ""
	case inService(s.Nodes) == 1:
		return "ok, but one node has the only copy: take backups, or add two nodes (`holdfast server --join`)"
	case s.Spare:
		return "ok: " + s.tolerance()
	case s.Progress.swapping():
		return "ok, but " + swappingAdvice
	}
	return "ok, but if a node fails, some partitions are unavailable until it is back"
}

// tolerance says how many more nodes can fail. It returns "" if that is unknown.
func (s *Summary) tolerance() string {
	switch n := s.ToleratedFailures; {
	case n == nil:
		return ""
	case *n > 1:
		return fmt.Sprintf("any %d nodes can fail", *n)
	case *n == 1:
		return "any one node can fail"
	}
	return "none: if one more node fails, some partitions can be unavailable until it is back"
}
