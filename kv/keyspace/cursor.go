package keyspace

import (
	"bytes"
	"cmp"
	"math"
	"slices"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// cursor assembles the response to a range from pages. The first page fixes the revision, and the
// others are read at it, so nothing has to be kept for the range in between.
type cursor struct {
	req *etcdpb.RangeRequest
	// next is the first key of the next page, or nil after the last one.
	next []byte
	// resp has a header once the first page has arrived.
	resp *etcdpb.RangeResponse
	// elsewhere counts the keys of the pages that resp lacks, because a RangeRead keeps them encoded.
	elsewhere int64
	// bytes is the size of the keys in resp.
	bytes int
}

// newCursor returns the cursor of a valid request.
func newCursor(req *etcdpb.RangeRequest) *cursor {
	return &cursor{req: req, next: req.Key, resp: &etcdpb.RangeResponse{}}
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
func (c *cursor) wanted() int64 {
	if c.req.Limit <= 0 || c.req.Limit == math.MaxInt64 {
		return math.MaxInt64
	}
	return c.req.Limit + 1
}

// Done reports whether all pages have been added.
func (c *cursor) Done() bool { return len(c.next) == 0 }

// Page returns the query for the next page.
func (c *cursor) Page() *etcdpb.RangeRequest {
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
		page.Limit = c.wanted() - c.elsewhere - int64(len(c.resp.Kvs))
		page.CountOnly = page.CountOnly || page.Limit == 0
	}
	return page
}

// Add adds a page, which was read when the keyspace had the given revision.
func (c *cursor) Add(revision int64, page *etcdpb.RangeResponse, next []byte) {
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

// Response returns the response. The cursor must be done.
func (c *cursor) Response() *etcdpb.RangeResponse {
	c.sort()
	if limit := c.wanted() - 1; int64(len(c.resp.Kvs)) > limit {
		c.resp.Kvs, c.resp.More = c.resp.Kvs[:limit], true
	}
	c.trim(c.resp.Kvs)
	return c.resp
}

// trim removes what a request for keys alone does not return. In etcd 3.7 that includes the
// lease, unless the values had to be read in order to sort them.
func (c *cursor) trim(kvs []*etcdpb.KeyValue) {
	for i := 0; c.req.KeysOnly && i < len(kvs); i++ {
		kvs[i].Value = nil
		if c.req.SortTarget != etcdpb.RangeRequest_VALUE {
			kvs[i].Lease = 0
		}
	}
}

// sorts reports whether the response has another order than the pages.
func (c *cursor) sorts() bool {
	return c.req.SortTarget != etcdpb.RangeRequest_KEY || c.req.SortOrder == etcdpb.RangeRequest_DESCEND
}

// sort sorts the keys as requested. Those that are equal stay in the order of their keys.
func (c *cursor) sort() {
	if !c.sorts() {
		return
	}
	target, descend := c.req.SortTarget, c.req.SortOrder == etcdpb.RangeRequest_DESCEND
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
