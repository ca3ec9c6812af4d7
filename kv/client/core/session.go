package core

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// idleKeepAlives is how often a session is refreshed without a write before it is closed. Without
// this limit, a client that once wrote to every partition would keep a session in each.
const idleKeepAlives = 5

// session numbers the writes to one group, so that the cluster can detect retries.
type session struct {
	// id is 0 if no session is open.
	id uint64
	// ticket proves to a secure cluster that this client opened the session.
	ticket uint64
	// next is the next sequence number. All numbers up to acked are complete (CORE-4).
	next, acked uint64
	// done marks the complete numbers above acked, indexed by number modulo window.
	done   []bool
	window int
	// refreshed is when a write or a keep-alive last succeeded. idleKeepAlives counts the
	// keep-alives since the last write.
	refreshed      env.Instant
	idleKeepAlives int
	// losses counts the sessions that were lost since a write was last executed.
	losses int
	// opening and refreshing are the session's internal operations, while they are in progress.
	opening, refreshing *op
}

// hasRoom reports whether the session is open and its window allows another number (CORE-5).
func (s *session) hasRoom() bool {
	return s.id != 0 && s.next <= s.acked+uint64(s.window)
}

func (s *session) nextSequence() uint64 {
	s.idleKeepAlives = 0
	s.next++
	return s.next - 1
}

// complete records that a sequence number will never be sent again.
func (s *session) complete(seq uint64) {
	n := uint64(len(s.done))
	s.done[seq%n] = true
	for s.done[(s.acked+1)%n] {
		s.acked++
		s.done[s.acked%n] = false
	}
}

func (s *session) begin(id, ticket uint64, now env.Instant) {
	s.id, s.ticket, s.next, s.acked, s.refreshed, s.idleKeepAlives = id, ticket, 1, 0, now, 0
	if s.done == nil {
		s.done = make([]bool, s.window)
	}
	clear(s.done)
}

// sessions opens, refreshes and closes the sessions of all groups (CORE-15).
type sessions struct {
	cfg        *Config
	table      *table
	groups     *groupSet
	endpoints  *endpointSet
	windows    *sendWindows
	ops        *opTable
	out        *Output
	dispatcher dispatcher

	// keepAlives are the timers of the groups that have a session.
	keepAlives timers
}

// ensure opens a session in the group, unless one is open or being opened.
func (s *sessions) ensure(now env.Instant, g *group) {
	if g.sess.id != 0 || g.sess.opening != nil {
		return
	}
	o := s.ops.newOp(roleOpenSession)
	o.group = g
	g.sess.opening = o
	if g.sess.losses < 2 {
		s.dispatcher.dispatch(now, o)
		return
	}
	// A session was evicted before its first write, so the group has more clients than sessions. If
	// they all opened new ones at once, they would keep evicting each other (CORE-15).
	o.backoffs = g.sess.losses - 2
	s.dispatcher.backOff(now, o, false)
}

// findLeader makes sure that a session request is in progress. Its response identifies the group's
// leader.
func (s *sessions) findLeader(now env.Instant, g *group) {
	if g.sess.id == 0 {
		s.ensure(now, g)
	} else if g.sess.refreshing == nil {
		s.refresh(now, g)
	}
}

// tick refreshes the sessions that are due, and closes the idle ones.
func (s *sessions) tick(now env.Instant) {
	for s.keepAlives.next() <= now {
		g := s.keepAlives[0].group
		if s.table.sharded() && g.sess.idleKeepAlives >= idleKeepAlives && g.sess.acked+1 == g.sess.next {
			s.close(g)
			continue
		}
		s.refresh(now, g)
	}
}

// refresh sends a keep-alive for the group's session.
func (s *sessions) refresh(now env.Instant, g *group) {
	o := s.ops.newOp(roleKeepAlive)
	o.group, o.session = g, g.sess.id
	g.sess.refreshing = o
	s.schedule(g)
	s.dispatcher.dispatch(now, o)
}

// close ends a session that has no open writes. It notifies the leader on a best-effort basis.
func (s *sessions) close(g *group) {
	if g.sess.id != 0 && s.endpoints.connected(g.leader.ep) {
		s.out.Sends = append(s.out.Sends, Send{Endpoint: g.leader.ep, Request: &kvpb.Request{
			Id: s.ops.newDetachedID(), Kind: kvpb.RequestKind_CLOSE_SESSION, Partition: g.id, Session: g.sess.id,
			ClusterId: s.table.cluster, Ticket: g.sess.ticket,
		}})
	}
	g.sess.id, g.sess.done = 0, nil
	s.schedule(g)
}

