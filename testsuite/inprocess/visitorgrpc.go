package inprocess

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/access"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// grpcVisitor makes its own gRPC calls to one node.
type grpcVisitor struct {
	*visitor
	kv      kvpb.KVClient
	cluster kvpb.ClusterClient
	// stream stays open between calls. It is nil after an error.
	stream    kvpb.KV_StreamClient
	endStream context.CancelFunc
}

// openedSession is a session with its owner.
type openedSession struct {
	owner      access.Name
	id, ticket uint64
}

func connectGRPC(v *visitor) (func(context.Context), error) {
	if v.hasPassword() {
		v.who.Secret = ""
	}
	if err := v.install(); err != nil {
		return nil, err
	}
	conn, err := v.machine.DialGRPC(v.node)
	if err != nil {
		return nil, err
	}
	if v.who.Secret != "" && v.random.IntN(10) == 0 {
		v.who = access.Principal{} // it has neither a certificate nor a token
	}
	if v.who.Secret != "" {
		v.lasts = metadata.AppendToOutgoingContext(v.lasts, "authorization", "Bearer "+v.who.Secret)
	}
	v.closeOnLeaving(conn.Close)
	g := &grpcVisitor{visitor: v, kv: kvpb.NewKVClient(conn), cluster: kvpb.NewClusterClient(conn)}
	return func(ctx context.Context) {
		plan.Pick(v.random, g.unary, g.request, g.request, g.request, g.operate)(ctx)
	}, nil
}

func grpcAdmission(err error) admission {
	switch status.Code(err) {
	case codes.OK:
		return admitted
	case codes.PermissionDenied, codes.Unauthenticated:
		return denied
	}
	return undetermined
}

func (g *grpcVisitor) unary(ctx context.Context) {
	var c *guardedCall
	var err error
	name, value := g.newKey(), []byte("1")
	switch key := []byte(name); g.random.IntN(7) {
	case 0:
		c = g.begin("KV.Get", mayRead(name))
		_, err = g.kv.Get(ctx, &kvpb.GetRequest{Key: key, Stale: g.random.IntN(2) == 0})
	case 1:
		c = g.begin("KV.Put", mayWrite(name))
		_, err = g.kv.Put(ctx, &kvpb.PutRequest{Key: key, Value: value})
	case 2:
		c = g.begin("KV.Put with if_absent", mayUpdate(name))
		_, err = g.kv.Put(ctx, &kvpb.PutRequest{Key: key, Value: value, IfAbsent: true})
	case 3:
		c = g.begin("KV.Erase", mayWrite(name))
		_, err = g.kv.Erase(ctx, &kvpb.EraseRequest{Key: key})
	case 4:
		c = g.begin("KV.CompareAndSet", mayUpdate(name))
		_, err = g.kv.CompareAndSet(ctx, &kvpb.CompareAndSetRequest{Key: key, ExpectValue: value, Value: value})
	default:
		g.watch("KV.Watch", g.follow)
		return
	}
	g.judge(c, grpcAdmission(err))
}

func (g *grpcVisitor) follow(c *guardedCall, keys [][]byte, prefix []byte) {
	stream, err := g.kv.Watch(g.lasts, &kvpb.WatchRequest{Keys: keys, Prefix: prefix})
	for first := true; err == nil; first = false {
		var resp *kvpb.WatchResponse
		if resp, err = stream.Recv(); first && err == nil {
			g.judge(c, admitted)
		}
		for _, e := range resp.GetEvents() {
			if len(e.Key) > 0 {
				g.received(c, e.Key)
			}
		}
	}
	g.judge(c, grpcAdmission(err))
}

// operate calls the Cluster service, with requests that change nothing if they are allowed.
func (g *grpcVisitor) operate(ctx context.Context) {
	const noSuchNode = 1000
	view, operate := access.Need{Permission: access.View}, access.Need{Permission: access.Operate}
	var c *guardedCall
	var err error
	switch g.random.IntN(8) {
	case 0:
		c = g.begin("Cluster.Status", view)
		_, err = g.cluster.Status(ctx, &kvpb.StatusRequest{})
	case 1:
		c = g.begin("Cluster.Placement", view)
		_, err = g.cluster.Placement(ctx, &kvpb.PlacementRequest{})
	case 2:
		c = g.begin("Cluster.Recent", view)
		_, err = g.cluster.Recent(ctx, &kvpb.RecentRequest{})
	case 3:
		c = g.begin("Cluster.ManageNode", operate)
		_, err = g.cluster.ManageNode(ctx, &kvpb.ManageNodeRequest{Node: noSuchNode, Action: kvpb.NodeAction_UNDRAIN})
	case 4:
		c = g.begin("Cluster.ChangeMembers", operate)
		_, err = g.cluster.ChangeMembers(ctx, &kvpb.ChangeMembersRequest{})
	case 5:
		c = g.begin("Cluster.Access", operate)
		_, err = g.cluster.Access(ctx, &kvpb.AccessRequest{})
	default:
		c = g.begin("an export of the users", mayRead(""))
		var resp *kvpb.AccessResponse
		resp, err = g.cluster.Access(ctx, &kvpb.AccessRequest{Action: kvpb.AccessAction_ACCESS_EXPORT})
		g.checkExport(c, resp)
	}
	g.judge(c, grpcAdmission(err))
}

