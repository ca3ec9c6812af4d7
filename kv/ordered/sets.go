package ordered

import "iter"

// Keys is a set of keys.
type Keys struct{ root *node }

// Set adds a key or removes it.
func (k *Keys) Set(key string, present bool) { k.root = k.root.set(span{from: key}, present) }

// First returns the lowest key in [from, to). An empty to means that the range has no end.
func (k *Keys) First(from, to string) (key string, found bool) {
	for n := k.root; n != nil; {
		if n.from < from {
			n = n.child[right]
			continue
		}
		key, found = n.from, true
		n = n.child[left]
	}
	return key, found && below(key, to)
}

// All returns the keys in [from, to) in ascending order.
func (k *Keys) All(from, to string) iter.Seq[string] {
	return func(yield func(string) bool) {
		key, found := k.First(from, to)
		for found && yield(key) {
			key, found = k.First(key+"\x00", to)
		}
	}
}

// Ranges is a set of ranges [from, to), which may overlap. An empty to means that a range has no
// end.
type Ranges struct{ root *node }

// Set adds a range or removes it.
func (r *Ranges) Set(from, to string, present bool) { r.root = r.root.set(span{from, to}, present) }

// Contains reports whether any range contains a key.
func (r *Ranges) Contains(key []byte) bool {
	return r.root != nil && r.Overlaps(string(key), string(key)+"\x00")
}

// Overlaps reports whether any range begins before to, and ends after from.
func (r *Ranges) Overlaps(from, to string) bool {
	for n := r.root; n != nil; {
		switch lower := n.child[left]; {
		case !below(n.from, to):
			n = lower
		case below(from, n.to), lower != nil && below(from, lower.end):
			// All of these ranges begin early enough, so only their ends matter.
			return true
		default:
			n = n.child[right]
		}
	}
	return false
}

// below reports whether a key precedes the end of a range.
func below(key, end string) bool { return end == "" || key < end }
