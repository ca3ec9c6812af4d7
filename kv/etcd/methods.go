package etcd

import (
	"context"
	"errors"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
)

// method is a method of etcd's API (GATE-4).
type method struct {
	// name is the service and the method in gRPC. paths are its paths in the JSON gateway, below
	// /v3/ and separated by spaces.
	name, paths string
	handler
	// public is set if a client may call it without authenticating.
	public bool
	// early is set if it does not wait for the verification of its address.
	early bool
	// waits is set if it waits in the lobby, for as long as its client wants.
	waits bool
	// conclusive is set if it must not fail with UNAVAILABLE while the node runs. etcdctl repeats such
	// a call silently, and has no timeout for it.
	conclusive bool
}

// handler executes a method. It has one of unary, stream and refusal.
type handler struct {
	// unary gets the request by calling receive.
	unary  func(c *call, ctx context.Context, receive func(any) error) (any, error)
	stream func(c *call, ctx context.Context, s messages) error
	// manyRequests is set if the client of a stream sends more than one message.
	manyRequests bool
	// refusal says what to do instead of calling the method.
	refusal string
}

func unary[Request, Response any](handle func(*call, context.Context, *Request) (*Response, error)) handler {
	return handler{unary: func(c *call, ctx context.Context, receive func(any) error) (any, error) {
		req := new(Request)
		if err := receive(req); err != nil {
			return nil, err
		}
		c.request = req
		return handle(c, ctx, req)
	}}
}

const (
	keepAliveMethod = "etcdserverpb.Lease/LeaseKeepAlive"
	watchMethod     = "etcdserverpb.Watch/Watch"
	lockMethod      = "v3lockpb.Lock/Lock"
	campaignMethod  = "v3electionpb.Election/Campaign"
	observeMethod   = "v3electionpb.Election/Observe"
)

var served = []method{
	{name: "etcdserverpb.KV/Range", paths: "kv/range", handler: unary((*call).rangeKeys)},
	{name: "etcdserverpb.KV/RangeStream", handler: handler{stream: (*call).rangeStream}},
	{name: "etcdserverpb.KV/Put", paths: "kv/put", handler: unary((*call).put)},
	{name: "etcdserverpb.KV/DeleteRange", paths: "kv/deleterange", handler: unary((*call).deleteRange)},
	{name: "etcdserverpb.KV/Txn", paths: "kv/txn", handler: unary((*call).txn)},
	{name: "etcdserverpb.KV/Compact", paths: "kv/compaction", handler: unary((*call).compact)},
	{name: watchMethod, paths: "watch", handler: handler{stream: (*call).watch, manyRequests: true}},

	{name: "etcdserverpb.Lease/LeaseGrant", paths: "lease/grant", handler: unary((*call).grant)},
	{name: "etcdserverpb.Lease/LeaseRevoke", paths: "lease/revoke kv/lease/revoke", handler: unary((*call).revoke)},
	{name: keepAliveMethod, paths: "lease/keepalive", handler: handler{stream: (*call).keepAlive, manyRequests: true}},
	{name: "etcdserverpb.Lease/LeaseTimeToLive", paths: "lease/timetolive kv/lease/timetolive", handler: unary((*call).timeToLive)},
	{name: "etcdserverpb.Lease/LeaseLeases", paths: "lease/leases kv/lease/leases", handler: unary((*call).leases)},

	{name: lockMethod, paths: "lock/lock", handler: unary((*call).lock), waits: true},
	{name: "v3lockpb.Lock/Unlock", paths: "lock/unlock", handler: unary((*call).unlock)},
	{name: campaignMethod, paths: "election/campaign", handler: unary((*call).campaign), waits: true},
	{name: "v3electionpb.Election/Proclaim", paths: "election/proclaim", handler: unary((*call).proclaim)},
	{name: "v3electionpb.Election/Leader", paths: "election/leader", handler: unary((*call).leader)},
	{name: observeMethod, paths: "election/observe", handler: handler{stream: (*call).observe}, waits: true},
	{name: "v3electionpb.Election/Resign", paths: "election/resign", handler: unary((*call).resign)},

	{name: "etcdserverpb.Cluster/MemberList", paths: "cluster/member/list", handler: unary((*call).memberList), public: true},
	{name: "etcdserverpb.Maintenance/Status", paths: "maintenance/status", handler: unary((*call).status), early: true},
	{name: "etcdserverpb.Maintenance/Alarm", paths: "maintenance/alarm", handler: unary((*call).alarm)},
	{name: "etcdserverpb.Maintenance/Defragment", paths: "maintenance/defragment", handler: unary((*call).acknowledge)},
	{name: "etcdserverpb.Maintenance/Snapshot", paths: "maintenance/snapshot", handler: handler{stream: (*call).snapshot}, conclusive: true},
	{name: "etcdserverpb.Auth/Authenticate", paths: "auth/authenticate", handler: unary((*call).authenticate), public: true},
	{name: "etcdserverpb.Auth/AuthStatus", paths: "auth/status", handler: unary((*call).authStatus)},
}

