package keyspace

import (
	"bytes"
	"cmp"
	"math"
	"slices"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// Cursor assembles the response to a range from pages. The first page fixes the revision, and the
// others are read at it, so nothing has to be kept for the range in between.
type Cursor struct {
	req *etcdpb.RangeRequest
	// next is the first key of the next page, or nil after the last one.
	next []byte
	// resp has a header once the first page has arrived.
	resp *etcdpb.RangeResponse
	// taken counts the keys that Take has removed from resp, and bytes is the size of the others.
	taken int64
	bytes int
}

// NewCursor returns the cursor of a valid request.
func NewCursor(req *etcdpb.RangeRequest) *Cursor {
	return &Cursor{req: req, next: req.Key, resp: &etcdpb.RangeResponse{}}
}

// InKeyOrder reports whether the limit of a range selects its first keys. As in etcd, that includes
// a request with a sort target but no order, whose keys are only sorted afterwards.
func InKeyOrder(req *etcdpb.RangeRequest) bool {
	return req.SortOrder == etcdpb.RangeRequest_NONE ||
		req.SortOrder == etcdpb.RangeRequest_ASCEND && req.SortTarget == etcdpb.RangeRequest_KEY
}

// Filtered reports whether a range has filters on revisions.
func Filtered(req *etcdpb.RangeRequest) bool {
	return req.MinModRevision|req.MaxModRevision|req.MinCreateRevision|req.MaxCreateRevision != 0
}

// wanted returns how many keys the response needs: one more than the limit shows whether there are
// more.
func (c *Cursor) wanted() int64 {
	if c.req.Limit <= 0 || c.req.Limit == math.MaxInt64 {
		return math.MaxInt64
	}
	return c.req.Limit + 1
}

// Done reports whether all pages have been added.
func (c *Cursor) Done() bool { return len(c.next) == 0 }

// Page returns the query for the next page.
func (c *Cursor) Page() *etcdpb.RangeRequest {
	r := c.req
	page := &etcdpb.RangeRequest{
		Key: c.next, RangeEnd: r.RangeEnd, Revision: r.Revision, CountOnly: r.CountOnly,
		KeysOnly:       r.KeysOnly && r.SortTarget != etcdpb.RangeRequest_VALUE,
		MinModRevision: r.MinModRevision, MaxModRevision: r.MaxModRevision,
		MinCreateRevision: r.MinCreateRevision, MaxCreateRevision: r.MaxCreateRevision,
	}
	if r.Revision <= 0 {
		page.Revision = c.resp.Header.GetRevision()
	}
	if c.wanted() != math.MaxInt64 && InKeyOrder(r) && (r.SortTarget == etcdpb.RangeRequest_KEY || !Filtered(r)) {
		page.Limit = c.wanted() - c.taken - int64(len(c.resp.Kvs))
		page.CountOnly = page.CountOnly || page.Limit == 0
	}
	return page
}

// Add adds a page, which was read when the keyspace had the given revision.
func (c *Cursor) Add(revision int64, page *etcdpb.RangeResponse, next []byte) {
	if c.resp.Header == nil {
		c.resp.Header = &etcdpb.ResponseHeader{Revision: revision}
	}
	c.next, c.bytes = next, c.bytes+sizeOf(page.GetKvs())
	c.resp.Count += page.GetCount()
	c.resp.Kvs = append(c.resp.Kvs, page.GetKvs()...)
	if int64(len(c.resp.Kvs))/2 > c.wanted() {
		c.sort()
		c.resp.Kvs = slices.Delete(c.resp.Kvs, int(c.wanted()), len(c.resp.Kvs))
		c.bytes = sizeOf(c.resp.Kvs)
	}
}

// Restart starts the range again after compaction has overtaken it. It reports whether that is
// possible, which it is not if the request names its revision, or if keys have been taken.
func (c *Cursor) Restart() bool {
	if c.req.Revision > 0 || c.taken > 0 {
		return false
	}
	*c = *NewCursor(c.req)
	return true
}

// Bytes returns the approximate memory of the keys and values that the cursor holds.
func (c *Cursor) Bytes() int { return c.bytes }

// Take removes and returns the keys that are certain to be in the response. The range must be in
// the order of its keys.
func (c *Cursor) Take() []*etcdpb.KeyValue {
	n := min(int64(len(c.resp.Kvs)), c.wanted()-1-c.taken)
	kvs := c.resp.Kvs[:n:n]
	c.resp.Kvs, c.taken = slices.Clone(c.resp.Kvs[n:]), c.taken+n
	c.bytes = sizeOf(c.resp.Kvs)
	return c.trimmed(kvs)
}

// Response returns the response without the keys that were taken. The cursor must be done.
func (c *Cursor) Response() *etcdpb.RangeResponse {
	c.sort()
	if rest := c.wanted() - 1 - c.taken; int64(len(c.resp.Kvs)) > rest {
		c.resp.Kvs, c.resp.More = c.resp.Kvs[:rest], true
	}
	c.trimmed(c.resp.Kvs)
	return c.resp
}

// trimmed removes what a request for keys alone does not return. In etcd 3.7 that includes the
// lease, unless the values had to be read in order to sort them.
func (c *Cursor) trimmed(kvs []*etcdpb.KeyValue) []*etcdpb.KeyValue {
	for i := 0; c.req.KeysOnly && i < len(kvs); i++ {
		kvs[i].Value = nil
		if c.req.SortTarget != etcdpb.RangeRequest_VALUE {
			kvs[i].Lease = 0
		}
	}
	return kvs
}

// sort sorts the keys as requested. Those that are equal stay in the order of their keys.
func (c *Cursor) sort() {
	target, descend := c.req.SortTarget, c.req.SortOrder == etcdpb.RangeRequest_DESCEND
	if target == etcdpb.RangeRequest_KEY && !descend {
		return
	}
	slices.SortStableFunc(c.resp.Kvs, func(a, b *etcdpb.KeyValue) int {
		if descend {
			a, b = b, a
		}
		switch target {
		case etcdpb.RangeRequest_VERSION:
			return cmp.Compare(a.Version, b.Version)
		case etcdpb.RangeRequest_CREATE:
			return cmp.Compare(a.CreateRevision, b.CreateRevision)
		case etcdpb.RangeRequest_MOD:
			return cmp.Compare(a.ModRevision, b.ModRevision)
		case etcdpb.RangeRequest_VALUE:
			return bytes.Compare(a.Value, b.Value)
		default:
			return bytes.Compare(a.Key, b.Key)
		}
	})
}
