package gc

import (
	"os"
	"runtime/debug"
)

// garbage is how much may pile up before it is collected, in percent of what is alive.
const garbage = 800

// Ease collects garbage less often. GOGC in the environment takes precedence.
func Ease() {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(garbage)
	}
}
