package sim

import (
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// maintain does what an operator does to a healthy cluster that nobody uses: a group hands over its
// leadership, and a node restarts. Requests would hide what does not work by itself.
func (r *runner) maintain() {
	hangs := r.plan.Has(plan.HangDisk)
	if len(r.violations) > 0 || hangs {
		return
	}
	for number := 1; number <= r.plan.AllClients(); number++ {
		r.clients.Process(number).Pause()
	}
	groups := r.cluster.Groups()
	if r.handOver(groups[r.plan.Seed%uint64(len(groups))]) {
		r.restart(1 + int(r.plan.Seed%uint64(r.cluster.Size())))
	}
}

// handOverTries is how often a group is asked to hand over its leadership. One try may fail if a
// disk is slow.
const handOverTries = 8

// handOver has a group transfer its leadership, which must succeed without an election timeout: in
// the next term. It reports whether the run continues.
func (r *runner) handOver(group raft.GroupID) bool {
	timeout := r.plan.Settings.ElectionTimeout
	for limit := r.world.Now().Add(recoveryBound(r.plan)); ; {
		successors, ready := r.successors(group)
		if ready {
			break
		}
		if successors == 0 || r.world.Now() > limit || !r.pass(timeout) {
			return !r.world.Stopped()
		}
	}
	for range handOverTries {
		if done, goesOn := r.tryHandOver(group); done || !goesOn {
			return goesOn
		}
	}
	r.violate(verdict.Violationf(verdict.OracleLiveness, "no-handover",
		"group %d did not hand over its leadership in %d tries, although there are no faults", group, handOverTries))
	return false
}

// successors counts the running voters of a group beside its leader, and reports whether one has
// the whole log: catching up may take long.
func (r *runner) successors(group raft.GroupID) (n int, ready bool) {
	leader := r.cluster.LeaderOf(group)
	if leader == 0 {
		return 0, false
	}
	core := r.cluster.Member(leader).Replica(group).Raft()
	for _, id := range core.Voters() {
		if id != core.ID() && r.cluster.Alive(int(id.Node())) != nil {
			n++
			ready = ready || core.PeerMatch(id) == core.LastIndex()
		}
	}
	return n, ready
}

func (r *runner) tryHandOver(group raft.GroupID) (done, goesOn bool) {
	timeout, leader := r.plan.Settings.ElectionTimeout, r.cluster.LeaderOf(group)
	if leader == 0 {
		return false, r.pass(4 * timeout)
	}
	term, req := r.cluster.Member(leader).Replica(group).Raft().Term(), new(kvpb.TransferLeaderRequest)
	if r.plan.Sharded() {
		req.Partition = uint64(group)
	}
	r.cluster.TransferLeader(leader, req, func(*kvpb.TransferLeaderResponse) {})
	// The successor and its voters sync one after the other, each perhaps behind another write.
	steps := max(40, 6*r.plan.Disk.FsyncBase/(timeout/10))
	for range steps {
		if !r.pass(timeout / 10) {
			return false, false
		}
		// The successor may already have given the leadership back to the preferred node.
		if successor := r.oracle.LeaderIn(group, term+1); successor != 0 && successor != leader {
			return true, true
		}
		if next := r.cluster.LeaderOf(group); next != 0 && next != leader {
			return false, true
		}
	}
	return false, true
}

// pass lets time pass, and reports whether the run continues.
func (r *runner) pass(d time.Duration) bool { return r.world.RunUntil(r.world.Now().Add(d)) }

// restart restarts a node, which must reach what is committed, and leave every group with a leader.
func (r *runner) restart(number int) {
	if r.cluster.Alive(number) == nil {
		return
	}
	clear(r.committed)
	if r.behind() != "" {
		return // not restarted yet: a member that is removed, for example
	}
	if r.cluster.Process(number).Restart() != nil {
		return // World.OnBoot checks the outcome
	}
	limit := r.world.Now().Add(recoveryBound(r.plan))
	for {
		wrong := r.behind()
		for _, group := range r.cluster.Groups() {
			if r.cluster.LeaderOf(group) == 0 {
				wrong = fmt.Sprintf("group %d has no leader", group)
			}
		}
		switch {
		case wrong == "":
			return
		case r.world.Now() > limit:
			r.violate(verdict.Violationf(verdict.OracleLiveness, "not-back-after-restart",
				"%v after node %d was restarted, without other requests, %s", recoveryBound(r.plan), number, wrong))
			return
		case !r.pass(min(r.plan.Settings.Heartbeat, 50*time.Millisecond)):
			return
		}
	}
}
