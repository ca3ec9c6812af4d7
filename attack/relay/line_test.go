package relay

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestConnectionsShareALimitByTheDirectionOfTheirData(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New(outside)
		defer n.Close()
		limit := Rule{BytesPerSecond: 1000, Shared: true}
		rules := map[Link]Rule{{1, 2}: limit, {2, 1}: limit}
		n.Set(rules)
		// took sends 1000 bytes from node 1 to node 2, and as many in some direction of a link.
		took := func(link Link, direction Hold) time.Duration {
			began := time.Now()
			c := &chunk{data: make([]byte, 1000), read: began}
			var both sync.WaitGroup
			both.Go(func() { n.detain(t.Context(), Link{1, 2}, HoldForth, c, new(time.Time)) })
			both.Go(func() { n.detain(t.Context(), link, direction, c, new(time.Time)) })
			both.Wait()
			return time.Since(began)
		}
		require.Equal(t, 2*time.Second, took(Link{1, 2}, HoldForth))
		require.Equal(t, 2*time.Second, took(Link{2, 1}, HoldBack))
		require.Equal(t, time.Second, took(Link{2, 1}, HoldForth))

		time.AfterFunc(time.Millisecond, func() { n.Set(nil) })
		require.Equal(t, time.Millisecond, took(Link{1, 2}, HoldForth), "the end of the limit releases what waits")
		n.Set(rules)
		require.Equal(t, time.Second, took(Link{1, 2}, HoldBack), "the next limit begins with an idle line")
	})
}
