package grpcio

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/service"
)

// maxBatchesWaiting bounds the batches of one stream that wait for the loop. At the limit the
// stream is not read.
const maxBatchesWaiting = 4

// maxBatchBytes is the default of KVConfig.MaxBatchBytes. A client sees nothing of a batch until it
// is complete, so on a slow link a large one would make the node seem silent.
const maxBatchBytes = 64 << 10

// serverStream is the node's end of a Stream call.
type serverStream interface {
	Context() context.Context
	Recv() (*kvpb.RequestBatch, error)
	Send(*kvpb.ResponseBatch) error
}

// clientStream is one Stream call. It has three goroutines: the reader posts batches of requests,
// the loop collects the responses, and the handler's goroutine sends them.
type clientStream struct {
	kv     *KV
	stream serverStream
	conn   callConn
	// call is nil if the client did not have to authenticate. It is owned by the loop.
	call *auth.Call
	// revoked has a token when the client has lost all access.
	revoked chan struct{}
	// replies are the callbacks that collect the responses to small requests, one for each class.
	replies [numClasses]func(*kvpb.Response)
	// sendReady has a token when there may be something to send.
	sendReady chan struct{}
	// room has a token when memory has been released.
	room chan struct{}
	// posted has a token for each batch that waits for the loop.
	posted chan struct{}

	// turn collects the responses of the current turn. It is owned by the loop.
	turn      []*kvpb.Response
	turnBytes int
	// turnHeld is the part of turnBytes that is already counted in kv.held.
	turnHeld int
	// settled is what this turn removes from pending. interim counts this turn's responses that
	// will be followed by more responses to the same request. Both are owned by the loop.
	settled pending
	interim int
	// lagging are the watches that got OVERLOADED because the client does not read their responses.
	// All further responses but the final one of each watch are dropped. It is owned by the loop.
	lagging map[uint64]bool
	// typical is the approximate size of recent responses. It is owned by the loop.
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
	// ended is set once nothing more will be sent.
	ended bool
}

// class groups requests by the size of their responses.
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
	case kvpb.RequestKind_READ, kvpb.RequestKind_KEYSPACE_READ:
		return classRead
	case kvpb.RequestKind_TABLE:
		return classTable
	case kvpb.RequestKind_WATCH, kvpb.RequestKind_KEYSPACE_WAIT:
		return classWatch
	}
	if isReadOnly(req) {
		return classScan
	}
	return classWrite
}

// pending describes the requests of a stream to which the node has not responded yet.
type pending struct {
	requests [numClasses]int
	// bytes is the size of the large requests, and watched is the size of the watches among them.
	bytes, watched int
}

// memory returns the memory that is charged for the requests (GRPC-10).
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

// scanBytes is the expected size of the first response to a scan: a full page.
const scanBytes = 1 << 20

// Stream implements the KV service.
func (k *KV) Stream(stream kvpb.KV_StreamServer) error { return k.serveStream(stream) }

func (k *KV) serveStream(stream serverStream) error {
	if rejection := useConn(stream.Context()); rejection != nil {
		return statusOf(rejection)
	}
	s := &clientStream{
		kv: k, stream: stream, conn: callConnOf(stream.Context()), call: authenticatedCall(stream.Context()), revoked: make(chan struct{}, 1),
		lagging: map[uint64]bool{}, sendReady: make(chan struct{}, 1), room: make(chan struct{}, 1), posted: make(chan struct{}, maxBatchesWaiting),
	}
	s.typical[classScan] = scanBytes
	s.expected = s.typical
	for c := range numClasses {
		s.replies[c] = func(resp *kvpb.Response) { s.collect(resp, c, 0) }
	}
	defer s.end()
	// Only returning from the handler interrupts Recv, so another goroutine does the reading. It
	// ends soon after this function has returned.
	read := make(chan error, 1)
	go func() { read <- s.read() }()
	return s.send(read)
}

