package transfer

import (
	"bytes"
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/raft"
)

// Task describes the snapshot that a Sender sends, and its destination.
type Task struct {
	Group    raft.GroupID
	From, To raft.ReplicaID
	// Term is the term in which From is the leader. A Sender does not outlive it.
	Term uint64
	// Join is the receiver's confchange.Member.Store if it is a learner.
	Join      uint64
	Mark      raft.Mark
	StateHash uint64
	// Stream is a random number that must differ between the Senders of a leader.
	Stream uint64
}

// ReadRequest requests about MaxBytes of the key-value pairs that follow the key At.After.
type ReadRequest struct {
	At       Position
	MaxBytes int
}

// ReadResult is the result of a ReadRequest.
type ReadResult struct {
	// Data holds one or more complete pairs, and Last is the key of the last pair. Both are empty
	// if there are no pairs. The Sender retains them.
	Data, Last []byte
	// Sum is the checksum after Data, continuing ReadRequest.At.Sum.
	Sum uint64
	// Done is set if no pairs follow. Pairs and Sum then describe the whole snapshot.
	Done  bool
	Pairs uint64
	// Err ends the transfer.
	Err error
}

// State is the state of a Sender.
type State uint8

const (
	Running State = iota
	// Succeeded means that the receiver has the snapshot's state, or a newer state.
	Succeeded
	// Failed means that the transfer has ended with Sender.Err. The receiver may have part of the
	// snapshot, and another Sender of the same snapshot resumes from there.
	Failed
)

// Progress holds the statistics of a Sender.
type Progress struct {
	// Chunks and Bytes count the data that was sent, including retransmissions.
	Chunks, Bytes uint64
	// AckedChunks and AckedBytes count this Sender's data that the receiver has staged.
	AckedChunks, AckedBytes uint64
	// Restarts is how often the receiver fell back to an earlier position.
	Restarts int
	// At is the number of staged chunks, whoever sent them.
	At uint64
}

// windowSlot is a chunk that has been read, but not staged yet.
type windowSlot struct {
	chunk Chunk
	end   Position // the position after the chunk
	try   uint64   // the Try of its latest transmission, or 0 if it has to be sent
}

// Sender streams one snapshot to one replica. In each turn, call Ack and Read as acks and read
// results arrive, call Tick if Deadline has passed, and then call Output and Next.
type Sender struct {
	task   Task
	limits Limits

	state State
	err   error

	known    bool         // set once the receiver has reported its position
	base     Position     // the position of the receiver's stage, as far as known
	highest  uint64       // the highest base.Next so far
	window   []windowSlot // the chunks from base.Next on
	held     int          // the bytes of data in window
	read     Position     // the position after the last read
	readDone bool
	reading  bool
	discard  bool // the current read is for an abandoned position

	try      uint64 // the Try of the latest message
	ackedTry uint64 // the highest Try that was acknowledged
	want     uint64 // the Want of the latest ack

	installing bool

	backoff    time.Duration
	retryAt    env.Instant // when to probe; Never if no ack is expected
	heardAt    env.Instant // when the latest ack arrived, or the wait for an ack began
	progressAt env.Instant
	throttle   throttle
	progress   Progress
	out        []Chunk
}

// NewSender starts a transfer, whose first output is a probe. It panics if the limits are invalid
// (see Limits.Check), or if the task's ids are zero.
func NewSender(now env.Instant, task Task, limits Limits) *Sender {
	limits.mustBeValid()
	s := &Sender{
		task: task, limits: limits, backoff: limits.RetryAfter, heardAt: now, progressAt: now,
		retryAt: env.Never, throttle: newThrottle(now, limits.BytesPerSecond, limits.ChunkBytes),
	}
	probe := s.chunk(Probe)
	probe.Try = 1
	if err := probe.check(); err != nil {
		panic(fmt.Sprintf("transfer: a sender needs a group, two replicas and a mark: %+v", task))
	}
	s.probe(now)
	return s
}

// State returns the state of the transfer.
func (s *Sender) State() State { return s.state }

// Err returns why the transfer failed, or nil.
func (s *Sender) Err() error { return s.err }

// Progress returns the statistics so far.
func (s *Sender) Progress() Progress {
	p := s.progress
	p.At = s.base.Next
	return p
}

// Task returns the task.
func (s *Sender) Task() Task { return s.task }

// Next returns the next read, if one is needed. It returns no further read until the result has
// been passed to Read.
func (s *Sender) Next() (ReadRequest, bool) {
	room := len(s.window) < s.limits.Window && s.held < s.limits.Window*s.limits.ChunkBytes
	if s.state != Running || !s.known || s.reading || s.readDone || s.installing || !room {
		return ReadRequest{}, false
	}
	s.reading = true
	maxBytes := min(s.limits.ChunkBytes, s.limits.Window*s.limits.ChunkBytes-s.held)
	return ReadRequest{At: s.read.clone(), MaxBytes: maxBytes}, true
}

