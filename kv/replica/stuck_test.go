package replica

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
)

// Goal: HEALTH-9, rare bursts of commits count as stuck, and a slow but steady leader does not.
// Method: a leader always has some entries pending, and completes some at regular intervals.
func TestStuckLeadersAreToldFromSlowOnes(t *testing.T) {
	for name, x := range map[string]struct {
		interval           time.Duration
		pending, completed uint64
		stuck              bool
	}{
		"a long queue that moves":        {900 * time.Millisecond, 100, 1, false},
		"slow syncs":                     {1200 * time.Millisecond, 2, 1, false},
		"no commit":                      {time.Second, 1, 0, true},
		"a trickle":                      {2 * time.Second, 100, 1, true},
		"a burst with each reconnection": {3 * time.Second, 10, 10, true},
	} {
		var w stuckWatch
		var now env.Instant
		applied, stuck := uint64(1), false
		for range 20 {
			w.observe(now, applied, applied+x.pending)
			stuck = stuck || w.isStuck(now)
			now, applied = now.Add(x.interval), applied+x.completed
		}
		require.Equal(t, x.stuck, stuck, name)
		w.observe(now, applied+x.pending, applied+x.pending)
		require.False(t, w.isStuck(now.Add(time.Hour)), "%s: an idle leader is not stuck", name)
	}
}