// end releases the memory of the responses that were not sent.
func (s *clientStream) end() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.kv.held.Add(int64(-s.buffered))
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
// latency of one request of each batch is measured. The request log sees that one, and all that may
// be expensive.
func (s *clientStream) execute(reqs []sizedRequest, shed bool) {
	<-s.posted
	m := s.kv.cfg.Metrics
	var revoked error
	if s.call != nil {
		revoked = s.call.Refresh()
	}
	for i := range reqs {
		req, size := reqs[i].Request, reqs[i].large
		m.Received(req.Kind)
		c := classOf(req)
		reply := s.replies[c]
		if size > 0 {
			reply = func(resp *kvpb.Response) { s.collect(resp, c, size) }
		}
		if shed || s.kv.admission.LacksMemoryFor(req.Kind, size) {
			reply(failed(req.Id, service.ErrOverloaded))
			continue
		}
		if revoked != nil { // a new stream may come with a new token
			reply(&kvpb.Response{Id: req.Id, Code: kvpb.Code_UNAVAILABLE, Message: revoked.Error()})
			sleep.Wake(s.revoked)
			continue
		}
		if s.call != nil {
			if rejection := s.call.AuthorizeRequest(req); rejection != nil {
				reply(rejection)
				continue
			}
			if auth.NeedsAmending(req) {
				rest := reply
				reply = func(resp *kvpb.Response) { rest(s.call.Amend(req, resp)) }
			}
		}
		sampled := i == 0
		if c != classWatch && (sampled || c == classScan || size > 0 || administersKeyspace(req)) {
			begin, rest := time.Now(), reply
			reply = func(resp *kvpb.Response) {
				took := time.Since(begin)
				if sampled {
					m.Latency(req.Kind, took)
				}
				s.kv.logRequest(s.stream.Context(), req, requestBytes(req), resp, took)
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
	if more && s.lagging[resp.Id] {
		return
	}
	if len(s.turn) == 0 {
		s.kv.cfg.Loop.AtTurnEnd(s.flush)
	}
	s.typical[c] = max(size, s.typical[c]-s.typical[c]/8)
	limits, readOnly := &s.kv.admission, c != classWrite
	droppable := more || size >= baseResponseBytes+service.LargeBytes && readOnly
	if droppable && limits.Crowded(size, s.waiting()) || size >= service.LargeBytes && limits.LacksRoomFor(readOnly, contentBytes(resp), s.waiting()) {
		if more {
			s.lagging[resp.Id] = true
		}
		resp = failed(resp.Id, service.Dropped(readOnly, resp.Code))
		size = responseBytes(resp)
	}
	s.turn = append(s.turn, resp)
	s.turnBytes += size
	if size >= service.LargeBytes { // the other streams of this turn must see it
		s.kv.held.Add(int64(size))
		s.turnHeld += size
	}
	s.kv.cfg.Metrics.Responded(resp.Code)
	if more {
		s.interim++
		return
	}
	delete(s.lagging, resp.Id)
	s.settled.requests[c]++
	s.settled.bytes += request
	if c == classWatch {
		s.settled.watched += request
	}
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
	s.outstanding += s.interim
	s.expected = s.typical
	s.kv.held.Add(int64(-s.settled.memory() - s.turnHeld))
	if !s.ended {
		s.kv.held.Add(int64(s.turnBytes))
		s.buffered += s.turnBytes
		if len(s.out) == 0 {
			s.out, s.turn = s.turn, s.out
		} else {
			s.out = append(s.out, s.turn...)
		}
	}
	s.mu.Unlock()
	clear(s.turn)
	s.turn, s.turnBytes, s.turnHeld, s.settled, s.interim = s.turn[:0], 0, 0, pending{}, 0
	sleep.Wake(s.sendReady)
}

// send sends responses until the stream ends. read delivers the result of the reading goroutine.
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
		case <-s.sendReady:
		case err := <-read:
			if err != nil {
				return err
			}
			ending, read = true, nil
		case <-s.revoked:
			ending, end = true, errRevoked
		case <-stopping:
			ending, end, stopping = true, errStopping, nil
		case <-s.stream.Context().Done():
			return s.stream.Context().Err()
		}
	}
}

// take removes the responses that wait to be sent. outstanding counts all requests without a
// response except watches, which may wait indefinitely.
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
			if n > 0 && size+more > s.kv.cfg.MaxBatchBytes {
				break
			}
			size += more
			content += contentBytes(batch[n])
			n++
		}
		s.conn.AddUnsent(content)
		if err := s.conn.send(func() error { return s.stream.Send(&kvpb.ResponseBatch{Responses: batch[:n]}) }); err != nil {
			return err
		}
		batch = batch[n:]
		s.mu.Lock()
		s.outstanding -= n
		s.buffered -= size
		s.mu.Unlock()
		s.kv.held.Add(int64(-size))
		sleep.Wake(s.room)
	}
	return nil
}
