package peer

import (
	"cmp"
	"context"
	"time"

	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Loop is the event loop of the node; *osio.Loop implements it.
type Loop interface {
	// Post queues fn to be called on the loop. It may be called from any goroutine. It returns
	// false if the loop is closed, in which case fn is never called.
	Post(fn func()) bool
	// AtTurnEnd schedules fn for the end of the current turn. It must be called on the loop.
	AtTurnEnd(fn func())
}

// Transport implements env.Transport over gRPC. Its methods may be called from any goroutine,
// unless their documentation says otherwise.
type Transport struct {
	cfg       *Config
	local     *localNode
	directory *directory
	verifier  *verifier
	acceptor  *acceptor
	outbox    outbox
}

var (
	_ env.Transport     = (*Transport)(nil)
	_ env.LateTransport = (*Transport)(nil)
)

// New returns a transport, which opens no connection before Start. It fails if an address is
// invalid.
func New(cfg Config) (*Transport, error) {
	cfg.setDefaults()
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	t := &Transport{cfg: &cfg, local: &localNode{cfg: &cfg, created: time.Now()}, directory: newDirectory(&cfg)}
	t.verifier = newVerifier(&cfg, t.local, t.directory)
	t.acceptor = &acceptor{cfg: &cfg, local: t.local, directory: t.directory, verifier: t.verifier, started: make(chan struct{})}
	t.SetPeers(cfg.Addresses)
	return t, nil
}

// Start opens connections and begins to deliver messages: receive is called on the loop for each
// payload. Start must be called once, before the loop runs.
func (t *Transport) Start(loop Loop, receive func(from env.NodeID, payload []byte)) {
	t.outbox.loop = loop
	t.acceptor.start(loop, receive)
	d := &dialer{cfg: t.cfg, local: t.local, verifier: t.verifier, loop: loop}
	p := &seedProber{cfg: t.cfg, directory: t.directory, verifier: t.verifier}
	t.directory.start(d.keepConnected, p.run)
}

// Close ends all streams, and waits until the outgoing ones have ended.
func (t *Transport) Close() { t.directory.close() }

// Send queues a payload for a node. It must be called on the loop, after Start. Payloads for
// unknown nodes are dropped.
func (t *Transport) Send(to env.NodeID, channel env.Channel, payload []byte) {
	if r := t.directory.lookup(to); r != nil {
		t.outbox.add(r.links[channel], message{payload: payload, size: len(payload)})
	}
}

// SendLate is like Send, but the payload is not encoded until it is sent.
func (t *Transport) SendLate(to env.NodeID, channel env.Channel, size int, encode func(dst []byte) []byte) {
	if r := t.directory.lookup(to); r != nil {
		t.outbox.add(r.links[channel], message{encode: encode, size: size})
	}
}

// Serve serves one incoming stream of the Peer service, until the stream ends or the transport is
// closed. authorize returns an error if the client of the stream may not act as the given node.
// accepted is called once the client has been accepted as a peer.
func (t *Transport) Serve(stream kvpb.Peer_ConnectServer, authorize func(node uint64) error, accepted func()) error {
	// Only returning from the handler interrupts Recv, so another goroutine does the reading. It
	// ends soon after this function has returned.
	ended := make(chan error, 1)
	ctx, interrupt := context.WithCancel(stream.Context())
	defer interrupt()
	go func() { ended <- t.acceptor.serve(stream, authorize, accepted, interrupt) }()
	select {
	case err := <-ended:
		return err
	case <-t.directory.ctx.Done():
		return errStopping
	case <-ctx.Done():
		return ctx.Err()
	}
}

// SetPeers replaces the set of peers, without blocking. It closes the streams to removed peers, and
// connects to new peers and to new addresses. An entry for this node is ignored. An invalid address
// is logged, and a peer that is already known then keeps its old address.
func (t *Transport) SetPeers(addresses map[env.NodeID]string) { t.directory.setMembers(addresses) }

// Addresses returns the addresses of all peers, including temporary ones.
func (t *Transport) Addresses() map[env.NodeID]string { return t.directory.addresses() }

// IsMember reports whether a node is this node or a peer that is not temporary.
func (t *Transport) IsMember(id env.NodeID) bool {
	return id == t.cfg.Self || t.directory.member(id) != nil
}

// AddressOf returns the address at which calls should be sent to a node, or "" if the transport
// knows none that is newer than the membership. That is the address in the node's most recent
// Hello, also from an earlier run.
//
// No Hello precedes a call. So after this node has moved, only the operator's address is safe
// until the node connects: in a copy, those in the data lead to the original cluster. The same
// holds in later runs for a node that has never connected.
func (t *Transport) AddressOf(id env.NodeID) string {
	r := t.directory.lookup(id)
	switch {
	case r == nil:
		return ""
	case t.local.hasMoved():
		return cmp.Or(r.advertised.get(), r.hint, r.discovered.get())
	case r.readdressed:
		return r.advertised.get()
	}
	return cmp.Or(r.advertised.get(), r.discovered.get(), r.hint)
}

// Stats returns the statistics of one channel to a peer, or the zero value for an unknown node.
func (t *Transport) Stats(id env.NodeID, channel env.Channel) Stats {
	if r := t.directory.lookup(id); r != nil {
		return r.links[channel].stats()
	}
	return Stats{}
}

// SetStore sets the ID of this node's log, which later Hellos include.
func (t *Transport) SetStore(store uint64) { t.local.store.Store(store) }

// SetInitialMembers sets the nodes that bootstrapped the cluster, which later Hellos include as a
// hash. A node that joined later does not know them, and passes none.
func (t *Transport) SetInitialMembers(ids []env.NodeID) { t.local.setInitialMembers(ids) }

// SetRun describes the current run of this node. It must be called before Start. moved is set if
// the node had another address in its previous run. durable returns the number of the newest
// durable frame of the log, and is called from any goroutine.
func (t *Transport) SetRun(runs datadir.Runs, moved bool, durable func() uint64) {
	t.local.run = &localRun{runs: runs, moved: moved, durable: durable}
}

// SetPeerRuns sets the runs of other nodes that this node knew in its previous run. It must be
// called before Start.
func (t *Transport) SetPeerRuns(runs []datadir.PeerRun) {
	t.verifier.setRuns(runs)
	for _, run := range runs {
		if checkAddress(run.Address) == nil {
			t.directory.addPreviousAddress(run.Node, run.Address)
		}
	}
}

// PeerRuns returns the newest known run of each peer that is not temporary.
func (t *Transport) PeerRuns() []datadir.PeerRun { return t.verifier.memberRuns() }
