package permissions

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/activity/permissions/access"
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

// dialGRPC connects a visitor to its node.
func (v *visitor) dialGRPC() (*grpc.ClientConn, error) {
	if v.hasPassword() {
		v.who.Secret = ""
	}
	if err := v.install(); err != nil {
		return nil, err
	}
	if v.who.Secret != "" && v.random.IntN(10) == 0 {
		v.who, v.machine.Token = access.Principal{}, "" // it has neither a certificate nor a token
	}
	conn, err := v.machine.DialGRPC(v.node)
	if err != nil {
		return nil, err
	}
	v.closeOnLeaving(conn.Close)
	return conn, nil
}

func connectGRPC(v *visitor) ([]action, error) {
	conn, err := v.dialGRPC()
	if err != nil {
		return nil, err
	}
	g := &grpcVisitor{visitor: v, kv: kvpb.NewKVClient(conn), cluster: kvpb.NewClusterClient(conn)}
	return []action{
		v.onKey("KV.Get", access.Read, func(ctx context.Context, key []byte) error {
			return inprocess.ErrorOf(g.kv.Get(ctx, &kvpb.GetRequest{Key: key, Stale: g.random.IntN(2) == 0}))
		}),
		v.onKey("KV.Put", access.Write, func(ctx context.Context, key []byte) error {
			return inprocess.ErrorOf(g.kv.Put(ctx, &kvpb.PutRequest{Key: key, Value: guardedValue}))
		}),
		v.watch("KV.Watch", func(ctx context.Context, c *guardedCall, prefix []byte) {
			stream, err := g.kv.Watch(ctx, &kvpb.WatchRequest{Prefix: prefix})
			followStream(v, c, stream, err, (*kvpb.WatchResponse).GetEvents)
		}),
		g.write, g.scan, g.useSessions, g.operate, g.exportUsers,
	}, nil
}

func connectStore(v *visitor) ([]action, error) {
	conn, err := v.dialGRPC()
	if err != nil {
		return nil, err
	}
	store := storepb.NewStoreClient(conn)
	return []action{
		v.onKey("Store.Get", access.Read, func(ctx context.Context, key []byte) error {
			return inprocess.ErrorOf(store.Get(ctx, &storepb.GetRequest{Key: key}))
		}),
		v.onKey("Store.Put", access.Write, func(ctx context.Context, key []byte) error {
			return inprocess.ErrorOf(store.Put(ctx, &storepb.PutRequest{Key: key, Value: guardedValue}))
		}),
		v.watch("Store.Watch", func(ctx context.Context, c *guardedCall, prefix []byte) {
			stream, err := store.Watch(ctx, &storepb.WatchRequest{Prefix: prefix})
			followStream(v, c, stream, err, (*storepb.WatchResponse).GetEvents)
		}),
	}, nil
}

func connectGo(v *visitor) ([]action, error) {
	v.node = nil
	if v.hasPassword() {
		v.who.Secret = ""
	}
	v.locked(func() { v.connected = new(v.line.Mark()) })
	if err := v.install(); err != nil {
		return nil, err
	}
	c, err := v.machine.DialUnlimited(v.lasts)
	if err != nil {
		return nil, err
	}
	v.closeOnLeaving(c.Close)
	return []action{
		v.onKey("Client.Get", access.Read, func(ctx context.Context, key []byte) error {
			return inprocess.ErrorOf(c.Get(ctx, key, plan.Pick(v.random, client.WithStale(), client.WithFollower())))
		}),
		v.onKey("Client.Put", access.Write, func(ctx context.Context, key []byte) error { return inprocess.ErrorOf(c.Put(ctx, key, guardedValue)) }),
		v.watch("Client.Watch", func(ctx context.Context, call *guardedCall, prefix []byte) {
			for changes, err := range c.Watch(ctx, client.WatchSpec{Prefix: prefix}) {
				if err != nil {
					v.judge(call, admissionOf(err))
					return
				}
				for _, e := range changes.Events {
					v.received(call, e.Key)
				}
			}
		}),
		func(ctx context.Context) { v.transact(ctx, c) },
	}, nil
}

// transact reads a key, waits, and writes another one. The permissions at the time of the commit
// count.
func (v *visitor) transact(ctx context.Context, c *client.Client) {
	read, written := v.key(access.Read), v.key(access.Write)
	wait := true
	_ = v.call("Client.Txn", func(call *guardedCall) error {
		return c.Txn(ctx, func(tx *client.Tx) error {
			_, err := tx.Get([]byte(read))
			if err == nil && wait && v.awaitWithdrawal(mayWrite(written)) {
				v.locked(func() { call.began, call.needs, call.mayNeed = v.line.Mark(), call.needs[1:], call.needs[:1] })
			}
			wait = false
			tx.Put([]byte(written), guardedValue)
			return err
		})
	}, mayRead(read), mayWrite(written))
}

