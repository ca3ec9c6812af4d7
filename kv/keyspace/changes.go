package keyspace

import (
	"bytes"
	"slices"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// scannedPerLookup is how many changes can be scanned for about the cost of looking up one. The
// index only serves a watch that needs a smaller share of them.
const scannedPerLookup = 4

// changeReader reads one page of the history for a query.
type changeReader struct {
	*space
	req  *etcdpb.ChangesRequest
	span Span
	// size is the number of changes that fills the page.
	size int
	// next is the first change that has not been passed. Once full is set, the page ends there.
	next position
	full bool
	// examined counts the changes that were read, and last is the revision of the last one. passed is
	// their size, and selected that of the events.
	examined, passed, selected int
	last                       int64
	// previous has the version that each event has replaced, if the query wants it.
	events   []*etcdpb.Event
	previous []keyHead
}

// changes reads a page of the history. It ends between two revisions, unless one of them fills it
// twice.
func (k *space) changes(req *etcdpb.ChangesRequest, size int, reply *etcdpb.Reply) error {
	from := position{req.From.GetRevision(), int64(req.From.GetIndex())}
	if from.revision < max(k.horizon, 1) {
		return failure(etcdpb.Failure_COMPACTED)
	}
	reply.Next = req.From
	if from.revision > k.revision {
		return nil
	}
	next := position{revision: k.revision + 1}
	first, end, err := k.narrow(req, from, next)
	if err != nil {
		return err
	}
	r := &changeReader{space: k, req: req, size: size, next: first}
	if len(req.Key) > 0 {
		r.span = SpanOf(req.Key, req.RangeEnd)
	}
	if err := r.readTo(end); err != nil {
		return err
	}
	if r.full {
		next = r.next
	}
	reply.Next = &etcdpb.Position{Revision: next.revision, Index: uint32(next.index)}
	reply.Events = r.events
	return k.eachValue(r.previous, false, func(i int, value []byte) {
		r.events[i].PrevKv = r.previous[i].keyValue(r.previous[i].key, bytes.Clone(value))
	})
}

// readTo reads up to end, or until the page is full. It only scans what the index does not know.
func (r *changeReader) readTo(end position) error {
	for _, b := range r.index.overlapping(r.history, r.next, end) {
		if err := r.scanUnknown(b.from); err != nil || r.full {
			return err
		}
		if err := r.readBlock(b, slices.MinFunc([]position{b.to, end}, position.compare)); err != nil || r.full {
			return err
		}
	}
	return r.scanUnknown(end)
}

// scanUnknown scans a part of the history that the index lacks, and adds it if it was mostly read
// in vain.
func (r *changeReader) scanUnknown(end position) error {
	if r.index == nil {
		return r.scanTo(end, nil)
	}
	b := &indexBlock{history: r.history, from: r.next}
	before := len(r.events)
	if err := r.scanTo(end, b); err != nil {
		return err
	}
	b.to = r.next
	if len(b.changes) > 0 && (len(r.events)-before)*scannedPerLookup <= len(b.changes) {
		r.index.insert(b)
	}
	return nil
}

// scanTo examines all changes up to end, and adds them to a block unless that is nil.
func (r *changeReader) scanTo(end position, b *indexBlock) error {
	if r.next.compare(end) >= 0 {
		return nil
	}
	err := r.scan(r.next.key(), end.key(), func(record string, value []byte) (bool, error) {
		c, err := decodeChange(record, value)
		if err != nil || !r.examine(&c, len(value)) {
			return false, err
		}
		if b != nil {
			b.add(&c)
		}
		return true, nil
	})
	if !r.full {
		r.next = end
	}
	return err
}

// readBlock examines the changes up to end that a block has for the keys of the query.
func (r *changeReader) readBlock(b *indexBlock, end position) error {
	matches := b.within(r.span)
	if len(matches)*scannedPerLookup > len(b.changes) {
		return r.scanTo(end, nil)
	}
	var wanted []position
	for _, m := range matches {
		if r.next.compare(m.at) <= 0 && m.at.compare(end) < 0 {
			wanted = append(wanted, m.at)
		}
	}
	slices.SortFunc(wanted, position.compare)
	for _, at := range wanted {
		value, _, err := r.get(at.key())
		if err != nil {
			return err
		}
		c, err := decodeChange(at.key(), value)
		if err != nil || !r.examine(&c, len(value)) {
			return err
		}
	}
	r.next = end
	return nil
}

// examine passes a change whose record has the given size, or ends the page before it. It reports
// whether the page has room for more.
func (r *changeReader) examine(c *change, size int) bool {
	at := c.head.at
	pages := max(r.examined/r.size, r.passed/historyPageBytes, r.selected/pageBytes)
	if newRevision := at.revision != r.last; pages > 1 || pages > 0 && newRevision {
		r.full = true
		r.next = at
		if newRevision { // Any earlier changes of that revision have other keys.
			r.next.index = 0
		}
		return false
	}
	r.examined++
	r.passed += size
	r.last = at.revision
	if !r.span.Contains(c.key) {
		return true
	}
	event := &etcdpb.Event{Kv: c.head.keyValue(bytes.Clone(c.key), bytes.Clone(c.value))}
	if !c.head.exists() {
		event.Type = etcdpb.Event_DELETE
	}
	previous := c.previous
	if !r.req.PrevKv || r.upgraded && at.revision == r.horizon {
		previous = head{}
	}
	r.events = append(r.events, event)
	r.previous = append(r.previous, keyHead{event.Kv.Key, previous})
	r.selected += size + int(previous.size)
	return true
}
