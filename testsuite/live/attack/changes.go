package attack

import (
	"context"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/testsuite/live/target"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/scenario"
)

// leastMembers is how many members remain at least. Clients know only the initial members, and a
// partition needs nodes for its replicas.
const leastMembers = 3

// asOperator calls do when no other change or replacement of a disk is in progress, unless the time
// for faults ends first (ATTACK-3).
func (n *nemesis) asOperator(f *scenario.Fault, do func()) {
	select {
	case n.operator <- struct{}{}:
		defer func() { <-n.operator }()
		if f.Attack.Err() == nil {
			do()
			return
		}
	case <-f.Attack.Done():
	}
	f.Skip("the operator was busy until healing")
}

// change requests a change of members or nodes, and reverts it after its time if the store asks for
// that. Healing does not interrupt a request, since the store would lose track of its members.
func (n *nemesis) change(ctx context.Context, f *scenario.Fault) {
	var undo func(context.Context) error
	n.asOperator(f, func() { undo = n.request(ctx, f) })
	if undo == nil {
		return
	}
	f.Wait()
	ctx, cancel := context.WithTimeout(ctx, n.run.Patience)
	defer cancel()
	if err := undo(ctx); err != nil {
		n.logf("%s cannot be taken back: %v", f.Kind, err)
	}
}

func (n *nemesis) request(ctx context.Context, f *scenario.Fault) (undo func(context.Context) error) {
	store := n.run.Store
	steps, obstacle := n.stepsOf(f.Kind, f.Target)
	if obstacle != "" {
		f.Skip(obstacle)
		return nil
	}
	for _, s := range steps {
		if !f.BeginStep(s) {
			return nil
		}
	}
	n.changed = n.changed || f.Kind != plan.TransferLeader
	ctx, cancel := context.WithTimeout(ctx, n.run.Patience)
	defer cancel()
	undo, err := store.(target.Changer).Change(ctx, f.Fault, uint64(f.Target))
	if err != nil {
		// The change may be made already, or be impossible under the faults.
		n.logf("%s of node %d: %v", f.Kind, f.Target, err)
		f.Skip("a request that fails is not repeated")
		return nil
	}
	f.Hit(true)
	for _, s := range steps {
		if s.Do != plan.Add || slices.Contains(store.Members(), uint64(s.Node)) {
			f.FinishStep(s)
		}
	}
	return undo
}

// stepsOf returns what a change may do to the voters, or why it is not requested.
func (n *nemesis) stepsOf(kind plan.FaultKind, node int) (steps []plan.Step, obstacle string) {
	members := n.run.Store.Members()
	isMember := slices.Contains(members, uint64(node))
	switch {
	case kind == plan.AddNode && len(members) == len(n.nodes):
		return nil, "no spare node was left"
	case kind == plan.AddNode: // the store chooses the node
		for _, id := range n.nodes {
			if !slices.Contains(members, id) {
				steps = append(steps, plan.Step{Do: plan.Add, Node: int(id)})
			}
		}
	case kind == plan.SetReplicas: // It has no target.
	case kind == plan.Join && isMember:
		return nil, "its target was a member already"
	case kind != plan.Join && !isMember:
		return nil, notAMember
	case (kind == plan.RemoveNode || kind == plan.Retire || kind == plan.Demote) && len(members) <= leastMembers:
		return nil, "a live run keeps three members"
	case kind == plan.RemoveNode:
		steps = []plan.Step{{Do: plan.Remove, Node: node}}
	case kind == plan.Demote:
		steps = []plan.Step{{Do: plan.Demotion, Node: node}}
	case kind == plan.Promote:
		steps = []plan.Step{{Do: plan.Promotion, Node: node}}
	}
	return steps, ""
}

const notAMember = "its target was not a member"

// wipe kills a node and empties its disk. The node rejoins when the fault is over.
func (n *nemesis) wipe(ctx context.Context, f *scenario.Fault) {
	store, id := n.run.Store, uint64(f.Target)
	n.asOperator(f, func() {
		switch {
		case !slices.Contains(store.Members(), id):
			f.Skip(notAMember)
		case n.changed:
			f.Skip("after a change of members or nodes, its target might never get a replica again")
		default:
			n.replaceDisk(ctx, f)
		}
	})
}

// wipeRetry is the time between two attempts to wipe a node.
const wipeRetry = 250 * time.Millisecond

func (n *nemesis) replaceDisk(ctx context.Context, f *scenario.Fault) {
	id := uint64(f.Target)
	for !n.tryWipe(ctx, id) {
		if !sleep.For(f.Attack, wipeRetry) {
			return
		}
	}
	f.Hit(true)
	f.Wait()
	n.revive(ctx, id)
	// The node needs a majority to rejoin, which the faults may keep from it until healing.
	ctx, cancel := context.WithTimeout(ctx, n.run.scaled(n.run.Plan.HealAt)+n.run.Patience)
	defer cancel()
	n.Try("rejoining", n.run.Store.(target.Changer).Rejoined(ctx, id))
}

// tryWipe reports whether it has wiped a node, which a store can only do while the node responds.
func (n *nemesis) tryWipe(ctx context.Context, id uint64) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	store := n.run.Store
	if !slices.Contains(store.Running(), id) || slices.Contains(store.Paused(), id) {
		return false
	}
	err := store.(target.Changer).Wipe(ctx, id)
	if err != nil {
		n.logf("node %d cannot be wiped yet: %v", id, err)
	}
	return err == nil
}
