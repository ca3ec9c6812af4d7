package intake

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/tap"
	"google.golang.org/grpc/test/bufconn"

	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// rig is a server in a synctest bubble. Put returns at once, Watch lasts, and Stream responds to
// each batch. Erase is not authorized.
type rig struct {
	kvpb.UnimplementedKVServer
	t        *testing.T
	budget   *Budget
	listener *bufconn.Listener
	handled  atomic.Int64
	// intake is known from the first call on.
	intake atomic.Pointer[Intake]
}

const (
	testCall     = 16 << 10
	testBuffered = 1 << 20
	testMessage  = 512 << 10
)

func withRig(t *testing.T, test func(*rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{t: t, budget: &Budget{Open: 2 << 20, Buffered: testBuffered}, listener: bufconn.Listen(64 << 10)}
		limits := &Limits{Budget: r.budget, Call: testCall, Message: testMessage, Elements: 64 << 10}
		single := *limits
		limits.Streaming, single.Queued = true, testMessage
		srv := NewServer(Config{
			Credentials: insecure.NewCredentials(), Untrusted: func(net.Conn) bool { return false }, ReadBuffer: 4 << 10,
			Limits: func(method string) *Limits {
				if method == kvpb.KV_Stream_FullMethodName {
					return limits
				}
				return &single
			},
			Status: func(r *kvpb.Response) error { return status.Error(codes.Aborted, r.Code.String()+": "+r.Message) },
			Authorize: func(ctx context.Context, info *tap.Info) (context.Context, error) {
				if info.FullMethodName == kvpb.KV_Erase_FullMethodName || info.FullMethodName == "/secret/Method" {
					return nil, status.Error(codes.PermissionDenied, "no")
				}
				return ctx, nil
			},
		}, grpc.MaxRecvMsgSize(dial.MaxRequestBytes), grpc.StaticStreamWindowSize(dial.StreamWindow), grpc.StaticConnWindowSize(dial.ConnWindow))
		kvpb.RegisterKVServer(srv, r)
		go func() { _ = srv.Serve(r.listener) }()
		defer func() {
			srv.Stop()
			time.Sleep(time.Minute)
			open, buffered := r.usage()
			require.Zero(t, open+buffered+r.budget.leaving+r.budget.holders.Len(), "everything is released")
		}()
		test(r)
	})
}

func (r *rig) count(ctx context.Context) {
	r.intake.Store(callOf(ctx).conn.intake)
	r.handled.Add(1)
}

func (r *rig) Put(ctx context.Context, _ *kvpb.PutRequest) (*kvpb.PutResponse, error) {
	r.count(ctx)
	return &kvpb.PutResponse{Applied: true}, nil
}

func (r *rig) Watch(_ *kvpb.WatchRequest, stream kvpb.KV_WatchServer) error {
	r.count(stream.Context())
	_ = stream.Send(&kvpb.WatchResponse{})
	<-stream.Context().Done()
	return nil
}

func (r *rig) Stream(stream kvpb.KV_StreamServer) error {
	for {
		if _, err := stream.Recv(); err != nil {
			return err
		}
		_ = stream.Send(&kvpb.ResponseBatch{})
		r.count(stream.Context())
	}
}

// usage waits until all goroutines are blocked.
func (r *rig) usage() (open, buffered int) {
	synctest.Wait()
	if in := r.intake.Load(); in != nil {
		in.mu.Lock()
		defer in.mu.Unlock()
	}
	return r.budget.open, r.budget.buffered
}

func (r *rig) connect() *grpc.ClientConn {
	conn, err := dial.Node("node", func(ctx context.Context, _ string) (net.Conn, error) { return r.listener.DialContext(ctx) })
	require.NoError(r.t, err)
	r.t.Cleanup(func() { _ = conn.Close() })
	return conn
}

func (r *rig) put(conn *grpc.ClientConn, size int) error {
	_, err := kvpb.NewKVClient(conn).Put(r.t.Context(), &kvpb.PutRequest{Value: make([]byte, size)})
	return err
}

