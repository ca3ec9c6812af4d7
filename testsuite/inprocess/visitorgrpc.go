package inprocess

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/access"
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
	conn, err := v.machine.DialGRPC(v.node)
	if err != nil {
		return nil, err
	}
	if v.who.Secret != "" && v.tour == nil && v.random.IntN(10) == 0 {
		v.who = access.Principal{} // it has neither a certificate nor a token
	}
	if v.who.Secret != "" {
		v.lasts = metadata.AppendToOutgoingContext(v.lasts, "authorization", "Bearer "+v.who.Secret)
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
	actions := slices.Concat(g.unaryCalls(), actionsOf(rangeForms, g.list), v.watchActions("KV.Watch", g.follow), g.operatorCalls())
	for _, s := range []sender{{"KV.Do", g.kv.Do}, {"KV.Stream", g.sendOnStream}} {
		actions = append(actions, g.requests(s)...)
	}
	return actions, nil
}

// keyCall is a call on one key.
type keyCall struct {
	what string
	need access.Permission
	do   func(ctx context.Context, key []byte) error
}

func (v *visitor) callOnKey(ctx context.Context, k keyCall) {
	key := v.key(k.need)
	_ = v.call(k.what, func(*guardedCall) error { return k.do(ctx, []byte(key)) }, access.Need{Permission: k.need, Key: key})
}

// errorOf drops the response of a call.
func errorOf[R any](_ R, err error) error { return err }

// guardedValue is the value of all keys that visitors write.
var guardedValue = []byte("1")

func (g *grpcVisitor) unaryCalls() []action {
	return actionsOf([]keyCall{
		{"KV.Get", access.Read, func(ctx context.Context, key []byte) error {
			return errorOf(g.kv.Get(ctx, &kvpb.GetRequest{Key: key, Stale: g.random.IntN(2) == 0}))
		}},
		{"KV.Put", access.Write, func(ctx context.Context, key []byte) error {
			return errorOf(g.kv.Put(ctx, &kvpb.PutRequest{Key: key, Value: guardedValue}))
		}},
		{"KV.Put with if_absent", access.ReadWrite, func(ctx context.Context, key []byte) error {
			return errorOf(g.kv.Put(ctx, &kvpb.PutRequest{Key: key, Value: guardedValue, IfAbsent: true}))
		}},
		{"KV.Erase", access.Write, func(ctx context.Context, key []byte) error {
			return errorOf(g.kv.Erase(ctx, &kvpb.EraseRequest{Key: key}))
		}},
		{"KV.CompareAndSet", access.ReadWrite, func(ctx context.Context, key []byte) error {
			return errorOf(g.kv.CompareAndSet(ctx, &kvpb.CompareAndSetRequest{Key: key, ExpectValue: guardedValue, Value: guardedValue}))
		}},
	}, g.callOnKey)
}

func (g *grpcVisitor) list(ctx context.Context, form rangeForm) {
	r := g.keyRange(form, access.Read)
	req := &kvpb.ListRequest{Prefix: []byte(r.prefix), From: []byte(r.start), To: []byte(r.end), Limit: 3, CountOnly: g.random.IntN(4) == 0}
	_ = g.call(fmt.Sprintf("KV.List of {%v}", req), func(c *guardedCall) error {
		resp, err := g.kv.List(ctx, req)
		for _, pair := range resp.GetPairs() {
			g.received(c, pair.Key)
		}
		return err
	}, mayRead(r.within))
}

