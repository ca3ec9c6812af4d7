package bulk

import (
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// descendingGap separates requests that are meant to arrive in descending order.
const descendingGap = 5 * time.Millisecond

// session is a Session call in progress.
type session struct {
	*protocolClient
	call          *Call
	partition, id uint64
	// kind is TXN if the keys span partitions, and otherwise WRITE.
	kind kvpb.RequestKind
	// first is the lowest sequence number, and acked the highest that any request has acknowledged.
	first, acked uint64
	// results holds the first successful response to each sequence number.
	results map[uint64]*kvpb.Response
}

func (c *protocolClient) openSession(call *Call) {
	s := &session{
		protocolClient: c, call: call, partition: c.partitionOf([]byte(call.Keys[0])), kind: kvpb.RequestKind_WRITE,
		first: 1, results: map[uint64]*kvpb.Response{},
	}
	if slices.ContainsFunc(call.Keys, func(key string) bool { return c.partitionOf([]byte(key)) != s.partition }) {
		s.kind = kvpb.RequestKind_TXN
	}
	if call.Order == BeyondWindow {
		s.first += uint64(c.run.Plan.Settings.SessionWindow)
	}
	c.send(&kvpb.Request{Kind: kvpb.RequestKind_OPEN_SESSION, Partition: s.partition}, func(resp *kvpb.Response) {
		if s.id = resp.GetSession(); s.id != 0 {
			s.sendAll()
		}
	})
}

// sendAll sends all requests without waiting for responses.
func (s *session) sendAll() {
	left := s.call.Count
	for i := range s.call.Count {
		delay := time.Duration(0)
		if s.call.Order == Descending {
			delay = time.Duration(s.call.Count-i) * descendingGap
		}
		s.After(delay, func() {
			s.read(s.first+uint64(i), func() {
				left--
				if left == 0 {
					s.After(s.call.For, s.finish)
				}
			})
		})
	}
}

func (s *session) finish() {
	switch s.call.Then {
	case Acknowledge:
		s.acknowledge(s.first)
	case Close:
		s.send(&kvpb.Request{Kind: kvpb.RequestKind_CLOSE_SESSION, Partition: s.partition, Session: s.id}, nil)
	}
}

// acknowledge repeats the requests from seq on, one at a time. Each acknowledges the earlier ones.
func (s *session) acknowledge(seq uint64) {
	if seq == s.first+uint64(s.call.Count) {
		return
	}
	s.acked = seq - 1
	s.read(seq, func() {
		if s.results[seq] == nil || s.kind != kvpb.RequestKind_WRITE {
			s.acknowledge(seq + 1)
			return
		}
		s.reuse(seq)
	})
}

// reuse sends a request with another number of operations under a sequence number that was
// executed.
func (s *session) reuse(seq uint64) {
	req := s.request(seq)
	if len(req.Ops) > 1 && s.random.IntN(2) == 0 {
		req.Ops = req.Ops[1:]
	} else {
		req.Ops = append(req.Ops, req.Ops[0])
	}
	s.send(req, func(resp *kvpb.Response) {
		if resp != nil && resp.Code == kvpb.Code_OK {
			s.violate("reused-sequence-number", "node %d accepts sequence number %d of session %d for a second, different request", resp.Node, seq, s.id)
		}
		s.acknowledge(seq + 1)
	})
}

func (s *session) request(seq uint64) *kvpb.Request {
	req := &kvpb.Request{Kind: s.kind, Partition: s.partition, Session: s.id, Seq: seq, Acked: s.acked}
	for _, key := range s.call.Keys {
		req.Ops = append(req.Ops, &kvpb.Op{Kind: kvpb.OpKind_GET, Key: []byte(key)})
	}
	return req
}

// read sends the request with a sequence number, checks the response, and calls done.
func (s *session) read(seq uint64, done func()) {
	s.send(s.request(seq), func(resp *kvpb.Response) {
		if resp != nil {
			s.checkResponse(seq, resp)
		}
		done()
	})
}

func (s *session) checkResponse(seq uint64, resp *kvpb.Response) {
	earlier := s.results[seq]
	if resp.Code != kvpb.Code_OK {
		notExecuted := []kvpb.Code{kvpb.Code_WINDOW_FULL, kvpb.Code_SEQUENCE_TOO_OLD, kvpb.Code_ABORTED}
		if earlier != nil && slices.Contains(notExecuted, resp.Code) {
			s.violate("saved-result-lost", "request %d of session %d has succeeded and is not acknowledged, but its retry gets %v", seq, s.id, resp.Code)
		}
		return
	}
	if window := uint64(s.run.Plan.Settings.SessionWindow); seq > s.acked+window {
		s.violate("beyond-window", "request %d of session %d was executed, but only %d were acknowledged and the window is %d", seq, s.id, s.acked, window)
	}
	for i, r := range resp.Results[:min(len(resp.Results), len(s.call.Keys))] {
		if r.Found {
			s.check(s.call.Keys[i], r.Value)
		}
	}
	if earlier == nil {
		s.results[seq] = resp
		return
	}
	s.run.Oracle.Count("bulk saved results compared", 1)
	same := func(a, b *kvpb.OpResult) bool {
		return a.Found == b.Found && a.Version == b.Version && slices.Equal(a.Value, b.Value)
	}
	if resp.Index != earlier.Index || !slices.EqualFunc(resp.Results, earlier.Results, same) {
		s.violate("saved-result-differs", "request %d of session %d was executed at index %d, but its retry gets other results, of index %d",
			seq, s.id, earlier.Index, resp.Index)
	}
}
