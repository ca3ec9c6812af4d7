package objects_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/internal/checkertest"
	"github.com/holdfastdb/holdfast/checker/objects"
)

// BenchmarkMillion checks a million operations by 32 clients, with 1% unknown outcomes.
func BenchmarkMillion(b *testing.B) {
	const operations = 1_000_000
	for _, broken := range []bool{false, true} {
		run := func(m objects.Model, variant string, history func() []objects.Operation) {
			b.Run(fmt.Sprintf("%s/%s/violation=%v", m, variant, broken), func(b *testing.B) {
				ops := history()
				checkertest.BenchmarkCPU(b, func() { requireFastVerdict(b, m, ops, broken) })
			})
		}
		run(objects.Queue, "short", func() []objects.Operation { return largeQueueHistory(operations, false, broken) })
		run(objects.Queue, "backlog", func() []objects.Operation { return largeQueueHistory(operations, true, broken) })
		for i, variant := range []string{"trying-clients", "trying-unique", "waiting-clients", "waiting-unique"} {
			run(objects.Lock, variant, func() []objects.Operation { return largeLockHistory(1, operations, i&1 != 0, i&2 != 0, broken) })
		}
	}
}

// BenchmarkHopelessSearch measures how long a search takes to reach the default bounds.
func BenchmarkHopelessSearch(b *testing.B) {
	ops := hardQueue()
	checkertest.BenchmarkCPU(b, func() {
		r, err := objects.Check(objects.Queue, ops, objects.Options{})
		require.NoError(b, err)
		require.Len(b, r.Undecided, 1)
	})
}
