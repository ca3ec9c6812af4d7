package check

import (
	"bytes"
	"io"
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReadingStopsWhenMemoryRunsOut(t *testing.T) {
	input := make([]byte, 1<<20)
	_, err := io.Copy(io.Discard, &memoryGuard{in: bytes.NewReader(input), available: math.MaxInt64})
	require.NoError(t, err)
	_, err = io.Copy(io.Discard, &memoryGuard{in: bytes.NewReader(input), available: 1 << 20})
	require.ErrorContains(t, err, "the history is too large")
}
