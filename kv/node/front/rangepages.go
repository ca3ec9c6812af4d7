package front

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
)

const (
	// keptCutTimeout is how long a node keeps a cut whose next page nobody requests. Clients do so
	// at once, so a new cut may replace one that has been idle for keptCutEvictAfter.
	keptCutTimeout    = 10 * time.Second
	keptCutEvictAfter = time.Second
	// pagesPerCount is how many pages of keys one request counts.
	pagesPerCount = 16
)

// pager reads the pages of range reads from their cuts. It keeps the cuts of the reads that have
// further pages.
type pager struct {
	*backend
	cutter *cutter
	lane   *rangeLane
	kept   []*keptCut
	// ids draws the IDs of kept cuts. They are random so that a restarted node does not mistake an
	// earlier ID for one of its own.
	ids *rand.Rand
}

type keptCut struct {
	id       uint64
	cut      *cut
	lastUsed env.Instant
}

// rangePage is a request for a page, with the cut to read it from.
type rangePage struct {
	*request
	pager *pager
	cut   *cut
	// countAfter is where a count continues.
	countAfter machine.CountPosition
	result     kvpb.RangeResult
}

func newPager(b *backend, c *cutter, lane *rangeLane) pager {
	return pager{backend: b, cutter: c, lane: lane, ids: rand.New(rand.NewPCG(b.cfg.Seed, 0x72616e6765))}
}

// read queues a request for its first page.
func (p *pager) read(q *request, c *cut) {
	// A cut can take two round trips however idle the node is, which may exceed the default timeout.
	// That timeout is meant for queues, so it starts again.
	if q.req.TimeoutMs == 0 {
		q.deadline = p.Host.Now().Add(defaultTimeout)
	}
	p.enqueue(&rangePage{request: q, cut: c})
}

// readKept queues a request for a later page.
func (p *pager) readKept(q *request) {
	i := p.find(q.req.Range.Cut)
	if i < 0 {
		q.reject(kvpb.Code_SNAPSHOT_GONE, fmt.Sprintf("node %d no longer has the state that the list began with: list the keys again", p.cfg.ID))
		return
	}
	p.kept[i].lastUsed = p.Host.Now()
	after := machine.CountPosition{Group: p.cfg.OnlyGroup, Key: q.req.Range.After}
	if p.cfg.sharded() {
		after.Group = raft.GroupID(p.Directory.Table().Cluster.Partition(after.Key))
	}
	p.enqueue(&rangePage{request: q, cut: p.kept[i].cut, countAfter: after})
}

func (p *pager) enqueue(page *rangePage) {
	page.pager = p
	page.cut.refs++
	p.lane.enqueue(page.request, page)
}

// run implements longRead.
func (page *rangePage) run() readWork {
	page.read()
	work := readWork{keys: int(page.result.Count), seeks: len(page.cut.state)}
	for i := range page.pairs {
		work.bytes += len(page.pairs[i].Key) + len(page.pairs[i].Value)
	}
	return work
}

// finish implements longRead.
func (page *rangePage) finish() {
	if page.Run.Stopped() { // A cut that is kept now would never be released.
		page.rejectStopped()
		return
	}
	page.pager.respond(page)
}

// release implements longRead.
func (page *rangePage) release() { page.pager.cutter.release(page.cut) }

// read reads the page. It runs off the event loop.
func (page *rangePage) read() {
	args, l, state, r := page.req.Range, &page.cfg.Requests, page.cut.state, rangeOf(page.req)
	if page.cut.observer != nil {
		page.cut.observer.PageRead(state)
	}
	first := page.req.Kind == kvpb.RequestKind_RANGE
	if first {
		page.result.Indexes, page.result.Elsewhere, page.result.Tentative = page.cut.indexes, page.cut.elsewhere, state.Tentative(r)
	}
	if args.CountOnly {
		n, next, err := state.Count(r, page.countAfter, pagesPerCount*l.PagePairs, pagesPerCount*l.PageBytes)
		page.result.Count, page.err = uint64(n), err
		if next != nil {
			page.more, page.result.Last = true, next.Key
		}
		return
	}
	query := machine.RangeQuery{Range: r, Reverse: args.Reverse, KeysOnly: args.KeysOnly, Limit: l.PagePairs, Bytes: l.PageBytes}
	if !first {
		query.Range = r.After(args.After, args.Reverse)
	}
	if args.Limit > 0 {
		query.Limit = int(min(args.Limit, uint64(l.PagePairs)))
	}
	page.pairs, page.more, page.err = state.Page(query)
	if page.result.Count = uint64(len(page.pairs)); page.more && page.result.Count != args.Limit {
		page.result.Last = bytes.Clone(page.pairs[len(page.pairs)-1].Key)
		l.Observer.If(limit.PagePairs, len(page.pairs) == l.PagePairs)
		l.Observer.If(limit.PageBytes, len(page.pairs) < query.Limit)
	}
}

// respond sends a page. It keeps the cut if the client needs further pages, and releases it after
// the last one.
func (p *pager) respond(page *rangePage) {
	if page.readFailed() {
		return
	}
	continues := page.result.Last != nil
	if page.req.Kind == kvpb.RequestKind_RANGE_NEXT {
		if i := p.find(page.req.Range.Cut); continues {
			page.result.Cut = page.req.Range.Cut
		} else if i >= 0 {
			p.forget(i)
		}
	} else if continues {
		if page.result.Cut = p.keep(page.cut); page.result.Cut == 0 {
			page.rejectOverloaded()
			return
		}
	}
	page.respond(&kvpb.Response{Code: kvpb.Code_OK, Pairs: wirePairs(page.pairs), More: page.more, Range: &page.result})
}

// keep keeps a cut for further pages and returns its ID, or 0 if there is no room.
func (p *pager) keep(c *cut) (id uint64) {
	now := p.Host.Now()
	if l := &p.cfg.Requests; l.Observer.If(limit.KeptCuts, len(p.kept) >= l.KeptCuts) {
		idle := slices.IndexFunc(p.kept, func(k *keptCut) bool { return now.Sub(k.lastUsed) >= keptCutEvictAfter })
		if idle < 0 {
			return 0
		}
		p.forget(idle)
	}
	c.refs++
	id = p.ids.Uint64() | 1
	p.kept = append(p.kept, &keptCut{id: id, cut: c, lastUsed: now})
	return id
}

// find returns the position of a kept cut, or -1.
func (p *pager) find(id uint64) int {
	return slices.IndexFunc(p.kept, func(k *keptCut) bool { return k.id == id })
}

func (p *pager) forget(i int) {
	c := p.kept[i].cut
	p.kept = slices.Delete(p.kept, i, i+1)
	p.cutter.release(c)
}

// expire releases the kept cuts that have been idle for too long, and returns when to call it
// again.
func (p *pager) expire(now env.Instant) env.Instant {
	next := env.Never
	for i := 0; i < len(p.kept); {
		if at := p.kept[i].lastUsed.Add(keptCutTimeout); at > now {
			next = min(next, at)
			i++
		} else {
			p.forget(i)
		}
	}
	return next
}
