package transfer

import (
	"bytes"
	"fmt"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/raft"
)

// RequestKind is the type of a Request.
type RequestKind uint8

const (
	// Open asks for the durable stage of the snapshot, which replaces any other stage. An existing
	// stage of the same snapshot is resumed. The caller responds with Opened.
	Open RequestKind = iota + 1
	// Write asks to stage Data. The caller responds with Written.
	Write
	// Install asks to verify the stage against Pairs and Sum, and to durably replace the state
	// machine's state with it. The caller responds with Installed.
	Install
	// Discard asks to delete the stage. The caller responds with Discarded.
	Discard
)

// Request is work that the caller does for a Receiver, off the event loop.
type Request struct {
	Kind RequestKind
	// Mark and Identity identify the snapshot. They are zero for Discard.
	Mark     raft.Mark
	Identity Identity
	// Number and Data are the chunk to write.
	Number uint64
	Data   []byte
	// Pairs and Sum are the sender's totals for the whole snapshot. They are set only for Install.
	Pairs, Sum uint64
}

// Receiver receives snapshots for one replica. In each turn, call SetTerm and SetCovered, pass in
// the chunks and the result of the outstanding request, call Tick if Deadline has passed, and then
// call Acks and Request.
type Receiver struct {
	group  raft.GroupID
	self   raft.ReplicaID
	limits Limits

	term    uint64 // the replica's term
	covered uint64 // the index that the replica's state covers

	cur    *reception // the snapshot being received, or nil
	serial uint64     // the serial of the newest reception

	busy      RequestKind // the outstanding request, or 0
	owner     uint64      // the serial of the reception that issued it
	out       Request     // what Request returns next, unless its Kind is 0
	discardAt env.Instant // when to discard a stage that no reception uses, or Never

	acks []Ack
}

// reception is a snapshot that is being received.
type reception struct {
	serial uint64
	id     Identity
	mark   raft.Mark
	term   uint64 // the highest term of its senders

	peer address // its latest sender
	open bool    // set once the stage is open, and at is valid
	at   Position
	// held buffers the chunks from at.Next on that are within the window, sorted by number.
	held       []Chunk
	heldBytes  int
	installing bool
	heardAt    env.Instant
}

// address is the destination of an ack.
type address struct {
	to                raft.ReplicaID
	term, stream, try uint64
}

// NewReceiver returns the receiver of one replica. It panics if the limits are invalid.
func NewReceiver(group raft.GroupID, self raft.ReplicaID, limits Limits) *Receiver {
	limits.mustBeValid()
	return &Receiver{group: group, self: self, limits: limits, discardAt: env.Never}
}

// Found reports a stage that is left from before a restart. The stage is discarded unless a
// reception uses it within IdleTimeout.
func (r *Receiver) Found(now env.Instant) { r.discardAt = now.Add(r.limits.IdleTimeout) }

// SetTerm sets the replica's term. Senders of older terms are rejected.
func (r *Receiver) SetTerm(term uint64) { r.term = max(r.term, term) }

// SetCovered sets the index up to which the replica needs no snapshot. It ends the reception of a
// snapshot at or before that index.
func (r *Receiver) SetCovered(now env.Instant, index uint64) {
	r.covered = max(r.covered, index)
	c := r.cur
	if c == nil || c.installing || c.id.Index > r.covered {
		return
	}
	r.reply(c.peer, c.id, Ack{Status: Done})
	r.abandon(now)
}

// Receiving returns the mark of the snapshot that is being received, and the number of its staged
// chunks.
func (r *Receiver) Receiving() (mark raft.Mark, chunks uint64, ok bool) {
	if r.cur == nil {
		return raft.Mark{}, 0, false
	}
	return r.cur.mark, r.cur.at.Next, true
}

// Chunk handles a message from a sender. The Receiver may retain the chunk's byte slices.
func (r *Receiver) Chunk(now env.Instant, c *Chunk) {
	if c.Group != r.group || c.To != r.self || c.check() != nil {
		return
	}
	id := c.Identity()
	from := address{to: c.From, term: c.Term, stream: c.Stream, try: c.Try}
	switch {
	case c.Term < r.term:
		r.reply(from, id, Ack{Status: Rejected, Reason: StaleTerm})
		return
	case id.Index <= r.covered:
		r.reply(from, id, Ack{Status: Done})
		return
	}
	if ok, why := r.admit(now, c, id); !ok {
		r.reply(from, id, why)
		return
	}
	r.cur.heardAt = now
	r.cur.recordSender(from)
	r.receive(now, c)
}

