package kvop

import (
	"bytes"
	"fmt"
)

// Range is the set of keys k with From <= k < To. An empty To means that the range has no end, so
// the zero value contains all keys.
type Range struct{ From, To []byte }

// PrefixRange returns the range of the keys that begin with prefix.
func PrefixRange(prefix []byte) Range {
	for n := len(prefix); n > 0; n-- {
		if prefix[n-1] != 0xff {
			to := bytes.Clone(prefix[:n])
			to[n-1]++
			return Range{From: prefix, To: to}
		}
	}
	return Range{From: prefix}
}

// Successor returns the lowest key that is greater than key.
func Successor(key []byte) []byte { return append(key[:len(key):len(key)], 0) }

// Contains reports whether key is in the range.
func (r Range) Contains(key []byte) bool {
	return bytes.Compare(key, r.From) >= 0 && (len(r.To) == 0 || bytes.Compare(key, r.To) < 0)
}

// Empty reports whether the range ends at or before its start.
func (r Range) Empty() bool { return len(r.To) > 0 && bytes.Compare(r.From, r.To) >= 0 }

// Within reports whether other contains the whole range.
func (r Range) Within(other Range) bool {
	return r.Empty() ||
		bytes.Compare(r.From, other.From) >= 0 && (len(other.To) == 0 || len(r.To) > 0 && bytes.Compare(r.To, other.To) <= 0)
}

// Intersect returns the keys that are in both ranges.
func (r Range) Intersect(other Range) Range {
	if bytes.Compare(other.From, r.From) > 0 {
		r.From = other.From
	}
	if len(r.To) == 0 || len(other.To) > 0 && bytes.Compare(other.To, r.To) < 0 {
		r.To = other.To
	}
	return r
}

// After returns the part of the range that follows key in ascending order or, with reverse, in
// descending order. key must not be empty.
func (r Range) After(key []byte, reverse bool) Range {
	if reverse {
		return r.Intersect(Range{To: key})
	}
	return r.Intersect(Range{From: Successor(key)})
}

// Through returns the rest of the range: the part up to and including key.
func (r Range) Through(key []byte, reverse bool) Range {
	if reverse {
		return r.Intersect(Range{From: key})
	}
	return r.Intersect(Range{To: Successor(key)})
}

// CommonPrefix returns the longest prefix of From with which all keys in the range begin.
// Permissions and key tags apply to prefixes, so this is how they apply to a range.
func (r Range) CommonPrefix() []byte {
	if r.Empty() {
		return r.From
	}
	n := 0
	for n < len(r.From) && n < len(r.To) && r.From[n] == r.To[n] {
		n++
	}
	if len(r.To) > 0 {
		if n == len(r.From) || len(r.To) != n+1 || r.To[n] != r.From[n]+1 {
			return r.From[:n]
		}
		n++ // To is the end of the keys that begin with From[:n].
	}
	for n < len(r.From) && r.From[n] == 0xff {
		n++
	}
	return r.From[:n]
}

// Check returns an error if a bound is too long. A bound may be the successor of the longest key.
func (r Range) Check(limits Limits) error {
	if n := max(len(r.From), len(r.To)); n > limits.MaxKey+1 {
		return fmt.Errorf("a bound of the range has %d bytes, the limit for keys is %d", n, limits.MaxKey)
	}
	return nil
}

// String describes the range for error messages.
func (r Range) String() string {
	switch prefix := r.CommonPrefix(); {
	case len(r.From) == 0 && len(r.To) == 0:
		return "all keys"
	case len(prefix) == len(r.From) && bytes.Equal(PrefixRange(prefix).To, r.To):
		return fmt.Sprintf("all keys that begin with %.100q", prefix)
	case len(r.To) == 0:
		return fmt.Sprintf("all keys from %.100q on", r.From)
	}
	return fmt.Sprintf("the keys from %.100q to %.100q", r.From, r.To)
}
