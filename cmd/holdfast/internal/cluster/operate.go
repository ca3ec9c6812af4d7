package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/stats"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

const (
	// callTimeout bounds one call, so that an unresponsive node does not use up the time for the
	// others.
	callTimeout = 2 * time.Second
	// retryPause is the pause between two calls for one change.
	retryPause = 200 * time.Millisecond
)

// reply is a node's response to an operator request, independent of the kind of request.
type reply struct {
	code    kvpb.Code
	message string
	// leader is the address of the leader, if the node knows one.
	leader string
	// leads is the node that leads when a transfer is done.
	leads uint64
	done  bool
	// next says what to do after a rejection, if the default advice does not apply.
	next string
}

// response is the interface that all protobuf responses to operator requests share.
type response interface {
	GetCode() kvpb.Code
	GetMessage() string
	GetLeaderAddress() string
}

func replyOf(r response, done bool) reply {
	return reply{code: r.GetCode(), message: nodestatus.RejectionText(r.GetMessage()), leader: r.GetLeaderAddress(), done: done}
}

// call sends a request to one node.
type call func(ctx context.Context, c kvpb.ClusterClient) (reply, error)

// operator retries a request until it is done. It sends the request to the leader once that is
// known, and until then to each endpoint in turn.
type operator struct {
	endpoints   []string
	callTimeout time.Duration
	pause       time.Duration
	// progress, if set, is called after each reply except the last.
	progress func(a reply)

	next int
	// redirected is set if the previous call followed a redirect without a pause.
	redirected bool
	// maybeApplied is set once a request may have taken effect, or may have started to.
	maybeApplied bool
	// last is the last reply or error. reported is set once the user knows that no node accepts the
	// request.
	last     error
	reported bool
}

func newOperator(endpoints []string) *operator {
	return &operator{endpoints: endpoints, callTimeout: callTimeout, pause: retryPause}
}

// run retries until the request is done or ctx ends (CLUS-1).
func (o *operator) run(ctx context.Context, what string, ask call) (reply, error) {
	var watch sendTracker
	conns := &dial.Pool{New: func(address string) (*grpc.ClientConn, error) {
		return connect.Node(ctx, address, grpc.WithStatsHandler(&watch))
	}}
	defer conns.Close()
	hint := ""
	for {
		address := hint
		if address == "" {
			address = o.endpoints[o.next%len(o.endpoints)]
			o.next++
		}
		if ctx.Err() != nil {
			return reply{}, o.outOfTime(ctx, what)
		}
		deadline, bounded := ctx.Deadline()
		short := bounded && time.Until(deadline) < o.callTimeout
		a, err := o.once(ctx, conns, address, ask)
		sent := watch.sent.Swap(false)
		switch {
		case dial.Refused(err):
			return a, exit.With(exit.Denied, fmt.Errorf("cannot %s: %s (nothing was changed)", what, connect.Cause(err)), "")
		case err != nil:
			o.maybeApplied = o.maybeApplied || sent
			hint, o.redirected = "", false
			if o.last == nil || !short && ctx.Err() == nil { // a call that was cut short tells nothing about the node
				o.last = fmt.Errorf("%s: %s", address, connect.Cause(err))
			}
		case a.done:
			return a, nil
		case a.code == kvpb.Code_INVALID:
			return a, exit.With(exit.Denied, fmt.Errorf("cannot %s: %s (nothing was changed)", what, a.message),
				cmp.Or(a.next, "`holdfast cluster status` shows the nodes"))
		default:
			hint = o.learn(address, a)
			if o.progress != nil {
				o.progress(a)
			}
			if o.redirected {
				continue
			}
		}
		if o.progress != nil && !o.reported && o.next > len(o.endpoints) {
			o.reported = true
			o.progress(reply{message: fmt.Sprintf("waiting for the leader (last response: %v)", o.last)})
		}
		if !sleep.For(ctx, o.pause) {
			return reply{}, o.outOfTime(ctx, what)
		}
	}
}

