package peer

import (
	"context"
	"errors"
	"io"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

const (
	// acceptTimeout bounds how long an incoming Hello waits for a notYetError to go away. It is
	// shorter than helloTimeout, so that the sender still receives the reason for the rejection.
	acceptTimeout = helloTimeout - time.Second
	acceptPoll    = 20 * time.Millisecond
	// maxFramesWaiting bounds the frames of one incoming stream that wait for the loop. At the
	// limit, the stream is not read.
	maxFramesWaiting = 16
)

// errStopping ends the incoming streams when the node stops.
var errStopping = status.Error(codes.Unavailable, "the node is stopping")

// acceptor serves the streams that other nodes open to this node.
type acceptor struct {
	cfg       *Config
	local     *localNode
	directory *directory
	verifier  *verifier

	// loop and receive are set before started is closed.
	loop    Loop
	receive func(from env.NodeID, payload []byte)
	started chan struct{}
}

func (a *acceptor) start(loop Loop, receive func(from env.NodeID, payload []byte)) {
	a.loop, a.receive = loop, receive
	close(a.started)
}

// serve exchanges Hellos on a stream, and then delivers its messages. See Transport.Serve.
func (a *acceptor) serve(stream kvpb.Peer_ConnectServer, authorize func(node uint64) error, accepted, interrupt func()) error {
	select {
	case <-a.started:
	case <-stream.Context().Done():
		return stream.Context().Err()
	}
	first, err := stream.Recv()
	if err != nil {
		return err
	}
	h := first.GetHello()
	from, channel := env.NodeID(h.GetFrom()), env.Channel(h.GetChannel())
	release, rejection := a.accept(stream.Context(), h, authorize, interrupt)
	if rejection == nil {
		defer release()
	}
	response := a.verifier.hello(from, channel)
	if rejection != nil {
		response.Refused = rejection.Error()
	}
	if err := stream.Send(&kvpb.PeerFrame{Hello: response}); err != nil {
		return err
	}
	if rejection != nil {
		if h == nil || h.To != 0 { // a Hello to node 0 only asks which node this is
			a.cfg.Logger.Warn("refused a peer", "from", h.GetFrom(), "address", h.GetAddress(), "reason", response.Refused)
		}
		return nil
	}
	accepted()
	defer a.directory.addInbound(from, h.Address)()
	return a.readFrames(stream, from, channel)
}

// accept decides whether the sender of a Hello is the peer that it claims to be. It waits for a
// while if the obstacle may be temporary. The caller calls release when the stream ends.
func (a *acceptor) accept(ctx context.Context, h *kvpb.Hello, authorize func(node uint64) error, interrupt func()) (release func(), err error) {
	if err := authorize(h.GetFrom()); err != nil {
		return nil, err
	}
	if err := a.local.checkHello(h); err != nil {
		return nil, err
	}
	for begin := time.Now(); ; {
		release, err := a.verifier.accept(h, "", interrupt)
		if _, retry := errors.AsType[notYetError](err); !retry || time.Since(begin) >= a.cfg.acceptTimeout || !sleep.For(ctx, acceptPoll) {
			return release, err
		}
	}
}

// readFrames posts the frames of a stream to the loop, where a bounded number of them may wait.
func (a *acceptor) readFrames(stream kvpb.Peer_ConnectServer, from env.NodeID, channel env.Channel) error {
	slots := make(chan struct{}, maxFramesWaiting)
	for {
		frame, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if frame.Hello != nil {
			a.verifier.recordDurable(from, frame.Hello)
		}
		if len(frame.Payloads) == 0 {
			continue // the frame must not take a slot, since nothing would free it
		}
		select {
		case slots <- struct{}{}:
		case <-stream.Context().Done():
			return stream.Context().Err()
		}
		size := 0
		for _, payload := range frame.Payloads {
			size += len(payload)
		}
		if r := a.directory.lookup(from); r != nil {
			r.links[channel].counters.receivedMessages.Add(uint64(len(frame.Payloads)))
			r.links[channel].counters.receivedBytes.Add(uint64(size))
		}
		posted := a.loop.Post(func() {
			<-slots
			for _, payload := range frame.Payloads {
				a.receive(from, payload)
			}
		})
		if !posted {
			return errStopping
		}
	}
}
