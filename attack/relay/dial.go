package relay

import (
	"context"
	"errors"
	"fmt"
	"net"
)

// errCut is the error of a connection over a link that is cut.
var errCut = errors.New("the link is cut")

// Dial connects to a node over a link. Unlike a connection to a proxy's listener, it also fails if
// the node runs but does not listen, so that the caller knows that nothing was sent.
func (n *Net) Dial(ctx context.Context, link Link, dial Dialer) (net.Conn, error) {
	node, err := n.open(ctx, link, dial)
	if err != nil {
		return nil, err
	}
	theirs, ours, err := pair(ctx)
	if err != nil {
		breakOff(node)
		return nil, err
	}
	if !n.spawn(func() { n.carry(link, ours, node) }) {
		return nil, errors.Join(net.ErrClosed, theirs.Close(), ours.Close(), node.Close())
	}
	return theirs, nil
}

// open connects to the node as soon as the rule of the link permits (PROXY-5).
func (n *Net) open(ctx context.Context, link Link, dial Dialer) (net.Conn, error) {
	for counted := false; ; counted = true {
		rule, changed := n.rule(link)
		switch {
		case rule.Cut:
			n.note(link, Effects{Refused: 1})
			return nil, errCut
		case rule.Hold&HoldForth == 0:
			return dial(ctx)
		case !counted:
			n.note(link, Effects{Held: 1})
		}
		select {
		case <-changed:
		case <-n.ctx.Done():
			return nil, net.ErrClosed
		case <-ctx.Done():
			return nil, fmt.Errorf("the link is stalled: %w", ctx.Err())
		}
	}
}

// pair returns both ends of a TCP connection on loopback. Unlike a pipe, it can be reset.
func pair(ctx context.Context) (dialled, accepted net.Conn, err error) {
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		return nil, nil, err
	}
	defer l.Close()
	var d net.Dialer
	if dialled, err = d.DialContext(ctx, "tcp4", l.Addr().String()); err != nil {
		return nil, nil, err
	}
	defer context.AfterFunc(ctx, func() { _ = l.Close() })()
	for {
		if accepted, err = l.Accept(); err != nil {
			return nil, nil, errors.Join(ctx.Err(), err, dialled.Close())
		}
		if accepted.RemoteAddr().String() == dialled.LocalAddr().String() {
			return dialled, accepted, nil
		}
		breakOff(accepted) // Another program has found the port.
	}
}