// Read handles the result of a read that Next requested.
func (s *Sender) Read(now env.Instant, res ReadResult) {
	if !s.reading {
		panic("transfer: got the result of a read that was not requested")
	}
	s.reading = false
	stale := s.discard
	s.discard = false
	if s.state != Running || stale {
		return
	}
	switch {
	case res.Err != nil:
		s.fail(fmt.Errorf("reading the state: %w", res.Err))
		return
	case len(res.Data) > MaxData || len(res.Last) > MaxKey:
		s.fail(fmt.Errorf("a pair of the state is too large to send: %d bytes, the bound is %d", len(res.Data), MaxData))
		return
	case s.read.Next >= maxNumber:
		s.fail(fmt.Errorf("the receiver claims to have staged %d chunks", s.read.Next))
		return
	case len(res.Data) == 0 && !res.Done, len(res.Data) > 0 && bytes.Equal(res.Last, s.read.After):
		s.fail(fmt.Errorf("reading the state returned neither data for chunk %d nor the end", s.read.Next))
		return
	}
	if len(res.Data) > 0 {
		c := s.chunk(Data)
		c.Data = res.Data
		s.queue(c, Position{Next: s.read.Next + 1, After: res.Last, Sum: res.Sum})
	}
	if res.Done {
		c := s.chunk(End)
		c.Pairs, c.Sum = res.Pairs, res.Sum
		s.queue(c, s.read)
		s.readDone = true
	}
	s.pump(now)
}

// queue appends a chunk at the read position to the window.
func (s *Sender) queue(c Chunk, end Position) {
	c.Number, c.After = s.read.Next, s.read.After
	s.window = append(s.window, windowSlot{chunk: c, end: end})
	s.held += len(c.Data)
	s.read = end
}

// Ack handles an ack. It ignores an ack that is meant for another sender (XFER-4).
func (s *Sender) Ack(now env.Instant, a *Ack) {
	t := &s.task
	id := Identity{Index: t.Mark.Index, Term: t.Mark.Term, StateHash: t.StateHash}
	matches := a.Group == t.Group && a.From == t.To && a.To == t.From && a.Term == t.Term && a.Identity == id && a.Stream == t.Stream
	if s.state != Running || !matches || a.check() != nil || a.Try > s.try || a.Try < s.ackedTry {
		return
	}
	fresh := a.Try > s.ackedTry
	s.ackedTry, s.heardAt = a.Try, now
	switch a.Status {
	case Done:
		s.state, s.retryAt = Succeeded, env.Never
		s.release()
		return
	case Rejected:
		s.fail(fmt.Errorf("replica %d rejected it: %v", t.To, a.Reason))
		return
	case Installing:
		s.installing = true
		if s.retryAt == env.Never {
			s.retryAt = now.Add(s.backoff)
		}
	case Accepting:
		s.accepted(now, a, fresh)
	}
	s.pump(now)
}

// accepted handles the position that the receiver reports. Several acks may carry the same Try and
// may be reordered, so unless the Try is fresh, an ack counts only if it is further ahead.
func (s *Sender) accepted(now env.Instant, a *Ack, fresh bool) {
	ahead := a.At.Next > s.base.Next || a.At.Next == s.base.Next && a.Want > s.want
	if s.known && !fresh && (!ahead || s.installing) {
		return
	}
	s.installing = false
	s.want = a.Want
	n, ok := s.follows(&a.At)
	switch {
	case ok:
		s.staged(now, n)
	case !s.known || s.restart():
		s.jump(a.At)
	default:
		return
	}
	if s.base.Next > s.highest || !s.known {
		s.highest, s.progressAt = s.base.Next, now
	}
	if !s.inFlight() {
		s.retryAt = env.Never
	}
	s.known = true
	s.resend()
}

// follows reports whether p is the base (n is 0), or the position after the n-th chunk of the
// window.
func (s *Sender) follows(p *Position) (n int, ok bool) {
	if !s.known || p.Next < s.base.Next || p.Next-s.base.Next > uint64(len(s.window)) {
		return 0, false
	}
	n = int(p.Next - s.base.Next)
	at := &s.base
	if n > 0 {
		at = &s.window[n-1].end
	}
	return n, at.Next == p.Next && bytes.Equal(at.After, p.After)
}

// staged removes the first n chunks, which the receiver has staged, from the window.
func (s *Sender) staged(now env.Instant, n int) {
	if n == 0 {
		return
	}
	for i := range n {
		size := len(s.window[i].chunk.Data)
		s.held -= size
		s.progress.AckedChunks++
		s.progress.AckedBytes += uint64(size)
	}
	s.base = s.window[n-1].end
	// Copying to a new array releases the data of staged chunks.
	s.window = append([]windowSlot(nil), s.window[n:]...)
	s.backoff = s.limits.RetryAfter
	s.retryAt = env.Never
	if s.inFlight() {
		s.retryAt = now.Add(s.backoff)
	}
}

