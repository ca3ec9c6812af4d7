package reserve

import (
	"github.com/holdfastdb/holdfast/kv/ordered"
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
	keys map[string]*reservation
	// sorted has the keys of keys.
	sorted ordered.Keys
	ranges ordered.RangeList[*claim]
}

func (x *index) empty() bool { return len(x.keys) == 0 && x.ranges.Empty() }

func (x *index) addKey(key string, owner *reservation) {
	if x.keys == nil {
		x.keys = map[string]*reservation{}
	}
	x.keys[key] = owner
	x.sorted.Set(key, true)
}

func (x *index) add(c *claim) {
	if c.isRange() {
		x.ranges.Add(c.From, c.To, c)
	}
	for _, key := range c.Keys {
		x.addKey(key, c.owner)
	}
}

func (x *index) remove(c *claim) {
	if c.isRange() {
		x.ranges.DeleteFunc(c.From, c.To, func(o *claim) bool { return o == c })
	}
	for _, key := range c.Keys {
		delete(x.keys, key)
		x.sorted.Set(key, false)
	}
}

func (x *index) clear() {
	clear(x.keys)
	*x = index{keys: x.keys}
}

// ownerOf returns a reservation other than self that covers the key, or nil. self may be nil.
func (x *index) ownerOf(key []byte, self *reservation) *reservation {
	if r := x.keys[string(key)]; r != nil && r != self {
		return r
	}
	for _, c := range x.ranges.Containing(key) {
		if c.owner != self {
			return c.owner
		}
	}
	return nil
}

// conflictWith returns another reservation that covers a part of the claim, or nil.
func (x *index) conflictWith(c *claim) (other *reservation) {
	for _, key := range c.Keys {
		if r := x.ownerOf([]byte(key), c.owner); r != nil {
			return r
		}
	}
	if !c.isRange() {
		return nil
	}
	for _, o := range x.ranges.Overlapping(c.From, c.To) {
		if o.owner != c.owner && !(c.Shared && o.Shared) {
			return o.owner
		}
	}
	// The oldest holder is chosen, since the claim may revoke only a younger one.
	for key := range x.sorted.All(c.From, c.To) {
		if r := x.keys[key]; r != c.owner && (other == nil || r.olderThan(other)) {
			other = r
		}
	}
	return other
}
