package maelstrom

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/attack/relay"
	"github.com/holdfastdb/holdfast/internal/suggest"
)

// distributions turn a mean latency into the latency of one message.
var distributions = map[string]func(*rand.Rand) float64{
	"constant":    func(*rand.Rand) float64 { return 1 },
	"uniform":     func(r *rand.Rand) float64 { return 2 * r.Float64() },
	"exponential": (*rand.Rand).ExpFloat64,
}

// traffic counts the messages of a run.
type traffic struct {
	// clients counts the messages from and to clients, peers those between two nodes, and services
	// those from and to services.
	clients, peers, services int64
	// partitioned and overflowed count the messages that a partition or a full queue dropped.
	partitioned, overflowed int64
}

// router is the network between nodes, services and clients. It implements nemesis.Network.
type router struct {
	nodes    Names
	clients  int
	services map[string]*mailbox
	serving  sync.WaitGroup
	// trace receives the messages that are sent and those that are delivered. It may be nil.
	trace func(event string, m message)

	mu      sync.Mutex
	latency func() time.Duration
	// inboxes has the mailboxes of the running processes, by node ID.
	inboxes map[uint64]*mailbox
	calls   map[int64]*call
	lastID  int64
	rules   map[relay.Link]relay.Rule
	// dropped has the bytes that partitions have dropped on each link.
	dropped map[relay.Link]int64
	traffic traffic
}

// call is a client's request that waits for its reply.
type call struct {
	client string
	reply  chan message
}

// awaitReply waits for the reply to a request.
type awaitReply func(context.Context) (message, error)

func newRouter(o *Options, trace func(string, message)) *router {
	r := &router{
		nodes: o.Nodes, clients: o.Clients, trace: trace,
		services: map[string]*mailbox{}, inboxes: map[uint64]*mailbox{},
		calls: map[int64]*call{}, dropped: map[relay.Link]int64{},
	}
	factor, random := distributions[o.LatencyDist], rand.New(rand.NewPCG(o.Seed, 3))
	r.latency = func() time.Duration { return time.Duration(float64(o.Latency) * factor(random)) }
	for name, s := range newServices(o.Seed) {
		box := newMailbox()
		r.services[name] = box
		r.serving.Go(func() { r.serve(s, box) })
	}
	return r
}

func (r *router) close() {
	for _, box := range r.services {
		box.close()
	}
	r.serving.Wait()
}

func (r *router) traced(event string, m message) {
	if r.trace != nil {
		r.trace(event, m)
	}
}

// serve answers the requests to a service.
func (r *router) serve(s service, box *mailbox) {
	for l := box.take(); l != nil; l = box.take() {
		r.traced("recv", l.message)
		request := l.body()
		reply := s.serve(l.Src, request)
		if request.has("msg_id") {
			reply["in_reply_to"] = request["msg_id"]
		}
		m := message{Src: l.Dest, Dest: l.Src, Body: encode(reply)}
		r.traced("send", m)
		if r.isClient(m.Dest) {
			_ = r.answer(m) // A forwarded request without an ID gets no reply.
			continue
		}
		r.mu.Lock()
		r.traffic.services++
		r.post(l.replyTo, &letter{message: m}, r.latency())
		r.mu.Unlock()
	}
}

// post queues a letter. The caller holds the lock.
func (r *router) post(box *mailbox, l *letter, delay time.Duration) {
	r.lastID++
	l.ID, l.due = r.lastID, time.Now().Add(delay)
	if box != nil && !box.put(l) {
		r.traffic.overflowed++
	}
}

// attach makes a mailbox the recipient of a node's messages, and queues init as its first message
// (MAEL-1). It returns the function that waits for the answer.
func (r *router) attach(id uint64, box *mailbox) awaitReply {
	wait := r.request(0, id, box, fields{"type": "init", "node_id": r.nodes.name(id), "node_ids": r.nodes})
	r.mu.Lock()
	defer r.mu.Unlock()
	r.inboxes[id] = box
	return wait
}

