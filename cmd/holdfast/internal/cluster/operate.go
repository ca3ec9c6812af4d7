package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/stats"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

const (
	// callTime bounds one call, so that a silent node does not use up the time for the others.
	callTime = 2 * time.Second
	// pauseTime lies between two calls for one change.
	pauseTime = 200 * time.Millisecond
)

// answer is the answer of a node to an operator's request.
type answer struct {
	code    kvpb.Code
	message string
	// leader is the address of the leader, if the node knows one.
	leader string
	// leads is the node that leads when a transfer is done.
	leads uint64
	done  bool
	// next says what to do after a refusal, if that is not to look at the nodes.
	next string
}

// response is what the responses to operators' requests have in common.
type response interface {
	GetCode() kvpb.Code
	GetMessage() string
	GetLeaderAddress() string
}

func answerOf(r response, done bool) answer {
	return answer{code: r.GetCode(), message: nodestatus.RejectionText(r.GetMessage()), leader: r.GetLeaderAddress(), done: done}
}

// call asks one node.
type call func(ctx context.Context, c kvpb.ClusterClient) (answer, error)

// operator repeats a request until it is done: at the leader once that is known, else at one
// endpoint after the other.
type operator struct {
	endpoints []string
	callTime  time.Duration
	pause     time.Duration
	// progress, if set, is called after each answer that is not the last.
	progress func(a answer)

	next int
	// redirected: the previous call was redirected without a pause.
	redirected bool
	// doubt: a request may have taken effect, or begun to.
	doubt bool
	// last is the last answer or error; told: the user knows that no node accepts the request.
	last error
	told bool
}

func newOperator(endpoints []string) *operator {
	return &operator{endpoints: endpoints, callTime: callTime, pause: pauseTime}
}

// run asks until the request is done or ctx ends (CLUS-1).
func (o *operator) run(ctx context.Context, what string, ask call) (answer, error) {
	hint := ""
	for {
		address := hint
		if address == "" {
			address = o.endpoints[o.next%len(o.endpoints)]
			o.next++
		}
		if ctx.Err() != nil {
			return answer{}, o.outOfTime(ctx, what)
		}
		deadline, bounded := ctx.Deadline()
		short := bounded && time.Until(deadline) < o.callTime
		a, sent, err := o.once(ctx, address, ask)
		switch {
		case dial.Refused(err):
			return a, exit.With(exit.Denied, fmt.Errorf("cannot %s: %s (nothing was changed)", what, connect.Cause(err)), "")
		case err != nil:
			o.doubt = o.doubt || sent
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
		if o.progress != nil && !o.told && o.next > len(o.endpoints) {
			o.told = true
			o.progress(answer{message: fmt.Sprintf("waiting for the leader (last response: %v)", o.last)})
		}
		select {
		case <-ctx.Done():
			return answer{}, o.outOfTime(ctx, what)
		case <-time.After(o.pause):
		}
	}
}

// learn returns where to ask next, "" for the next endpoint. A hint is followed at once, but not
// two in a row, since two nodes may name each other.
func (o *operator) learn(address string, a answer) (hint string) {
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
		o.doubt = o.doubt || a.code == kvpb.Code_OK
		return address
	case kvpb.Code_NOT_LEADER, kvpb.Code_UNAVAILABLE, kvpb.Code_WRONG_PARTITION:
	default:
		o.doubt = true
	}
	if a.leader == "" || a.leader == address {
		return ""
	}
	o.redirected = !redirected
	return a.leader
}

// outOfTime is the error when ctx has ended (CLUS-2).
func (o *operator) outOfTime(ctx context.Context, what string) error {
	if o.last == nil {
		o.last = errors.New("no node was contacted")
	}
	if !o.doubt {
		return exit.With(exit.NotApplied, fmt.Errorf("cannot %s: %s before a node accepted the request (nothing was changed); last response: %w", what, ended(ctx), o.last),
			"`holdfast cluster status` shows the leader and any change in progress; set --endpoints to ask other nodes, or --wait to wait longer")
	}
	return exit.With(exit.Unknown, fmt.Errorf("%s before it was confirmed: %s; last response: %w", ended(ctx), what, o.last), continues)
}

// ended says why a command stops waiting.
func ended(ctx context.Context) string {
	if errors.Is(ctx.Err(), context.Canceled) {
		return "interrupted"
	}
	return "timed out"
}

const continues = "the change continues in the background: run the same command again to wait for it; `holdfast cluster status` shows problems"

// once asks one node. sent tells whether the node may have received the request, even if err is
// set.
func (o *operator) once(ctx context.Context, address string, ask call) (a answer, sent bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, o.callTime)
	defer cancel()
	var watch sendWatch
	conn, err := connect.Node(ctx, address, grpc.WithStatsHandler(&watch))
	if err != nil {
		return answer{}, false, err
	}
	defer conn.Close()
	a, err = ask(ctx, kvpb.NewClusterClient(conn))
	return a, watch.sent.Load(), err
}

// sendWatch notices whether a request that changes something was sent: an error does not tell.
type sendWatch struct{ sent atomic.Bool }

type question struct{}

func (w *sendWatch) TagRPC(ctx context.Context, info *stats.RPCTagInfo) context.Context {
	return context.WithValue(ctx, question{}, info.FullMethodName == kvpb.Cluster_Status_FullMethodName)
}

func (w *sendWatch) HandleRPC(ctx context.Context, s stats.RPCStats) {
	if _, out := s.(*stats.OutHeader); out && ctx.Value(question{}) == false {
		w.sent.Store(true)
	}
}

func (w *sendWatch) TagConn(ctx context.Context, _ *stats.ConnTagInfo) context.Context { return ctx }

func (w *sendWatch) HandleConn(context.Context, stats.ConnStats) {}

// changing makes a call of a change of members.
func changing(req *kvpb.ChangeMembersRequest) call {
	return func(ctx context.Context, c kvpb.ClusterClient) (answer, error) {
		resp, err := c.ChangeMembers(ctx, req)
		return answerOf(resp, resp.GetDone()), err
	}
}

// handingOver makes a call of a transfer of leadership. It is done when node to reports that it
// leads, or, if to is 0, a node that was elected after term. A report about another node does not
// count: it may be out of date.
func handingOver(to, term uint64) call {
	return func(ctx context.Context, c kvpb.ClusterClient) (answer, error) {
		s, err := c.Status(ctx, &kvpb.StatusRequest{})
		if err != nil {
			return answer{}, err
		}
		if g := group(s); leading(g) && (s.Node == to || to == 0 && g.Term > term) {
			return answer{done: true, leads: s.Node}, nil
		}
		resp, err := c.TransferLeader(ctx, &kvpb.TransferLeaderRequest{ToNode: to})
		leads := resp.GetLeaderNode()
		a := answerOf(resp, resp.GetCode() == kvpb.Code_OK && leads != 0 && (to == 0 || leads == to))
		a.leads = leads
		return a, err
	}
}
