package health

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAQuotaCorrectsTheFreeSpace(t *testing.T) {
	const mib = 1 << 20
	require.False(t, Quota{}.Probed(100*mib, 100*mib, 900*mib).Found, "the probe has fitted")
	require.False(t, Quota{}.Probed(80*mib, 100*mib, 90*mib).Found, "the disk is full")
	require.EqualValues(t, 5, Quota{}.Writable(5))

	quota := Quota{}.Probed(80*mib, 100*mib, 900*mib)
	for reported, writable := range map[uint64]uint64{2000: 80, 900: 80, 870: 50, 700: 0} {
		require.Equal(t, writable*mib, quota.Writable(reported*mib), reported)
	}
}

func TestAProbeOnlyRaisesAKnownQuota(t *testing.T) {
	const mib = 1 << 20
	quota := Quota{}.Probed(80*mib, 100*mib, 900*mib)
	require.Equal(t, quota, quota.Probed(0, 100*mib, 900*mib), "the last probe's file may not be released yet")
	require.EqualValues(t, 90*mib, quota.Probed(90*mib, 100*mib, 900*mib).Writable(900*mib))
	require.EqualValues(t, 60*mib, quota.Probed(60*mib, 100*mib, 870*mib).Writable(870*mib))
	require.False(t, quota.Probed(100*mib, 100*mib, 900*mib).Found)
}
