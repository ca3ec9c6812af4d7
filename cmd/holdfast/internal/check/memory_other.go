//go:build !linux

package check

// dataLimit returns 0, because only Linux applies `ulimit -d` to the heap of a Go program.
func dataLimit() int64 { return 0 }
