package flow

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
)

// FLOW-4: a response is shed only if those ahead of it take longer than its timeout.
func TestBacklogShedsOnlyWhatWouldBeLate(t *testing.T) {
	const mebibyte = 1 << 20
	const second = env.Instant(time.Second)
	for name, c := range map[string]struct {
		responses, sent, size int
		now, deadline         env.Instant
		admitted              bool
	}{
		"late":               {8, mebibyte, mebibyte, second, 3 * second, false},
		"in time":            {8, 4 * mebibyte, mebibyte, second, 3 * second, true},
		"small":              {8, mebibyte, 2000, second, 3 * second, true},
		"no deadline":        {8, 0, mebibyte, 60 * second, env.Never, true},
		"short pause":        {8, 0, mebibyte, second / 2, 3 * second, true},
		"long pause":         {8, 0, mebibyte, 60 * second, 62 * second, false},
		"one is left unread": {1, 0, mebibyte, 60 * second, 62 * second, true},
	} {
		var b Backlog
		for range c.responses {
			require.True(t, b.Admit(0, mebibyte, 2*second), name)
		}
		b.Sent(c.sent)
		require.Equal(t, c.admitted, b.Admit(c.now, c.size, c.deadline), name)
	}
}
