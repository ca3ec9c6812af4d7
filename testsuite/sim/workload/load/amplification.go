package load

import (
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/raft"
)

// limitAmplification checks that retries add few requests and log entries.
func (d *driver) limitAmplification() {
	if d.run.Plan.Sharded() && d.Calls == transactions {
		d.limitPrepares()
		return
	}
	if d.run.Plan.Sharded() && d.Calls == gets {
		return
	}
	if d.run.Plan.Costs.ClientBytesPerSecond == 0 { // Otherwise no node knows the time in transit.
		d.run.Oracle.OnAppend = d.appended
	}
	if d.Released {
		return
	}
	operationsBefore, attemptsBefore := d.attempts()
	d.at(d.judgeAt(), func() {
		operations, attempts := d.attempts()
		operations -= operationsBefore
		attempts -= attemptsBefore
		// Each client may start with a few retries in its budget.
		if attempts > operations*12/10+10*d.Clients {
			d.violate("amplification/attempts", "%d operations took %d attempts that no node has rejected", operations, attempts)
		}
	})
}

func (d *driver) attempts() (operations, attempts int) {
	for _, c := range d.clients {
		operations += c.operations
		attempts += c.attempts
	}
	return operations, attempts
}

// transitTime allows for the way of a request to its node, and for the encoding of a large write.
const transitTime = 100 * ms

// sent records when a copy of a write leaves its client.
func (d *driver) sent(req *kvpb.Request) {
	for _, op := range req.Ops {
		if number, found := stampIn(op.Value); found {
			d.calls[number].lastSent = d.now()
		}
	}
}

// appended checks an entry that a leader has appended. A retry that has crossed the response to
// the first copy may be appended again.
func (d *driver) appended(e *raft.Entry, committed uint64) {
	number, found := stampIn(e.Data)
	if !found || number >= len(d.calls) {
		return
	}
	d.count("appends checked", 1)
	c := d.calls[number]
	if c.term == e.Term && c.index > committed {
		d.violate("amplification/duplicate", "entry %d repeats entry %d, which is not yet committed", e.Index, c.index)
	}
	if c.term == e.Term && c.ok && c.ended-c.lastSent > transitTime {
		d.violate("amplification/duplicate", "entry %d repeats entry %d, although all copies arrived before the response", e.Index, c.index)
	}
	if late := d.now() - c.began - c.timeout; late > transitTime && !d.Released {
		d.violate("amplification/expired", "entry %d was appended %v after the deadline of its call", e.Index, late.Round(ms))
	}
	c.index = e.Index
	c.term = e.Term
}

// limitPrepares checks how often coordinators send the value of a transaction to a participant.
func (d *driver) limitPrepares() {
	copies := 0
	prepared := map[int]bool{}
	onSend := d.run.World.OnSend
	d.run.World.OnSend = func(m *netsim.Message) {
		onSend(m)
		number, found := stampIn(m.Payload)
		if !found || m.From >= netsim.FirstClient {
			return
		}
		if msg, err := envelope.Decode(m.Payload); err == nil && msg.Kind == envelope.KindTxn {
			prepared[number] = true
			copies++
		}
	}
	d.at(d.judgeAt(), func() {
		d.count("prepares checked", copies)
		// Each coordinator resends some prepares before the first slow vote reaches it.
		if copies > len(prepared)*3/2+10*d.run.Plan.Nodes {
			d.violate("amplification/prepares", "%d prepare requests were sent %d times", len(prepared), copies)
		}
	})
}
