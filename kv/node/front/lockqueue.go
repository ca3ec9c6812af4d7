package front

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/replica"
)

// maxLockAhead limits the keys in a kvpb.LockPlace.
const maxLockAhead = 16

// checkLockQuery validates the kvpb.LockQuery of a request, if it has one.
func checkLockQuery(req *kvpb.Request, limits *machine.Limits) error {
	query, prefix := req.LockQuery, req.ScanPrefix
	switch {
	case query == nil:
		return nil
	case len(prefix) > limits.MaxKey || len(query.Key) > limits.MaxKey:
		return fmt.Errorf("the prefix and the key of a lock query must be at most %d bytes long", limits.MaxKey)
	case len(prefix) == 0 || len(kvop.LockQueueOf(prefix)) != len(prefix):
		return fmt.Errorf("a lock query needs a scan_prefix of the form lock/{NAME}/, got %q", prefix)
	case len(query.Key) > 0 && !bytes.Equal(kvop.LockQueueOf(query.Key), prefix):
		return fmt.Errorf("key %q is not in the lock queue %q", query.Key, prefix)
	case req.Kind == kvpb.RequestKind_SCAN && !req.Stale && !req.Follower && len(req.ScanAfter) == 0:
		return nil
	case req.Kind != kvpb.RequestKind_WRITE:
		return errors.New("a lock query must be part of a write, or of the first page of a scan on the leader")
	case len(query.Key) == 0 || !slices.ContainsFunc(req.Ops, func(op *kvpb.Op) bool { return bytes.Equal(op.GetKey(), query.Key) }):
		// A node of an older version authorizes only the operations before it forwards a write.
		return errors.New("the key of a lock query must be a key of its write")
	}
	return nil
}

// readLockPlace answers the request's lock query. It returns nil if the queue is too large for the
// index, or if it has set q.err. It runs off the event loop.
func (q *request) readLockPlace(m *machine.Machine) (place *kvpb.LockPlace, size int) {
	var queue *machine.LockQueue
	if queue, q.err = m.LockQueue(q.req.ScanPrefix); queue == nil {
		return nil, 0
	}
	if q.Observer != nil {
		q.Observer.PrefixRead(m, q.req.ScanPrefix)
	}
	place, query := &kvpb.LockPlace{}, q.req.LockQuery
	place.Index, _ = m.Applied()
	if len(query.Key) == 0 {
		holder, found := queue.Holder()
		if !found {
			return place, 0
		}
		var stored machine.OpResult
		if stored, q.err = m.Get(holder.Key); q.err != nil {
			return nil, 0
		}
		place.Holder = &kvpb.Pair{Key: holder.Key, Value: stored.Value, Version: holder.Version}
		return place, len(holder.Key) + len(stored.Value)
	}
	p := queue.Place(query.Key, int(min(max(query.Limit, 1), maxLockAhead)))
	place.Version, place.More = p.Version, p.More
	for _, w := range p.Ahead {
		place.Ahead = append(place.Ahead, &kvpb.LockWaiter{Key: w.Key, Version: w.Version, Lease: w.Lease})
		size += len(w.Key)
	}
	return place, size
}

// lockScan is a SCAN with a lock query.
type lockScan struct {
	*request
	place *kvpb.LockPlace
}

// Read implements replica.Reader. It runs off the event loop.
func (s *lockScan) Read(m *machine.Machine) (size int) {
	if s.blocked(m) {
		return replica.Blocked
	}
	if s.place, size = s.readLockPlace(m); s.place == nil && s.err == nil {
		return s.request.Read(m)
	}
	return size
}

// ReadDone implements replica.Reader.
func (s *lockScan) ReadDone(index uint64) {
	if s.place == nil {
		s.request.ReadDone(index)
		return
	}
	s.respond(&kvpb.Response{Code: kvpb.Code_OK, Index: index, LockPlace: s.place})
}

// lockJoin is a WRITE with a lock query that has been applied. It delays the response until it has
// read the queue. That read needs no leadership check: any state that includes the write has all
// keys that are still ahead of it.
//
// The write has succeeded whatever happens to the read. If the response lacks the place, the client
// reads the queue itself.
type lockJoin struct {
	*request
	resp *kvpb.Response
}

// Read implements replica.Reader. It runs off the event loop.
func (j *lockJoin) Read(m *machine.Machine) (size int) {
	// A prepared transaction may still add a key with a lower version.
	if !m.ScanBlocked(j.req.ScanPrefix) {
		j.resp.LockPlace, size = j.readLockPlace(m)
	}
	return size
}

// ReadDone implements replica.Reader.
func (j *lockJoin) ReadDone(uint64) {
	j.respond(j.resp)
	if j.err != nil && !errors.Is(j.err, machine.ErrRestoring) {
		j.Run.ReadFailed(fmt.Errorf("reading the storage engine: %w", j.err))
	}
}

// ReadDropped implements replica.Reader.
func (j *lockJoin) ReadDropped(replica.Drop) { j.respond(j.resp) }