// learn returns the address to call next, or "" for the next endpoint. A leader hint is followed
// immediately, but not two hints in a row, because two nodes may name each other.
func (o *operator) learn(address string, a reply) (hint string) {
	switch {
	case a.message != "":
		o.last = errors.New(a.message)
	case a.code == kvpb.Code_OK:
		o.last = fmt.Errorf("%s: in progress", address)
	default:
		o.last = fmt.Errorf("%s: %s", address, a.code)
	}
	redirected := o.redirected
	o.redirected = false
	switch a.code {
	case kvpb.Code_OK, kvpb.Code_OVERLOADED:
		o.maybeApplied = o.maybeApplied || a.code == kvpb.Code_OK
		return address
	case kvpb.Code_NOT_LEADER, kvpb.Code_UNAVAILABLE, kvpb.Code_WRONG_PARTITION:
	default:
		o.maybeApplied = true
	}
	if a.leader == "" || a.leader == address {
		return ""
	}
	o.redirected = !redirected
	return a.leader
}

// outOfTime returns the error for when ctx has ended (CLUS-2).
func (o *operator) outOfTime(ctx context.Context, what string) error {
	if o.last == nil {
		o.last = errors.New("no node was contacted")
	}
	if !o.maybeApplied {
		return exit.With(exit.NotApplied, fmt.Errorf("cannot %s: %s before a node accepted the request (nothing was changed); last response: %w", what, ended(ctx), o.last),
			"`holdfast cluster status` shows the leader and any change in progress; set --endpoints to ask other nodes, or --wait to wait longer")
	}
	return exit.With(exit.Unknown, fmt.Errorf("%s before it was confirmed: %s; last response: %w", ended(ctx), what, o.last), continues)
}

// ended describes why a command stops waiting.
func ended(ctx context.Context) string {
	if errors.Is(ctx.Err(), context.Canceled) {
		return "interrupted"
	}
	return "timed out"
}

const continues = "the change continues in the background: run the same command again to wait for it; `holdfast cluster status` shows problems"

// once calls one node. A connection that is slow to open stays in conns for a later attempt.
func (o *operator) once(ctx context.Context, conns *dial.Pool, address string, ask call) (reply, error) {
	ctx, cancel := context.WithTimeout(ctx, o.callTimeout)
	defer cancel()
	conn, err := conns.Get(address)
	if err != nil {
		return reply{}, err
	}
	a, err := ask(ctx, kvpb.NewClusterClient(conn))
	if err != nil && conn.GetState() == connectivity.Ready { // it may be broken without knowing
		conns.Drop(address)
	}
	return a, err
}

// sendTracker records whether a request for a change was sent, which an error alone does not
// reveal.
type sendTracker struct{ sent atomic.Bool }

type question struct{}

func (w *sendTracker) TagRPC(ctx context.Context, info *stats.RPCTagInfo) context.Context {
	return context.WithValue(ctx, question{}, info.FullMethodName == kvpb.Cluster_Status_FullMethodName ||
		info.FullMethodName == kvpb.Cluster_Placement_FullMethodName)
}

func (w *sendTracker) HandleRPC(ctx context.Context, s stats.RPCStats) {
	if _, out := s.(*stats.OutHeader); out && ctx.Value(question{}) == false {
		w.sent.Store(true)
	}
}

func (w *sendTracker) TagConn(ctx context.Context, _ *stats.ConnTagInfo) context.Context { return ctx }

func (w *sendTracker) HandleConn(context.Context, stats.ConnStats) {}

// changeCall returns the call for a membership change.
func changeCall(req *kvpb.ChangeMembersRequest) call {
	return func(ctx context.Context, c kvpb.ClusterClient) (reply, error) {
		resp, err := c.ChangeMembers(ctx, req)
		return replyOf(resp, resp.GetDone()), err
	}
}

// transferCall returns the call for a leadership transfer. The transfer is done when node to
// reports that it is the leader or, if to is 0, when a node that was elected after term does. A
// report about another node does not count, because it may be out of date.
func transferCall(to, term uint64) call {
	return func(ctx context.Context, c kvpb.ClusterClient) (reply, error) {
		s, err := c.Status(ctx, &kvpb.StatusRequest{})
		if err != nil {
			return reply{}, err
		}
		if g := group(s); leading(g) && (s.Node == to || to == 0 && g.Term > term) {
			return reply{done: true, leads: s.Node}, nil
		}
		resp, err := c.TransferLeader(ctx, &kvpb.TransferLeaderRequest{ToNode: to})
		leads := resp.GetLeaderNode()
		a := replyOf(resp, resp.GetCode() == kvpb.Code_OK && leads != 0 && (to == 0 || leads == to))
		a.leads = leads
		return a, err
	}
}
