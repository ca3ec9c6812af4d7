package peer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"syscall"
	"time"

	"google.golang.org/grpc"
	grpcpeer "google.golang.org/grpc/peer"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// bulkDeadAfter replaces dial.DeadAfter for the connections that carry log entries and Raft
// snapshots, whose acknowledgements are late on a slow link.
const bulkDeadAfter = 20 * time.Second

// dialer maintains the outgoing streams.
//
// Each channel has its own connection (PEER-7). On a shared connection gRPC would give each stream
// its own flow control, but the streams would still share the socket's send buffer, the network's
// queue, the connection's receive window and TCP's retransmissions. A heartbeat that is queued
// after a Raft snapshot could then be late enough to cost a leader its leadership. Two more
// connections per peer cost some memory, and the kernels share the link fairly between connections.
//
// The control stream detects whether the peer is alive, and the other two streams end with it. They
// can therefore wait long for acknowledgements, and still end soon after the peer disappears.
type dialer struct {
	cfg      *Config
	local    *localNode
	verifier *verifier
	loop     Loop
}

// rejectedError is the reason why a stream was rejected, by the peer or, if local is set, by this
// node.
type rejectedError struct {
	reason string
	local  bool
}

func (e *rejectedError) Error() string { return "rejected: " + e.reason }

// keepConnected keeps the streams to a peer open until the peer is removed.
func (d *dialer) keepConnected(r *remote) {
	d.retry(r.ctx, r, env.ChannelControl, func(ctx context.Context) error {
		// Attempts may overlap, so only the stream shows which address has responded.
		var dialed sync.Map
		open := func(ctx context.Context, _ string) (net.Conn, error) {
			address := r.nextAddress(d.local.prefersHints())
			// A slow attempt counts as failed in time for the spare attempt to use the next address.
			slow := time.AfterFunc(dial.SlowAfter*9/10, func() { r.failures.Add(1) })
			conn, err := d.open(ctx, r, address, env.ChannelControl)
			if slow.Stop() && err != nil && ctx.Err() == nil {
				r.failures.Add(1)
			}
			if err != nil {
				d.reportIfRefused(r, err)
				return nil, err
			}
			dialed.Store(conn.RemoteAddr().String(), address)
			return conn, nil
		}
		var resolved string
		opened := func(at net.Addr) {
			resolved = at.String()
			address, _ := dialed.Load(resolved)
			r.dialed.set(address.(string))
		}
		return d.runStream(ctx, r, env.ChannelControl, open, opened, func(ctx context.Context) {
			r.respondedAt.set(resolved)
			d.keepBulkConnected(ctx, r)
		})
	})
}

// keepBulkConnected keeps the streams for log entries and Raft snapshots open until ctx ends. They
// use the same address as the control stream.
func (d *dialer) keepBulkConnected(ctx context.Context, r *remote) {
	var wg sync.WaitGroup
	for _, c := range []env.Channel{env.ChannelLog, env.ChannelSnapshot} {
		open := func(ctx context.Context, _ string) (net.Conn, error) { return d.open(ctx, r, r.lastAddress(), c) }
		wg.Go(func() {
			d.retry(ctx, r, c, func(ctx context.Context) error { return d.runStream(ctx, r, c, open, nil, nil) })
		})
	}
	wg.Wait()
}

// reportIfRefused calls Config.OnRefused if a connection was refused by the address at which the
// peer last responded (PEER-13). Other errors say nothing about the peer's process. On Windows a
// refused connection has a different error, which is not reported either.
func (d *dialer) reportIfRefused(r *remote, err error) {
	respondedAt := r.respondedAt.get()
	failed, ok := errors.AsType[*net.OpError](err)
	if d.cfg.OnRefused == nil || respondedAt == "" || !ok || failed.Addr == nil || !errors.Is(failed, syscall.ECONNREFUSED) {
		return
	}
	if failed.Addr.String() == respondedAt {
		d.loop.Post(func() { d.cfg.OnRefused(r.id) })
	}
}

// retry runs a stream again and again until ctx ends. gRPC paces the attempts to connect, so retry
// only backs off after streams that were short-lived. After any other stream the next attempt
// follows immediately, because it reveals whether the peer's process has exited.
func (d *dialer) retry(ctx context.Context, r *remote, channel env.Channel, run func(context.Context) error) {
	log := d.cfg.Logger.With("peer", uint64(r.id), "channel", channel.String())
	pause := dial.FirstRetry
	for ctx.Err() == nil {
		begin := time.Now()
		err := run(ctx)
		if ctx.Err() != nil {
			return
		}
		if rejected, ok := errors.AsType[*rejectedError](err); ok {
			what := "peer refuses this node"
			if rejected.local {
				what = "refused a peer"
			}
			log.Error(what, "address", r.lastAddress(), "reason", rejected.reason)
			if !r.hasUntriedAddress(d.local.prefersHints()) {
				sleep.For(ctx, d.cfg.RejectedPause)
				continue
			}
		} else {
			log.Info("peer disconnected", "address", r.lastAddress(), "error", err)
		}
		if time.Since(begin) > dial.LastRetry {
			pause = dial.FirstRetry
			continue
		}
		sleep.For(ctx, pause/2+rand.N(pause))
		pause = min(2*pause, dial.LastRetry)
	}
}