// request sends a client's request to a process. The caller must call the returned function, which
// waits for the reply. Message IDs are never reused, so a late reply matches no later request.
func (r *router) request(client int, id uint64, box *mailbox, request fields) awaitReply {
	c := &call{client: fmt.Sprint("c", client), reply: make(chan message, 1)}
	r.mu.Lock()
	r.lastID++
	msgID := r.lastID
	request["msg_id"], r.calls[msgID] = msgID, c
	m := message{Src: c.client, Dest: r.nodes.name(id), Body: encode(request)}
	r.traffic.clients++
	r.post(box, &letter{message: m}, 0)
	r.mu.Unlock()
	r.traced("send", m)
	return func(ctx context.Context) (reply message, err error) {
		select {
		case reply = <-c.reply:
		case <-ctx.Done():
			select {
			case reply = <-c.reply:
			default:
				err = ctx.Err()
			}
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.calls, msgID)
		return reply, err
	}
}

// route forwards a message that a process has printed. The source need not be that process: a
// follower may pass a client's request on unchanged, for the leader to answer.
func (r *router) route(from uint64, own *mailbox, m message) error {
	if !r.isClient(m.Src) && r.nodes.id(m.Src) == 0 {
		return errors.New(`has an unknown "src"; use the "node_id" of the init message`)
	}
	r.traced("send", m)
	if r.isClient(m.Dest) {
		return r.answer(m)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	switch to := r.nodes.id(m.Dest); {
	case to == from:
		r.post(own, &letter{message: m}, r.latency())
	case to != 0:
		// A node that consults its peers before it answers init must be able to hear them.
		own.admitPeers()
		r.between(from, to, m)
	case r.services[m.Dest] != nil:
		r.traffic.services++
		r.post(r.services[m.Dest], &letter{message: m, replyTo: own}, r.latency())
	default:
		known := slices.Concat([]string(r.nodes), slices.Sorted(maps.Keys(r.services)))
		return fmt.Errorf("cannot be delivered: %w", suggest.Unknown("destination", excerpt(m.Dest), known))
	}
	return nil
}

func (r *router) isClient(name string) bool {
	n, ok := numbered(name, "c")
	return ok && n <= r.clients
}

// answer hands a reply to its client. It ignores late and repeated replies, and messages that are
// no replies, such as the gossip of a node that takes every sender for a peer.
func (r *router) answer(m message) error {
	reply := m.body()
	var msgID int64
	if err := reply.decode("in_reply_to", &msgID); err != nil && isReply(reply.text("type")) {
		return fmt.Errorf(`%w; a reply repeats the "msg_id" of the request there`, err)
	}
	r.traced("recv", m)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.traffic.clients++
	if c := r.calls[msgID]; c != nil && c.client == m.Dest {
		delete(r.calls, msgID)
		c.reply <- m
	}
	return nil
}

func isReply(kind string) bool {
	return kind == "error" || strings.HasSuffix(kind, "_ok")
}

// between delivers a message between two nodes, unless a partition drops it. The caller holds the
// lock.
func (r *router) between(from, to uint64, m message) {
	r.traffic.peers++
	link := relay.Link{From: from, To: to}
	switch rule := r.rules[link]; {
	case rule.Cut || rule.Hold != 0:
		r.traffic.partitioned++
		r.dropped[link] += int64(len(m.Body))
	default:
		r.post(r.inboxes[to], &letter{message: m, fromPeer: true}, r.latency())
	}
}

// Set implements nemesis.Network for partitions, the only fault of the network in Faults. A link is
// a direction of messages. Unlike a connection, a held link loses them.
func (r *router) Set(rules map[relay.Link]relay.Rule) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.rules = maps.Clone(rules)
}

// Effects implements nemesis.Network.
func (r *router) Effects(links ...relay.Link) (total relay.Effects) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, link := range links {
		total.Held += r.dropped[link]
	}
	return total
}

// Unused reports whether no node has sent a message to another. No partition can affect such nodes,
// so a partition without effect does not make their run inconclusive.
func (r *router) Unused() bool { return r.counts().peers == 0 }

func (r *router) counts() traffic {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.traffic
}
