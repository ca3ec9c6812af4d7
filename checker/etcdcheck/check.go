package etcdcheck

import (
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// checker is the state of one call of Check.
type checker struct {
	*History
	Result
	// writes has each write under its unique value, and acknowledged some under their revisions.
	writes       map[string]*Call
	acknowledged map[int64]*Call
	// witnesses has the first event of each revision, from the first watch that has received it.
	witnesses map[int64]witness
	executed  map[*Call]int64
	// ended has the span that has shown the end of each lease.
	ended map[int64]*Span
}

type witness struct {
	event *etcdpb.Event
	span  *Span
}

// Check checks a history, which it does not change.
func Check(h *History) *Result {
	c := &checker{
		History: h, Result: Result{Model: h.Start.Clone()}, writes: map[string]*Call{}, acknowledged: map[int64]*Call{},
		witnesses: map[int64]witness{}, executed: map[*Call]int64{}, ended: map[int64]*Span{},
	}
	for _, l := range h.Leases {
		c.Model.Apply(&etcdpb.Command{Grant: &etcdpb.LeaseGrantRequest{ID: l.ID, TTL: l.TTL}})
	}
	if c.index() {
		for c.executeNext() {
		}
	}
	c.checkRanges()
	c.checkLeases()
	c.checkWatches()
	return &c.Result
}

func finding(aspect string, ids []int, format string, args ...any) *Finding {
	return &Finding{Aspect: aspect, IDs: ids, Message: fmt.Sprintf(format, args...)}
}

// report adds a finding, which may be nil, unless there is one of its kind.
func (c *checker) report(f *Finding) {
	if f != nil && !slices.ContainsFunc(c.Findings, func(other Finding) bool { return other.Aspect == f.Aspect }) {
		c.Findings = append(c.Findings, *f)
	}
}

// index finds the writes and the witnesses. It reports whether the revisions of the writes differ.
func (c *checker) index() (unique bool) {
	for _, w := range c.Watches {
		for i := 0; i < len(w.Spans) && w.seesAll(); i++ {
			for _, e := range w.Spans[i].Events {
				if revision := e.Kv.GetModRevision(); c.witnesses[revision].event == nil {
					c.witnesses[revision] = witness{e, &w.Spans[i]}
				}
			}
		}
	}
	for i := range c.Calls {
		call := &c.Calls[i]
		if call.firstPut() == nil {
			continue
		}
		c.writes[string(call.firstPut().Value)] = call
		if call.Outcome != history.OK {
			continue
		}
		switch other := c.acknowledged[call.revision()]; {
		case other != nil:
			c.report(finding("history/revision-repeated", []int{other.ID, call.ID}, "two writes were acknowledged with the revision %d", call.revision()))
		case call.revision() <= c.Model.Revision():
			c.report(finding("history/revision-repeated", []int{call.ID}, "a write was acknowledged with the revision %d, which existed before it", call.revision()))
		}
		c.acknowledged[call.revision()] = call
	}
	return len(c.Findings) == 0
}

// executeNext executes what has caused the next revision, and reports whether that has worked.
func (c *checker) executeNext() bool {
	revision := c.Model.Revision() + 1
	write, seen := c.acknowledged[revision], c.witnesses[revision]
	var f *Finding
	switch {
	case write == nil && seen.event == nil:
		return false
	case write == nil && seen.event.Type == etcdpb.Event_DELETE:
		f = c.expire(seen)
	case seen.event != nil && seen.event.Type == etcdpb.Event_PUT:
		if write, f = c.writeOf(seen, write); f == nil {
			f = c.execute(write, revision)
		}
	default:
		f = c.execute(write, revision)
	}
	c.report(f)
	return f == nil
}

// writeOf returns the write whose put a watch has seen. acknowledged is the write whose response
// has the same revision, or nil.
func (c *checker) writeOf(seen witness, acknowledged *Call) (*Call, *Finding) {
	kv := seen.event.Kv
	write := c.writes[string(kv.Value)]
	switch {
	case write == nil && acknowledged != nil:
		return acknowledged, nil // The comparison of the watch shows what is wrong with its event.
	case write == nil:
		return nil, finding("history/never-written", []int{seen.span.ID}, "a watch received {%v}, which no client has written", kv)
	case c.executed[write] != 0:
		return nil, finding("history/applied-twice", []int{write.ID, seen.span.ID},
			"a write took effect at revision %d, and a watch received it again at revision %d", c.executed[write], kv.ModRevision)
	case write.Outcome == history.Failed:
		return nil, finding("history/failed-write-seen", []int{write.ID, seen.span.ID}, "a write had failed, but a watch received it at revision %d", kv.ModRevision)
	case write.Outcome == history.OK && write != acknowledged:
		return nil, finding("history/revisions-differ", []int{write.ID, seen.span.ID},
			"a write was acknowledged with the revision %d, but a watch received it at revision %d", write.revision(), kv.ModRevision)
	case acknowledged != nil && write != acknowledged:
		return nil, finding("history/revisions-differ", []int{acknowledged.ID, write.ID, seen.span.ID},
			"a write was acknowledged with the revision %d, but a watch received another write at that revision", kv.ModRevision)
	}
	return write, nil
}

func (c *checker) execute(write *Call, revision int64) *Finding {
	if at := c.executed[write]; at != 0 {
		return finding("history/applied-twice", []int{write.ID}, "a write took effect at the revisions %d and %d", at, revision)
	}
	c.executed[write] = revision
	want := c.Model.Apply(&etcdpb.Command{Op: write.Op})
	switch {
	case want.Failure != etcdpb.Failure_SUCCESS:
		return finding("history/wrong-response", []int{write.ID}, "{%v} took effect at revision %d, but should have failed with %v", write.Op, revision, want.Failure)
	case write.Outcome != history.OK:
		c.WritesWithoutResponse++
	case !c.sameResponse(write.Response, want.Op):
		return finding("history/wrong-response", []int{write.ID}, "{%v} returned {%v}, but the earlier writes imply {%v}", write.Op, write.Response, want.Op)
	}
	return nil
}

// expire ends the lease of a key whose deletion no write explains.
func (c *checker) expire(seen witness) *Finding {
	kv := seen.event.Kv
	lease := c.Model.Key(kv.GetKey()).GetLease()
	if lease == 0 {
		return finding("history/never-deleted", []int{seen.span.ID}, "the key %q was deleted at revision %d, but it had no lease, and no client deleted it",
			kv.GetKey(), kv.GetModRevision())
	}
	c.Model.Apply(&etcdpb.Command{Revoke: &etcdpb.LeaseRequest{ID: lease}})
	c.ended[lease] = seen.span
	c.Expiries++
	return nil
}

// sameResponse compares responses, apart from their outermost headers.
func (c *checker) sameResponse(got, want *etcdpb.ResponseOp) bool {
	got, want = proto.CloneOf(got), proto.CloneOf(want)
	c.removeHeaders(got)
	c.removeHeaders(want)
	return proto.Equal(got, want)
}

func (c *checker) removeHeaders(response *etcdpb.ResponseOp) {
	switch {
	case response.GetResponseRange() != nil:
		response.ResponseRange.Header = nil
	case response.GetResponsePut() != nil:
		response.ResponsePut.Header = nil
	case response.GetResponseDeleteRange() != nil:
		response.ResponseDeleteRange.Header = nil
	case response.GetResponseTxn() != nil:
		response.ResponseTxn.Header = nil
		for i := 0; i < len(response.ResponseTxn.Responses) && !c.NestedHeaders; i++ {
			c.removeHeaders(response.ResponseTxn.Responses[i])
		}
	}
}

// checkRanges compares each range with the model at the revision of its response.
func (c *checker) checkRanges() {
	for i := range c.Calls {
		call := &c.Calls[i]
		switch {
		case call.Outcome != history.OK:
		case call.revision() > c.Model.Revision():
			c.Unchecked++
		case call.Op.RequestRange != nil:
			request := proto.CloneOf(call.Op.RequestRange)
			if request.Revision <= 0 {
				request.Revision = call.revision()
			}
			c.Ranges++
			if want := c.Model.Query(&etcdpb.Query{Page: request}); !c.sameResponse(call.Response, want.Op) {
				c.report(finding("range/wrong-keys", []int{call.ID}, "{%v} returned {%v}, but the writes up to revision %d imply {%v}",
					call.Op.RequestRange, call.Response.ResponseRange, request.Revision, want.Op.GetResponseRange()))
			}
		}
	}
}

func (c *checker) checkLeases() {
	for _, l := range c.Leases {
		lost, ids := l.Lost, l.Calls
		if span := c.ended[l.ID]; span != nil && (lost.IsZero() || span.Arrived.Before(lost)) {
			lost, ids = span.Arrived, append(slices.Clone(ids), span.ID)
		}
		if lived := lost.Sub(l.Renewed); !lost.IsZero() && lived < l.MinLifetime {
			c.report(finding("lease/ended-early", ids, "the lease %x has a TTL of %d s, but had ended %v after a successful renewal was sent",
				l.ID, l.TTL, lived.Round(time.Millisecond)))
		}
	}
}
