package keyspace

import (
	"bytes"
	"slices"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// A page reads its heads in steps of these sizes. A step costs a seek, and the last one may read
// heads that the page has no room for.
const minStepKeys, maxStepKeys = 16, 512

// pageReader reads one page of a range for a query.
type pageReader struct {
	*space
	req *etcdpb.RangeRequest
	// at is the revision of the range.
	at int64
	// next is the first key that has not been read, or nil at the end of the range.
	next []byte
	// left is how many more heads the page may examine.
	left int
	// count is the number of keys before next.
	count int64
	// selected has the keys that the page returns, in one slice for each step. returned counts them.
	selected [][]keyHead
	returned int64
}

// queryPage reads the beginning of a range in the order of keys, and examines at most size keys. It
// returns the keys that pass the filters, up to the request's limit, and counts all keys before
// next, which is nil at the end of the range. The result is the encoded field op of a Reply.
func (k *space) queryPage(req *etcdpb.RangeRequest, size int) (encoded, next []byte, err error) {
	if len(req.Key) == 0 {
		return nil, nil, failure(etcdpb.Failure_EMPTY_KEY)
	}
	revision, err := k.readable(req.Revision)
	if err != nil {
		return nil, nil, err
	}
	p := &pageReader{space: k, req: req, at: revision, next: req.Key, left: size}
	if err := p.selectKeys(); err != nil {
		return nil, nil, err
	}
	// The values come last, because counting may show that the query is too long for its lane.
	if !p.wantsKeys() {
		if err := p.countKeys(); err != nil {
			return nil, nil, err
		}
	}
	encoded, err = k.encodePage(slices.Concat(p.selected...), p.count, req.KeysOnly)
	return encoded, p.next, err
}

func (p *pageReader) wantsKeys() bool {
	return !p.req.CountOnly && (p.req.Limit <= 0 || p.returned < p.req.Limit)
}

// selectKeys reads keys until the request's limit is reached, or the page is full.
func (p *pageReader) selectKeys() error {
	single := len(p.req.RangeEnd) == 0
	size := 0
	for p.next != nil && p.left > 0 && size < pageBytes && (p.wantsKeys() || single) {
		step := int64(maxStepKeys)
		if p.req.Limit > 0 && !Filtered(p.req) {
			step = min(step, max(p.req.Limit-p.returned, minStepKeys))
		}
		keys, err := p.step(p.req.RangeEnd, int(step), true)
		if err != nil {
			return err
		}
		selected := keys[:0]
		for _, h := range keys {
			if size >= pageBytes && p.wantsKeys() {
				p.next = h.key
				break
			}
			p.count++
			if !p.wantsKeys() || !passes(p.req, &h.head) {
				continue
			}
			selected = append(selected, h)
			p.returned++
			size += len(h.key)
			if !p.req.KeysOnly {
				size += int(h.size)
			}
		}
		p.selected = append(p.selected, selected)
	}
	return nil
}

// step examines at most limit keys from p.next up to end, and returns those that existed at the
// revision. Their heads are those of that revision only if exact is set.
func (p *pageReader) step(end []byte, limit int, exact bool) (keys []keyHead, err error) {
	limit = min(limit, p.left)
	if p.at == p.revision {
		keys, p.next, err = p.heads(p.next, end, limit)
	} else {
		keys, p.next, err = p.headsAndTombstones(p.next, end, limit, p.at)
	}
	if err != nil {
		return nil, err
	}
	p.left -= max(len(keys), 1)
	for i := range keys {
		h := &keys[i]
		onlyUpdated := h.exists() && h.create <= p.at
		if h.at.revision <= p.at || onlyUpdated && !exact {
			continue
		}
		if h.head, err = p.headAt(h.key, p.at); err != nil {
			return nil, err
		}
	}
	return slices.DeleteFunc(keys, func(h keyHead) bool { return !h.exists() }), nil
}

// countKeys counts as much of the remaining range as the page has room for. It only reads the keys
// that the census does not know (ETCD-12).
func (p *pageReader) countKeys() error {
	if p.next == nil {
		return nil
	}
	c := newCensus(p.at)
	limits := &countLimits{blockKeys: maxStepKeys}
	if p.counting != nil {
		c = p.censusAt(p.at)
		limits = p.counting
		defer c.tidy(limits)
	}
	end := SpanOf(p.req.Key, p.req.RangeEnd).To
	for p.next != nil && p.left > 0 {
		keys, part, done := c.known(Span{p.next, end})
		p.count += keys
		if done {
			p.next = nil
			break
		}
		pieces, err := p.countPart(part, limits.blockKeys)
		if err != nil {
			return err
		}
		if p.next == nil {
			p.next = part.To
		}
		c.learn(pieces, p.next, limits)
		if bytes.Equal(p.next, end) {
			p.next = nil
		}
	}
	return nil
}

// countPart reads the keys of a span as far as the page has room, and divides them into pieces of
// pieceKeys. The last piece also has the remainder.
func (p *pageReader) countPart(part Span, pieceKeys int64) (pieces []block, err error) {
	end := part.To
	if end == nil {
		end = []byte{0}
	}
	pieces = []block{{from: bytes.Clone(part.From)}}
	for p.next = part.From; p.next != nil && p.left > 0; {
		keys, err := p.step(end, maxStepKeys, false)
		if err != nil {
			return nil, err
		}
		p.count += int64(len(keys))
		for _, h := range keys {
			if pieces[len(pieces)-1].keys == pieceKeys {
				pieces = append(pieces, block{from: bytes.Clone(h.key)})
			}
			pieces[len(pieces)-1].keys++
		}
	}
	if last := len(pieces) - 1; last > 0 && pieces[last].keys < pieceKeys {
		pieces[last-1].keys += pieces[last].keys
		pieces = pieces[:last]
	}
	return pieces, nil
}
