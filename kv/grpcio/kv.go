package grpcio

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/flow"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/service"
)

// KVConfig configures the client service.
type KVConfig struct {
	Loop    Loop
	Backend Backend
	// Dial opens connections to other nodes for forwarded calls; nil means TCP.
	Dial dial.Func
	// Secure encrypts these connections; nil means no TLS.
	Secure *dial.Secure
	// Service executes the calls that need the node's own client. With nil, KV.Watch and KV.List are
	// rejected.
	Service *service.Service
	// Metrics counts requests; nil means no metrics.
	Metrics *service.Metrics
	// UnaryTimeout bounds unary calls without a shorter deadline; 0 means 10 s.
	UnaryTimeout time.Duration
	// RouteTimeout bounds the time for which a unary call waits until its partition has a reachable
	// leader; 0 means 5 s.
	RouteTimeout time.Duration
	// MaxOutstanding bounds the requests in flight on one Stream; 0 means 16384.
	MaxOutstanding int
	// MaxBuffered bounds the bytes held for one Stream (see GRPC-10) and the unary responses not
	// yet written to one connection. At the limit no more requests are read from the client. 0
	// means 16 MiB.
	MaxBuffered int
	// MaxBatchBytes is the maximum size of a batch of several responses; 0 means 64 KiB.
	MaxBatchBytes int
	// MaxWatchResponse is the size at which a response of Watch takes no further events; 0 means
	// 1 MiB.
	MaxWatchResponse int
	// Conns are the connections that carry the calls; nil means that they are not bounded.
	Conns *Conns
	// Diversion learns of the clients that keep calling a node that is cut off; it may be nil.
	Diversion *Diversion
	// MaxHeld bounds the bytes held for all clients together. Above it large requests are rejected.
	// 0 means 256 MiB.
	MaxHeld int
}

// KV is the client service.
type KV struct {
	kvpb.UnimplementedKVServer
	cfg     KVConfig
	forward *forwarder
	// held is the Budget of admission. It counts requests in flight, responses that wait to be sent,
	// and responses that gRPC has accepted but not written yet (GRPC-10).
	held      *service.Budget
	admission service.Admission

	olderBackups olderBackups

	// stopping is closed by Stop.
	stopping chan struct{}
	stopOnce sync.Once
}

var _ kvpb.KVServer = (*KV)(nil)

// NewKV returns the service; Close releases it.
func NewKV(cfg KVConfig) *KV {
	cfg.UnaryTimeout = cmp.Or(cfg.UnaryTimeout, 10*time.Second)
	cfg.RouteTimeout = cmp.Or(cfg.RouteTimeout, 5*time.Second)
	cfg.MaxOutstanding = cmp.Or(cfg.MaxOutstanding, 16384)
	cfg.MaxBuffered = cmp.Or(cfg.MaxBuffered, 16<<20)
	cfg.MaxBatchBytes = cmp.Or(cfg.MaxBatchBytes, maxBatchBytes)
	cfg.MaxWatchResponse = cmp.Or(cfg.MaxWatchResponse, maxWatchResponse)
	cfg.MaxHeld = cmp.Or(cfg.MaxHeld, service.DefaultMemory)
	k := &KV{cfg: cfg, forward: newForwarder(cfg.Secure.Open(cfg.Dial, 0, dial.DeadAfter)), held: &service.Budget{}, stopping: make(chan struct{})}
	if cfg.Conns != nil {
		k.held = &cfg.Conns.held
		k.held.Reclaim = func() { cfg.Conns.closeSlowReaders(time.Now()) }
	}
	k.held.Limit = int64(cfg.MaxHeld)
	k.admission = service.Admission{Budget: k.held, MaxUnsent: cfg.MaxBuffered, Timeout: cfg.UnaryTimeout, Metrics: cfg.Metrics}
	k.olderBackups.execute = k.local
	return k
}

// Stop ends each stream once all its requests in flight have a response. Call it after stopping the
// node.
func (k *KV) Stop() { k.stopOnce.Do(func() { close(k.stopping) }) }

// Close releases the connections to other nodes.
func (k *KV) Close() {
	k.Stop()
	k.forward.conns.Close()
}

// Put implements the KV service.
func (k *KV) Put(ctx context.Context, in *kvpb.PutRequest) (*kvpb.PutResponse, error) {
	resp, res, err := k.one(ctx, putRequest(in))
	if err != nil {
		return nil, err
	}
	return putResponse(resp, res), nil
}

// Get implements the KV service.
func (k *KV) Get(ctx context.Context, in *kvpb.GetRequest) (*kvpb.GetResponse, error) {
	resp, res, err := k.one(ctx, getRequest(in))
	if err != nil {
		return nil, err
	}
	return &kvpb.GetResponse{Found: res.Found, Value: res.Value, Version: res.Version, LagMs: resp.LagMs}, nil
}

// Erase implements the KV service.
func (k *KV) Erase(ctx context.Context, in *kvpb.EraseRequest) (*kvpb.EraseResponse, error) {
	_, res, err := k.one(ctx, eraseRequest(in))
	if err != nil {
		return nil, err
	}
	return &kvpb.EraseResponse{Found: res.Found}, nil
}

