package load

import (
	"math/rand/v2"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload"
)

// resender makes a client look like one of a release without a retry budget. Its requests carry no
// deadline, and are sent again after each attempt timeout and each OVERLOADED. Unlike those
// clients, it never tries another node by itself.
type resender struct {
	client *client
	world  *netsim.World
	rand   *rand.Rand
	// callTimeout is how long a request without a deadline is resent.
	callTimeout time.Duration
	// pending has the requests without a response, by the id that the core gave them.
	pending map[uint64]*resent
}

// resent is a request with the state of its retries.
type resent struct {
	core.Send
	id       uint64
	deadline env.Instant
	// copies is the number of the newest copy. Rejections of older copies are ignored.
	copies           uint64
	timeout, backoff time.Duration
}

// copyShift is the position of the copy's number in a request id.
const copyShift = 48

// sending takes over a request that the core is about to send.
func (r *resender) sending(s core.Send) {
	left := r.callTimeout
	if s.Request.TimeoutMs != 0 {
		left = time.Duration(s.Request.TimeoutMs) * ms
	}
	s.Request.TimeoutMs = 0
	s.Request.Resent = false
	s.Request = proto.CloneOf(s.Request)
	q := &resent{Send: s, id: s.Request.Id, deadline: r.world.Now().Add(left), timeout: time.Second, backoff: 10 * ms}
	r.pending[q.id] = q
	r.awaitResponse(q)
}

func (r *resender) awaitResponse(q *resent) {
	r.resendAfter(q, q.timeout, func() { q.timeout = min(2*q.timeout, 5*time.Second) })
}

// resendAfter sends another copy after a delay and calls backOff, unless the request has ended or
// has been resent by then.
func (r *resender) resendAfter(q *resent, delay time.Duration, backOff func()) {
	copies := q.copies
	r.world.After(delay, func() {
		if r.world.Now() >= q.deadline {
			delete(r.pending, q.id)
		}
		if r.pending[q.id] != q || q.copies != copies {
			return
		}
		backOff()
		q.copies++
		q.Request.Id = q.id | q.copies<<copyShift
		r.client.sent(q.Request)
		r.client.Host.Send(env.NodeID(q.Endpoint+1), env.ChannelControl, workload.EncodeRequests(q.Request))
		r.awaitResponse(q)
	})
}

// received restores the id of a response, and reports whether the core should get it.
func (r *resender) received(resp *kvpb.Response) bool {
	number := resp.Id >> copyShift
	resp.Id &= 1<<copyShift - 1
	switch q := r.pending[resp.Id]; {
	case q == nil || resp.Code == kvpb.Code_OK:
	case number != q.copies:
		return false
	case resp.Code == kvpb.Code_OVERLOADED && r.world.Now().Add(q.backoff) < q.deadline:
		delay := q.backoff/2 + time.Duration(r.rand.Int64N(int64(q.backoff/2)))
		r.resendAfter(q, delay, func() { q.backoff = min(2*q.backoff, 250*ms) })
		return false
	}
	delete(r.pending, resp.Id)
	return true
}