// admit makes the chunk's snapshot the current reception, if XFER-3 allows it. Otherwise it returns
// the ack to send.
func (r *Receiver) admit(now env.Instant, c *Chunk, id Identity) (ok bool, why Ack) {
	cur := r.cur
	if cur == nil {
		r.begin(c, id)
		return true, Ack{}
	}
	same := id == cur.id && bytes.Equal(c.Mark.Config, cur.mark.Config)
	switch {
	case c.Term < cur.term:
		return false, Ack{Status: Rejected, Reason: StaleTerm}
	case same:
		cur.term = c.Term
		return true, Ack{}
	case c.Term == cur.term && id.Index < cur.id.Index:
		return false, Ack{Status: Rejected, Reason: Older}
	case c.Term == cur.term && id.Index == cur.id.Index:
		return false, Ack{Status: Rejected, Reason: Conflict}
	case cur.installing:
		return false, Ack{Status: Waiting}
	}
	r.reply(cur.peer, cur.id, Ack{Status: Rejected, Reason: superseded(c.Term, cur.term)})
	r.begin(c, id)
	return true, Ack{}
}

// superseded returns the reason to give a sender of term old when a sender of term replaces it.
func superseded(term, old uint64) Reason {
	if term > old {
		return StaleTerm
	}
	return Older
}

// begin starts a reception, which replaces the current reception.
func (r *Receiver) begin(c *Chunk, id Identity) {
	r.serial++
	mark := c.Mark
	mark.Config = bytes.Clone(mark.Config)
	r.retract()
	r.cur = &reception{serial: r.serial, id: id, mark: mark, term: c.Term}
	r.discardAt = env.Never
	r.advance()
}

// recordSender records the sender of the reception's latest message, unless its term is outdated.
func (c *reception) recordSender(from address) {
	if from.term < c.peer.term {
		return
	}
	if from.to == c.peer.to && from.term == c.peer.term && from.stream == c.peer.stream {
		from.try = max(from.try, c.peer.try)
	}
	c.peer = from
}

// receive handles a chunk of the current reception.
func (r *Receiver) receive(now env.Instant, c *Chunk) {
	cur := r.cur
	if !cur.open || cur.installing || c.Kind == Probe || !cur.hold(c, &r.limits) {
		r.acknowledge()
		return
	}
	gap := c.Number != cur.at.Next
	r.advance()
	if gap && c.Number > cur.want() {
		r.acknowledge()
	}
}

// hold buffers a chunk if it is new and fits in the window and the memory bound (XFER-7), and
// reports whether it did. The next chunk to stage is exempt from the memory bound, so that later
// chunks cannot keep it out.
func (c *reception) hold(chunk *Chunk, l *Limits) bool {
	if chunk.Number < c.at.Next || chunk.Number-c.at.Next >= uint64(l.Window) {
		return false
	}
	i := 0
	for i < len(c.held) && c.held[i].Number < chunk.Number {
		i++
	}
	if i < len(c.held) && c.held[i].Number == chunk.Number {
		return false
	}
	size := len(chunk.Data)
	if chunk.Number != c.at.Next && c.heldBytes+size > l.Window*l.ChunkBytes {
		return false
	}
	c.held = append(c.held, Chunk{})
	copy(c.held[i+1:], c.held[i:])
	c.held[i] = *chunk
	c.heldBytes += size
	return true
}

// want returns the number of the first chunk that is neither staged nor buffered.
func (c *reception) want() uint64 {
	n := c.at.Next
	for i := range c.held {
		if c.held[i].Number != n {
			break
		}
		n++
	}
	return n
}

// drop removes the first buffered chunk.
func (c *reception) drop() {
	c.heldBytes -= len(c.held[0].Data)
	c.held[0] = Chunk{}
	c.held = c.held[1:]
}

// advance issues the reception's next request, unless a request is outstanding (XFER-9).
func (r *Receiver) advance() {
	cur := r.cur
	if r.busy != 0 || cur == nil {
		return
	}
	if !cur.open {
		r.issue(Request{Kind: Open, Mark: cur.mark, Identity: cur.id})
		return
	}
	if len(cur.held) == 0 || cur.held[0].Number != cur.at.Next {
		return
	}
	c := &cur.held[0]
	switch {
	case !bytes.Equal(c.After, cur.at.After):
		// Another sender of the same snapshot has cut its chunks at different keys. Report the
		// position, so that the sender resumes there (XFER-1).
		cur.drop()
		r.acknowledge()
	case c.Kind == End:
		cur.installing = true
		req := Request{Kind: Install, Mark: cur.mark, Identity: cur.id, Pairs: c.Pairs, Sum: c.Sum}
		cur.held, cur.heldBytes = nil, 0
		r.issue(req)
		r.acknowledge()
	default:
		r.issue(Request{Kind: Write, Mark: cur.mark, Identity: cur.id, Number: c.Number, Data: c.Data})
	}
}

// issue sets the request that Request returns next.
func (r *Receiver) issue(req Request) {
	r.out, r.busy, r.owner = req, req.Kind, 0
	if r.cur != nil {
		r.owner = r.cur.serial
	}
}

// retract withdraws a request that the caller has not taken yet.
func (r *Receiver) retract() {
	if r.out.Kind != 0 {
		r.out, r.busy = Request{}, 0
	}
}

