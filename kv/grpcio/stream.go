package grpcio

import (
	"errors"
	"io"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// maxBatchesWaiting bounds the batches of one stream that wait for the loop. At the limit the
// stream is not read.
const maxBatchesWaiting = 4

// maxBatchBytes is the maximum size of a batch of several responses.
const maxBatchBytes = 1 << 20

// clientStream is one Stream call. It has three goroutines: the reader posts batches of requests,
// the loop collects the responses, and the handler's goroutine sends them.
type clientStream struct {
	kv     *KV
	stream kvpb.KV_StreamServer
	// conn is nil if connections are not bounded.
	conn *conn
	// caller is nil if it may do everything. It is owned by the loop.
	call *auth.Call
	// revoked has a token when the caller may do nothing any more.
	revoked chan struct{}
	// replies take the answers to writes, reads and scans.
	replies [numClasses]func(*kvpb.Response)
	// answered has a token when there may be something to send.
	answered chan struct{}
	// room has a token when less data is held.
	room chan struct{}
	// posted has a token for each batch that waits for the loop.
	posted chan struct{}

	// turn collects the responses of the current turn. It is owned by the loop.
	turn      []*kvpb.Response
	turnBytes int
	// turnHeld is the part of turnBytes that is already counted in kv.held.
	turnHeld int
	// settled is what this turn removes from pending, and between the number of answers after which
	// more will come to the same request. They are owned by the loop.
	settled pending
	between int
	// behind are the watches that were refused since the client does not read their answers. The
	// next ones are dropped, up to the last one of each. It is owned by the loop.
	behind map[uint64]bool
	// typical is the approximate size of recent answers. It is owned by the loop.
	typical [numClasses]int

	mu  sync.Mutex
	out []*kvpb.Response
	// buffered is the size of out and of the batch being sent, in bytes.
	buffered int
	// outstanding counts accepted requests whose responses are not sent, and other responses that
	// wait to be sent.
	outstanding int
	pending     pending
	// expected is the value of typical after the last turn.
	expected [numClasses]int
	// ended: nothing more is sent.
	ended bool
}

// class groups requests by the size of their answers.
type class int

const (
	classWrite class = iota
	classRead
	classScan
	classTable
	classWatch
	numClasses
)

func classOf(req *kvpb.Request) class {
	switch req.Kind {
	case kvpb.RequestKind_READ:
		return classRead
	case kvpb.RequestKind_SCAN, kvpb.RequestKind_SNAPSHOT_SCAN, kvpb.RequestKind_LIST_LEASES:
		return classScan
	case kvpb.RequestKind_TABLE:
		return classTable
	case kvpb.RequestKind_WATCH:
		return classWatch
	}
	return classWrite
}

// pending is what the node has yet to answer for a stream.
type pending struct {
	requests [numClasses]int
	// bytes is the size of the large requests, and watched that of the watches among them.
	bytes, watched int
}

// memory is what the requests are charged (GRPC-10).
func (p *pending) memory() int {
	memory := p.bytes
	for _, n := range p.requests {
		memory += n * smallRequestBytes
	}
	return memory
}

func (p *pending) subtract(q *pending) {
	for i := range p.requests {
		p.requests[i] -= q.requests[i]
	}
	p.bytes -= q.bytes
	p.watched -= q.watched
}

// scanBytes is the expected size of the first answer to a scan: a full page.
const scanBytes = 1 << 20

// Stream implements the KV service.
func (k *KV) Stream(stream kvpb.KV_StreamServer) error {
	if refused := useConn(stream.Context()); refused != nil {
		return statusOf(refused)
	}
	s := &clientStream{
		kv: k, stream: stream, conn: connOf(stream.Context()), call: authenticatedCall(stream.Context()), revoked: make(chan struct{}, 1),
		behind: map[uint64]bool{}, answered: make(chan struct{}, 1), room: make(chan struct{}, 1), posted: make(chan struct{}, maxBatchesWaiting),
	}
	s.typical[classScan] = scanBytes
	s.expected = s.typical
	for c := range numClasses {
		s.replies[c] = func(resp *kvpb.Response) { s.collect(resp, c, 0) }
	}
	defer s.end()
	// Recv can only be interrupted by returning from here, so another goroutine reads. It ends when
	// this one has returned.
	read := make(chan error, 1)
	go func() { read <- s.read() }()
	return s.send(read)
}

// end releases what is not sent.
func (s *clientStream) end() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.kv.held.add(-s.buffered)
	s.out, s.buffered, s.ended = nil, 0, true
}

// read posts the client's batches until the client ends, the connection breaks or the loop is
// closed.
func (s *clientStream) read() error {
	for {
		batch, err := s.stream.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		s.conn.use()
		if err := s.submit(batch.Requests); err != nil {
			return err
		}
	}
}