// open opens a network connection to a peer. In a secure cluster it fails unless the other end has
// the peer's certificate, and logs the reason whenever it changes.
func (d *dialer) open(ctx context.Context, r *remote, address string, channel env.Channel) (net.Conn, error) {
	conn, err := d.cfg.Secure.Open(d.cfg.Dial, uint64(r.id), d.deadAfter(channel))(ctx, address)
	problem := ""
	if refused, ok := errors.AsType[*secure.RefusedError](err); ok {
		problem = refused.Reason
	}
	if r.certificateProblem.set(problem) && problem != "" {
		d.cfg.Logger.Error("refused a peer", "peer", uint64(r.id), "address", address, "reason", problem)
	}
	return conn, err
}

// deadAfter returns how long the peer may be unresponsive on a channel.
func (d *dialer) deadAfter(channel env.Channel) time.Duration {
	deadAfter := dial.DeadAfter
	if channel != env.ChannelControl {
		deadAfter = bulkDeadAfter
	}
	return cmp.Or(d.cfg.deadAfter, deadAfter)
}

// runStream opens a stream, exchanges Hellos, and sends queued messages until the stream breaks. If
// meanwhile is not nil, it runs concurrently with a context that ends with the stream. If opened
// is not nil, it gets the remote address before the Hellos.
func (d *dialer) runStream(ctx context.Context, r *remote, channel env.Channel, open dial.Func, opened func(net.Addr), meanwhile func(context.Context)) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	conn, err := dial.Node(r.address, open, dial.KeepAlive(d.deadAfter(channel)))
	if err != nil {
		return err
	}
	defer conn.Close()
	stream, err := kvpb.NewPeerClient(conn).Connect(ctx, grpc.WaitForReady(true))
	if err != nil {
		return err
	}
	if p, ok := grpcpeer.FromContext(stream.Context()); ok && opened != nil {
		opened(p.Addr)
	}
	release, err := d.handshake(r, channel, stream, cancel)
	if err != nil {
		r.failures.Add(1)
		return err
	}
	defer release()
	l := r.links[channel]
	l.queue.connect()
	l.counters.connects.Add(1)
	l.counters.connected.Add(1)
	d.cfg.Logger.Info("peer connected", "peer", uint64(r.id), "address", r.lastAddress(), "channel", channel.String())

	// The peer sends nothing after its Hello, so Recv only returns when the stream ends.
	var wg sync.WaitGroup
	wg.Go(func() {
		_, err = stream.Recv()
		cancel()
	})
	if meanwhile != nil {
		wg.Go(func() { meanwhile(ctx) })
	}
	sendErr := sendFrames(ctx, d.local, r, l, stream)
	cancel()
	wg.Wait()
	l.counters.connected.Add(-1)
	l.queue.disconnect()
	if err == nil {
		err = errors.New("unexpected message from peer")
	}
	if sendErr != nil && !errors.Is(sendErr, context.Canceled) {
		err = sendErr
	}
	return err
}

// handshake exchanges Hellos and verifies the process that responds. The caller calls release when
// the stream ends.
func (d *dialer) handshake(r *remote, channel env.Channel, stream kvpb.Peer_ConnectClient, cancel context.CancelFunc) (release func(), err error) {
	timer := time.AfterFunc(helloTimeout, cancel)
	defer timer.Stop()
	h, err := exchangeHellos(stream, d.verifier.hello(r.id, channel))
	switch {
	case err != nil:
		return nil, err
	case h == nil:
		return nil, &rejectedError{reason: "the reply to Hello was not a Hello"}
	case h.Refused != "":
		return nil, &rejectedError{reason: h.Refused}
	case h.Cluster != d.cfg.Cluster || h.From != uint64(r.id) || h.Protocol != Protocol:
		reason := fmt.Sprintf("the process at %s is node %d of cluster %016x with protocol %d", r.lastAddress(), h.From, h.Cluster, h.Protocol)
		return nil, &rejectedError{reason: reason}
	}
	release, err = d.verifier.accept(h, r.lastAddress(), cancel)
	if _, retry := errors.AsType[notYetError](err); err != nil && !retry {
		return nil, &rejectedError{reason: err.Error(), local: true}
	}
	return release, err
}

// exchangeHellos sends a Hello and returns the Hello in the first frame received, which may be nil.
func exchangeHellos(stream kvpb.Peer_ConnectClient, h *kvpb.Hello) (*kvpb.Hello, error) {
	_ = stream.Send(&kvpb.PeerFrame{Hello: h}) // Send only returns io.EOF, and Recv the reason
	frame, err := stream.Recv()
	return frame.GetHello(), err
}
