package redis

import (
	"bufio"
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/testsize"
)

// REDIS-13: the time that a command waits for earlier ones on its key does not count.
func TestTheTimeoutOfACommandBeginsWithItsTurn(t *testing.T) {
	s := unreachable(t, 0)
	c := newConn(s, connect(t, s), 1)
	c.work.received = time.Now()
	var firstEnded, secondDeadline time.Time
	for _, run := range []func(context.Context, *meter, *reply){
		func(ctx context.Context, _ *meter, _ *reply) { <-ctx.Done(); firstEnded = time.Now() },
		func(ctx context.Context, _ *meter, _ *reply) { secondDeadline, _ = ctx.Deadline() },
	} {
		c.work.add(&call{}, [][]byte{[]byte("k")}, &unit{runExec: run})
	}
	c.work.drain()
	require.GreaterOrEqual(t, secondDeadline.Sub(firstEnded), s.cfg.Timeout)
}

// REDIS-13: during an outage, most commands of a long pipeline fail without a timeout of their own.
func TestAnOutageFailsAPipelineTogether(t *testing.T) {
	testsize.Require(t, testsize.Full)
	t.Parallel()
	for _, format := range []string{"SET k%d v", "GET k%d", "APPEND k %d", "WATCH k%d", "SCAN 0 MATCH %d"} {
		socket := connect(t, unreachable(t, 0))
		const commands = 2000
		var pipeline []byte
		for i := range commands {
			pipeline = encode(pipeline, strings.Fields(fmt.Sprintf(format, i))...)
		}
		_, err := socket.Write(pipeline)
		require.NoError(t, err)
		in, together := bufio.NewReader(socket), 0
		for range commands {
			line, err := in.ReadString('\n')
			require.NoError(t, err)
			require.True(t, strings.HasPrefix(line, "-"+unavailable), line)
			if strings.Contains(line, "earlier commands of the pipeline") {
				together++
			}
		}
		require.Greater(t, together, commands/4, format)
	}
}

// REDIS-13: an outage shortens only the timeouts of waiting commands on the affected partitions.
func TestOutagesAreTrackedForEachPartition(t *testing.T) {
	o := outages{timeout: 10 * time.Second, partitionOf: func(key []byte) (int, bool) { return int(key[0]), true }}
	at := func(seconds int64) time.Time { return time.Unix(seconds, 0) }
	down, up := [][]byte{{1}}, [][]byte{{2}}
	require.Equal(t, at(110), o.deadline(down, at(0), at(100)))

	o.timedOut(down, at(0), at(110))
	require.Equal(t, at(120), o.deadline(down, at(0), at(115)))
	require.Equal(t, at(120), o.deadline(up, at(0), at(115)), "the whole cluster may be down")
	require.Equal(t, at(123), o.deadline(down, at(113), at(115)), "a command has a timeout from its arrival")

	o.succeeded(up, at(0))
	o.timedOut(down, at(0), at(120))
	o.succeeded(up, at(0))
	require.Equal(t, at(135), o.deadline(up, at(0), at(125)))
	require.Equal(t, at(120), o.deadline(down, at(0), at(125)), "other partitions do not hide the outage")
	require.Equal(t, at(510), o.deadline(down, at(200), at(500)), "a later pipeline is not affected")

	o.succeeded(down, at(0))
	require.Equal(t, at(135), o.deadline(down, at(0), at(125)))
	require.False(t, o.active.Load())
}
