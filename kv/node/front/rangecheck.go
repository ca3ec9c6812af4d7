package front

import (
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/raft"
)

// rangeCheck is a RANGE_CHECK in progress: a linearizable read in each partition, which looks for
// writes in the range after the index at which a RANGE has read that partition.
type rangeCheck struct {
	*request
	reservations *reservations
	keys         kvop.Range
	elsewhere    []*kvpb.RoutingPartition
	waiting      int
	changed      bool
	failure      *cutFailure
}

// checkRangeUnchanged handles RANGE_CHECK.
func (f *Front) checkRangeUnchanged(q *request) {
	if !f.ranges.admit(q) || !q.leads() {
		return
	}
	args := q.req.Range
	led, elsewhere := f.ledReplicas(args.Partitions)
	c := &rangeCheck{request: q, reservations: f.reservations, keys: rangeOf(q.req), elsewhere: elsewhere, waiting: len(led)}
	for i, p := range args.Partitions {
		if len(elsewhere) > 0 && elsewhere[0].Partition == p {
			elsewhere = elsewhere[1:]
			continue
		}
		r := led[0]
		led = led[1:]
		f.LeaderRead(r, &partitionCheck{check: c, group: r.Group(), index: args.Indexes[i]})
	}
}

func (c *rangeCheck) readEnded() {
	c.waiting--
	if c.waiting > 0 {
		return
	}
	if c.failure != nil {
		c.rejectCut(c.failure)
		return
	}
	if c.req.ReservationRelease {
		c.reservations.release(c.req.Reservation)
	}
	resp := &kvpb.Response{Code: kvpb.Code_OK, Range: &kvpb.RangeResult{Elsewhere: c.elsewhere}}
	if c.changed {
		resp.Code = kvpb.Code_CONDITION_FAILED
	}
	c.respond(resp)
}

// partitionCheck is the read of a rangeCheck in one partition.
type partitionCheck struct {
	check   *rangeCheck
	group   raft.GroupID
	index   uint64
	changed bool
}

// Read implements replica.Reader. It runs off the event loop.
func (p *partitionCheck) Read(m *machine.Machine) int {
	written, known := m.WrittenAfter(p.index, p.check.keys)
	p.check.cfg.Requests.Observer.If(limit.RecentWriteBytes, !known)
	p.changed = written || !known
	if !p.changed && m.RangeBlocked(p.check.keys) {
		return replica.Blocked // the transaction may have committed
	}
	if !p.changed && p.check.Observer != nil {
		p.check.Observer.RangeUnchanged(p.check.req, m, p.index)
	}
	return 0
}

// ReadDone implements replica.Reader.
func (p *partitionCheck) ReadDone(uint64) {
	p.check.changed = p.check.changed || p.changed
	p.check.readEnded()
}

// ReadDropped implements replica.Reader.
func (p *partitionCheck) ReadDropped(why replica.Drop) {
	p.check.failure = &cutFailure{group: p.group, why: why}
	p.check.readEnded()
}
