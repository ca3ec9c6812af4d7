package osio

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSpaceWithoutInodesIsNotFree(t *testing.T) {
	const available = 1 << 40
	require.EqualValues(t, available, usableBytes(available, 1<<20, 1<<19))
	require.EqualValues(t, available, usableBytes(available, 0, 0))
	require.EqualValues(t, 10<<20, usableBytes(available, 1<<20, 10))
	require.Zero(t, usableBytes(available, 1<<20, 0))
}