// completed ends the outstanding request, and reports whether it was for the current reception.
func (r *Receiver) completed(kind RequestKind) bool {
	if r.busy != kind || r.out.Kind != 0 {
		panic(fmt.Sprintf("transfer: got the result of a request (kind %d) that is not outstanding", kind))
	}
	r.busy = 0
	return r.cur != nil && r.cur.serial == r.owner
}

// Opened completes an Open request with the position of the stage. An error ends the reception.
func (r *Receiver) Opened(now env.Instant, at Position, err error) {
	if !r.completed(Open) {
		r.orphan(now)
		r.advance()
		return
	}
	if err != nil {
		r.reject(now, StageFailed)
		return
	}
	r.cur.open, r.cur.at = true, at.clone()
	r.acknowledge()
}

// Written completes a Write request with the new position of the stage, which must be one chunk
// further. An error ends the reception.
func (r *Receiver) Written(now env.Instant, at Position, err error) {
	if !r.completed(Write) {
		r.orphan(now)
		r.advance()
		return
	}
	cur := r.cur
	if err != nil {
		r.reject(now, StageFailed)
		return
	}
	if at.Next != cur.at.Next+1 {
		panic(fmt.Sprintf("transfer: chunk %d was written, but the stage is at chunk %d", cur.at.Next, at.Next))
	}
	cur.at = at.clone()
	cur.drop()
	r.advance()
	if !cur.installing {
		r.acknowledge()
	}
}

// Installed completes an Install request: the state machine holds the snapshot durably, and the
// Raft core knows it. An error ends the reception and discards its stage.
func (r *Receiver) Installed(now env.Instant, err error) {
	if !r.completed(Install) {
		panic("transfer: the reception changed while its snapshot was being installed")
	}
	if err != nil {
		r.reject(now, InstallFailed)
		return
	}
	cur := r.cur
	r.covered = max(r.covered, cur.id.Index)
	r.cur = nil
	r.reply(cur.peer, cur.id, Ack{Status: Done})
}

// Discarded completes a Discard request.
func (r *Receiver) Discarded() {
	r.completed(Discard)
	r.advance()
}

// reject ends the reception, and sends the reason to its sender.
func (r *Receiver) reject(now env.Instant, why Reason) {
	r.reply(r.cur.peer, r.cur.id, Ack{Status: Rejected, Reason: why})
	r.abandon(now)
}

// abandon ends the reception. Its stage is discarded as soon as no request is outstanding.
func (r *Receiver) abandon(now env.Instant) {
	r.retract()
	r.cur = nil
	r.discardAt = now
	r.Tick(now)
}

// orphan discards the stage if no reception uses it.
func (r *Receiver) orphan(now env.Instant) {
	if r.cur == nil {
		r.discardAt = now
		r.Tick(now)
	}
}

// Tick ends a reception that has been idle for too long, and discards an unused stage.
func (r *Receiver) Tick(now env.Instant) {
	if c := r.cur; c != nil && !c.installing && r.busy == 0 && now.Sub(c.heardAt) >= r.limits.IdleTimeout {
		r.cur = nil
		r.discardAt = now
	}
	if r.cur == nil && r.busy == 0 && r.discardAt <= now {
		r.discardAt = env.Never
		r.issue(Request{Kind: Discard})
	}
}

// Deadline returns when the next Tick is due.
func (r *Receiver) Deadline() env.Instant {
	switch c := r.cur; {
	case r.busy != 0:
		return env.Never
	case c == nil:
		return r.discardAt
	default:
		return c.heardAt.Add(r.limits.IdleTimeout)
	}
}

// acknowledge sends the status of the reception to its latest sender.
func (r *Receiver) acknowledge() {
	c := r.cur
	a := Ack{Status: Accepting, At: c.at, Want: c.want()}
	switch {
	case !c.open:
		a = Ack{Status: Waiting}
	case c.installing:
		a = Ack{Status: Installing}
	}
	r.reply(c.peer, c.id, a)
}

// reply addresses an ack and queues it (XFER-4).
func (r *Receiver) reply(to address, id Identity, a Ack) {
	a.Group, a.From, a.To = r.group, r.self, to.to
	a.Term, a.Identity, a.Stream, a.Try = to.term, id, to.stream, to.try
	r.acks = append(r.acks, a)
}

// Acks returns the acks produced since the last call. Their byte slices must not be modified.
func (r *Receiver) Acks() []Ack {
	out := r.acks
	r.acks = nil
	return out
}

// HasOutput reports whether Request or Acks has something to return.
func (r *Receiver) HasOutput() bool { return r.out.Kind != 0 || len(r.acks) > 0 }

// Request returns the next work for the caller, if any. There is no further request until that work
// is completed.
func (r *Receiver) Request() (Request, bool) {
	req := r.out
	r.out = Request{}
	return req, req.Kind != 0
}