// restart records that the receiver fell back, and reports whether the transfer may continue
// (XFER-6).
func (s *Sender) restart() bool {
	s.progress.Restarts++
	if s.progress.Restarts > s.limits.MaxRestarts {
		s.fail(fmt.Errorf("replica %d fell back %d times: it keeps losing what it has received", s.task.To, s.progress.Restarts))
		return false
	}
	return true
}

// jump discards the window and resumes at the receiver's position (XFER-2).
func (s *Sender) jump(to Position) {
	s.release()
	s.base = to.clone()
	s.read = s.base
	s.readDone = false
	s.discard = s.reading
}

// release frees the data in the window.
func (s *Sender) release() { s.window, s.held = nil, 0 }

// resend schedules the chunk that the receiver wants for retransmission, if it was sent before the
// acknowledged message and is therefore lost or late.
func (s *Sender) resend() {
	if s.want < s.base.Next || s.want-s.base.Next >= uint64(len(s.window)) {
		return
	}
	if w := &s.window[s.want-s.base.Next]; w.try < s.ackedTry {
		w.try = 0
	}
}

// pump sends the unsent chunks of the window, as far as the throttle allows.
func (s *Sender) pump(now env.Instant) {
	if s.state != Running || s.installing {
		return
	}
	for i := range s.sendable() {
		w := &s.window[i]
		if w.try != 0 {
			continue
		}
		if !s.throttle.take(now, len(w.chunk.Data)) {
			return
		}
		if size := len(w.chunk.Data); size > 0 {
			s.progress.Chunks++
			s.progress.Bytes += uint64(size)
		}
		s.send(now, w.chunk)
		w.try = s.try
	}
}

// sendable returns how many chunks of the window may be in flight. The window can hold one more
// than that, when the last read also queued the End chunk.
func (s *Sender) sendable() int { return min(len(s.window), s.limits.Window) }

// blocked returns the first chunk that only the throttle delays.
func (s *Sender) blocked() (*windowSlot, bool) {
	if s.state != Running || s.installing {
		return nil, false
	}
	for i := range s.sendable() {
		if s.window[i].try == 0 {
			return &s.window[i], true
		}
	}
	return nil, false
}

// inFlight reports whether a chunk has been sent and not staged yet.
func (s *Sender) inFlight() bool {
	for i := range s.window {
		if s.window[i].try != 0 {
			return true
		}
	}
	return false
}

// probe asks for the receiver's position.
func (s *Sender) probe(now env.Instant) { s.send(now, s.chunk(Probe)) }

// send sends a message, and starts to wait for an ack.
func (s *Sender) send(now env.Instant, c Chunk) {
	s.try++
	c.Try = s.try
	s.out = append(s.out, c)
	if s.retryAt == env.Never {
		s.retryAt = now.Add(s.backoff)
		s.heardAt = max(s.heardAt, now)
	}
}

func (s *Sender) chunk(kind Kind) Chunk {
	t := &s.task
	return Chunk{
		Kind: kind, Group: t.Group, From: t.From, To: t.To, Term: t.Term, Join: t.Join,
		Mark: t.Mark, StateHash: t.StateHash, Stream: t.Stream,
	}
}

// Tick handles timeouts, and sends the chunks that the throttle has delayed.
func (s *Sender) Tick(now env.Instant) {
	if s.state != Running {
		return
	}
	switch {
	case s.retryAt != env.Never && now.Sub(s.heardAt) >= s.limits.SilenceTimeout:
		s.fail(fmt.Errorf("replica %d was silent for %v", s.task.To, s.limits.SilenceTimeout))
		return
	case now.Sub(s.progressAt) >= s.limits.StallTimeout:
		s.fail(fmt.Errorf("no progress at chunk %d for %v", s.base.Next, s.limits.StallTimeout))
		return
	case s.retryAt <= now:
		s.backoff = min(2*s.backoff, s.limits.MaxRetryAfter)
		s.retryAt = now.Add(s.backoff)
		s.probe(now)
	}
	s.pump(now)
}

// Deadline returns when the next Tick is due.
func (s *Sender) Deadline() env.Instant {
	if s.state != Running {
		return env.Never
	}
	at := s.progressAt.Add(s.limits.StallTimeout)
	if s.retryAt != env.Never {
		at = min(at, s.retryAt, s.heardAt.Add(s.limits.SilenceTimeout))
	}
	if w, ok := s.blocked(); ok {
		at = min(at, s.throttle.ready(len(w.chunk.Data)))
	}
	return at
}

// Output returns the messages produced since the last call. Their byte slices must not be modified.
func (s *Sender) Output() []Chunk {
	out := s.out
	s.out = nil
	return out
}

func (s *Sender) fail(err error) {
	s.state, s.retryAt = Failed, env.Never
	s.err = fmt.Errorf("transfer: the snapshot (index %d) of group %d was not sent to replica %d: %w",
		s.task.Mark.Index, s.task.Group, s.task.To, err)
	s.release()
	s.out = nil
}
