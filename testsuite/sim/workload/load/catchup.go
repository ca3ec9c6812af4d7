package load

import (
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/raft"
)

// catchUpGoodput is the percentage of the capacity that saturating clients keep while a node
// catches up. The other nodes may have inherited its leaderships, and they pause.
const catchUpGoodput = 30

// watchCatchUp follows the victim from its return until it has caught up. It also offers the
// overload of a saturated trial.
func (d *driver) watchCatchUp() {
	returned := d.now()
	deadline := returned + catchUpTime
	ended := false
	d.awaitCatchUp(deadline, func() {
		ended = true
		// In a short overload, the first calls would count too much.
		if d.Saturated && d.now()-returned > 4*d.Timeout {
			d.requireGoodput(returned+d.Timeout, catchUpGoodput)
		}
	})
	if !d.Saturated {
		return
	}
	d.every(d.overloadInterval(), deadline, func() {
		if !ended {
			d.offer()
		}
	})
}

// awaitCatchUp requires that by a deadline, all groups have their voters again, and the victim is
// less than a second behind its leaders. It calls done when that has been decided.
func (d *driver) awaitCatchUp(deadline time.Duration, done func()) {
	commits := map[raft.GroupID]uint64{}
	for _, group := range d.run.Cluster.Groups() {
		if leader := d.run.Cluster.LeaderOf(group); leader != 0 {
			commits[group] = d.run.Cluster.Member(leader).Replica(group).Raft().Commit()
		}
	}
	last := d.now() >= deadline
	d.run.World.After(time.Second, func() {
		switch lack := d.victimLacks(commits); {
		case lack == "":
			d.count("restarted nodes that have caught up", 1)
			done()
		case last:
			d.violate("recovery/catch-up", "node %d still lacks %s", d.victim, lack)
			done()
		default:
			d.awaitCatchUp(deadline, done)
		}
	})
}

// victimLacks describes what the victim needs to reach these commit indexes, or returns "".
func (d *driver) victimLacks(commits map[raft.GroupID]uint64) string {
	cluster := d.run.Cluster
	victim := cluster.Member(d.victim)
	for _, group := range cluster.Groups() {
		replica := victim.Replica(group)
		if replica != nil && replica.Raft().Commit() < commits[group] {
			return fmt.Sprintf("%d entries of group %d", commits[group]-replica.Raft().Commit(), group)
		}
		leader := cluster.LeaderOf(group)
		if leader == 0 {
			continue
		}
		config := cluster.Member(leader).Replica(group).Raft().Configuration()
		member, isMember := config.OnNode(uint64(d.victim))
		if isMember && (!member.Voter || replica == nil || uint64(replica.ID()) != member.ID) {
			return fmt.Sprintf("a vote in group %d", group)
		}
	}
	return ""
}
