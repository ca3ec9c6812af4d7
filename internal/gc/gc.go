package gc

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

// Garbage may pile up to mostPercent of what is alive, but only to mostBytes, unless Go's default
// allows more. Otherwise the one run in hundreds that keeps much would take gigabytes.
const (
	defaultPercent = 100
	mostPercent    = 800
	mostBytes      = 256 << 20
)

// Ease collects garbage less often. GOGC in the environment takes precedence.
func Ease() {
	if os.Getenv("GOGC") == "" {
		adjust(struct{}{})
	}
}

// adjust sets the collector's target from the live heap, and runs again after the next collection.
func adjust(struct{}) {
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(live)
	percent := 100 * mostBytes / max(live[0].Value.Uint64(), 1)
	debug.SetGCPercent(int(min(max(percent, defaultPercent), mostPercent)))
	// The object has a pointer, so that it does not share its allocation with others that stay alive.
	runtime.AddCleanup(new(*int), adjust, struct{}{})
}
