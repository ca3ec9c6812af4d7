package etcdcheck

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/checker/etcdmodel"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

var origin = time.Unix(1000, 0)

// correct returns a history with the revisions 2 to 6: two puts, a put with a deletion, a put
// without a response that has a lease, and the end of that lease. The last call is a range.
func correct() *History {
	m, all := etcdmodel.New(0), []byte{0}
	h := &History{Start: m.Clone(), Leases: []Lease{{ID: 7, TTL: 2, Renewed: origin, MinLifetime: 2 * time.Second}}}
	m.Apply(&etcdpb.Command{Grant: &etcdpb.LeaseGrantRequest{ID: 7, TTL: 2}})
	put := func(key string, lease int64) *etcdpb.RequestOp {
		return &etcdpb.RequestOp{RequestPut: &etcdpb.PutRequest{Key: []byte(key), Value: fmt.Append(nil, "v", len(h.Calls)), Lease: lease, PrevKv: true}}
	}
	call := func(op *etcdpb.RequestOp, outcome history.Outcome) {
		reply := proto.CloneOf(m.Apply(&etcdpb.Command{Op: op}))
		Header(reply.Op).Revision = reply.Revision
		h.Calls = append(h.Calls, Call{ID: len(h.Calls) + 1, Op: op, Outcome: outcome, Response: reply.Op})
	}
	call(put("a", 0), history.OK)
	call(put("a", 0), history.OK)
	remove := &etcdpb.RequestOp{RequestDeleteRange: &etcdpb.DeleteRangeRequest{Key: []byte("a")}}
	call(&etcdpb.RequestOp{RequestTxn: &etcdpb.TxnRequest{Success: []*etcdpb.RequestOp{put("b", 0), remove}}}, history.OK)
	call(put("c", 7), history.Unknown)
	m.Apply(&etcdpb.Command{Revoke: &etcdpb.LeaseRequest{ID: 7}})
	call(&etcdpb.RequestOp{RequestRange: &etcdpb.RangeRequest{Key: all, RangeEnd: all}}, history.OK)
	w := Watch{Request: &etcdpb.WatchCreateRequest{Key: all, RangeEnd: all}}
	for r := int64(2); r <= m.Revision(); r++ {
		span := Span{ID: int(100 + r), First: r, Last: r, Arrived: origin.Add(3 * time.Second)}
		for _, e := range m.Events(w.Request, r, r) {
			span.Events = append(span.Events, proto.CloneOf(e))
		}
		w.Spans = append(w.Spans, span)
	}
	h.Watches = []Watch{w}
	return h
}

func TestACorrectHistoryPasses(t *testing.T) {
	result := Check(correct())
	require.Empty(t, result.Findings)
	require.EqualValues(t, 6, result.Model.Revision())
	result.Model = nil
	require.Equal(t, &Result{Ranges: 1, Events: 6, Expiries: 1, WritesWithoutResponse: 1}, result)
}

func TestARevisionThatNobodyHasSeenLeavesTheRestUnchecked(t *testing.T) {
	h := correct()
	h.Watches[0].Spans = h.Watches[0].Spans[:2]
	result := Check(h)
	require.Empty(t, result.Findings)
	require.Equal(t, 1, result.Unchecked)
}

func TestEachKindOfViolationHasItsAspect(t *testing.T) {
	at := func(h *History, revision int) *Span { return &h.Watches[0].Spans[revision-2] }
	for _, c := range []struct {
		aspect string
		damage func(*History)
	}{
		{"history/revision-repeated", func(h *History) { Header(h.Calls[1].Response).Revision = 2 }},
		{"history/revisions-differ", func(h *History) { Header(h.Calls[0].Response).Revision = 9 }},
		{"history/applied-twice", func(h *History) { at(h, 5).Events[0].Kv.Value = []byte("v0") }},
		{"history/never-written", func(h *History) { at(h, 5).Events[0].Kv.Value = []byte("other") }},
		{"history/never-deleted", func(h *History) { at(h, 6).Events[0].Kv.Key = []byte("b") }},
		{"history/failed-write-seen", func(h *History) { h.Calls[3].Outcome = history.Failed }},
		{"history/wrong-response", func(h *History) { h.Calls[1].Response.ResponsePut.PrevKv = nil }},
		{"range/wrong-keys", func(h *History) { h.Calls[4].Response.ResponseRange.Kvs[0].Version++ }},
		{"lease/ended-early", func(h *History) { at(h, 6).Arrived = origin.Add(time.Second) }},
		{"lease/ended-early", func(h *History) { h.Leases[0].Lost = origin.Add(time.Second) }},
		{"watch/missed-deletion", func(h *History) { at(h, 4).Events = at(h, 4).Events[:1] }},
		{"watch/missed-event", func(h *History) { at(h, 4).Events = at(h, 4).Events[1:] }},
		{"watch/missed-event", func(h *History) {
			at(h, 5).Events, at(h, 5).Last = at(h, 6).Events, 6
			h.Watches[0].Spans = h.Watches[0].Spans[:4]
		}},
		{"watch/went-back", func(h *History) { at(h, 4).Events = append(at(h, 2).Events, at(h, 4).Events...) }},
		{"watch/early-progress", func(h *History) { at(h, 3).Events = nil }},
		{"watch/before-start", func(h *History) { at(h, 2).First = 3 }},
		{"watch/wrong-event", func(h *History) { at(h, 3).Events[0].Kv.Version = 1 }},
		{"watch/canceled", func(h *History) { h.Watches[0].Compacted = 3 }},
	} {
		h := correct()
		c.damage(h)
		findings := Check(h).Findings
		require.NotEmpty(t, findings, c.aspect)
		require.Equal(t, c.aspect, findings[0].Aspect, findings[0].Message)
	}
}