// closeAll closes every session. All operations must have ended.
func (s *sessions) closeAll() {
	for _, g := range s.groups.all {
		s.close(g)
	}
}

// keepAliveAt returns when the group's session must be refreshed next.
func (s *sessions) keepAliveAt(g *group) env.Instant {
	if g.sess.id == 0 || g.sess.refreshing != nil {
		return env.Never
	}
	return g.sess.refreshed.Add(s.cfg.KeepAlive - s.stagger(g))
}

// stagger returns how much earlier than KeepAlive a group's session is refreshed. It spreads the
// partitions over a quarter of KeepAlive.
func (s *sessions) stagger(g *group) time.Duration {
	if !s.table.sharded() {
		return 0
	}
	const golden = 0x9e3779b97f4a7c15 // 2^64 divided by the golden ratio
	return s.cfg.KeepAlive / 1024 * time.Duration(g.id*golden>>56)
}

// schedule updates the group's keep-alive timer after its session has changed.
func (s *sessions) schedule(g *group) { s.keepAlives.set(&g.keepAlive, s.keepAliveAt(g)) }

// noteWrite postpones the next keep-alive if o was executed in the group's current session.
func (s *sessions) noteWrite(now env.Instant, o *op) {
	if g := o.group; o.seq != 0 && o.session == g.sess.id {
		g.sess.refreshed = now
		g.sess.losses = 0
		s.schedule(g)
	}
}

// releaseSequence completes the operation's sequence number, if it has one in the current session.
// This may make room in the session's window.
func (s *sessions) releaseSequence(o *op) {
	if g := o.group; o.seq != 0 && o.session == g.sess.id {
		g.sess.complete(o.seq)
		s.groups.touch(g)
	}
}

// lose ends a session that the servers no longer know. Writes that are waiting for another attempt
// move to a new session if they certainly were not applied, and end as Unknown otherwise. Writes in
// flight are handled when their responses arrive.
func (s *sessions) lose(now env.Instant, g *group, id uint64) {
	if id == 0 || g.sess.id != id {
		return
	}
	g.sess.id, s.windows.changed = 0, true
	g.sess.losses++
	if keepAlive := g.sess.refreshing; keepAlive != nil {
		s.drop(keepAlive)
	}
	s.schedule(g)
	s.groups.touch(g)
	for _, l := range [...]*list{&s.ops.lists[parked], &g.backingOff} {
		for o := l.head; o != nil; {
			next := o.next
			if o.group == g && o.seq != 0 && o.session == id {
				s.dispatcher.dispatch(now, o)
			}
			o = next
		}
	}
}

// answered handles the final response to a request that opens or refreshes a session.
func (s *sessions) answered(now env.Instant, o *op, resp *kvpb.Response) {
	role, g := o.role, o.group
	ok := resp.Code == kvpb.Code_OK
	s.drop(o)
	switch {
	case role == roleKeepAlive && ok:
		g.sess.refreshed = now
		g.sess.idleKeepAlives++
	case role == roleOpenSession && ok && resp.Session != 0:
		g.sess.begin(resp.Session, resp.Ticket, now)
	case role == roleOpenSession && ok:
		s.failWaiting(now, g, "the server returned no session ID")
	case role == roleOpenSession:
		s.failWaiting(now, g, resp.Message)
	}
	s.schedule(g)
}

// failWaiting ends the writes that are waiting for a session that cannot be opened.
func (s *sessions) failWaiting(now env.Instant, g *group, why string) {
	message := "cannot open a session: " + why
	for g.awaitingSession.head != nil {
		s.dispatcher.giveUp(now, g.awaitingSession.head, ReasonInvalid, message)
	}
	for o := s.ops.lists[paced].head; o != nil; {
		next := o.next
		if o.group == g {
			s.dispatcher.giveUp(now, o, ReasonInvalid, message)
		}
		o = next
	}
}

// drop ends a request that opens or refreshes a session.
func (s *sessions) drop(o *op) {
	g := o.group
	if o.role == roleOpenSession {
		g.sess.opening = nil
	} else {
		g.sess.refreshing = nil
		s.schedule(g)
	}
	s.groups.touch(g)
	s.ops.release(o)
}