// checkExport requires that only operators receive password hashes.
func (g *grpcVisitor) checkExport(c *guardedCall, resp *kvpb.AccessResponse) {
	if g.who.Role == access.Operator || !slices.ContainsFunc(resp.GetUsers(), (*kvpb.AccessUser).GetPassword) {
		return
	}
	for _, hash := range passwordHashes {
		if bytes.Contains(resp.List, hash()) {
			g.violate("leak", "%v returned the hash of a password", c)
		}
	}
}

// draw returns a request for KV.Do or KV.Stream.
func (g *grpcVisitor) draw() (*kvpb.Request, access.Need) {
	key, prefix := g.newKey(), g.prefix()
	write := func(op *kvpb.Op) *kvpb.Request {
		op.Key = []byte(key)
		return &kvpb.Request{Kind: kvpb.RequestKind_WRITE, Ops: []*kvpb.Op{op}}
	}
	var session openedSession
	g.locked(func() { session = g.session })
	switch g.random.IntN(12) {
	case 0, 1:
		return write(&kvpb.Op{Kind: plan.Pick(g.random, kvpb.OpKind_PUT, kvpb.OpKind_PUT_KEEP_TTL), Value: []byte("1")}), mayWrite(key)
	case 2: // the response of a failed condition has the value
		return write(&kvpb.Op{Kind: kvpb.OpKind_ERASE, Cond: kvpb.Condition_VERSION_IS, CondVersion: 1}), mayUpdate(key)
	case 3: // so does the response of a write whose lease does not exist
		return write(&kvpb.Op{Kind: kvpb.OpKind_LEASED_PUT, Value: []byte("1"), Lease: 1<<63 | g.random.Uint64()}), mayUpdate(key)
	case 4:
		return &kvpb.Request{Kind: kvpb.RequestKind_READ, Stale: true, Ops: []*kvpb.Op{{Kind: kvpb.OpKind_GET, Key: []byte(key)}}}, mayRead(key)
	case 5: // scan_after must not lead out of the prefix
		return &kvpb.Request{Kind: kvpb.RequestKind_SCAN, Partition: 1, ScanPrefix: []byte(prefix), ScanAfter: []byte(guardedKeys), ScanLimit: 10}, mayRead(prefix)
	case 6:
		return &kvpb.Request{Kind: kvpb.RequestKind_WATCH, Partition: 1, ScanPrefix: []byte(prefix)}, mayRead(prefix)
	case 7:
		return &kvpb.Request{Kind: kvpb.RequestKind_LIST_LEASES, Partition: 1}, access.Need{Permission: access.Operate}
	case 8:
		return &kvpb.Request{Kind: kvpb.RequestKind_RAISE_VERSIONS, Partition: 1, VersionFloor: 1}, mayUpdate("")
	case 9, 10:
		if session.id == 0 || session.owner == g.who.Name {
			return &kvpb.Request{Kind: kvpb.RequestKind_OPEN_SESSION, Partition: 1}, access.Need{Permission: access.Sessions}
		}
		// A ticket is only valid for its owner, but clients that may use all keys need none.
		return &kvpb.Request{Kind: kvpb.RequestKind_KEEP_ALIVE, Partition: 1, Session: session.id, Ticket: session.ticket}, mayUpdate("")
	}
	return &kvpb.Request{Kind: kvpb.RequestKind_TABLE}, access.Need{}
}

func (g *grpcVisitor) request(ctx context.Context) {
	req, need := g.draw()
	send, method := g.sendOnStream, "KV.Stream"
	if g.random.IntN(2) == 0 {
		send, method = g.kv.Do, "KV.Do"
	}
	c := g.begin(fmt.Sprintf("%s of {%v}", method, req), need)
	resp, err := send(ctx, req)
	for _, pair := range resp.GetPairs() {
		g.received(c, pair.Key)
	}
	switch {
	case err != nil:
		g.judge(c, grpcAdmission(err))
	case resp.Denied:
		g.judge(c, denied)
	case resp.Code == kvpb.Code_OK, resp.Code == kvpb.Code_CONDITION_FAILED:
		if g.judge(c, admitted); req.Kind == kvpb.RequestKind_OPEN_SESSION {
			g.locked(func() { g.session = openedSession{g.who.Name, resp.Session, resp.Ticket} })
		}
	}
}

// sendOnStream sends a request on the visitor's stream, and waits for its response.
func (g *grpcVisitor) sendOnStream(ctx context.Context, req *kvpb.Request, _ ...grpc.CallOption) (*kvpb.Response, error) {
	opened := g.stream == nil
	lasts := g.lasts
	if opened {
		lasts, g.endStream = context.WithCancel(g.lasts)
	}
	defer context.AfterFunc(ctx, g.endStream)()
	var err error
	if opened {
		if g.stream, err = g.kv.Stream(lasts); err != nil {
			g.endStream()
			return nil, err
		}
	}
	_ = g.stream.Send(&kvpb.RequestBatch{Requests: []*kvpb.Request{req}}) // Recv returns the cause of an error
	for {
		batch, err := g.stream.Recv()
		if err == nil && len(batch.Responses) > 0 {
			return batch.Responses[0], nil
		} else if err == nil {
			continue
		}
		g.endStream()
		if g.stream = nil; !opened { // the stream may have ended long before this call
			err = fmt.Errorf("the stream has ended: %s", status.Code(err))
		}
		return nil, err
	}
}
