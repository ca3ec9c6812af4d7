package redis

import (
	"bytes"
	"context"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/machine"
)

const (
	defaultCount, maxCount = 10, 10000
	// maxPageBytes is the size of the keys at which a page ends, whatever COUNT says.
	maxPageBytes = 1 << 20
	// maxPattern bounds the time that matching takes.
	maxPattern = 1024

	errPattern = "ERR the pattern is too long: at most 1024 bytes are possible"
)

// scanOptions are the options of SCAN.
type scanOptions struct {
	pattern []byte
	count   int
	// none is set if TYPE names a type that no key has.
	none bool
}

func readScanOptions(args [][]byte) (o scanOptions, errText string) {
	o.pattern, o.count = []byte("*"), defaultCount
	if len(args)%2 != 0 {
		return o, errSyntax
	}
	for i := 0; i < len(args); i += 2 {
		value := args[i+1]
		switch strings.ToUpper(string(args[i])) {
		case "MATCH":
			o.pattern = value
			if len(value) > maxPattern {
				return o, errPattern
			}
		case "COUNT":
			n, ok := machine.Integer(value)
			if !ok {
				return o, errInteger
			} else if n < 1 {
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

// readScan parses the arguments of SCAN.
func readScan(a [][]byte) (cursor uint64, o scanOptions, errText string) {
	cursor, err := strconv.ParseUint(string(a[1]), 10, 64)
	if err != nil && len(a[1]) > 0 { // Redis reads the empty string as 0
		return 0, o, "ERR invalid cursor"
	}
	o, errText = readScanOptions(a[2:])
	return cursor, o, errText
}

// planScan plans SCAN in a transaction or a script, where it returns all matching keys as the last
// page. Redis allows that for any cursor: COUNT is a hint, and a scan may repeat keys.
func planScan(a [][]byte) (*plan, string) {
	_, o, errText := readScan(a)
	if errText != "" {
		return nil, errText
	}
	p := readsPrefix(literalPrefix(o.pattern))
	p.change = func(tx *client.Tx, r *reply) error {
		keys := keyList{pattern: o.pattern}
		if !o.none {
			if err := keys.addInTxn(tx); err != nil {
				return err
			}
		}
		r.array(2)
		r.bulk([]byte("0"))
		keys.appendTo(r)
		return nil
	}
	return p, ""
}

// submitScan schedules a SCAN that is not part of a transaction, which returns one page of keys.
func (c *conn) submitScan(a [][]byte, size int64) (errText string) {
	number, o, errText := readScan(a)
	if errText != "" {
		return errText
	}
	prefix, user := literalPrefix(o.pattern), c.caller.Identity()
	p := readsPrefix(prefix)
	if errText = c.authorize(p.checkPermissions); errText != "" {
		return errText
	}
	p.direct = func(ctx context.Context, m *meter, r *reply) error {
		cursor, err := c.server.cursors.find(user, number, prefix)
		var page scanPage
		if err == nil && !o.none {
			page, err = readPage(ctx, m, &o, cursor)
		}
		if err != nil {
			return err
		}
		r.array(2)
		r.bulk(strconv.AppendUint(nil, c.server.cursors.follow(user, number, bytes.Clone(prefix), page.next), 10))
		page.keys.appendTo(r)
		return nil
	}
	return c.submitPlan(p, nil, size)
}

// scanPage has the keys of a page, and the store's cursor for the next page.
type scanPage struct {
	keys keyList
	next []byte
}

// readPage examines at least COUNT keys, in as many partitions as needed.
func readPage(ctx context.Context, m *meter, o *scanOptions, cursor []byte) (page scanPage, err error) {
	page.keys.pattern, page.next = o.pattern, cursor
	for seen := 0; seen < o.count && len(page.keys.encoded.data) < maxPageBytes; {
		res, err := m.conn.server.store.Do(ctx, client.Op{Kind: client.KindScan, Prefix: literalPrefix(o.pattern), Limit: o.count - seen, Cursor: page.next})
		if err != nil {
			return scanPage{}, err
		}
		page.keys.add(res.Pairs)
		if err := m.chargeReply(&page.keys.encoded); err != nil {
			return scanPage{}, err
		}
		seen += len(res.Pairs)
		page.next = res.Cursor
		if page.next == nil {
			break
		}
	}
	return page, nil
}

// literalPrefix returns the part of a pattern before the first special character.
func literalPrefix(pattern []byte) []byte {
	if i := bytes.IndexAny(pattern, `*?[\`); i >= 0 {
		return pattern[:i]
	}
	return pattern
}

// matchesKey is matches with Redis's rule for the empty key, which "**" does not match.
func matchesKey(pattern, key []byte) bool {
	return (len(key) > 0 || len(pattern) <= 1) && matches(pattern, key)
}

// matches reports whether a key matches a Redis glob pattern: * matches any text, ? matches one
// byte, [a-c] and [^a] match one byte of a class, and \ escapes the next character.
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
		from++ // the last star consumes one more byte
		p, k = star, from
	}
	return len(bytes.Trim(pattern[p:], "*")) == 0
}

// matchByte matches a byte against the first element of a pattern, whose length is n.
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
		low, high := pattern[n], pattern[n]
		if low == '\\' && n+1 < len(pattern) { // an escaped byte does not begin a range
			n++
			low, high = pattern[n], pattern[n]
		} else if n+2 < len(pattern) && pattern[n+1] == '-' {
			n += 2
			high = pattern[n]
		}
		ok = ok || min(low, high) <= b && b <= max(low, high)
		n++
	}
	return min(n+1, len(pattern)), ok != not
}
