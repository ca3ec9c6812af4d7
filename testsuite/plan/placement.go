package plan

import (
	"errors"
	"fmt"
	"math/rand/v2"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Changes of nodes of a cluster with partitions are retried until they are recorded or everything
// is healed.

// Join starts a spare node that joins the cluster.
var Join = FaultKind{&kind{
	Name: "join", Class: ClassMembers, Sharded: true, story: "{node} joins.",
	fits: func(p *Plan, f *Fault) bool {
		joined := p.count(func(k FaultKind) bool { return k == f.Kind })
		f.Targets[0] = p.Nodes + joined + 1
		return joined < p.Spares
	},
	fair: func(p *Plan, f *Fault) error {
		if f.Targets[0] <= p.Nodes {
			return errors.New("needs a spare node as its target")
		}
		return nil
	},
	Begin: func(a *ActiveFault) { a.Join(a) },
}}

// Drain moves all replicas off the target; if Param is 1, it is cancelled after For.
var Drain = FaultKind{&kind{
	Name: "drain", Class: ClassMembers, Sharded: true, empties: true, story: "The operator drains node {target}.",
	draw: either, fits: leavesEnough,
	Begin: func(a *ActiveFault) {
		if a.Param == 1 {
			a.after(a.For, func() { a.Manage(a, a.request(kvpb.NodeAction_UNDRAIN)) })
		}
		a.Manage(a, a.request(kvpb.NodeAction_DRAIN))
	},
}}

// Retire drains the target, by force if Param is not 0, and then removes it.
var Retire = FaultKind{&kind{
	Name: "retire", Class: ClassMembers, Sharded: true, empties: true, story: "The operator drains and removes node {target}.",
	draw: either, fits: leavesEnough,
	Begin: func(a *ActiveFault) {
		drain := a.request(kvpb.NodeAction_DRAIN)
		drain.Force = a.Param != 0
		a.Manage(a, drain, a.request(kvpb.NodeAction_RETIRE))
	},
}}

// Reweight sets the target's weight to Param.
var Reweight = FaultKind{&kind{
	Name: "reweight", Class: ClassMembers, Sharded: true, story: "The operator gives node {target} the weight {param}.",
	draw: func(_ *Plan, s *rand.Rand, f *Fault) { f.Param = Pick[int64](s, 25, 50, 100, 200, 400) },
	Begin: func(a *ActiveFault) {
		r := a.request(kvpb.NodeAction_SET_WEIGHT)
		r.Weight = uint32(a.Param)
		a.Manage(a, r)
	},
}}

// Rezone sets the target's zone to "z" followed by Param.
var Rezone = FaultKind{&kind{
	Name: "rezone", Class: ClassMembers, Sharded: true, story: "The operator puts node {target} into zone z{param}.",
	draw: func(_ *Plan, s *rand.Rand, f *Fault) { f.Param = s.Int64N(3) },
	Begin: func(a *ActiveFault) {
		r := a.request(kvpb.NodeAction_SET_ZONE)
		r.Zone = fmt.Sprintf("z%d", a.Param)
		a.Manage(a, r)
	},
}}

func (a *ActiveFault) request(action kvpb.NodeAction) *kvpb.ManageNodeRequest {
	return &kvpb.ManageNodeRequest{Node: uint64(a.Target), Action: action}
}

// leavesEnough reports whether enough nodes remain, whatever else the plan removes.
func leavesEnough(p *Plan, _ *Fault) bool { return p.Nodes-p.emptied() > p.staying() }

// emptied is the number of nodes that the plan empties.
func (p *Plan) emptied() int { return p.count(func(k FaultKind) bool { return k.empties }) }

// staying returns the number of nodes that must keep replicas, even if an initial member has not
// reported yet.
func (p *Plan) staying() int {
	if p.Lost() > 0 {
		return 4
	}
	return 1
}

func (p *Plan) count(kinds func(FaultKind) bool) (n int) {
	for i := range p.Faults {
		if kinds(p.Faults[i].Kind) {
			n++
		}
	}
	return n
}
