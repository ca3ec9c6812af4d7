package grpcio

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"math"
	"net"
	"net/http"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	grpcpeer "google.golang.org/grpc/peer"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/grpcio/bridge"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/grpcio/intake"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/service"
)

const (
	// httpReadTimeout bounds the time in which an HTTP request must arrive, and httpIdleTimeout the
	// time between two requests.
	httpReadTimeout, httpIdleTimeout = 30 * time.Second, 10 * time.Minute
	// peekBytes is enough for package intake to look ahead. Package bridge has the real read buffer.
	peekBytes = 1 << 10
	// acceptPause is the pause after a failure to accept a connection.
	acceptPause = 50 * time.Millisecond
)

// PortConfig configures a Port.
type PortConfig struct {
	// Secure has the node's credentials, or is nil if the node is insecure.
	Secure *dial.Secure
	// Diversion may be nil.
	Diversion *Diversion
	// Conns and Memory are shared with other ports.
	Conns, Memory *service.Pool
	// Admission is copied. The port supplies its Budget.
	Admission service.Admission
	// Limits and Status are as in intake.Config.
	Limits func(fullMethod string) *intake.Limits
	Status func(*kvpb.Response) error
	// HTTP handles the requests that are not gRPC calls. Over HTTP/2 they count as calls of the
	// methods that bridge.Register derives from HTTPClasses.
	HTTP        http.Handler
	HTTPClasses []string
	Logger      *slog.Logger
}

// Port serves a front end that has listeners of its own, each of which accepts both gRPC and
// plain HTTP. Its connections are identified, bounded and supervised like those of the node's main
// port, whichever protocol they speak.
type Port struct {
	// GRPC is where the front end registers its services, before it calls Serve.
	GRPC intake.Server
	// Admission applies to all calls of the port.
	Admission service.Admission

	cfg   PortConfig
	conns *Conns
	http  *http.Server
	// The listeners pass each connection to one of the two servers after its handshake.
	listeners      []net.Listener
	toGRPC, toHTTP *connQueue
	running        sync.WaitGroup
}

// NewPort returns a port without listeners.
func NewPort(cfg PortConfig) *Port {
	p := &Port{cfg: cfg, conns: NewConns(0, cfg.Logger), Admission: cfg.Admission, toGRPC: newConnQueue(), toHTTP: newConnQueue()}
	p.Admission.Budget = &p.conns.held
	p.conns.slots.Join(cfg.Conns)
	p.conns.held.Join(cfg.Memory)
	p.conns.held.Reclaim = func() { p.conns.closeSlowReaders(time.Now()) }
	p.GRPC = intake.NewServer(intake.Config{
		Credentials: identified{&handshaker{secure: cfg.Secure}, cfg.HTTPClasses}, Untrusted: unauthenticated,
		Limits: cfg.Limits, Status: cfg.Status, ReadBuffer: peekBytes, Gzip: true,
		Connected: func(l *intake.Link) error {
			superviseLink(l)
			return cfg.Diversion.admit(l)
		},
	}, append(ServerOptions(), grpc.NumStreamWorkers(uint32(callWorkers/cfg.Memory.Tenants)))...)
	p.http = &http.Server{
		Handler: cfg.HTTP, ReadTimeout: httpReadTimeout, IdleTimeout: httpIdleTimeout, MaxHeaderBytes: maxHeaderBytes,
		ErrorLog: slog.NewLogLogger(cfg.Logger.Handler(), slog.LevelDebug),
		ConnState: func(c net.Conn, state http.ConnState) {
			if state == http.StateIdle { // an error may have replaced a response that was charged
				connFrom(c.RemoteAddr()).RemoveUnsent(math.MaxInt)
			}
		},
		ConnContext: func(ctx context.Context, c net.Conn) context.Context {
			return grpcpeer.NewContext(ctx, &grpcpeer.Peer{Addr: c.RemoteAddr(), AuthInfo: c.(*identifiedConn).client})
		},
	}
	bridge.Register(p.GRPC, p.http, cfg.HTTPClasses)
	return p
}

// Serve accepts the connections of the listeners in the background. It must be called once.
func (p *Port) Serve(listeners []net.Listener) {
	p.listeners = listeners
	// Both servers only fail when their queue is closed.
	p.running.Go(func() { _ = p.GRPC.Serve(p.toGRPC) })
	p.running.Go(func() { _ = p.http.Serve(p.toHTTP) })
	for i, l := range listeners {
		p.running.Go(func() { p.accept(p.conns.Listen(l), i) })
	}
}

func (p *Port) accept(l net.Listener, number int) {
	for {
		raw, err := l.Accept()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil: // such as a lack of file descriptors
			time.Sleep(acceptPause)
			continue
		}
		p.running.Go(func() {
			if err := p.dispatch(raw, number); err != nil {
				_ = raw.Close() // the client learns nothing more from an error
			}
		})
	}
}