// rawClient writes HTTP/2 frames as it likes, and discards what it receives.
type rawClient struct {
	*http2.Framer
	next   uint32
	closed chan struct{}
}

func (r *rig) connectRaw(settings ...http2.Setting) *rawClient {
	conn, err := r.listener.Dial()
	require.NoError(r.t, err)
	c := &rawClient{Framer: http2.NewFramer(conn, nil), next: 1, closed: make(chan struct{})}
	go func() {
		defer close(c.closed)
		_, _ = io.Copy(io.Discard, conn)
	}()
	_, err = io.WriteString(conn, http2.ClientPreface)
	require.NoError(r.t, err)
	require.NoError(r.t, c.WriteSettings(settings...))
	return c
}

// begin opens a stream and announces a message. Errors only mean that the server has closed the
// connection.
func (c *rawClient) begin(method string, size int) (stream uint32) {
	var block bytes.Buffer
	encoder := hpack.NewEncoder(&block)
	for _, h := range [][2]string{{":method", "POST"}, {":path", method}, {":authority", "node"}, {"content-type", "application/grpc"}} {
		_ = encoder.WriteField(hpack.HeaderField{Name: h[0], Value: h[1]})
	}
	stream, c.next = c.next, c.next+2
	_ = c.WriteHeaders(http2.HeadersFrameParam{StreamID: stream, BlockFragment: block.Bytes(), EndHeaders: true})
	_ = c.WriteData(stream, size == 0, binary.BigEndian.AppendUint32([]byte{0}, uint32(size)))
	return stream
}

// INTAKE-4, INTAKE-5: rejected calls and messages do not reach the handler, the client learns why,
// and its connection keeps working.
func TestRejectionsNameTheirReason(t *testing.T) {
	withRig(t, func(r *rig) {
		conn, t := r.connect(), r.t
		for _, size := range []int{testMessage, 8 << 20} {
			require.ErrorContains(t, r.put(conn, size), "INVALID: the request is too large")
		}
		stream, err := kvpb.NewKVClient(conn).Stream(t.Context())
		require.NoError(t, err)
		require.NoError(t, stream.Send(&kvpb.RequestBatch{Requests: slices.Repeat([]*kvpb.Request{{}}, 1000)}))
		_, err = stream.Recv()
		require.ErrorContains(t, err, "INVALID: the message has too many requests")
		for method, code := range map[string]codes.Code{
			kvpb.KV_Erase_FullMethodName: codes.PermissionDenied, "/secret/Method": codes.PermissionDenied, "/other/Method": codes.Unimplemented,
		} {
			for range 2 * maxEnding {
				require.Equal(t, code, status.Code(conn.Invoke(t.Context(), method, &kvpb.EraseRequest{}, &kvpb.EraseResponse{})))
			}
		}
		require.Zero(t, r.handled.Load())
		require.NoError(t, r.put(conn, testMessage-10))
	})
}

// INTAKE-1, INTAKE-3: open calls are bounded, one connection cannot take all of them, and a new
// connection is served when they are used up.
func TestOpenCallsAreBounded(t *testing.T) {
	withRig(t, func(r *rig) {
		ctx, cancel := context.WithCancel(r.t.Context())
		defer cancel()
		fill := func() (watches int) {
			for client := kvpb.NewKVClient(r.connect()); ; watches++ {
				watch, err := client.Watch(ctx, &kvpb.WatchRequest{})
				require.NoError(r.t, err)
				if _, err := watch.Recv(); err != nil {
					require.ErrorContains(r.t, err, "OVERLOADED")
					return watches
				}
			}
		}
		first, second, third := fill(), fill(), fill()
		require.Greater(r.t, first, second)
		require.Greater(r.t, second, third)
		require.Positive(r.t, third)
		require.LessOrEqual(r.t, (first+second+third)*testCall, r.budget.Open+3*openAllowance)
		cancel()
		open, _ := r.usage()
		require.Zero(r.t, open)
	})
}