// refused lists the other methods of etcd. A path that ends with a slash stands for all below it.
var refused = []struct{ service, methods, paths, refusal string }{
	{"etcdserverpb.Cluster", "MemberAdd MemberPromote", "cluster/member/add cluster/member/promote", "start a node with `holdfast server --join`"},
	{"etcdserverpb.Cluster", "MemberRemove", "cluster/member/remove", "use `holdfast cluster remove`"},
	{"etcdserverpb.Cluster", "MemberUpdate", "cluster/member/update", "restart the node with `holdfast server --advertise`"},
	{"etcdserverpb.Maintenance", "MoveLeader", "maintenance/transfer-leadership", "a node transfers its leaderships by itself when it is stopped, and when it is slow"},
	{"etcdserverpb.Maintenance", "Hash HashKV", "maintenance/hash maintenance/hashkv", "replicas compare their states by themselves, and `holdfast check cluster` reports the result"},
	{"etcdserverpb.Maintenance", "Downgrade", "maintenance/downgrade", "`holdfast cluster upgrade` controls the feature level"},
	{"etcdserverpb.Auth", "AuthEnable AuthDisable", "auth/enable auth/disable", "`holdfast server --tls-dir` enables authentication"},
	{
		"etcdserverpb.Auth", "UserAdd UserGet UserList UserDelete UserChangePassword UserGrantRole UserRevokeRole " +
			"RoleAdd RoleGet RoleList RoleDelete RoleGrantPermission RoleRevokePermission", "auth/user/ auth/role/", "`holdfast access` manages the users of a sharded cluster with --tls-dir",
	},
}

// allMethods returns the methods that are served, and those that are refused.
func allMethods() []method {
	all := served[:len(served):len(served)]
	for _, r := range refused {
		paths := r.paths
		for name := range strings.FieldsSeq(r.methods) {
			all, paths = append(all, method{name: r.service + "/" + name, paths: paths, handler: handler{refusal: r.refusal}}), ""
		}
	}
	return all
}

func (h *handler) refuse() error {
	return status.Error(codes.Unimplemented, "this is Holdfast, which does not serve this call of etcd's API: "+h.refusal)
}

func (sp *space) serveUnary(ctx context.Context, m *method, receive func(any) error) (resp any, err error) {
	began := time.Now()
	c, err := sp.begin(ctx, m)
	if err == nil {
		resp, err = m.unary(c, ctx, receive)
		c.log(m, err, time.Since(began))
	}
	sp.count(ctx, m, err, time.Since(began))
	return resp, err
}

func (sp *space) serveStream(ctx context.Context, m *method, stream messages) (err error) {
	began := time.Now()
	defer func() {
		if m.conclusive && status.Code(err) == codes.Unavailable && !errors.Is(err, errStopped) {
			err = status.Error(codes.FailedPrecondition, status.Convert(err).Message())
		}
		sp.count(ctx, m, err, time.Since(began))
	}()
	if m.refusal != "" {
		return m.refuse()
	}
	c, err := sp.begin(ctx, m)
	if err != nil {
		return streamError(ctx, err)
	}
	err = m.stream(c, ctx, stream)
	c.log(m, err, time.Since(began))
	return err
}

// register registers the methods with gRPC, under etcd's names.
func (sp *space) register() {
	services := map[string]*grpc.ServiceDesc{}
	for _, m := range allMethods() {
		service, name, _ := strings.Cut(m.name, "/")
		if services[service] == nil {
			services[service] = &grpc.ServiceDesc{ServiceName: service}
		}
		desc := services[service]
		if m.unary != nil {
			desc.Methods = append(desc.Methods, grpc.MethodDesc{
				MethodName: name,
				Handler: func(_ any, ctx context.Context, receive func(any) error, _ grpc.UnaryServerInterceptor) (any, error) {
					return forGRPC(sp.serveUnary(ctx, &m, receive))
				},
			})
			continue
		}
		desc.Streams = append(desc.Streams, grpc.StreamDesc{
			StreamName: name, ServerStreams: true, ClientStreams: m.manyRequests,
			Handler: func(_ any, stream grpc.ServerStream) error { return sp.serveStream(stream.Context(), &m, stream) },
		})
	}
	for _, desc := range services {
		sp.port.GRPC.RegisterService(desc, nil)
	}
	healthpb.RegisterHealthServer(sp.port.GRPC, health.NewServer())
}
