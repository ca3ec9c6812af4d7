package etcddialog

import (
	"cmp"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/checker/etcdmodel"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// The texts of the errors of a call that was not executed.
const (
	NoLeader   = "etcdserver: no leader"
	Overloaded = "etcdserver: too many requests"
	NoSpace    = "etcdserver: mvcc: database space exceeded"
	denied     = "etcdserver: permission denied"
)

// failures has the error for each failure that the model reports.
var failures = map[etcdpb.Failure]error{
	etcdpb.Failure_SUCCESS:             nil,
	etcdpb.Failure_EMPTY_KEY:           status.Error(codes.InvalidArgument, "etcdserver: key is not provided"),
	etcdpb.Failure_KEY_NOT_FOUND:       status.Error(codes.InvalidArgument, "etcdserver: key not found"),
	etcdpb.Failure_VALUE_PROVIDED:      status.Error(codes.InvalidArgument, "etcdserver: value is provided"),
	etcdpb.Failure_LEASE_PROVIDED:      status.Error(codes.InvalidArgument, "etcdserver: lease is provided"),
	etcdpb.Failure_TOO_MANY_OPS:        status.Error(codes.InvalidArgument, "etcdserver: too many operations in txn request"),
	etcdpb.Failure_DUPLICATE_KEY:       status.Error(codes.InvalidArgument, "etcdserver: duplicate key given in txn request"),
	etcdpb.Failure_INVALID_SORT:        status.Error(codes.InvalidArgument, "etcdserver: invalid sort option"),
	etcdpb.Failure_COMPACTED:           status.Error(codes.OutOfRange, "etcdserver: mvcc: required revision has been compacted"),
	etcdpb.Failure_FUTURE_REVISION:     status.Error(codes.OutOfRange, "etcdserver: mvcc: required revision is a future revision"),
	etcdpb.Failure_LEASE_NOT_FOUND:     status.Error(codes.NotFound, "etcdserver: requested lease not found"),
	etcdpb.Failure_LEASE_EXISTS:        status.Error(codes.FailedPrecondition, "etcdserver: lease already exists"),
	etcdpb.Failure_LEASE_TTL_TOO_LARGE: status.Error(codes.OutOfRange, "etcdserver: too large lease TTL"),
}

// FailureOf returns the failure of the model that has the text of an error, which may be nil.
// executed is false if there is none.
func FailureOf(err error) (f etcdpb.Failure, executed bool) {
	for f, known := range failures {
		if textOf(known) == textOf(err) {
			return f, true
		}
	}
	return etcdpb.Failure_SUCCESS, false
}

func textOf(err error) string { return status.Convert(err).Message() }

// Request is a command or a query of the model.
type Request struct {
	Command *etcdpb.Command
	Query   *etcdpb.Query
}

// Execute executes the request in a model.
func (r Request) Execute(m *etcdmodel.Model) *etcdpb.Reply {
	if r.Command != nil {
		return m.Apply(r.Command)
	}
	return m.Query(r.Query)
}

// Call returns the call of the API that stands for the request, and an empty response.
func (r Request) Call() (m etcdtest.Method, req, resp proto.Message) {
	c := r.Command
	q := r.Query
	op := r.Command.GetOp()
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

// Response returns the response that stands for a reply of the model, without variables.
func (r Request) Response(reply *etcdpb.Reply) proto.Message {
	header := &etcdpb.ResponseHeader{Revision: reply.Revision}
	op := reply.Op
	_, _, resp := r.Call()
	switch resp := resp.(type) {
	case *etcdpb.PutResponse:
		resp.Header = header
		resp.PrevKv = op.GetResponsePut().GetPrevKv()
	case *etcdpb.DeleteRangeResponse:
		resp.Header = header
		resp.Deleted = op.GetResponseDeleteRange().GetDeleted()
		resp.PrevKvs = op.GetResponseDeleteRange().GetPrevKvs()
	case *etcdpb.TxnResponse:
		resp.Header = header
		resp.Succeeded = op.GetResponseTxn().GetSucceeded()
		resp.Responses = op.GetResponseTxn().GetResponses()
	case *etcdpb.RangeResponse:
		page := op.GetResponseRange()
		resp.Header = header
		resp.Kvs = page.GetKvs()
		resp.More = page.GetMore()
		resp.Count = page.GetCount()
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
	return WithoutVariables(resp)
}

// WithoutVariables removes from a response what depends on the node or on the time.
func WithoutVariables(resp proto.Message) proto.Message {
	if h := resp.(interface{ GetHeader() *etcdpb.ResponseHeader }).GetHeader(); h != nil {
		h.ClusterId = 0
		h.MemberId = 0
		h.RaftTerm = 0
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
