package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Mover moves partitions and waits until they have moved, for the commands and for `holdfast dev`.
type Mover struct {
	// Endpoints are node addresses. The addresses of further nodes are added as they become known.
	Endpoints []string
	// StallTimeout is how long to wait without progress.
	StallTimeout time.Duration

	// say, if set, receives the progress: the part that counts as news, and the whole text.
	say func(news, text string)
	// driver is the address of the node that drives the placement, if known.
	driver string
	// pause is the interval between polls.
	pause time.Duration
}

func (s *commands) mover() *Mover {
	return &Mover{Endpoints: slices.Clone(s.Endpoints), StallTimeout: s.wait, pause: s.pause}
}

// Follow calls do, and shows its progress.
func (m *Mover) Follow(streams *style.Streams, do func() error) error {
	l := streams.Live()
	defer l.End()
	m.say = l.Show
	return do()
}

// Say shows progress; see style.Live.
func (m *Mover) Say(news, text string) {
	if m.say != nil {
		m.say(news, text)
	}
}

// pollInterval is how often the placement is polled. The driver hears from the nodes about once a
// second.
const pollInterval = 500 * time.Millisecond

// Manage requests a change to a node, and returns when the cluster has recorded it.
func (m *Mover) Manage(ctx context.Context, what string, req *kvpb.ManageNodeRequest) error {
	_, err := m.manage(ctx, what, req)
	return err
}

// manage is like Manage, but also returns the reason if the cluster rejects the change.
func (m *Mover) manage(ctx context.Context, what string, req *kvpb.ManageNodeRequest) (refusal string, err error) {
	return m.request(ctx, what, func(ctx context.Context, c kvpb.ClusterClient) (reply, error) {
		resp, err := c.ManageNode(ctx, req)
		return replyOf(resp, resp.GetCode() == kvpb.Code_OK), err // done when recorded
	})
}

// request repeats a call until the driver has recorded or rejected it.
func (m *Mover) request(ctx context.Context, what string, ask call) (refusal string, err error) {
	ctx, cancel := context.WithTimeout(ctx, max(m.StallTimeout, callTimeout))
	defer cancel()
	o := newOperator(m.Endpoints)
	o.progress = func(a reply) {
		if a.message != "" && a.code != kvpb.Code_NOT_LEADER {
			m.Say(a.message, what+": "+a.message)
		}
	}
	a, err := o.run(ctx, what, ask)
	if a.code == kvpb.Code_INVALID {
		refusal = a.message
	}
	return refusal, err
}

// Drain moves all replicas off a node, and waits until it holds none. With force, the node drops
// the replicas that no other node can take.
func (m *Mover) Drain(ctx context.Context, node uint64, force bool) error {
	what := fmt.Sprintf("drain node %d", node)
	drain := &kvpb.ManageNodeRequest{Node: node, Action: kvpb.NodeAction_DRAIN, Force: force}
	if err := m.Manage(ctx, what, drain); err != nil {
		return err
	}
	return m.await(ctx, what, m.emptied(node))
}

// Remove removes a node permanently. It drains the node first, unless force declares the node dead.
// It fails if the node has replicas that no other node can take.
func (m *Mover) Remove(ctx context.Context, node uint64, force bool) error {
	what := fmt.Sprintf("remove node %d", node)
	retire := &kvpb.ManageNodeRequest{Node: node, Action: kvpb.NodeAction_RETIRE, Force: force}
	// The node may be empty or removed already.
	refusal, err := m.manage(ctx, what, retire)
	if refusal == "" || force {
		return err
	}
	// Only the driver knows whether the replicas have another place.
	p, err := m.askDriver(ctx, what)
	if err != nil {
		return err
	}
	if p.full(node) {
		if left := p.leftOn(node); !left.nothing() {
			return exit.With(exit.Denied, fmt.Errorf("cannot %s: it holds %s, and %s (nothing was changed)", what, left.holds(), p.tooFew(node)),
				fmt.Sprintf("add a node first (`holdfast server --join`), or accept fewer replicas: run `holdfast cluster drain %d --force`, then remove it", node))
		}
	}
	if err := m.Manage(ctx, what, &kvpb.ManageNodeRequest{Node: node, Action: kvpb.NodeAction_DRAIN}); err != nil {
		return err
	}
	if err := m.await(ctx, what, m.emptied(node)); err != nil {
		return err
	}
	// The driver knows more than it reports, such as a replica that is being deleted.
	return m.await(ctx, what, func(ctx context.Context) (bool, look, error) {
		refusal, err := m.manage(ctx, what, retire)
		if refusal != "" {
			text := fmt.Sprintf("node %d is empty, but cannot be removed yet: %s", node, refusal)
			return false, look{news: text, text: text, pace: text}, nil
		}
		return err == nil, look{}, err
	})
}

// askDriver is like Ask, but waits for a driver, for example during an election.
func (m *Mover) askDriver(ctx context.Context, what string) (p *Placement, err error) {
	_, err = m.request(ctx, what, func(ctx context.Context, c kvpb.ClusterClient) (reply, error) {
		resp, err := c.Placement(ctx, &kvpb.PlacementRequest{})
		if !resp.GetDriver() {
			return reply{code: kvpb.Code_NOT_LEADER, leader: resp.GetLeaderAddress()}, err
		}
		p = m.learn(resp)
		return reply{done: true}, nil
	})
	return p, err
}

// look is the result of one poll.
type look struct {
	// pace changes whenever there is progress. It is empty if the poll tells nothing about that.
	pace string
	// news and text are for display; see style.Live.
	news, text string
}

// await polls until done reports true, ctx ends, or there has been no progress for StallTimeout
// (CLUS-2, CLUS-5). An error from done ends the wait, unless it only means that no node responded.
func (m *Mover) await(ctx context.Context, what string, done func(context.Context) (bool, look, error)) error {
	stalled := newStall(m.StallTimeout)
	last := "no node has responded yet"
	for {
		over, seen, err := done(ctx)
		switch {
		case err == nil && over:
			return nil
		case err != nil && exit.Code(err) != exit.NotApplied && ctx.Err() == nil:
			return err
		case err != nil:
			last, _, _ = strings.Cut(err.Error(), "\n")
		default:
			stalled.note(seen.pace)
			last = seen.text
			m.Say(seen.news, seen.text)
		}
		if !sleep.For(ctx, m.interval()) {
			return exit.With(exit.Unknown, fmt.Errorf("%s before it was confirmed: %s; %s", ended(ctx), what, last), continues)
		}
		if stalled.over() {
			return exit.With(exit.Unknown, fmt.Errorf("cannot %s at the moment: no progress for %v; %s", what, m.StallTimeout, last), continues)
		}
	}
}

func (m *Mover) interval() time.Duration { return cmp.Or(m.pause, pollInterval) }