// INTAKE-1: calls whose responses the client does not take stay charged after their handlers
// return.
func TestUnreadResponsesStayCharged(t *testing.T) {
	withRig(t, func(r *rig) {
		c := r.connectRaw(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 0})
		for range 1000 {
			c.begin(kvpb.KV_Put_FullMethodName, 0)
		}
		open, _ := r.usage()
		require.Greater(r.t, open, r.budget.Open/2)
		require.Less(r.t, int(r.handled.Load())*testCall, r.budget.Open)
	})
}

// INTAKE-2: messages that never end, in large or in tiny frames, take bounded memory, and give way
// to a client that completes its messages.
func TestIncompleteMessagesAreBounded(t *testing.T) {
	for _, frame := range []int{16 << 10, 1} {
		t.Run(strconv.Itoa(frame), func(t *testing.T) {
			withRig(t, func(r *rig) {
				conn, c := r.connect(), r.connectRaw()
				require.NoError(r.t, r.put(conn, 1))
				for range 10 {
					stream := c.begin(kvpb.KV_Stream_FullMethodName, testMessage)
					for sent := 0; sent < testMessage/2; sent += frameMemory(frame) {
						require.NoError(r.t, c.WriteData(stream, false, make([]byte, frame)))
					}
					_, buffered := r.usage()
					require.LessOrEqual(r.t, buffered, testBuffered/4*5+bufferAllowance)
				}
				_, buffered := r.usage()
				require.Greater(r.t, buffered, testBuffered/2)
				time.Sleep(3 * time.Second)
				require.NoError(r.t, r.put(conn, testMessage-10))
			})
		})
	}
}

// INTAKE-2: streams that send many times the budget are slowed down, not ended, as long as their
// handlers make progress.
func TestBusyStreamsAreNotEnded(t *testing.T) {
	withRig(t, func(r *rig) {
		const clients, batches = 20, 6
		batch := &kvpb.RequestBatch{Requests: []*kvpb.Request{{ScanPrefix: make([]byte, 200<<10)}}}
		var wg sync.WaitGroup
		for range clients {
			stream, err := kvpb.NewKVClient(r.connect()).Stream(r.t.Context())
			require.NoError(r.t, err)
			wg.Go(func() {
				for range batches {
					_ = stream.Send(batch)
				}
			})
		}
		wg.Wait()
		_, buffered := r.usage()
		require.Zero(r.t, buffered)
		require.EqualValues(r.t, clients*batches, r.handled.Load())
	})
}

// INTAKE-2: of more large requests than fit at once, some are executed and the others are rejected,
// without a wait.
func TestConcurrentLargeRequestsDoNotStall(t *testing.T) {
	withRig(t, func(r *rig) {
		conn, begin := r.connect(), time.Now()
		var wg sync.WaitGroup
		var rejected atomic.Int64
		for range 10 {
			wg.Go(func() {
				if status.Code(r.put(conn, testMessage-10)) == codes.Aborted {
					rejected.Add(1)
				}
			})
		}
		wg.Wait()
		require.Positive(r.t, r.handled.Load())
		require.EqualValues(r.t, 10, r.handled.Load()+rejected.Load())
		require.Less(r.t, time.Since(begin), time.Second) // in virtual time
	})
}

// INTAKE-2: a client that keeps a stream open after its call was ended is disconnected.
func TestClientThatIgnoresTheEndIsDisconnected(t *testing.T) {
	withRig(t, func(r *rig) {
		c := r.connectRaw(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 0})
		stream := c.begin(kvpb.KV_Stream_FullMethodName, 2)
		require.NoError(r.t, c.WriteData(stream, false, []byte{0x0a, 0})) // its response is stuck, and so is the end of the stream
		synctest.Wait()
		require.NoError(r.t, c.WriteData(stream, false, []byte{0, 1, 0, 0, 0})) // 16 MiB will follow
		for range 100 {
			_ = c.WriteData(stream, false, make([]byte, 16<<10))
		}
		<-c.closed
	})
}
