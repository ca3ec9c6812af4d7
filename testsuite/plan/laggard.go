package plan

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/netsim"
)

// maxLaggards bounds the partitions of drawLaggards.
const maxLaggards = 8

// drawLaggards gives some plans many Raft snapshots, and faults that interrupt them. The log is
// compacted after a few entries, so a node that is cut off for some election timeouts needs a
// snapshot. If it was the leader, its log may even be longer than that snapshot. In half of these
// plans clients only read while the snapshot is sent, so that the next leader sends the same state.
func (p *Plan) drawLaggards(s *rand.Rand) {
	timeout := p.Settings.ElectionTimeout
	if p.Nodes < 3 || p.HealAt < 20*timeout || s.IntN(4) != 0 {
		return
	}
	p.Settings.CompactBytes, p.Settings.SnapshotChunkBytes = Pick[int64](s, 32, 64, 256), Pick(s, 64, 256)
	quiet := s.IntN(2) == 0
	kinds := bag(s, []FaultKind{Kill, PowerLoss, Isolate, Pause, StallDisk, SlowApply, FailWrite}, 3, 1)
	at := Between(s, 3*timeout, p.HealAt/4)
	for range maxLaggards {
		cut := Fault{At: at, For: 2*timeout + Between(s, 0, 4*timeout), Kind: Isolate, Leader: s.IntN(3) != 0}
		end := cut.At + cut.For
		if end+4*timeout > p.HealAt || !p.aim(s, &cut) {
			return
		}
		p.Faults = append(p.Faults, cut)
		if f := p.interruptSnapshot(s, Pick(s, kinds...), end); p.fairFault(&f) == nil {
			p.Faults = append(p.Faults, f)
		}
		if quiet {
			p.Operations = slices.DeleteFunc(p.Operations, func(op Operation) bool {
				return op.Kind != history.Get && op.At >= end-timeout/2 && op.At < end+3*timeout
			})
		}
		at = end + Between(s, 3*timeout, 10*timeout)
	}
}

// interruptSnapshot returns a fault that waits until a Raft snapshot is on its way, and then hits
// its receiver or the leader.
func (p *Plan) interruptSnapshot(s *rand.Rand, kind FaultKind, at time.Duration) Fault {
	timeout := p.Settings.ElectionTimeout
	f := Fault{
		At: at, For: Between(s, timeout/4, 4*timeout), Kind: kind, Targets: []int{1 + s.IntN(p.Nodes)}, During: DuringReception, Concerned: true,
	}
	switch kind {
	case Isolate, Pause, Kill:
		if kind != Kill || s.IntN(2) == 0 {
			f.Concerned, f.Leader, f.For = false, true, f.For+2*timeout
		}
	case SlowApply:
		f.Param = timeout.Milliseconds()
	case FailWrite:
		f.Param, f.For = 1, f.For+2*timeout // a write of the engine
	}
	return f
}

// addFailedTransfers transfers the leadership to nodes just before they lose their vote, in plans
// with stragglers. The transfer may then time out, and its messages arrive after the change.
func (p *Plan) addFailedTransfers() {
	if p.Quirks.Straggler == 0 {
		return
	}
	for i, f := range p.Faults {
		if (f.Kind == Demote || f.Kind == RemoveNode) && netsim.Derive(p.Seed, "plan/failed-transfer", uint64(f.At))%4 != 0 {
			p.Faults[i].Leader = false
			p.Faults = append(p.Faults, Fault{At: max(0, f.At-time.Millisecond), For: f.For, Kind: TransferLeader, Targets: slices.Clone(f.Targets)})
		}
	}
}
