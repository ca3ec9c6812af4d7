package placement

import "github.com/holdfastdb/holdfast/kv/env"

// Counts summarizes the state of the cluster for monitoring.
type Counts struct {
	// Groups has the number of groups in each phase, including the metadata group.
	Groups map[Phase]int
	// Nodes has the number of nodes in each Health, excluding removed nodes.
	Nodes map[Health]int
	// Copies, Bytes and Seconds are the remaining work of all moves: the number of replicas, their
	// size, and the time at the current rate, which is negative if unknown.
	Copies  int
	Bytes   uint64
	Seconds float64
}

// Health is the state of a node as its reports and the table show it.
type Health int

const (
	// HealthUp nodes report, HealthDraining ones also give up their replicas.
	HealthUp Health = iota
	HealthDraining
	// HealthSilent nodes have missed several reports, or are unreachable. HealthDead nodes are
	// those whose replicas are replaced.
	HealthSilent
	HealthDead
	numHealths
)

// String names the health.
func (h Health) String() string { return [...]string{"up", "draining", "silent", "dead"}[h] }

// NoCounts returns Counts with a zero for each phase and health.
func NoCounts() Counts {
	c := Counts{Groups: map[Phase]int{}, Nodes: map[Health]int{}}
	for p := range numPhases {
		c.Groups[p] = 0
	}
	for h := range numHealths {
		c.Nodes[h] = 0
	}
	return c
}

// Counts returns the current numbers. Unlike in Progress, a group counts as unavailable as soon as
// a few consecutive reports name no leader or a stuck one, because here the only consequence is a
// warning.
func (d *Driver) Counts(now env.Instant, s *State) Counts {
	c, p := NoCounts(), d.Progress(now, s)
	for i := range p.Groups {
		phase := p.Groups[i].Phase
		if s.Partition(p.Groups[i].Group) != nil && d.lacksLeader(now, p.Groups[i].Group) {
			phase = PhaseUnavailable
		}
		c.Groups[phase]++
	}
	for i := range p.Nodes {
		switch n := &p.Nodes[i]; {
		case n.Dead:
			c.Nodes[HealthDead]++
		case n.Silent >= suspectAfter*d.cfg.ReportEvery || n.Obstacle == Unreachable:
			c.Nodes[HealthSilent]++
		case n.State == Draining:
			c.Nodes[HealthDraining]++
		default:
			c.Nodes[HealthUp]++
		}
	}
	c.Copies, c.Bytes, c.Seconds = p.Copies, p.Bytes-min(p.Done, p.Bytes), p.Left.Seconds()
	return c
}

// lacksLeader reports whether the group's leader is stuck, or none has reported for the period
// after which a node counts as silent.
func (d *Driver) lacksLeader(now env.Instant, group uint64) bool {
	since := d.began
	if v := d.views[group]; v != nil {
		if v.stuck() {
			return true
		}
		since = max(since, v.heard)
	}
	return now.Sub(since) >= suspectAfter*d.cfg.ReportEvery
}
