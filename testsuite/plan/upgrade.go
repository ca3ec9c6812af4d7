package plan

import (
	"math/rand/v2"
	"time"

	"github.com/holdfastdb/holdfast/kv/feature"
)

// Upgrade is a rolling upgrade from a program with a lower feature level to the current one.
type Upgrade struct {
	// From is the highest feature level of the old program, which an operator requests until
	// RaiseAt. 0 stands for a program without feature levels.
	From uint64 `json:"from,omitempty"`
	// At has the time at which node i is restarted with the current program at i-1; 0, or no entry,
	// is from the start. Spare nodes always have it.
	At []time.Duration `json:"at"`
	// RaiseAt is when an operator begins to request the highest level, whether all nodes are ready
	// or not.
	RaiseAt time.Duration `json:"raise_at"`
	// Back, if not 0, is restarted with the old program at BackAt, if that accepts its data.
	Back   int           `json:"back,omitempty"`
	BackAt time.Duration `json:"back_at,omitempty"`
}

// drawUpgrade gives some plans a rolling upgrade.
func (p *Plan) drawUpgrade(s *rand.Rand) {
	if s.IntN(4) != 0 {
		return
	}
	u := &Upgrade{RaiseAt: Between(s, 0, p.HealAt)}
	for range p.Nodes {
		at := Between(s, 0, p.HealAt)
		if s.IntN(8) == 0 {
			at = 0
		}
		u.At = append(u.At, at)
	}
	if s.IntN(2) == 0 {
		u.Back = 1 + s.IntN(p.Nodes)
		u.BackAt = Between(s, u.At[u.Back-1], p.HealAt)
	}
	if s.IntN(3) != 0 {
		u.drawFrom(s, p.HealAt)
	}
	p.Upgrade = u
}

// drawFrom starts the upgrade at an intermediate level. Half of these upgrades come late, so that
// the new level meets data that the old level has written.
func (u *Upgrade) drawFrom(s *rand.Rand, healAt time.Duration) {
	u.From = Pick[uint64](s, feature.LevelClusterID, feature.LevelRestore, feature.LevelLeases, feature.LevelLeases,
		feature.LevelTxn, feature.LevelTxn, feature.LevelExpiry, feature.LevelBounds)
	if s.IntN(2) == 0 {
		u.RaiseAt = healAt/4 + u.RaiseAt/2
	}
	if u.From == feature.LevelBounds {
		u.From = Pick[uint64](s, feature.LevelBounds, feature.MaxLevel-1)
	}
}

// OldLevel returns the highest feature level of the old program.
func (p *Plan) OldLevel() uint64 {
	if p.Upgrade == nil {
		return feature.LevelFirst
	}
	return min(max(p.Upgrade.From, feature.LevelFirst), feature.MaxLevel)
}

// Upgraded is when a node gets the current program, 0 if it has it from the start.
func (p *Plan) Upgraded(node int) time.Duration {
	if u := p.Upgrade; u != nil && node <= min(p.Nodes, len(u.At)) {
		return u.At[node-1]
	}
	return 0
}

// ReachesMaxLevel reports whether the healed cluster must get to the highest feature level. That
// needs the consent of all members, which a node that stays down, is deaf, or whose disk hangs
// cannot give.
func (p *Plan) ReachesMaxLevel() bool {
	return p.ReplicasRecover() && !p.Deaf(p.Nodes+1, true)
}

// ReplicasRecover reports whether every node that has replicas works again after healing.
func (p *Plan) ReplicasRecover() bool { return len(p.StayDead) == 0 && !p.Has(HangDisk) }
