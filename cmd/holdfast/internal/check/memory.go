package check

import (
	"fmt"
	"io"
	"math"
	"runtime"
	"runtime/metrics"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/osio"
)

// memoryGuard is a reader that fails when what was decoded from it leaves no memory for the check.
// Histories have no fixed size limit, so this is what stops an endless stream of valid operations.
type memoryGuard struct {
	in io.Reader
	// available is the memory that the process may use, and unchecked the number of bytes read since
	// the heap was last measured.
	available, unchecked int64
}

// availableMemory returns the lowest of the limits of the machine, the container and the process.
func availableMemory() int64 {
	available := int64(math.MaxInt64)
	for _, limit := range []int64{osio.Memory(), dataLimit()} {
		if limit > 0 {
			available = min(available, limit)
		}
	}
	return available
}

// Read implements io.Reader.
func (g *memoryGuard) Read(p []byte) (int, error) {
	const interval = 256 << 10
	if g.unchecked >= interval {
		// The heap grows to twice its live size between collections, and the check needs memory too.
		if err := checkHeap(g.available, g.available/2, g.available/3); err != nil {
			return 0, err
		}
		g.unchecked = 0
	}
	n, err := g.in.Read(p)
	g.unchecked += int64(n)
	return n, err
}

// roomToConvert fails if a parsed Jepsen file leaves too little of the available memory, since its
// operations take several times as much once they are converted.
func roomToConvert(available int64) error { return checkHeap(available, available/5, available/5) }

// checkHeap collects garbage above collectAbove, and fails if the heap then exceeds limit.
func checkHeap(available, collectAbove, limit int64) error {
	if heapBytes() <= collectAbove {
		return nil
	}
	runtime.GC()
	if heapBytes() > limit {
		return fmt.Errorf("the history is too large for the %s of memory that this process may use: "+
			"check a shorter history, or provide more memory", style.Size(available))
	}
	return nil
}

func heapBytes() int64 {
	sample := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(sample)
	return int64(sample[0].Value.Uint64())
}
