package testsuite_test

import (
	"log/slog"
	"os"
	"runtime/debug"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/testsuite/hunt"
)

func TestMain(m *testing.M) {
	hunt.EaseGC()
	limitMemory()
	slog.SetDefault(slog.New(slog.DiscardHandler)) // where real clients report renewed certificates
	code := m.Run()
	printTotal()
	os.Exit(code)
}

// defaultMemory is about twice what the tests keep alive at the default size, if all of them run at
// once.
const defaultMemory = 1300 << 20

// limitMemory keeps the eased collector from multiplying the heaps of the in-process clusters.
// Larger sets of seeds get no limit: they run a cluster on each core, and on a large machine the
// collector would never rest.
func limitMemory() {
	fewSeeds := !testsize.AtLeast(testsize.Full) && os.Getenv("HOLDFAST_IN_PROCESS") == ""
	if fewSeeds && os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(defaultMemory)
	}
}
