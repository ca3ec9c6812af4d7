package core

import (
	"bytes"
	"fmt"

	"github.com/holdfastdb/holdfast/kv/kvop"
)

// ListSpec describes a List. The zero value lists all keys with their values, in ascending order.
type ListSpec struct {
	// The list has the keys that begin with Prefix, are at least From, and are less than To. An
	// empty field does not restrict the keys.
	Prefix, From, To []byte
	// Limit is the maximum number of pairs. MaxBytes ends the list with the pair at which the size of
	// its keys and values reaches that number. For both, 0 means no limit.
	Limit, MaxBytes int
	// Reverse lists the keys in descending order, so that a limit selects the last keys.
	Reverse bool
	// KeysOnly omits the values.
	KeysOnly bool
	// CountOnly returns only Result.Count, and ignores Limit and MaxBytes.
	CountOnly bool
	// Relaxed lets each node read its partitions at a point in time of its own, which saves a round
	// trip if several nodes lead. Each key is still read linearizably.
	Relaxed bool
}

// Range returns the range of keys that the list covers.
func (s *ListSpec) Range() kvop.Range {
	return kvop.PrefixRange(s.Prefix).Intersect(kvop.Range{From: s.From, To: s.To})
}

// Clone returns a copy that shares no memory with s.
func (s *ListSpec) Clone() *ListSpec {
	c := *s
	c.Prefix, c.From, c.To = bytes.Clone(s.Prefix), bytes.Clone(s.From), bytes.Clone(s.To)
	return &c
}

// Fitting returns how many of the first pairs are within Limit and MaxBytes.
func (s *ListSpec) Fitting(pairs []Pair) int {
	if s.Limit > 0 {
		pairs = pairs[:min(len(pairs), s.Limit)]
	}
	if s.MaxBytes > 0 {
		size := 0
		for i := range pairs {
			size += len(pairs[i].Key) + len(pairs[i].Value)
			if size >= s.MaxBytes {
				return i + 1
			}
		}
	}
	return len(pairs)
}

// precedes reports whether a comes before b in the list.
func (s *ListSpec) precedes(a, b []byte) bool {
	if s.Reverse {
		a, b = b, a
	}
	return bytes.Compare(a, b) < 0
}

// merge combines two sorted lists of different keys.
func (s *ListSpec) merge(a, b []Pair) []Pair {
	if len(a) == 0 {
		return b
	}
	all := make([]Pair, 0, len(a)+len(b))
	for len(a) > 0 && len(b) > 0 {
		if s.precedes(b[0].Key, a[0].Key) {
			a, b = b, a
		}
		all, a = append(all, a[0]), a[1:]
	}
	return append(append(all, a...), b...)
}

func (v *validator) checkList(s *ListSpec) string {
	switch {
	case s == nil:
		return "a list has no ListSpec"
	case len(s.Prefix) > v.limits.MaxKey:
		return fmt.Sprintf("the prefix has %d bytes, the limit of keys is %d", len(s.Prefix), v.limits.MaxKey)
	case s.Limit < 0 || s.MaxBytes < 0:
		return fmt.Sprintf("the limits of a list must not be negative, got %d pairs and %d bytes", s.Limit, s.MaxBytes)
	case len(s.To) > 0 && bytes.Compare(s.From, s.To) > 0:
		return fmt.Sprintf("the range starts at %.100q, which is after its end %.100q: give the lower key first, also in reverse order", s.From, s.To)
	}
	if err := (kvop.Range{From: s.From, To: s.To}).Check(v.limits); err != nil {
		return err.Error()
	}
	return ""
}
