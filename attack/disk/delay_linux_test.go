//go:build amd64 || arm64

package disk

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// awaitDelayedSync returns once a sync has run into the first delay.
func awaitDelayedSync(d *Disk) {
	for syncs := 0; syncs == 0; time.Sleep(time.Millisecond) {
		d.mu.Lock()
		syncs = d.delays[0].syncs
		d.mu.Unlock()
	}
}

func TestASlowSyncTakesItsTimeAndSyncsOnce(t *testing.T) {
	d := newDisk(t)
	const delay = 300 * time.Millisecond
	end := d.DelaySyncs(delay)
	d.DelaySyncs(Forever)() // The end of another delay leaves this one.
	began := time.Now()
	run(t, d, "stalled")
	require.GreaterOrEqual(t, time.Since(began), delay)
	require.Equal(t, 1, end())
	require.EqualValues(t, 1, powerLoss(t, d).Syncs)
	require.Equal(t, "unsynced", read(t, d, "f"))
}

// ROLLBACK-2.
func TestAHangingSyncSavesNothingUntilItIsReleased(t *testing.T) {
	for released, want := range map[bool]string{false: "", true: "unsynced"} {
		d := newDisk(t)
		end := d.DelaySyncs(Forever)
		p := start(t, d.dir, d, "stalled")
		awaitDelayedSync(d)
		require.NoError(t, p.Pause(t.Context()))
		require.NoError(t, p.Resume())
		require.NoFileExists(t, filepath.Join(d.dir, "after"))
		if released {
			end()
		} else {
			p.Kill()
		}
		check(p.Wait())
		powerLoss(t, d)
		require.Equal(t, want, read(t, d, "f"))
	}
}
