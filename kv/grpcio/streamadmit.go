package grpcio

import (
	"slices"

	"github.com/holdfastdb/holdfast/kv/grpcio/intake"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/service"
)

const (
	// maxShed bounds the requests of a Stream that are rejected at a time because the node needs
	// the memory in which they wait. None are rejected while more than maxShedBuffered bytes wait
	// to be sent to the client, since the rejections would only take their place.
	maxShed         = 256
	maxShedBuffered = 128 << 10
	// maxWatchesAtOnce bounds the watches that a Stream posts to the loop at a time.
	maxWatchesAtOnce = 1024
)

// sizedRequest is a request with its size, or with 0 if it is not large.
type sizedRequest struct {
	*kvpb.Request
	large int
}

// submit posts the requests of a batch, as many at a time as admit allows. The intake is charged
// for the batch until submit returns, and kv.held for the requests that were posted.
func (s *clientStream) submit(batch []*kvpb.Request) error {
	rest := make([]sizedRequest, len(batch))
	for i, req := range batch {
		rest[i].Request = req
		if size := requestBytes(req); size >= service.LargeBytes {
			rest[i].large = size
		}
	}
	for len(rest) > 0 {
		n, shed, err := s.admit(rest)
		if err != nil {
			return err
		}
		part, memory := rest[:n], n*smallRequestBytes
		if n < len(batch) { // a part that waits for the loop must not keep the whole batch alive
			part = slices.Clone(part)
		}
		for i := range part {
			memory += part[i].large
		}
		s.kv.held.Add(int64(memory))
		if !s.kv.cfg.Loop.Post(func() { s.execute(part, shed) }) {
			s.kv.held.Add(int64(-memory))
			return errStopping
		}
		rest = rest[n:]
	}
	return nil
}

// admit waits until some of the requests fit, and until their batch may wait for the loop (GRPC-6).
// It returns their number. If other clients wait for the memory of the requests, it returns some
// that do not fit, with shed set: they are to be rejected.
func (s *clientStream) admit(reqs []sizedRequest) (n int, shed bool, err error) {
	ctx := s.stream.Context()
	for {
		s.mu.Lock()
		if shed {
			n = min(len(reqs), maxShed)
		} else {
			n = s.fitting(reqs)
		}
		s.accept(reqs[:n])
		mayShed := s.buffered <= maxShedBuffered
		s.mu.Unlock()
		if n > 0 {
			break
		}
		var pressure <-chan struct{}
		if mayShed {
			pressure = intake.Pressure(ctx)
		}
		select {
		case <-s.room:
		case <-pressure:
			shed = true
		case <-ctx.Done():
			return 0, false, ctx.Err()
		}
	}
	select {
	case s.posted <- struct{}{}:
		return n, shed, nil
	case <-ctx.Done():
		return 0, false, ctx.Err()
	}
}

// fitting returns how many of the requests the limits allow, and at least one if nothing else is in
// flight. Responses to come are assumed to be like recent ones. Watches take no room, as they may
// wait indefinitely; the node bounds them. But they are not accepted from a client that does not
// read its responses. The caller holds mu.
func (s *clientStream) fitting(reqs []sizedRequest) int {
	limit := min(s.kv.cfg.MaxBuffered, int(s.kv.held.Share()))
	size := s.buffered + s.pending.bytes - s.pending.watched
	for c, requests := range s.pending.requests[:classWatch] {
		size += requests * s.expected[c]
	}
	others, watches := s.outstanding-s.pending.requests[classWatch], 0
	for n, req := range reqs {
		c := classOf(req.Request)
		if c == classWatch {
			watches++
			if s.buffered > limit || watches > maxWatchesAtOnce {
				return n
			}
			continue
		}
		size += req.large + max(s.expected[c], smallRequestBytes)
		if others >= s.kv.cfg.MaxOutstanding || size > limit && others > 0 {
			return n
		}
		others++
	}
	return len(reqs)
}

// accept counts requests as in flight. The caller holds mu.
func (s *clientStream) accept(reqs []sizedRequest) {
	s.outstanding += len(reqs)
	for _, req := range reqs {
		c := classOf(req.Request)
		s.pending.requests[c]++
		s.pending.bytes += req.large
		if c == classWatch {
			s.pending.watched += req.large
		}
	}
}
