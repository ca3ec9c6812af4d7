//go:build !seeded

package schedule

const supported = false

func runtimeHash() uint64 { return 0 }
