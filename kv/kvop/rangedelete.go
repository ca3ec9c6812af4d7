package kvop

import (
	"errors"
	"fmt"
)

// MaxDeletedKeys is the most keys that one DeleteRange may delete, in all partitions together.
// Every replica deletes its share in one step, and holds these keys in memory meanwhile.
const MaxDeletedKeys = 200_000

var errDeleteNotAlone = errors.New("a range delete must be the only operation of its request")

// RangeDelete returns the operation of a valid command that deletes a range, or nil if the command
// does something else.
func RangeDelete(ops []Op) *Op {
	if len(ops) == 1 && ops[0].Kind == DeleteRange {
		return &ops[0]
	}
	return nil
}

// CheckAlone returns an error if an operation of this kind cannot be one of n operations of a
// command.
func (k Kind) CheckAlone(n int) error {
	if k == DeleteRange && n > 1 {
		return errDeleteNotAlone
	}
	return nil
}

// Deletes reports whether deleting the range deletes a key. The store's own records survive.
func (r Range) Deletes(key []byte) bool { return r.Contains(key) && !IsReserved(key) }

// Overlaps reports whether the ranges have a key in common.
func (r Range) Overlaps(other Range) bool { return !r.Intersect(other).Empty() }

// TooManyDeletedKeys explains why a DeleteRange has failed.
func TooManyDeletedKeys(limit int) string {
	return fmt.Sprintf("the range is too large to delete atomically: it has more than %d keys, or too many bytes in one partition", limit)
}
