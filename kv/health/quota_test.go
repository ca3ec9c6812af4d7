package health

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAQuotaCorrectsTheFreeSpace(t *testing.T) {
	const mib = 1 << 20
	require.False(t, ProbedQuota(100*mib, 100*mib, 900*mib).Found, "the probe has fitted")
	require.False(t, ProbedQuota(80*mib, 100*mib, 90*mib).Found, "the disk is full")
	require.EqualValues(t, 5, Quota{}.Writable(5))

	quota := ProbedQuota(80*mib, 100*mib, 900*mib)
	for reported, writable := range map[uint64]uint64{2000: 80, 900: 80, 870: 50, 700: 0} {
		require.Equal(t, writable*mib, quota.Writable(reported*mib), reported)
	}
}
