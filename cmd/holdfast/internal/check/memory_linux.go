package check

import (
	"math"
	"syscall"
)

// dataLimit returns the limit of `ulimit -d` in bytes, or 0 if it is unknown.
func dataLimit() int64 {
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_DATA, &limit) != nil {
		return 0
	}
	return int64(min(limit.Cur, math.MaxInt64))
}
