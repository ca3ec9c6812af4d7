package storage_test

import (
	"flag"
	"os"
	"testing"

	"github.com/holdfastdb/holdfast/internal/race"
)

// TestMain lowers the default number of cases of property tests under the race detector, with which
// Pebble also checks its own invariants. Each case involves the same goroutines.
func TestMain(m *testing.M) {
	if race.Enabled && os.Getenv("RAPID_CHECKS") == "" {
		// The command line is parsed later, and takes precedence.
		if err := flag.Set("rapid.checks", "20"); err != nil {
			panic(err)
		}
	}
	m.Run()
}