// execute passes requests to the node, on the loop, or rejects all of them if shed is set. The
// latency of one request of each batch is measured.
func (s *clientStream) execute(reqs []sizedRequest, shed bool) {
	<-s.posted
	m := s.kv.cfg.Metrics
	var revoked error
	if s.call != nil {
		revoked = s.call.Refresh()
	}
	for i := range reqs {
		req, size := reqs[i].Request, reqs[i].large
		m.received(req.Kind)
		c := classOf(req)
		reply := s.replies[c]
		if size > 0 {
			reply = func(resp *kvpb.Response) { s.collect(resp, c, size) }
		}
		if shed || s.kv.refuses(req, size) {
			reply(overloaded(req.Id))
			continue
		}
		if revoked != nil { // a new stream may come with a new token
			reply(&kvpb.Response{Id: req.Id, Code: kvpb.Code_UNAVAILABLE, Message: revoked.Error()})
			signal(s.revoked)
			continue
		}
		if s.call != nil {
			if refused := s.call.AuthorizeRequest(req); refused != nil {
				reply(refused)
				continue
			}
			if auth.NeedsAmending(req) {
				rest := reply
				reply = func(resp *kvpb.Response) { rest(s.call.Amend(req, resp)) }
			}
		}
		if i == 0 && m != nil && c != classWatch {
			begin, rest := time.Now(), reply
			reply = func(resp *kvpb.Response) {
				m.latency(req.Kind, time.Since(begin))
				rest(resp)
			}
		}
		s.kv.cfg.Backend.Request(req, reply)
	}
}

// collect keeps a response until the end of the turn. request is the size of the request if it is
// large. Called on the loop.
func (s *clientStream) collect(resp *kvpb.Response, c class, request int) {
	more, size := resp.Watching, responseBytes(resp)
	if more && s.behind[resp.Id] {
		return
	}
	if len(s.turn) == 0 {
		s.kv.cfg.Loop.AtTurnEnd(s.flush)
	}
	s.typical[c] = max(size, s.typical[c]-s.typical[c]/8)
	droppable := more || size >= baseResponseBytes+largeBytes && c != classWrite
	if droppable && s.crowded(size) || size >= largeBytes && s.kv.lacksRoomFor(resp, c, s.waiting()) {
		if more {
			s.behind[resp.Id] = true
		}
		resp = dropped(resp, c)
		size = responseBytes(resp)
	}
	s.turn = append(s.turn, resp)
	s.turnBytes += size
	if size >= largeBytes { // the other streams of this turn must see it
		s.kv.held.add(size)
		s.turnHeld += size
	}
	s.kv.cfg.Metrics.answered(resp.Code)
	if more {
		s.between++
		return
	}
	delete(s.behind, resp.Id)
	s.settled.requests[c]++
	s.settled.bytes += request
	if c == classWatch {
		s.settled.watched += request
	}
}

// crowded tells whether an answer to a read must be dropped, because answers were larger than
// expected and there is no room.
func (s *clientStream) crowded(size int) bool {
	waiting := s.waiting()
	return waiting > 0 && (waiting+size > 2*s.kv.cfg.MaxBuffered || s.kv.held.full())
}

// waiting returns the size of the responses that wait to be sent. It is called on the loop.
func (s *clientStream) waiting() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.buffered + s.turnBytes
}

// flush passes the responses of a turn to the sender, on the loop.
func (s *clientStream) flush() {
	s.mu.Lock()
	s.pending.subtract(&s.settled)
	s.outstanding += s.between
	s.expected = s.typical
	s.kv.held.add(-s.settled.memory() - s.turnHeld)
	if !s.ended {
		s.kv.held.add(s.turnBytes)
		s.buffered += s.turnBytes
		if len(s.out) == 0 {
			s.out, s.turn = s.turn, s.out
		} else {
			s.out = append(s.out, s.turn...)
		}
	}
	s.mu.Unlock()
	clear(s.turn)
	s.turn, s.turnBytes, s.turnHeld, s.settled, s.between = s.turn[:0], 0, 0, pending{}, 0
	signal(s.answered)
}

// send sends responses until the stream ends. read delivers how reading ended.
func (s *clientStream) send(read <-chan error) error {
	var batch []*kvpb.Response
	stopping := s.kv.stopping
	var end error
	ending := false
	for {
		var outstanding int
		batch, outstanding = s.take(batch)
		if len(batch) > 0 {
			if err := s.sendChunks(batch); err != nil {
				return err
			}
			continue
		}
		if ending && outstanding == 0 {
			return end
		}
		select {
		case <-s.answered:
		case err := <-read:
			if err != nil {
				return err
			}
			ending, read = true, nil
		case <-s.revoked:
			ending, end = true, errRevoked
		case <-stopping:
			ending, end, stopping = true, errClosing, nil
		case <-s.stream.Context().Done():
			return s.stream.Context().Err()
		}
	}
}

// take removes the responses that wait to be sent. outstanding counts all requests without a
// response except watches, which may wait for long.
func (s *clientStream) take(spare []*kvpb.Response) (batch []*kvpb.Response, outstanding int) {
	clear(spare)
	s.mu.Lock()
	defer s.mu.Unlock()
	batch, s.out = s.out, spare[:0]
	return batch, s.outstanding - s.pending.requests[classWatch]
}

// sendChunks sends a batch in messages of bounded size.
func (s *clientStream) sendChunks(batch []*kvpb.Response) error {
	for len(batch) > 0 {
		n, size, content := 0, 0, 0
		for n < len(batch) {
			more := responseBytes(batch[n])
			if n > 0 && size+more > maxBatchBytes {
				break
			}
			size += more
			content += contentBytes(batch[n])
			n++
		}
		s.conn.hand(content)
		if err := s.conn.send(func() error { return s.stream.Send(&kvpb.ResponseBatch{Responses: batch[:n]}) }); err != nil {
			return err
		}
		batch = batch[n:]
		s.mu.Lock()
		s.outstanding -= n
		s.buffered -= size
		s.mu.Unlock()
		s.kv.held.add(-size)
		signal(s.room)
	}
	return nil
}

func signal(token chan<- struct{}) {
	select {
	case token <- struct{}{}:
	default:
	}
}
