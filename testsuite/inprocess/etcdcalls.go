package inprocess

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/testsuite/model/etcdmodel"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// etcdNoLeader is the error of a call that was not applied.
const etcdNoLeader = "etcdserver: no leader"

// etcdFailures maps the text of an error to the failure that the model reports.
var etcdFailures = map[string]etcdpb.Failure{
	"":                                etcdpb.Failure_SUCCESS,
	"etcdserver: key is not provided": etcdpb.Failure_EMPTY_KEY,
	"etcdserver: key not found":       etcdpb.Failure_KEY_NOT_FOUND,
	"etcdserver: value is provided":   etcdpb.Failure_VALUE_PROVIDED,
	"etcdserver: lease is provided":   etcdpb.Failure_LEASE_PROVIDED,
	"etcdserver: too many operations in txn request":           etcdpb.Failure_TOO_MANY_OPS,
	"etcdserver: duplicate key given in txn request":           etcdpb.Failure_DUPLICATE_KEY,
	"etcdserver: invalid sort option":                          etcdpb.Failure_INVALID_SORT,
	"etcdserver: mvcc: required revision has been compacted":   etcdpb.Failure_COMPACTED,
	"etcdserver: mvcc: required revision is a future revision": etcdpb.Failure_FUTURE_REVISION,
	"etcdserver: requested lease not found":                    etcdpb.Failure_LEASE_NOT_FOUND,
	"etcdserver: lease already exists":                         etcdpb.Failure_LEASE_EXISTS,
	"etcdserver: too large lease TTL":                          etcdpb.Failure_LEASE_TTL_TOO_LARGE,
}

// etcdRequest is a command or a query of the model.
type etcdRequest struct {
	command *etcdpb.Command
	query   *etcdpb.Query
}

func (r etcdRequest) execute(m *etcdmodel.Model) *etcdpb.Reply {
	if r.command != nil {
		return m.Apply(r.command)
	}
	return m.Query(r.query)
}

// call returns the call of the API that stands for the request, and an empty response.
func (r etcdRequest) call() (m etcdtest.Method, req, resp proto.Message) {
	c, q, op := r.command, r.query, r.command.GetOp()
	switch {
	case op.GetRequestPut() != nil:
		return etcdtest.Put, op.RequestPut, &etcdpb.PutResponse{}
	case op.GetRequestDeleteRange() != nil:
		return etcdtest.DeleteRange, op.RequestDeleteRange, &etcdpb.DeleteRangeResponse{}
	case op != nil || q.GetTxn() != nil:
		return etcdtest.Txn, cmp.Or(op.GetRequestTxn(), q.GetTxn()), &etcdpb.TxnResponse{}
	case c.GetCompact() != nil:
		return etcdtest.Compact, c.Compact, &etcdpb.HeaderResponse{}
	case c.GetGrant() != nil:
		return etcdtest.Grant, c.Grant, &etcdpb.LeaseResponse{}
	case c.GetRevoke() != nil:
		return etcdtest.Revoke, c.Revoke, &etcdpb.HeaderResponse{}
	case c != nil:
		return etcdtest.KeepAlive, &etcdpb.LeaseRequest{ID: int64(c.Renew[0])}, &etcdpb.LeaseResponse{}
	case q.Lease != nil:
		return etcdtest.TimeToLive, q.Lease, &etcdpb.LeaseResponse{}
	case q.Leases:
		return etcdtest.Leases, &etcdpb.Empty{}, &etcdpb.LeaseLeasesResponse{}
	}
	return etcdtest.Range, q.Page, &etcdpb.RangeResponse{}
}