// followStream checks whether a watch was allowed, and the keys of its events, until it ends. err
// is the result of opening the stream.
func followStream[R any, E interface{ GetKey() []byte }](v *visitor, c *guardedCall, stream grpc.ServerStreamingClient[R], err error, events func(*R) []E) {
	for first := true; err == nil; first = false {
		var resp *R
		resp, err = stream.Recv()
		if first && err == nil {
			v.judge(c, admitted)
		}
		for _, e := range events(resp) {
			v.received(c, e.GetKey())
		}
	}
	v.judge(c, admissionOf(err))
}

// operate makes a viewer's call, and an operator's call that changes nothing if it is allowed.
func (g *grpcVisitor) operate(ctx context.Context) {
	_ = g.call("Cluster.Status", func(*guardedCall) error {
		return inprocess.ErrorOf(g.cluster.Status(ctx, &kvpb.StatusRequest{}))
	}, access.Need{Permission: access.View})
	_ = g.call("Cluster.SetReplicas", func(*guardedCall) error {
		return inprocess.ErrorOf(g.cluster.SetReplicas(ctx, &kvpb.SetReplicasRequest{}))
	}, access.Need{Permission: access.Operate})
}

func (g *grpcVisitor) exportUsers(ctx context.Context) {
	_ = g.call("an export of the users", func(c *guardedCall) error {
		resp, err := g.cluster.Access(ctx, &kvpb.AccessRequest{Action: kvpb.AccessAction_ACCESS_EXPORT})
		g.checkExport(c, resp)
		return err
	}, mayRead(""))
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

func (g *grpcVisitor) write(ctx context.Context) {
	key := g.key(access.Write)
	put := &kvpb.Op{Kind: kvpb.OpKind_PUT, Key: []byte(key), Value: guardedValue}
	g.request(ctx, &kvpb.Request{Kind: kvpb.RequestKind_WRITE, Ops: []*kvpb.Op{put}}, mayWrite(key))
}

func (g *grpcVisitor) scan(ctx context.Context) {
	prefix := g.zone(access.Read)
	g.request(ctx, &kvpb.Request{Kind: kvpb.RequestKind_SCAN, Partition: 1, ScanPrefix: []byte(prefix)}, mayRead(prefix))
}

// useSessions tries to use the session of another client, and opens one of its own.
func (g *grpcVisitor) useSessions(ctx context.Context) {
	if other, found := g.foreign("session"); found {
		// A ticket is only valid for its owner, but clients that may use all keys need none.
		opened := other.value.(*kvpb.Response)
		g.request(ctx, &kvpb.Request{Kind: kvpb.RequestKind_KEEP_ALIVE, Partition: 1, Session: opened.Session, Ticket: opened.Ticket}, access.Need{Permission: access.ReadWrite})
	}
	opened := g.request(ctx, &kvpb.Request{Kind: kvpb.RequestKind_OPEN_SESSION, Partition: 1}, access.Need{Permission: access.Sessions})
	if opened.GetCode() == kvpb.Code_OK {
		g.leaveBehind("session", opened)
	}
}

// request sends a request with KV.Do or KV.Stream, and returns its response or nil.
func (g *grpcVisitor) request(ctx context.Context, req *kvpb.Request, needs ...access.Need) *kvpb.Response {
	method, send := "KV.Do", g.kv.Do
	if g.random.IntN(2) == 0 {
		method, send = "KV.Stream", g.sendOnStream
	}
	c := g.begin(fmt.Sprintf("%s of {%v}", method, req), needs...)
	resp, err := send(ctx, req)
	for _, pair := range resp.GetPairs() {
		g.received(c, pair.Key)
	}
	switch {
	case err != nil:
		g.judge(c, admissionOf(err))
	case resp.Denied:
		g.judge(c, denied)
	case resp.Code == kvpb.Code_OK, resp.Code == kvpb.Code_CONDITION_FAILED:
		g.judge(c, admitted)
	}
	return resp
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
		g.stream = nil
		if !opened { // the stream may have ended long before this call
			err = fmt.Errorf("the stream has ended: %s", status.Code(err))
		}
		return nil, err
	}
}
