package replica

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Goal: REP-24, writes pause only for a follower that needs it, and that gains from it.
func TestFollowersThatNeedPauses(t *testing.T) {
	const written = 100
	for name, c := range map[string]struct {
		received, lag  uint64
		awaited, stuck bool
		want           bool
	}{
		"keeps pace, seconds behind":      {received: 100, lag: 200, want: true},
		"keeps pace, a round trip behind": {received: 100, lag: 15},
		"a learner, a round trip behind":  {received: 100, lag: 15, awaited: true, want: true},
		"catches up by itself":            {received: 150, lag: 200},
		"much slower than the writes":     {received: 60, lag: 200},
		"hangs":                           {lag: 200, stuck: true},
		"gains during the pauses":         {received: 150, lag: 15, stuck: true, want: true},
		"gains no more from the pauses":   {received: 100, lag: 15, stuck: true},
	} {
		l := laggard{match: 1000, stuck: c.stuck}
		require.Equal(t, c.want, l.needsPauses(l.match+c.received, written, c.lag, c.awaited), name)
	}
}