// CompareAndSet implements the KV service.
func (k *KV) CompareAndSet(ctx context.Context, in *kvpb.CompareAndSetRequest) (*kvpb.CompareAndSetResponse, error) {
	req, err := casRequest(in)
	if err != nil {
		return nil, err
	}
	resp, res, err := k.one(ctx, req)
	if err != nil {
		return nil, err
	}
	return casResponse(resp, res), nil
}

// Do implements the KV service. Unlike the other calls it reports every outcome in the response,
// except for GRPC-17 and ACCESS-10.
func (k *KV) Do(ctx context.Context, req *kvpb.Request) (*kvpb.Response, error) {
	if k.olderBackups.refuses(req) {
		return nil, errOlderBackup
	}
	resp := k.execute(ctx, req)
	if resp.Denied && auth.ScansKeyspaces(req) {
		// After any other failure of a page, released programs take the backup again.
		return nil, status.Error(codes.PermissionDenied, resp.Message)
	}
	if req.Snapshot != 0 {
		k.olderBackups.review(ctx, req, resp)
	}
	return resp, nil
}

// one executes a request with one operation.
func (k *KV) one(ctx context.Context, req *kvpb.Request) (*kvpb.Response, *kvpb.OpResult, error) {
	k.awaitCurrency(ctx, req)
	resp := k.execute(ctx, req)
	if err := statusOf(resp); err != nil {
		return nil, nil, err
	}
	res, err := onlyResult(resp)
	return resp, res, err
}

// execute authorizes and admits a request, and runs it on this node or on the node that serves its
// partition (GRPC-5).
func (k *KV) execute(ctx context.Context, req *kvpb.Request) *kvpb.Response {
	resp, call := useConn(ctx), authenticatedCall(ctx)
	if resp == nil && call != nil {
		_ = call.Refresh() // the request may come long after its headers; after an error it is rejected
		resp = call.AuthorizeRequest(req)
	}
	if resp != nil {
		k.cfg.Metrics.Count(req.Kind, resp.Code)
		resp.Id = req.Id
		return resp
	}
	size := requestBytes(req)
	err := k.admission.Run(ctx, callConnOf(ctx), service.Request{Kind: req.Kind, Bytes: size}, func(ctx context.Context) service.Result {
		began := time.Now()
		resp = k.onLeader(ctx, req)
		k.logRequest(ctx, req, size, resp, time.Since(began))
		if call != nil && auth.NeedsAmending(req) {
			call.HasNoPort = func(name string) bool { return k.hasNoPort(ctx, name) }
			resp = call.Amend(req, resp)
		}
		return service.Result{Code: resp.Code, Bytes: contentBytes(resp)}
	})
	if err == service.ErrCongested && k.cfg.Service != nil {
		k.cfg.Service.NoteCongested()
	}
	if err != nil {
		return failed(req.Id, err)
	}
	resp.Id = req.Id
	return resp
}

// onLeader runs a request on this node, and forwards it if this node does not lead its partition.
func (k *KV) onLeader(ctx context.Context, req *kvpb.Request) *kvpb.Response {
	resp := k.local(ctx, req)
	// Requests for a cluster snapshot or a range are not forwarded, because the client must know
	// which node keeps the state for further pages.
	if redirects(resp) && req.Snapshot == 0 && req.Range == nil && !isForwarded(ctx) {
		if !mayForward(ctx) {
			return failed(req.Id, service.Denial(auth.ErrUnconfirmed))
		}
		resp = k.route(ctx, req, resp)
	}
	return resp
}

// ReadLocally runs a read of one of the node's front ends on this node. It has no limits of its
// own, and the response shares no memory with the node.
func (k *KV) ReadLocally(ctx context.Context, req *kvpb.Request) *kvpb.Response {
	return k.local(ctx, req)
}

// local runs a request on this node.
func (k *KV) local(ctx context.Context, req *kvpb.Request) *kvpb.Response {
	req.WatchCredit = 0 // a unary call has only one response
	if deadline, ok := ctx.Deadline(); ok {
		remaining := flow.TimeoutMs(time.Until(deadline))
		req.TimeoutMs = min(cmp.Or(req.TimeoutMs, remaining), remaining)
	}
	size := requestBytes(req)
	k.held.Add(int64(size))
	resp, err := callOnLoop(ctx, k.cfg.Loop, func(reply func(*kvpb.Response)) {
		k.cfg.Backend.Request(req, func(resp *kvpb.Response) {
			k.held.Add(int64(-size)) // not earlier: the client may have given up long ago
			reply(resp)
		})
	})
	switch {
	case err == nil:
		return resp
	case errors.Is(err, errStopping):
		return &kvpb.Response{Id: req.Id, Code: kvpb.Code_UNAVAILABLE, Message: "the node is stopping"}
	}
	return lostResponse(req, "no answer in time")
}

// forwardedKey is the metadata key of calls that another node forwarded.
const forwardedKey = "holdfast-forwarded"

func isForwarded(ctx context.Context) bool {
	return len(metadata.ValueFromIncomingContext(ctx, forwardedKey)) > 0
}