// response returns the response that stands for a reply of the model, without variables.
func (r etcdRequest) response(reply *etcdpb.Reply) proto.Message {
	header, op := &etcdpb.ResponseHeader{Revision: reply.Revision}, reply.Op
	_, _, resp := r.call()
	switch resp := resp.(type) {
	case *etcdpb.PutResponse:
		resp.Header, resp.PrevKv = header, op.GetResponsePut().GetPrevKv()
	case *etcdpb.DeleteRangeResponse:
		resp.Header, resp.Deleted, resp.PrevKvs = header, op.GetResponseDeleteRange().GetDeleted(), op.GetResponseDeleteRange().GetPrevKvs()
	case *etcdpb.TxnResponse:
		resp.Header, resp.Succeeded, resp.Responses = header, op.GetResponseTxn().GetSucceeded(), op.GetResponseTxn().GetResponses()
	case *etcdpb.RangeResponse:
		page := op.GetResponseRange()
		resp.Header, resp.Kvs, resp.More, resp.Count = header, page.GetKvs(), page.GetMore(), page.GetCount()
	case *etcdpb.HeaderResponse:
		resp.Header = header
	case *etcdpb.LeaseResponse:
		for _, l := range reply.Leases {
			proto.Merge(resp, l)
		}
		resp.Header = header
	case *etcdpb.LeaseLeasesResponse:
		resp.Header = header
		for _, l := range reply.Leases {
			resp.Leases = append(resp.Leases, &etcdpb.LeaseStatus{ID: l.ID})
		}
	}
	return withoutVariables(resp)
}

// withoutVariables removes from a response what depends on the node or on the time.
func withoutVariables(resp proto.Message) proto.Message {
	if h := resp.(interface{ GetHeader() *etcdpb.ResponseHeader }).GetHeader(); h != nil {
		h.ClusterId, h.MemberId, h.RaftTerm = 0, 0, 0
	}
	switch resp := resp.(type) {
	case *etcdpb.LeaseResponse:
		if resp.GrantedTTL != 0 {
			resp.TTL = 0
		}
	case *etcdpb.LeaseLeasesResponse:
		slices.SortFunc(resp.Leases, func(a, b *etcdpb.LeaseStatus) int { return cmp.Compare(a.ID, b.ID) })
	}
	return resp
}

// etcdWatch follows a keyspace through any node, as etcd's Go client does.
type etcdWatch struct {
	json   bool
	random *rand.Rand

	mu sync.Mutex
	// req starts at the first revision that the watch has not received.
	req   *etcdpb.WatchCreateRequest
	spans []etcdSpan
}

// etcdSpan has the events of a response, which claims that they are all from first to last.
type etcdSpan struct {
	first, last int64
	events      []*etcdpb.Event
}

func (w *etcdWatch) follow(ctx context.Context, clients []etcdtest.Client) {
	for sleep.For(ctx, 50*time.Millisecond) {
		c := plan.Pick(w.random, clients...)
		c.JSON = w.json
		// A node that has lost its power never ends the stream.
		call, cancel := context.WithTimeout(ctx, plan.Between(w.random, 0, 3*time.Second))
		next, err := c.Open(call, etcdtest.Watch, &etcdpb.WatchRequest{CreateRequest: proto.CloneOf(w.req)})
		for resp := (&etcdpb.WatchResponse{}); err == nil && !resp.Canceled; w.add(resp) {
			resp = &etcdpb.WatchResponse{}
			err = next(resp)
		}
		cancel()
	}
}

func (w *etcdWatch) add(resp *etcdpb.WatchResponse) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(resp.Events) > 0 {
		w.spans = append(w.spans, etcdSpan{w.req.StartRevision, resp.Header.Revision, resp.Events})
		w.req.StartRevision = resp.Header.Revision + 1
	}
	w.req.StartRevision = max(w.req.StartRevision, resp.CompactRevision)
}

func (w *etcdWatch) reached(revision int64) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.req.StartRevision > revision
}

// matches reports whether the watch has received the events of a model, up to its revision.
func (w *etcdWatch) matches(m *etcdmodel.Model) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return !slices.ContainsFunc(w.spans, func(s etcdSpan) bool {
		known := slices.DeleteFunc(slices.Clone(s.events), func(e *etcdpb.Event) bool { return e.Kv.ModRevision > m.Revision() })
		return !slices.EqualFunc(known, m.Events(w.req, s.first, min(s.last, m.Revision())), func(a, b *etcdpb.Event) bool { return proto.Equal(a, b) })
	})
}
