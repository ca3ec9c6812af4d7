package grpcio

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"google.golang.org/grpc/metadata"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// KVConfig configures the client service.
type KVConfig struct {
	Loop    Loop
	Backend Backend
	// Dial opens connections to other nodes for forwarded calls; nil means TCP.
	Dial dial.Func
	// Secure encrypts these connections; nil means no TLS.
	Secure *dial.Secure
	// Watch serves a call of KV.Watch until stopping is closed. With nil, such calls are rejected.
	Watch func(stopping <-chan struct{}, in *kvpb.WatchRequest, call *WatchCall) error
	// List serves a call of KV.List, and returns its result like that of a RANGE. With nil, such
	// calls are rejected.
	List func(ctx context.Context, in *kvpb.ListRequest) *kvpb.Response
	// Metrics counts requests; nil means no metrics.
	Metrics *Metrics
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
	// MaxBatchBytes is the maximum size of a batch of several responses; 0 means 1 MiB.
	MaxBatchBytes int
	// Conns are the connections that carry the calls; nil means that they are not bounded.
	Conns *Conns
	// Diversion ends watches and delegated calls while the node is cut off; nil never does.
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
	held    *held
	// lists has one element for each call of List that is being executed.
	lists chan struct{}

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
	cfg.MaxHeld = cmp.Or(cfg.MaxHeld, 256<<20)
	k := &KV{cfg: cfg, forward: newForwarder(cfg.Secure.Open(cfg.Dial, 0, dial.DeadAfter)), held: &held{}, stopping: make(chan struct{})}
	k.lists = make(chan struct{}, maxLists)
	if cfg.Conns != nil {
		k.held = &cfg.Conns.held
	}
	k.held.limit = int64(cfg.MaxHeld)
	return k
}

// Stop ends each stream once all its requests in flight have a response. Call it after stopping the
// node.
func (k *KV) Stop() { k.stopOnce.Do(func() { close(k.stopping) }) }

// Close releases the connections to other nodes.
func (k *KV) Close() {
	k.Stop()
	k.forward.close()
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

// Watch implements the KV service.
func (k *KV) Watch(in *kvpb.WatchRequest, stream kvpb.KV_WatchServer) error {
	if rejection := useConn(stream.Context()); rejection != nil {
		return statusOf(rejection)
	}
	if k.cfg.Watch == nil {
		return k.UnimplementedKVServer.Watch(in, stream)
	}
	if call := authenticatedCall(stream.Context()); call != nil {
		authorized := &authorizedWatch{stream, call, in}
		if err := authorized.check(); err != nil {
			return err
		}
		stream = authorized
	}
	ctx, cancel := k.cfg.Diversion.untilCutOff(stream.Context())
	defer cancel()
	return k.cfg.Watch(k.stopping, in, &WatchCall{KV_WatchServer: stream, ctx: ctx, kv: k, conn: connOf(ctx)})
}

// Do implements the KV service. Unlike the other calls it reports every outcome in the response.
func (k *KV) Do(ctx context.Context, req *kvpb.Request) (*kvpb.Response, error) {
	return k.execute(ctx, req), nil
}

// one executes a request with one operation.
func (k *KV) one(ctx context.Context, req *kvpb.Request) (*kvpb.Response, *kvpb.OpResult, error) {
	resp := k.execute(ctx, req)
	if err := statusOf(resp); err != nil {
		return nil, nil, err
	}
	res, err := onlyResult(resp)
	return resp, res, err
}

// execute runs a request on this node or on the node that serves its partition (GRPC-5).
func (k *KV) execute(ctx context.Context, req *kvpb.Request) *kvpb.Response {
	return k.executeWith(ctx, req, k.onLeader)
}

// executor executes a request that has been authorized and admitted.
type executor func(context.Context, *kvpb.Request) *kvpb.Response

// executeWith authorizes a request, runs it, and counts it.
func (k *KV) executeWith(ctx context.Context, req *kvpb.Request, exec executor) *kvpb.Response {
	return k.executeWithin(ctx, req, k.cfg.UnaryTimeout, exec)
}

// executeWithin is executeWith with another timeout.
func (k *KV) executeWithin(ctx context.Context, req *kvpb.Request, timeout time.Duration, exec executor) *kvpb.Response {
	begin := time.Now()
	resp, call := useConn(ctx), authenticatedCall(ctx)
	if resp == nil && call != nil {
		_ = call.Refresh() // the request may come long after its headers; after an error it is rejected
		resp = call.AuthorizeRequest(req)
	}
	if resp == nil {
		resp = k.run(ctx, req, timeout, exec)
	}
	if call != nil && auth.NeedsAmending(req) {
		resp = call.Amend(req, resp)
	}
	resp.Id = req.Id
	if timeout > k.cfg.UnaryTimeout { // the call waits on purpose, which must not count as latency
		k.cfg.Metrics.received(req.Kind)
		k.cfg.Metrics.responded(resp.Code)
		return resp
	}
	k.cfg.Metrics.unary(req.Kind, resp.Code, time.Since(begin))
	return resp
}

// run executes a request within the limits of GRPC-10.
func (k *KV) run(ctx context.Context, req *kvpb.Request, timeout time.Duration, exec executor) *kvpb.Response {
	from := connOf(ctx)
	if k.lacksMemoryFor(req, requestBytes(req)) || isReadOnly(req) && from.waiting() > k.cfg.MaxBuffered {
		return overloaded(req.Id)
	}
	bounded, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	resp := exec(bounded, req)
	content := contentBytes(resp)
	if content < largeBytes {
		return resp
	}
	waiting := from.waiting()
	if isReadOnly(req) && (k.held.full() || waiting > 0 && waiting+content > 2*k.cfg.MaxBuffered) {
		return overloaded(req.Id)
	}
	if k.lacksRoomFor(resp, classOf(req), waiting) {
		return dropped(resp, classOf(req))
	}
	if ctx.Err() == nil { // gRPC never writes the response to a call that its client has abandoned
		from.addUnsent(content)
	}
	return resp
}

// onLeader runs a request on this node, and forwards it if this node does not lead its partition.
func (k *KV) onLeader(ctx context.Context, req *kvpb.Request) *kvpb.Response {
	resp := k.local(ctx, req)
	// Requests for a cluster snapshot or a range are not forwarded, because the client must know
	// which node keeps the state for further pages.
	if redirects(resp) && req.Snapshot == 0 && req.Range == nil && !isForwarded(ctx) {
		resp = k.route(ctx, req, resp)
	}
	return resp
}

// lacksMemoryFor reports whether there is no memory for a request of size bytes. Small writes and
// requests for the routing table are always accepted.
func (k *KV) lacksMemoryFor(req *kvpb.Request, size int) bool {
	if !k.held.full() {
		return false
	}
	k.cfg.Conns.closeSlowReaders(time.Now())
	return size >= largeBytes || isReadOnly(req) && req.Kind != kvpb.RequestKind_TABLE
}

// local runs a request on this node.
func (k *KV) local(ctx context.Context, req *kvpb.Request) *kvpb.Response {
	req.WatchCredit = 0 // a unary call has only one response
	size := requestBytes(req)
	k.held.add(size)
	resp, err := callOnLoop(ctx, k.cfg.Loop, func(reply func(*kvpb.Response)) {
		k.cfg.Backend.Request(req, func(resp *kvpb.Response) {
			k.held.add(-size) // not earlier: the client may have given up long ago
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