// dispatch performs the handshake of a connection, and passes it on according to its first bytes.
func (p *Port) dispatch(raw net.Conn, listener int) error {
	_ = raw.SetDeadline(time.Now().Add(dial.OpenTimeout)) // it fails if the connection is closed
	// A client that offers both protocols may be a proxy, which can only forward gRPC over h2.
	conn, info, err := (&handshaker{secure: p.cfg.Secure, protocols: []string{"h2", "http/1.1"}}).ServerHandshake(raw)
	if err != nil {
		return err
	}
	const preface = "PRI"
	first := make([]byte, len(preface))
	if _, err := io.ReadFull(conn, first); err != nil {
		return errors.Join(err, conn.Close())
	}
	_ = raw.SetDeadline(time.Time{})
	c := &identifiedConn{Conn: conn, in: io.MultiReader(bytes.NewReader(first), conn), client: info.(*clientInfo)}
	c.client.listener = listener
	if string(first) == preface {
		return p.toGRPC.offer(c)
	}
	n := connFrom(raw.RemoteAddr())
	n.awaitsPreface.Store(false)
	// The kernel's timeout would also end the connection of a paused client whose buffer is full.
	dial.SetUserTimeout(n.Conn, 0)
	return p.toHTTP.offer(c)
}

// Stop tells the clients to go elsewhere, and closes their connections once their calls have ended,
// or when ctx ends.
func (p *Port) Stop(ctx context.Context) {
	for _, l := range p.listeners {
		_ = l.Close() // it may be closed already
	}
	p.conns.EndSilent()
	var stopping sync.WaitGroup
	stopping.Go(p.GRPC.GracefulStop)
	defer context.AfterFunc(ctx, p.GRPC.Stop)()
	if p.http.Shutdown(ctx) != nil {
		_ = p.http.Close() // it only reports errors of the queue, which has none
	}
	stopping.Wait()
	p.running.Wait()
}

// PortClient is the client of a call on a Port.
type PortClient struct {
	// Listener is the position of its listener among those that were passed to Serve.
	Listener int
	// Trusted is set if it does not have to authenticate. Credentials lacks the token.
	Trusted     bool
	Credentials auth.Credentials
	Address     string
}

// Client returns the client of a gRPC call or an HTTP request.
func (p *Port) Client(ctx context.Context) PortClient {
	c := clientOf(ctx)
	client := PortClient{Listener: c.listener, Trusted: c.trusted}
	if !c.trusted {
		client.Credentials, client.Address = auth.Credentials{Plaintext: c.plaintext, Certificate: c.certificate}, addressOf(ctx)
	}
	return client
}

// Origin returns the origin of a call. Unless the caller is anonymous, its connection counts as a
// client's from now on, and ok is false if there are too many of those.
func (p *Port) Origin(ctx context.Context, caller service.Caller, anonymous bool) (from service.Origin, ok bool) {
	from = service.Origin{Caller: caller, Admission: &p.Admission, Conn: callConnOf(ctx)}
	if d := p.cfg.Diversion; d != nil {
		from.Returned = func() {
			if !bridge.IsPlain(ctx) { // A probe must not get its next connection refused.
				d.noteReturned(intake.LinkOf(ctx))
			}
		}
	}
	return from, anonymous || connOf(ctx).use()
}

// identifiedConn is a connection after its handshake.
type identifiedConn struct {
	net.Conn
	// in repeats the bytes from which the protocol was detected.
	in     io.Reader
	client *clientInfo
}

// Read implements net.Conn.
func (c *identifiedConn) Read(b []byte) (int, error) { return c.in.Read(b) }

// identified are the credentials for connections of type *identifiedConn.
type identified struct {
	*handshaker
	httpClasses []string
}

// ServerHandshake implements credentials.TransportCredentials.
func (i identified) ServerHandshake(c net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return bridge.NewConn(c, i.httpClasses), c.(*identifiedConn).client, nil
}

// connQueue is a listener whose connections were accepted elsewhere.
type connQueue struct {
	conns  chan net.Conn
	closed context.Context
	close  context.CancelFunc
}

func newConnQueue() *connQueue {
	q := &connQueue{conns: make(chan net.Conn)}
	q.closed, q.close = context.WithCancel(context.Background())
	return q
}

// offer passes a connection to Accept, or closes it.
func (q *connQueue) offer(c net.Conn) error {
	select {
	case q.conns <- c:
		return nil
	case <-q.closed.Done():
		return c.Close()
	}
}

// Accept implements net.Listener.
func (q *connQueue) Accept() (net.Conn, error) {
	select {
	case c := <-q.conns:
		return c, nil
	case <-q.closed.Done():
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (q *connQueue) Close() error {
	q.close()
	return nil
}

// Addr implements net.Listener.
func (q *connQueue) Addr() net.Addr { return &net.TCPAddr{} }
