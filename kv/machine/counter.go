package machine

import (
	"fmt"
	"strconv"
)

// Sum returns the value of a counter after adding delta. A missing key counts as 0. ok is false if
// Integer rejects the current value, or if the sum overflows 64 bits.
func Sum(counter *OpResult, delta int64) (sum []byte, ok bool) {
	n, ok := int64(0), true
	if counter.Found {
		if n, ok = Integer(counter.Value); !ok {
			return nil, false
		}
	}
	if total := n + delta; (total > n) == (delta > 0) || delta == 0 {
		return strconv.AppendInt(nil, total, 10), true
	}
	return nil, false
}

// IncrementError explains why Sum failed for a key with this value.
func IncrementError(key, value []byte) string {
	if _, ok := Integer(value); ok {
		return fmt.Sprintf("incrementing key %.100q, whose value is %s, would overflow 64 bits", key, value)
	}
	return fmt.Sprintf("the value of key %.100q is not a decimal integer: %.40q", key, value)
}

// Integer parses the value of a counter. It accepts only the canonical form: decimal digits without
// leading zeros, preceded by a minus sign if the number is negative.
func Integer(value []byte) (n int64, ok bool) {
	const longest = len("-9223372036854775808")
	if len(value) > longest {
		return 0, false
	}
	n, err := strconv.ParseInt(string(value), 10, 64)
	return n, err == nil && strconv.FormatInt(n, 10) == string(value)
}
