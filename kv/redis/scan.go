package redis

import (
	"bytes"
	"context"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/grpcio/access"
	"github.com/holdfastdb/holdfast/kv/machine"
)

const (
	// maxScans bounds the scans that can be continued. Each new one takes the place of the oldest.
	maxScans = 4096
	// A cursor is the number of its scan, and below it pageBits for the number of its page: together
	// less than 2^53, so that clients may read it as a floating-point number.
	pageBits, scanBits = 22, 31
	defaultCount       = 10
	maxCount           = 10000
	// maxPattern bounds the time that matching takes.
	maxPattern = 1024
)

// cursors has the positions of scans. The store's own cursors are long, and clients expect numbers.
type cursors struct {
	mu    sync.Mutex
	next  uint64
	scans [maxScans]position
}

// position is how far a scan is. The page before can be repeated, if its reply was lost.
type position struct {
	scan, page   uint64
	before, here []byte
}

func (c *cursors) begin() { c.next = rand.Uint64N(1<<scanBits-1) + 1 }

// find returns the store's cursor for a number, nil for 0.
func (c *cursors) find(number uint64) (cursor []byte, ok bool) {
	if number == 0 {
		return nil, true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	p := &c.scans[number>>pageBits%maxScans]
	switch page := number % (1 << pageBits); {
	case p.scan != number>>pageBits || page == 0:
		return nil, false
	case page == p.page:
		return p.here, true
	case page == p.page-1:
		return p.before, true
	}
	return nil, false
}

// follow returns the number for the store's cursor after the page that began at a number.
func (c *cursors) follow(number uint64, cursor []byte) uint64 {
	if cursor == nil {
		return 0
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	scan, page := number>>pageBits, number%(1<<pageBits)
	p := &c.scans[scan%maxScans]
	switch {
	case number != 0 && p.scan == scan && p.page == page && page+1 < 1<<pageBits:
		*p = position{scan: scan, page: page + 1, before: p.here, here: cursor}
	case number != 0 && p.scan == scan && p.page == page+1: // the page was repeated
		p.here = cursor
	default:
		p = &c.scans[c.next%maxScans]
		*p = position{scan: c.next, page: 1, here: cursor}
		if c.next++; c.next == 1<<scanBits {
			c.next = 1
		}
	}
	return p.scan<<pageBits | p.page
}

// scanOptions are those of SCAN.
type scanOptions struct {
	pattern []byte
	count   int
	// none: no key has the wanted type.
	none bool
}

func readScanOptions(args [][]byte) (o scanOptions, wrong string) {
	o.count = defaultCount
	if len(args)%2 != 0 {
		return o, errSyntax
	}
	for i := 0; i < len(args); i += 2 {
		value := args[i+1]
		switch strings.ToUpper(string(args[i])) {
		case "MATCH":
			if o.pattern = value; len(value) > maxPattern {
				return o, "ERR the pattern is too long: at most 1024 bytes are possible"
			}
		case "COUNT":
			n, ok := machine.Integer(value)
			if !ok || n < 1 {
				return o, errSyntax
			}
			o.count = int(min(n, maxCount))
		case "TYPE":
			o.none = !strings.EqualFold(string(value), "string")
		default:
			return o, errSyntax
		}
	}
	return o, ""
}

// scan returns a page of the keys. It looks at COUNT keys or more, in as many partitions as needed.
func (c *conn) scan(a [][]byte, r *reply) {
	number, err := strconv.ParseUint(string(a[1]), 10, 64)
	cursor, known := c.server.cursors.find(number)
	o, wrong := readScanOptions(a[2:])
	if wrong == "" {
		wrong = c.forbidden(func(p *access.Permit) error { return p.Prefix(literal(o.pattern)) })
	}
	switch {
	case err != nil:
		r.fail("ERR invalid cursor")
		return
	case wrong != "":
		r.fail(wrong)
		return
	case !known:
		r.fail("ERR unknown cursor: continue a scan on the node that began it, or start again at 0")
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), c.server.cfg.Timeout)
	defer cancel()
	c.work.settle()
	var found [][]byte
	for seen := 0; seen < o.count && !o.none; {
		res, err := c.server.store.Do(ctx, client.Op{Kind: client.KindScan, Prefix: literal(o.pattern), Limit: o.count - seen, Cursor: cursor})
		if err != nil {
			r.outcome(err)
			return
		}
		for _, pair := range res.Pairs {
			if o.pattern == nil || matches(o.pattern, pair.Key) {
				found = append(found, pair.Key)
			}
		}
		seen += len(res.Pairs)
		if cursor = res.Cursor; cursor == nil {
			break
		}
	}
	if o.none {
		cursor = nil
	}
	r.array(2)
	r.bulk(strconv.AppendUint(nil, c.server.cursors.follow(number, cursor), 10))
	r.array(len(found))
	for _, key := range found {
		r.bulk(key)
	}
}

// literal is the part of a pattern before the first special character.
func literal(pattern []byte) []byte {
	if i := bytes.IndexAny(pattern, `*?[\`); i >= 0 {
		return pattern[:i]
	}
	return pattern
}

// matches tells whether a key matches a pattern of Redis: * is any text, ? one byte, [a-c] and [^a]
// one of several, and \ takes the next character as it is.
func matches(pattern, key []byte) bool {
	p, k, star, from := 0, 0, -1, 0
	for k < len(key) {
		if p < len(pattern) {
			if pattern[p] == '*' {
				p++
				star, from = p, k
				continue
			}
			if n, ok := matchByte(pattern[p:], key[k]); ok {
				p, k = p+n, k+1
				continue
			}
		}
		if star < 0 {
			return false
		}
		from++ // the last star takes one more
		p, k = star, from
	}
	return len(bytes.Trim(pattern[p:], "*")) == 0
}

// matchByte compares a byte with the beginning of a pattern, of which it takes n bytes.
func matchByte(pattern []byte, b byte) (n int, ok bool) {
	switch {
	case pattern[0] == '?':
		return 1, true
	case pattern[0] == '\\' && len(pattern) > 1:
		return 2, pattern[1] == b
	case pattern[0] != '[':
		return 1, pattern[0] == b
	}
	n = 1
	not := n < len(pattern) && pattern[n] == '^'
	if not {
		n++
	}
	for n < len(pattern) && pattern[n] != ']' {
		low := pattern[n]
		if low == '\\' && n+1 < len(pattern) {
			n++
			low = pattern[n]
		}
		high := low
		if n+2 < len(pattern) && pattern[n+1] == '-' {
			n += 2
			high = pattern[n]
		}
		ok = ok || min(low, high) <= b && b <= max(low, high)
		n++
	}
	return min(n+1, len(pattern)), ok != not
}
