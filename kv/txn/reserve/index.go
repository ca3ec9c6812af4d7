package reserve

import (
	"slices"

	"github.com/holdfastdb/holdfast/raft"
)

// Span is what one claim covers: some keys of a partition or, if Keys is empty, a range.
type Span struct {
	Group raft.GroupID
	Keys  []string
	// From is the first key of the range, and To is the first key after it. An empty To means that
	// the range has no end.
	From, To string
	// Shared says that no write will follow. Shared ranges may overlap, but keys never do.
	Shared bool
	// Deleted says that the range is about to be deleted. The table cannot see that write, because it
	// names no keys.
	Deleted bool
}

func (s *Span) isRange() bool { return len(s.Keys) == 0 }

func (s *Span) contains(key string) bool { return s.From <= key && (s.To == "" || key < s.To) }

func (s *Span) overlaps(o *Span) bool {
	return (s.To == "" || o.From < s.To) && (o.To == "" || s.From < o.To)
}

// size estimates the memory of the span.
func (s *Span) size() int {
	const perKey = 64
	size := len(s.From) + len(s.To)
	for _, key := range s.Keys {
		size += len(key) + perKey
	}
	return size
}

// index finds the reservations that cover a key or a range of one partition.
type index struct {
	keys   map[string]*reservation
	ranges []*claim
}

func (x *index) empty() bool { return len(x.keys)+len(x.ranges) == 0 }

func (x *index) addKey(key string, owner *reservation) {
	if x.keys == nil {
		x.keys = map[string]*reservation{}
	}
	x.keys[key] = owner
}

func (x *index) add(c *claim) {
	if c.isRange() {
		x.ranges = append(x.ranges, c)
	}
	for _, key := range c.Keys {
		x.addKey(key, c.owner)
	}
}

func (x *index) remove(c *claim) {
	if at := slices.Index(x.ranges, c); at >= 0 {
		x.ranges = slices.Delete(x.ranges, at, at+1)
	}
	for _, key := range c.Keys {
		delete(x.keys, key)
	}
}

func (x *index) clear() {
	clear(x.keys)
	clear(x.ranges)
	x.ranges = x.ranges[:0]
}

// ownerOf returns a reservation other than self that covers the key, or nil. self may be nil.
func (x *index) ownerOf(key []byte, self *reservation) *reservation {
	if r := x.keys[string(key)]; r != nil && r != self {
		return r
	}
	for _, c := range x.ranges {
		if c.owner != self && c.contains(string(key)) {
			return c.owner
		}
	}
	return nil
}

// conflictWith returns another reservation that covers a part of the claim, or nil.
func (x *index) conflictWith(c *claim) (other *reservation) {
	for _, key := range c.Keys {
		if r := x.keys[key]; r != nil && r != c.owner {
			return r
		}
	}
	for _, o := range x.ranges {
		if o.owner == c.owner {
			continue
		}
		if c.isRange() && !(c.Shared && o.Shared) && c.overlaps(&o.Span) || slices.ContainsFunc(c.Keys, o.contains) {
			return o.owner
		}
	}
	if !c.isRange() {
		return nil
	}
	// The oldest is chosen, so that the order of the map has no effect.
	for key, r := range x.keys {
		if r != c.owner && c.contains(key) && (other == nil || r.olderThan(other)) {
			other = r
		}
	}
	return other
}
