package backup

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Goal: without a rate limit, readers rest only after pages that were slow for their size, and
// their rests add up.
func TestBackupsYieldOnlyToBusyNodes(t *testing.T) {
	const keys, bytes, usual = 1000, 256 << 10, 4 * time.Millisecond
	p, now := &pace{}, time.Now()
	require.Zero(t, p.delay(now, keys, bytes, 50*time.Millisecond), "there is nothing to compare the first page with")
	require.Zero(t, p.delay(now, keys, bytes, usual))
	require.Zero(t, p.delay(now, keys, bytes, usual*3/2))
	require.Zero(t, p.delay(now, keys, 8*bytes, 5*usual), "large values take longer")

	first := p.delay(now, keys, bytes, 5*usual)
	require.InEpsilon(t, 9*usual, first, 0.01)
	require.Equal(t, 2*first, p.delay(now, keys, bytes, 5*usual), "a second reader waits for both rests")
	require.Zero(t, p.delay(now.Add(2*first), keys, bytes, usual), "the node has recovered")
	require.Equal(t, maxRest, p.delay(now.Add(time.Hour), keys, bytes, time.Minute), "the node has stalled")
}

// Goal: a rate limit holds for all readers together, however fast the nodes are, and an idle time
// earns no credit.
func TestRateLimitIsShared(t *testing.T) {
	p, now := &pace{rate: 1000}, time.Now()
	require.Equal(t, time.Second/2, p.delay(now, 1, 500, time.Hour))
	require.Equal(t, time.Second, p.delay(now, 1, 500, 0))
	require.Equal(t, time.Second/2, p.delay(now.Add(time.Hour), 1, 500, 0))
}
