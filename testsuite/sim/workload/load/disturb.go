package load

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload"
)

// disturb begins the trial's disturbance.
func (d *driver) disturb() {
	switch {
	case d.Disturbance == burst:
		for range d.Length / d.perCall {
			d.offer()
		}
	case d.Disturbance == overload:
		d.every(d.overloadInterval(), disturbAt+d.Length, d.offer)
		if d.Delay > 0 {
			d.impairAll()
		}
	case d.Disturbance == outage || d.Disturbance == catchUp:
		victim := d.chooseVictim()
		if d.Wiped {
			d.wipeVictim()
		} else {
			victim.Crash(netsim.ProcessKill)
		}
		d.at(disturbAt+d.Length, func() { workload.MustStart(victim) })
	case d.Disturbance == stall:
		for m := range d.run.Cluster.Running {
			m.Process.StallLane(env.LaneWAL, d.Length)
		}
	case d.allSlow():
		d.impairAll()
		if !d.FastLeader {
			d.at(disturbAt+d.Length, func() { d.chooseVictim().Crash(netsim.ProcessKill) })
		}
	default:
		d.impair(d.chooseVictim())
	}
}

func (d *driver) wipeVictim() {
	damaged := d.run.Oracle.Damaged
	d.run.Oracle.Damaged = func(number int) bool { return number == d.victim || damaged(number) }
	d.run.Cluster.Wipe(d.victim)
}

// overloadInterval returns the time between the calls that an overload adds to the ordinary load.
func (d *driver) overloadInterval() time.Duration {
	return d.perCall * 100 / time.Duration(100*overloadFactor-d.Percent)
}

func (d *driver) group() raft.GroupID {
	groups := d.run.Cluster.Groups()
	return groups[d.Group%len(groups)]
}

func (d *driver) chooseVictim() *netsim.Process {
	d.victim = max(1, d.run.Cluster.LeaderOf(d.group()))
	if d.Follower {
		d.victim = d.victim%d.run.Plan.Nodes + 1
	}
	return d.run.Cluster.Process(d.victim)
}

func (d *driver) impairAll() {
	for m := range d.run.Cluster.Running {
		if !d.FastLeader || m.Process != d.chooseVictim() {
			d.impair(m.Process)
		}
	}
}

// impair gives a node the trial's fault until the plan heals. Healing itself ends cuts and pauses.
func (d *driver) impair(p *netsim.Process) {
	healAt := d.run.Plan.HealAt
	switch d.Disturbance {
	case slowDisk, allDisksSlow, overload:
		p.SlowLane(env.LaneWAL, 1, d.Delay)
		d.at(healAt, func() { p.SlowLane(env.LaneWAL, 0, 0) })
	case allEnginesSlow:
		p.SlowLane(env.LaneApply, 1, d.Delay/time.Duration(len(d.run.Cluster.Groups())))
		d.at(healAt, func() { p.SlowLane(env.LaneApply, 0, 0) })
	case hungDisk:
		p.StallLane(env.LaneWAL, healAt-d.now())
	case hungApply:
		p.StallLane(env.LaneApply, healAt-d.now())
	case paused:
		p.Pause()
	case cutLink:
		d.run.World.CutBoth(p.ID(), p.ID()%env.NodeID(d.run.Plan.Nodes)+1)
	default:
		for m := range d.run.Cluster.Running {
			if m.Process != p {
				d.impairLink(p.ID(), m.Process.ID())
			}
		}
	}
}

func (d *driver) impairLink(node, peer env.NodeID) {
	switch d.Disturbance {
	case deaf:
		d.run.World.Cut(peer, node)
	case mute:
		d.run.World.Cut(node, peer)
	case slowLinks:
		d.delayLink(node, peer)
		d.delayLink(peer, node)
	case allLinksSlow:
		d.delayLink(node, peer)
	}
}

func (d *driver) delayLink(from, to env.NodeID) {
	w := d.run.World
	cfg := w.LinkConfig(from, to)
	cfg.Delay.Base += d.Delay / 2
	w.SetLink(from, to, cfg)
	d.at(d.run.Plan.HealAt, func() { w.ResetLink(from, to) })
}
