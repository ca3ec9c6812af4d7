package workload

import (
	"context"
	"fmt"
	"strings"

	"google.golang.org/grpc"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/internal/rpc"
	"github.com/holdfastdb/holdfast/checker/etcdcheck"
	"github.com/holdfastdb/holdfast/internal/plural"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// This file has the requests of the workload etcd, and their descriptions.

func etcdOp(request rpc.Request, writes bool) driver.Op {
	return driver.Op{Kind: rpc.Etcd, Custom: request, Writes: writes}
}

func rangeOp(request *etcdpb.RangeRequest) driver.Op {
	return etcdOp(kvRequest{&etcdpb.RequestOp{RequestRange: request}}, false)
}

// kvRequest is a range, a put or a transaction.
type kvRequest struct{ *etcdpb.RequestOp }

type kvResponse struct{ *etcdpb.ResponseOp }

func (r kvRequest) Perform(ctx context.Context, conn grpc.ClientConnInterface) (any, error) {
	out := kvResponse{&etcdpb.ResponseOp{}}
	switch {
	case r.RequestRange != nil:
		out.ResponseRange = &etcdpb.RangeResponse{}
		return out, conn.Invoke(ctx, "/etcdserverpb.KV/Range", r.RequestRange, out.ResponseRange)
	case r.RequestPut != nil:
		out.ResponsePut = &etcdpb.PutResponse{}
		return out, conn.Invoke(ctx, "/etcdserverpb.KV/Put", r.RequestPut, out.ResponsePut)
	}
	out.ResponseTxn = &etcdpb.TxnResponse{}
	return out, conn.Invoke(ctx, "/etcdserverpb.KV/Txn", r.RequestTxn, out.ResponseTxn)
}

func (r kvRequest) String() string {
	switch get, put, remove := r.RequestRange, r.RequestPut, r.RequestDeleteRange; {
	case get != nil && get.Revision > 0:
		return fmt.Sprintf("range %s at revision %d", describeKeys(get.Key, get.RangeEnd), get.Revision)
	case get != nil:
		return "range " + describeKeys(get.Key, get.RangeEnd)
	case put != nil:
		return fmt.Sprintf("put %q := %q", put.Key, put.Value)
	case remove != nil:
		return "delete " + describeKeys(remove.Key, remove.RangeEnd)
	case len(r.RequestTxn.Compare) > 0:
		return "a conditional transaction"
	}
	var steps []string
	for _, op := range r.RequestTxn.Success {
		steps = append(steps, kvRequest{op}.String())
	}
	return "txn (" + strings.Join(steps, ", ") + ")"
}

func describeKeys(key, end []byte) string {
	switch {
	case len(end) == 0:
		return fmt.Sprintf("%q", key)
	case string(key) == "\x00" && string(end) == "\x00":
		return "all keys"
	}
	return fmt.Sprintf("%q to %q", key, end)
}

func (r kvResponse) revision() int64 { return etcdcheck.Header(r.ResponseOp).GetRevision() }

func (r kvResponse) String() string {
	if r.ResponseRange != nil {
		return fmt.Sprintf("%s, revision %d", plural.Of(len(r.ResponseRange.Kvs), "key"), r.revision())
	}
	return fmt.Sprint("revision ", r.revision())
}

// compaction compacts the history.
type compaction struct {
	Revision int64
	Physical bool
}

func (c *compaction) Perform(ctx context.Context, conn grpc.ClientConnInterface) (any, error) {
	return nil, conn.Invoke(ctx, "/etcdserverpb.KV/Compact", &etcdpb.CompactionRequest{Revision: c.Revision, Physical: c.Physical}, &etcdpb.HeaderResponse{})
}

func (c *compaction) String() string { return fmt.Sprint("compact revision ", c.Revision) }

// grant takes a lease with this TTL in seconds, and renewal renews the lease with this ID.
type (
	grant   int64
	renewal int64
)

type leaseResponse struct{ *etcdpb.LeaseResponse }

var bothWays = &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}

func (g grant) Perform(ctx context.Context, conn grpc.ClientConnInterface) (any, error) {
	out := leaseResponse{&etcdpb.LeaseResponse{}}
	return out, conn.Invoke(ctx, "/etcdserverpb.Lease/LeaseGrant", &etcdpb.LeaseGrantRequest{TTL: int64(g)}, out.LeaseResponse)
}

