package health

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func diskOf(reportedMiB, ownMiB uint64) DiskState {
	return DiskState{Reported: reportedMiB << 20, Own: ownMiB << 20}
}

func TestAQuotaCorrectsTheFreeSpace(t *testing.T) {
	const mib = 1 << 20
	require.False(t, Quota{}.Probed(100*mib, 100*mib, diskOf(900, 10)).Found, "the probe has fitted")
	require.False(t, Quota{}.Probed(80*mib, 100*mib, diskOf(90, 10)).Found, "the disk is full")
	require.EqualValues(t, 5*mib, Quota{}.Writable(diskOf(5, 10)))

	quota := Quota{}.Probed(80*mib, 100*mib, diskOf(900, 10))
	for disk, writable := range map[DiskState]uint64{
		diskOf(2000, 0): 80, diskOf(700, 10): 80, diskOf(870, 40): 50, diskOf(700, 200): 0, diskOf(30, 10): 30,
	} {
		require.Equal(t, writable*mib, quota.Writable(disk), disk)
	}
}

func TestItTakesTwoProbesToLowerAKnownQuota(t *testing.T) {
	const mib = 1 << 20
	disk := diskOf(900, 10)
	after := func(roomsMiB ...uint64) (q Quota) {
		for _, room := range roomsMiB {
			q = q.Probed(room*mib, 100*mib, disk)
		}
		return q
	}
	require.EqualValues(t, 80*mib, after(80, 0).Writable(disk))
	require.EqualValues(t, 80*mib, after(80, 0, 80, 0).Writable(disk))
	require.EqualValues(t, 20*mib, after(80, 0, 20).Writable(disk))
	require.EqualValues(t, 90*mib, after(80, 90).Writable(disk))
	require.False(t, after(80, 100).Found)
}