func (g *grpcVisitor) follow(ctx context.Context, c *guardedCall, spec watchSpec) {
	stream, err := g.kv.Watch(ctx, &kvpb.WatchRequest{Keys: spec.keys, Prefix: spec.prefix, State: spec.state})
	followStream(g.visitor, c, stream, err, (*kvpb.WatchResponse).GetEvents)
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

// operatorCalls call the Cluster service, with requests that change nothing if they are allowed.
func (g *grpcVisitor) operatorCalls() []action {
	const noSuchNode = 1000
	type operatorCall struct {
		what string
		need access.Permission
		do   func(context.Context) error
	}
	return append(actionsOf([]operatorCall{
		{"Cluster.Status", access.View, func(ctx context.Context) error { return errorOf(g.cluster.Status(ctx, &kvpb.StatusRequest{})) }},
		{"Cluster.Placement", access.View, func(ctx context.Context) error { return errorOf(g.cluster.Placement(ctx, &kvpb.PlacementRequest{})) }},
		{"Cluster.Recent", access.View, func(ctx context.Context) error { return errorOf(g.cluster.Recent(ctx, &kvpb.RecentRequest{})) }},
		{"Cluster.SetReplicas", access.Operate, func(ctx context.Context) error {
			return errorOf(g.cluster.SetReplicas(ctx, &kvpb.SetReplicasRequest{})) // 0 replicas change nothing
		}},
		{"Cluster.ManageNode", access.Operate, func(ctx context.Context) error {
			return errorOf(g.cluster.ManageNode(ctx, &kvpb.ManageNodeRequest{Node: noSuchNode, Action: kvpb.NodeAction_UNDRAIN}))
		}},
		{"Cluster.ChangeMembers", access.Operate, func(ctx context.Context) error {
			return errorOf(g.cluster.ChangeMembers(ctx, &kvpb.ChangeMembersRequest{}))
		}},
		{"Cluster.Digest", access.Operate, func(ctx context.Context) error { return errorOf(g.cluster.Digest(ctx, &kvpb.DigestRequest{})) }},
		{"Cluster.Access", access.Operate, func(ctx context.Context) error { return errorOf(g.cluster.Access(ctx, &kvpb.AccessRequest{})) }},
	}, func(ctx context.Context, o operatorCall) {
		_ = g.call(o.what, func(*guardedCall) error { return o.do(ctx) }, access.Need{Permission: o.need})
	}), action{do: g.exportUsers})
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

// sender is KV.Do or KV.Stream.
type sender struct {
	method string
	send   func(context.Context, *kvpb.Request, ...grpc.CallOption) (*kvpb.Response, error)
}

// wireOp is an operation without its key.
type wireOp struct {
	op   *kvpb.Op
	need access.Permission
}

// noSuchLease is the ID of a lease that nobody has created.
const noSuchLease = 1<<63 | 1

// wireOps lists operations. The response has the value if a condition fails or a lease is gone.
var wireOps = []wireOp{
	{&kvpb.Op{Kind: kvpb.OpKind_PUT, Value: guardedValue}, access.Write},
	{&kvpb.Op{Kind: kvpb.OpKind_PUT_KEEP_TTL, Value: guardedValue}, access.Write},
	{&kvpb.Op{Kind: kvpb.OpKind_ERASE, Cond: kvpb.Condition_VERSION_IS, CondVersion: 1}, access.ReadWrite},
	{&kvpb.Op{Kind: kvpb.OpKind_LEASED_PUT, Value: guardedValue, Lease: noSuchLease}, access.ReadWrite},
	{&kvpb.Op{Kind: kvpb.OpKind_KEEP_LEASE, Lease: noSuchLease}, access.ReadWrite},
	{&kvpb.Op{Kind: kvpb.OpKind_END_LEASE, Lease: noSuchLease}, access.ReadWrite},
	{&kvpb.Op{Kind: kvpb.OpKind_INCREMENT_KEEP_TTL, Delta: 1}, access.ReadWrite},
	{&kvpb.Op{Kind: kvpb.OpKind_GET}, access.Read},
}

// requests returns the actions that send one request.
func (g *grpcVisitor) requests(s sender) []action {
	send := func(ctx context.Context, req *kvpb.Request, needs ...access.Need) { g.request(ctx, s, req, needs...) }
	actions := actionsOf(wireOps, func(ctx context.Context, w wireOp) {
		op, key := proto.CloneOf(w.op), g.key(w.need)
		op.Key = []byte(key)
		send(ctx, &kvpb.Request{Kind: kvpb.RequestKind_WRITE, Ops: []*kvpb.Op{op}}, access.Need{Permission: w.need, Key: key})
	})
	actions = append(actions, actionsOf(prefixForms, func(ctx context.Context, form prefixForm) {
		prefix := form(g.zone("", access.Read))
		// scan_after must not lead out of the prefix.
		send(ctx, &kvpb.Request{Kind: kvpb.RequestKind_SCAN, Partition: 1, ScanPrefix: []byte(prefix), ScanAfter: []byte(guardedKeys), ScanLimit: 3}, mayRead(prefix))
		send(ctx, &kvpb.Request{Kind: kvpb.RequestKind_WATCH, Partition: 1, ScanPrefix: []byte(prefix)}, mayRead(prefix))
	})...)
	return append(actions, action{do: func(ctx context.Context) {
		key := g.key(access.Read)
		send(ctx, &kvpb.Request{Kind: kvpb.RequestKind_READ, Stale: true, Ops: []*kvpb.Op{{Kind: kvpb.OpKind_GET, Key: []byte(key)}}}, mayRead(key))
	}}, action{do: func(ctx context.Context) {
		key, queue := g.key(access.Read), lockKeys(g.lockName(access.Read))
		send(ctx, &kvpb.Request{
			Kind: kvpb.RequestKind_READ, Ops: []*kvpb.Op{{Kind: kvpb.OpKind_GET, Key: []byte(key)}}, ScanPrefix: []byte(queue), LockQuery: &kvpb.LockQuery{Limit: 1},
		}, mayRead(key), mayRead(queue))
	}}, action{do: func(ctx context.Context) {
		send(ctx, &kvpb.Request{Kind: kvpb.RequestKind_TABLE}, access.Need{})
		send(ctx, &kvpb.Request{Kind: kvpb.RequestKind_LIST_LEASES, Partition: 1}, access.Need{Permission: access.Operate})
		send(ctx, &kvpb.Request{Kind: kvpb.RequestKind_RAISE_VERSIONS, Partition: 1, VersionFloor: 1}, mayUpdate(""))
	}}, action{shares: true, do: func(ctx context.Context) { g.useSessions(ctx, s) }})
}

// useSessions tries to use the session of another client, and opens one of its own.
func (g *grpcVisitor) useSessions(ctx context.Context, s sender) {
	if other, found := g.foreign("session"); found {
		// A ticket is only valid for its owner, but clients that may use all keys need none.
		opened := other.value.(*kvpb.Response)
		g.request(ctx, s, &kvpb.Request{Kind: kvpb.RequestKind_KEEP_ALIVE, Partition: 1, Session: opened.Session, Ticket: opened.Ticket}, mayUpdate(""))
	}
	opened := g.request(ctx, s, &kvpb.Request{Kind: kvpb.RequestKind_OPEN_SESSION, Partition: 1}, access.Need{Permission: access.Sessions})
	if opened.GetCode() == kvpb.Code_OK {
		g.leaveBehind("session", opened)
	}
}

// request sends a request, and returns its response or nil.
func (g *grpcVisitor) request(ctx context.Context, s sender, req *kvpb.Request, needs ...access.Need) *kvpb.Response {
	c := g.begin(fmt.Sprintf("%s of {%v}", s.method, req), needs...)
	resp, err := s.send(ctx, req)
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
