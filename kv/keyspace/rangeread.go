package keyspace

import "github.com/holdfastdb/holdfast/kv/etcdpb"

// RangeRead makes the decisions of a call that reads a range from the replicas of a keyspace.
//
// Only its first page is a linearizable read. That fixes the revision, and any replica that has
// applied as much can serve the other pages without a leadership check (ETCD-14).
type RangeRead struct {
	cursor *cursor
	// index is the applied index at which the first page was read. behind is set if the last reply
	// came from an earlier one.
	index  uint64
	behind bool
	// keys has the pages of a range that needs no sorting. held counts their keys, and bytes is their
	// size.
	keys  []EncodedKeys
	held  int64
	bytes int
	// taken is set once Take has returned a key.
	taken bool
}

// NewRangeRead begins to read a valid request.
func NewRangeRead(req *etcdpb.RangeRequest) *RangeRead { return &RangeRead{cursor: newCursor(req)} }

// Done reports whether all pages have been added.
func (r *RangeRead) Done() bool { return r.cursor.Done() }

// Begun reports whether the first page has been added. A compaction can make the read begin again.
func (r *RangeRead) Begun() bool { return r.index != 0 }

// Next returns the next page to read, and whether a stale read will do.
func (r *RangeRead) Next() (page *etcdpb.RangeRequest, stale bool) {
	return r.cursor.Page(), r.Begun() && !r.behind
}

// Add consumes the result of DecodePage for the page of Next. index is the applied index of the
// replica. If the failure is not SUCCESS, it ends the call.
func (r *RangeRead) Add(reply *etcdpb.Reply, keys EncodedKeys, index uint64) (etcdpb.Failure, error) {
	r.behind = index < r.index
	switch {
	case r.behind:
		return etcdpb.Failure_SUCCESS, nil
	case reply.Failure == etcdpb.Failure_COMPACTED && r.mayRestart():
		*r = *NewRangeRead(r.cursor.req)
		return etcdpb.Failure_SUCCESS, nil
	case reply.Failure != etcdpb.Failure_SUCCESS:
		return reply.Failure, nil
	case reply.Op.GetResponseRange() == nil:
		return etcdpb.Failure_SUCCESS, errMalformedReply
	case !r.Begun():
		r.index = index
	}
	page := reply.Op.ResponseRange
	if !r.cursor.sorts() {
		r.keep(keys)
	} else if err := merging.Unmarshal(keys, page); err != nil {
		return etcdpb.Failure_SUCCESS, err
	}
	r.cursor.Add(reply.Revision, page, reply.NextKey)
	return etcdpb.Failure_SUCCESS, nil
}

// mayRestart reports whether the range can start again at the current revision, after compaction
// has overtaken it.
func (r *RangeRead) mayRestart() bool { return r.cursor.req.Revision <= 0 && !r.taken }

// keep adds the keys of a page up to the limit. One more key only shows that there are more.
func (r *RangeRead) keep(page EncodedKeys) {
	c := r.cursor
	keys, n := page.first(c.wanted() - 1 - c.elsewhere)
	c.elsewhere += n
	if len(keys) < len(page) {
		c.elsewhere++
		c.resp.More = true
	}
	if n > 0 {
		r.keys = append(r.keys, keys)
		r.held += n
		r.bytes += len(page)
	}
}

// Bytes returns the approximate memory of the keys and values that the read holds.
func (r *RangeRead) Bytes() int { return r.bytes + r.cursor.bytes }

// Take removes and returns the next keys of the response, if there are any. It always leaves one,
// because the remaining pages may have none. Kubernetes stops reading a stream at its last key, and
// expects the revision and the count in the same message.
func (r *RangeRead) Take() (part EncodedRange, ok bool) {
	if r.held <= 1 {
		return part, false
	}
	rest := EncodedRange{Rest: &etcdpb.RangeResponse{}, Keys: r.keys}
	part, _ = rest.Cut(r.held - 1)
	r.keys = []EncodedKeys{rest.Keys[0]}
	r.held = 1
	r.bytes = len(r.keys[0])
	r.taken = true
	return part, true
}

// Response returns the response without the keys that were taken. The read must be done.
func (r *RangeRead) Response() EncodedRange {
	return EncodedRange{Rest: r.cursor.Response(), Keys: r.keys}
}
