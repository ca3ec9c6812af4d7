package inprocess

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/testsuite/model/etcdmodel"
)

// These are the errors of a call that was not executed.
const (
	etcdNoLeader   = "etcdserver: no leader"
	etcdOverloaded = "etcdserver: too many requests"
	etcdNoSpace    = "etcdserver: mvcc: database space exceeded"
)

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
