package etcd

import (
	"bytes"
	"cmp"
	"context"
	"net"
	"path"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/driver/internal/drivertest"
	"github.com/holdfastdb/holdfast/internal/protosize"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

var acquire, release = driver.Op{Kind: driver.Acquire, Key: "l"}, driver.Op{Kind: driver.Release, Key: "l"}

func TestRealServer(t *testing.T) {
	env := drivertest.Env(drivertest.Start(t, "client:1", "etcd", "--election-timeout", "500",
		"--listen-client-urls", "unix://client:1", "--advertise-client-urls", "unix://client:1",
		"--listen-peer-urls", "unix://peer:1", "--initial-advertise-peer-urls", "unix://peer:1", "--initial-cluster", "default=unix://peer:1"))
	a, b := drivertest.Open(t, &Driver{TTL: time.Hour}, env), drivertest.Open(t, &Driver{TTL: time.Hour, Reads: Serializable}, env)
	require.Eventually(t, func() bool { _, err := a.Try(drivertest.Read); return err == nil }, drivertest.Patience, 50*time.Millisecond)
	a.Register()
	a.Counter()
	a.Queue()
	a.InvalidWrites()
	b.Set()
	b.Transactions()

	first := a.Must(acquire)
	require.True(t, first.Applied)
	// A slow machine may need more time to give up the wait.
	for timeout := 400 * time.Millisecond; ; timeout *= 2 {
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		result, err := b.Do(ctx, acquire)
		cancel()
		require.False(t, result.Applied)
		if err == nil {
			break
		}
		require.Less(t, timeout, drivertest.Patience, "%v", err)
	}
	a.Must(release)
	require.Greater(t, b.Must(acquire).Token, first.Token)
}

// fake is a gRPC server that records the names of the methods that are called.
type fake struct {
	mu      sync.Mutex
	methods []string
	server  *grpc.Server
	dial    drivertest.Server
}

func newFake(t *testing.T, handle func(method string, request *etcdpb.RangeRequest) (proto.Message, error)) *fake {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	f := &fake{dial: drivertest.Listening(l)}
	f.server = grpc.NewServer(grpc.ForceServerCodec(codec{}), grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error {
		method, _ := grpc.MethodFromServerStream(stream)
		request := &etcdpb.RangeRequest{} // Of other requests, only the fields that fit are decoded.
		if err := stream.RecvMsg(request); err != nil {
			return err
		}
		f.mu.Lock()
		f.methods = append(f.methods, path.Base(method))
		f.mu.Unlock()
		response, err := handle(method, request)
		if err != nil {
			return err
		}
		return stream.SendMsg(cmp.Or[proto.Message](response, &etcdpb.Empty{}))
	}))
	go func() { _ = f.server.Serve(l) }()
	t.Cleanup(f.server.Stop)
	return f
}

func (f *fake) called() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return strings.Join(f.methods, " ")
}

func TestOutcomes(t *testing.T) {
	add := driver.Op{Kind: driver.Add, Key: "c", Delta: 1}
	for _, c := range []struct {
		op            driver.Op
		code          codes.Code
		text, outcome string
	}{
		{drivertest.Write, codes.Unavailable, "etcdserver: request timed out", "unknown"},
		{drivertest.Write, codes.ResourceExhausted, "etcdserver: mvcc: database space exceeded", "unknown"},
		{drivertest.Write, codes.ResourceExhausted, "etcdserver: too many requests", "failed"},
		{drivertest.Write, codes.Unavailable, "etcdserver: no leader", "failed"},
		{drivertest.Write, codes.Unimplemented, "unknown service", "fatal"},
		{add, codes.Unavailable, "etcdserver: request timed out", "failed"},
	} {
		f := newFake(t, func(string, *etcdpb.RangeRequest) (proto.Message, error) { return nil, status.Error(c.code, c.text) })
		drivertest.Open(t, &Driver{Failed: []string{"no leader"}}, drivertest.Env(f.dial)).Expect(c.op, c.outcome, c.text)
		require.Len(t, strings.Fields(f.called()), 1, "DRIVER-1")
	}
	drivertest.Open(t, &Driver{}, drivertest.Env(drivertest.Down)).Expect(drivertest.Write, "failed", "refused")

	f := newFake(t, func(string, *etcdpb.RangeRequest) (proto.Message, error) { return nil, nil })
	drivertest.Open(t, &Driver{}, drivertest.Env(f.dial)).Expect(add, "failed", "changed after it was read")
	require.Equal(t, "Range Txn", f.called(), "ETCDAPI-2")
}

