package plan

import (
	"testing"

	"github.com/holdfastdb/holdfast/internal/gc"
)

func TestMain(m *testing.M) {
	// Importing the workloads would compile all their dependencies once more. The tests that need
	// them are in sim/workload/all.
	Register([]Workload{})
	gc.Ease()
	m.Run()
}
