package nemesis

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/internal/suggest"
)

// shape is a way to choose nodes.
type shape string

// The shapes that Fault.Nodes can name.
const (
	one      shape = "one"
	minority shape = "minority"
	majority shape = "majority"
	all      shape = "all"
	leader   shape = "leader"
)

// The other shapes.
const (
	listed shape = "listed"
	// tolerated is as many nodes as the plan tolerates.
	tolerated shape = "tolerated"
	// bridge is a partition into two sides that both still reach one node.
	bridge shape = "bridge"
)

// selection chooses the nodes of one injection.
type selection struct {
	shape shape
	ids   []uint64 // of the shape listed
}

// selections returns the selections that a fault alternates between, the first one first.
func (p Plan) selections(f Fault) ([]selection, error) {
	s := shape(f.Nodes)
	switch {
	case s == "" && f.Start != "":
		return []selection{{shape: one}}, nil
	case s == "":
		return p.defaultSelections(f.Kind), nil
	case s == leader && !p.HasLeader && p.Script == nil:
		return nil, errors.New("selecting the leader requires the setting leader, a command that prints the leader's ID or address")
	case s == minority && p.Nodes < 3:
		return nil, errors.New(`a cluster of fewer than 3 nodes has no minority: use "one"`)
	case slices.Contains([]shape{one, minority, majority, all, leader}, s):
		return []selection{{shape: s}}, nil
	}
	var ids []uint64
	for field := range strings.SplitSeq(f.Nodes, ",") {
		id, err := strconv.ParseUint(strings.TrimSpace(field), 10, 64)
		switch {
		case err != nil:
			known := []string{string(one), string(minority), string(majority), string(all), string(leader), `IDs such as "1,3"`}
			return nil, suggest.Unknown("selection of nodes", f.Nodes, known)
		case id < 1 || id > uint64(p.Nodes):
			return nil, fmt.Errorf("there is no node %d: the IDs are 1 to %d", id, p.Nodes)
		case slices.Contains(ids, id):
			return nil, fmt.Errorf("node %d is listed twice", id)
		}
		ids = append(ids, id)
	}
	return []selection{{shape: listed, ids: ids}}, nil
}

// defaultSelections implements NEMESIS-2.
func (p Plan) defaultSelections(k Kind) (out []selection) {
	add := func(s shape, wanted bool) {
		if wanted {
			out = append(out, selection{shape: s})
		}
	}
	add(all, k.CutsPower())
	add(leader, (p.HasLeader || p.Reactive) && p.Nodes > 1 && !k.Damages())
	add(one, true)
	add(tolerated, p.Tolerates > 1)
	add(bridge, k == Partition && p.Nodes > 2 && p.Tolerates > 0)
	return out
}

// choose returns the selected nodes in ascending order. It prefers the first nodes of order, which
// is a permutation of all nodes. For the leader it returns a substitute, and for a bridge one side.
func (s selection) choose(order []uint64, tolerates int) []uint64 {
	chosen := order[:1]
	switch s.shape {
	case listed:
		chosen = s.ids
	case minority, bridge:
		chosen = order[:(len(order)-1)/2]
	case majority:
		chosen = order[:len(order)/2+1]
	case all:
		chosen = order
	case tolerated:
		chosen = order[:tolerates]
	}
	return slices.Sorted(slices.Values(chosen))
}

// nodeIDs returns the IDs of a cluster of n nodes.
func nodeIDs(n int) []uint64 {
	ids := make([]uint64, n)
	for i := range ids {
		ids[i] = uint64(i + 1)
	}
	return ids
}

// Victims returns the nodes that the faults of some kinds may hit, or all nodes if there is no such
// fault.
func (p Plan) Victims(kinds ...Kind) (ids []uint64) {
	for _, f := range p.Faults {
		selections, _ := p.selections(f) // The plan is valid.
		switch {
		case !slices.Contains(kinds, f.Kind):
		case selections[0].shape == listed:
			ids = append(ids, selections[0].ids...)
		default:
			return nodeIDs(p.Nodes)
		}
	}
	if len(ids) == 0 {
		return nodeIDs(p.Nodes)
	}
	return ids
}