func (r renewal) Perform(ctx context.Context, conn grpc.ClientConnInterface) (any, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	out := leaseResponse{&etcdpb.LeaseResponse{}}
	stream, err := conn.NewStream(ctx, bothWays, "/etcdserverpb.Lease/LeaseKeepAlive")
	if err != nil {
		return nil, err
	}
	_ = stream.SendMsg(&etcdpb.LeaseRequest{ID: int64(r)}) // RecvMsg returns the reason for a failure.
	return out, stream.RecvMsg(out.LeaseResponse)
}

func (g grant) String() string         { return fmt.Sprintf("grant a lease of %d s", int64(g)) }
func (r renewal) String() string       { return fmt.Sprintf("renew the lease %x", int64(r)) }
func (r leaseResponse) String() string { return fmt.Sprintf("lease %x, TTL %d", r.ID, r.TTL) }

// heldResponses bounds what waits for a keeper. Beyond that, the server sees a slow watcher.
const heldResponses = 1024

// watchStream opens a stream with one watch, which outlives the operation.
type watchStream struct {
	request *etcdpb.WatchCreateRequest
	// askProgress asks for a progress notification right after the watch.
	askProgress bool
	// responses is closed when the stream ends.
	responses chan *etcdpb.WatchResponse
	close     context.CancelFunc
}

func (w *watchStream) Perform(ctx context.Context, conn grpc.ClientConnInterface) (any, error) {
	var lasting context.Context
	lasting, w.close = context.WithCancel(context.WithoutCancel(ctx))
	defer context.AfterFunc(ctx, w.close)()
	stream, err := conn.NewStream(lasting, bothWays, "/etcdserverpb.Watch/Watch")
	if err == nil {
		err = stream.SendMsg(&etcdpb.WatchRequest{CreateRequest: w.request})
	}
	if err == nil && w.askProgress {
		err = stream.SendMsg(&etcdpb.WatchRequest{ProgressRequest: &etcdpb.Empty{}})
	}
	if err != nil {
		w.close()
		return nil, err
	}
	w.responses = make(chan *etcdpb.WatchResponse, heldResponses)
	go func() {
		defer close(w.responses)
		for r := new(etcdpb.WatchResponse); stream.RecvMsg(r) == nil; r = new(etcdpb.WatchResponse) {
			select {
			case w.responses <- r:
			case <-stream.Context().Done():
				return
			}
		}
	}()
	return nil, nil
}

// take returns the responses that have arrived, and reports whether more can follow.
func (w *watchStream) take() (responses watchResponses, open bool) {
	for range heldResponses {
		select {
		case r, ok := <-w.responses:
			if !ok {
				return responses, false
			}
			responses = append(responses, r)
		default:
			return responses, true
		}
	}
	return responses, true
}

func (w *watchStream) String() string {
	text := "watch " + describeKeys(w.request.Key, w.request.RangeEnd)
	if w.request.StartRevision != 0 {
		text += fmt.Sprint(" from revision ", w.request.StartRevision)
	}
	return text
}

type watchResponses []*etcdpb.WatchResponse

// String joins the events of ascending revisions, so that a step back stands out.
func (responses watchResponses) String() string {
	var parts []string
	var first, last int64
	endEvents := func() {
		if first != 0 {
			parts = append(parts, fmt.Sprintf("events of the revisions %d to %d", first, last))
		}
		first = 0
	}
	for _, r := range responses {
		for _, e := range r.Events {
			if e.Kv.GetModRevision() < last {
				endEvents()
			}
			last = e.Kv.GetModRevision()
			if first == 0 {
				first = last
			}
		}
		if len(r.Events) == 0 {
			endEvents()
		}
		switch {
		case r.Canceled:
			parts = append(parts, fmt.Sprint("canceled, compacted at ", r.CompactRevision))
		case r.Created:
			parts = append(parts, fmt.Sprint("created at ", r.Header.GetRevision()))
		case len(r.Events) == 0:
			parts = append(parts, fmt.Sprint("progress to ", r.Header.GetRevision()))
		}
	}
	endEvents()
	return strings.Join(parts, "; ")
}
