package redis

import (
	"bytes"
	"cmp"
	"container/list"
	"errors"
	"math/rand/v2"
	"sync"

	"github.com/holdfastdb/holdfast/kv/secure"
)

const (
	// maxScans and maxScanBytes bound the scans that one user can continue. Beyond them the user's
	// least recently used scan is forgotten.
	maxScans, maxScanBytes = 4096, 4 << 20
	// maxAllScanBytes bounds the scans of all users. Beyond it the user with the most loses a scan.
	maxAllScanBytes = 64 << 20
	// scanOverhead estimates the memory of a scan besides its keys.
	scanOverhead = 256
	// A cursor is the random ID of its scan, followed by pageBits for the number of its page. It is
	// less than 2^53, so that clients may read it as a floating-point number.
	pageBits, scanBits = 22, 31
)

var (
	errUnknownCursor = errors.New("unknown cursor: continue a scan as the same user on the node that began it, or start again at 0")
	errOtherPrefix   = errors.New("the cursor belongs to a scan with another MATCH pattern: repeat that pattern, or start again at 0")
)

// cursors maps the numbers that Redis clients expect to the long cursors of the store. Each user
// has separate numbers (REDIS-9). The zero value is ready for use.
type cursors struct {
	mu    sync.Mutex
	users map[secure.Identity]*userScans
	bytes int
	// maxBytes replaces maxAllScanBytes unless it is 0.
	maxBytes int
}

// userScans are the scans of one user.
type userScans struct {
	byID map[uint64]*list.Element
	// recent has the *position of each scan, the most recently used one first.
	recent list.List
	bytes  int
}

// position is the progress of a scan. The previous page can be repeated, in case its reply was
// lost.
type position struct {
	scan, page           uint64
	prefix, before, here []byte
}

func (p *position) size() int { return scanOverhead + len(p.prefix) + len(p.before) + len(p.here) }

// lookup returns the scan of a user that a number belongs to, or nil. The caller holds mu.
func (c *cursors) lookup(user secure.Identity, number uint64) *position {
	if u := c.users[user]; u != nil {
		if e := u.byID[number>>pageBits]; e != nil {
			return e.Value.(*position)
		}
	}
	return nil
}

// find returns the store's cursor for a number, nil for 0.
func (c *cursors) find(user secure.Identity, number uint64, prefix []byte) ([]byte, error) {
	if number == 0 {
		return nil, nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch p, page := c.lookup(user, number), number%(1<<pageBits); {
	case p == nil || page == 0 || page != p.page && page != p.page-1:
		return nil, errUnknownCursor
	case !bytes.Equal(p.prefix, prefix):
		return nil, errOtherPrefix
	case page == p.page:
		return p.here, nil
	default:
		return p.before, nil
	}
}

// follow returns the number for the store's cursor after the page that began at a number.
func (c *cursors) follow(user secure.Identity, number uint64, prefix, cursor []byte) uint64 {
	if cursor == nil {
		return 0
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	next := &position{page: 1, prefix: prefix, here: cursor}
	switch p, page := c.lookup(user, number), number%(1<<pageBits); {
	case p != nil && p.page == page && page+1 < 1<<pageBits:
		next.scan, next.page, next.before = p.scan, page+1, p.here
		c.forget(user, p.scan)
	case p != nil && p.page == page+1: // the page was repeated
		next.scan, next.page, next.before = p.scan, p.page, p.before
		c.forget(user, p.scan)
	default:
		for next.scan == 0 || c.lookup(user, next.scan<<pageBits) != nil {
			next.scan = rand.Uint64N(1 << scanBits)
		}
	}
	c.remember(user, next)
	return next.scan<<pageBits | next.page
}

// remember adds a scan, and forgets others as far as the limits require.
func (c *cursors) remember(user secure.Identity, p *position) {
	u := c.users[user]
	if u == nil {
		if c.users == nil {
			c.users = map[secure.Identity]*userScans{}
		}
		u = &userScans{byID: map[uint64]*list.Element{}}
		c.users[user] = u
	}
	u.byID[p.scan] = u.recent.PushFront(p)
	u.bytes += p.size()
	c.bytes += p.size()
	for len(u.byID) > maxScans || u.bytes > maxScanBytes {
		c.forget(user, u.oldest())
	}
	for c.bytes > cmp.Or(c.maxBytes, maxAllScanBytes) {
		largest, most := user, 0
		for other, scans := range c.users {
			if scans.bytes > most {
				largest, most = other, scans.bytes
			}
		}
		c.forget(largest, c.users[largest].oldest())
	}
}

func (u *userScans) oldest() uint64 { return u.recent.Back().Value.(*position).scan }

func (c *cursors) forget(user secure.Identity, scan uint64) {
	u := c.users[user]
	size := u.recent.Remove(u.byID[scan]).(*position).size()
	delete(u.byID, scan)
	u.bytes -= size
	c.bytes -= size
	if len(u.byID) == 0 {
		delete(c.users, user)
	}
}
