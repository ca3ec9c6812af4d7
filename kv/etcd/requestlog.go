package etcd

import (
	"path"
	"slices"
	"time"

	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/service"
)

// log passes a call that has ended to the request log, unless it may wait on purpose.
func (c *call) log(m *method, err error, took time.Duration) {
	if c.request == nil || m.waits {
		return
	}
	c.cfg.Service.RequestLog().Finished(took, c.bytes, func() service.LoggedRequest {
		r := service.LoggedRequest{
			Requester: c.from.Requester(), Method: path.Base(m.name), Outcome: status.Code(err).String(), Keyspace: string(c.name),
		}
		r.Key, r.End = keysOf(c.request)
		return r
	})
}

// keysOf returns the keys of a request. For a transaction, these are the first range of keys in it,
// or else its first key.
func keysOf(request any) (key, end []byte) {
	switch r := request.(type) {
	case *etcdpb.RangeRequest:
		return r.GetKey(), r.GetRangeEnd()
	case *etcdpb.DeleteRangeRequest:
		return r.GetKey(), r.GetRangeEnd()
	case *etcdpb.PutRequest:
		return r.GetKey(), nil
	case *etcdpb.Compare:
		return r.GetKey(), r.GetRangeEnd()
	case *etcdpb.TxnRequest:
		var parts []any
		for _, compare := range r.GetCompare() {
			parts = append(parts, compare)
		}
		for _, op := range slices.Concat(r.GetSuccess(), r.GetFailure()) {
			parts = append(parts, op.GetRequestRange(), op.GetRequestPut(), op.GetRequestDeleteRange(), op.GetRequestTxn())
		}
		for _, part := range parts {
			first, last := keysOf(part)
			if len(last) > 0 {
				return first, last
			}
			if len(key) == 0 {
				key = first
			}
		}
	}
	return key, nil
}