// ETCDAPI-1
func TestBrokenConnectionIsUnknownAndReplaced(t *testing.T) {
	sockets := make(chan net.Conn, 2)
	f := newFake(t, func(method string, _ *etcdpb.RangeRequest) (proto.Message, error) {
		if method == methodPut {
			(<-sockets).Close()
		}
		return nil, nil
	})
	c := drivertest.Open(t, &Driver{}, drivertest.Env(func(ctx context.Context) (net.Conn, error) {
		socket, err := f.dial(ctx)
		sockets <- socket
		return socket, err
	}))
	c.Expect(drivertest.Write, "unknown", "Unavailable")
	require.Eventually(t, func() bool { _, err := c.Try(drivertest.Read); return err == nil }, drivertest.Patience, time.Millisecond)
	require.Equal(t, "Put Range", f.called())
}

func TestSerializableReads(t *testing.T) {
	f := newFake(t, func(_ string, request *etcdpb.RangeRequest) (proto.Message, error) {
		value := map[bool]string{false: Linearizable, true: Serializable}[request.Serializable]
		return &etcdpb.RangeResponse{Kvs: []*etcdpb.KeyValue{{ModRevision: 1, Value: []byte(value)}}}, nil
	})
	for _, reads := range []string{Linearizable, Serializable} {
		require.Equal(t, reads, drivertest.Open(t, &Driver{Reads: reads}, drivertest.Env(f.dial)).Must(drivertest.Read).Value)
	}
}

// ETCDAPI-3
func TestLeaseIsKeptAliveUntilRelease(t *testing.T) {
	f := newFake(t, func(method string, _ *etcdpb.RangeRequest) (proto.Message, error) {
		return map[string]proto.Message{
			methodGrant: &etcdpb.LeaseResponse{ID: 7},
			methodLock:  &etcdpb.LockResponse{Key: []byte("l/7")},
			methodRange: &etcdpb.RangeResponse{Kvs: []*etcdpb.KeyValue{{CreateRevision: 42}}},
		}[method], nil
	})
	c := drivertest.Open(t, &Driver{TTL: time.Second}, drivertest.Env(f.dial))
	require.Equal(t, driver.Result{Applied: true, Token: 42}, c.Must(acquire))
	require.Eventually(t, func() bool { return strings.Count(f.called(), "LeaseKeepAlive") >= 2 }, drivertest.Patience, 10*time.Millisecond)
	c.Must(release)
	require.Equal(t, "LeaseGrant Lock Range Unlock LeaseRevoke", strings.ReplaceAll(f.called(), " LeaseKeepAlive", ""))
}

func TestValidate(t *testing.T) {
	require.ErrorContains(t, (&Driver{Reads: "serialisable"}).Validate(nil, nil), `did you mean "serializable"`)
	require.ErrorContains(t, (&Driver{TTL: 1500 * time.Millisecond}).Validate(nil, nil), "whole seconds")
	require.ErrorContains(t, new(Driver).Validate(nil, []driver.Kind{"echo"}), `cannot perform the operation "echo"`)
}

func TestResponseOfTooManyKeysIsNotDecoded(t *testing.T) {
	const emptyKey = "\x12\x00"
	require.NoError(t, codec{}.Unmarshal(bytes.Repeat([]byte(emptyKey), 1_000_000), &etcdpb.RangeResponse{}))
	require.ErrorIs(t, codec{}.Unmarshal(bytes.Repeat([]byte(emptyKey), 2_000_000), &etcdpb.RangeResponse{}), protosize.ErrElements)
}

func TestTLS(t *testing.T) {
	f := newFake(t, func(string, *etcdpb.RangeRequest) (proto.Message, error) { return nil, nil })
	drivertest.TLS(t, f.dial, func(settings *driver.TLS) driver.Driver { return &Driver{TLS: settings} })
}
