package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/resp"
)

// REDIS-8: small commands with large results are served up to the limits. Beyond them they are
// rejected, and a rejected transaction has no effect. The test is not parallel: it copies so much
// memory that the requests of other tests would time out.
func TestRedisRepliesAreBounded(t *testing.T) {
	c := startCluster(t, 1, func(cfg *Config) {
		cfg.Partitions, cfg.RedisAddress, cfg.RedisTimeout = 4, "127.0.0.1:0", hang
		// On a busy machine, each attempt at a large read would time out before its response arrives.
		cfg.redisAttemptTimeout = hang / 10
	})
	c.awaitReady(1)
	r := c.redis(1)
	const mib = 1 << 20
	r.converse(`SETRANGE big 1048575 x => 1048576`)
	times := func(n int, command string) []string { return slices.Repeat([]string{command}, n) }
	// last returns the reply to the last of the commands.
	last := func(commands ...string) (reply any) {
		require.NoError(t, r.send(commands...))
		for range commands {
			var err error
			reply, err = resp.ReadReply(r.in)
			require.NoError(t, err)
		}
		return reply
	}
	exec := func(commands ...string) any {
		return last(slices.Concat([]string{"MULTI", "SET effect 1"}, commands, []string{"EXEC"})...)
	}
	var creating []string
	for i := range 100 {
		creating = append(creating, fmt.Sprintf("SETRANGE new%d 1048575 x", i))
	}
	for name, commands := range map[string][]string{
		"more than a batch":    times(1000, "GET big"),
		"a batch":              times(17, "GET big"),
		"MGET":                 {"MGET" + strings.Repeat(" big", 1000)},
		"GETEX":                times(20, "GETEX big PERSIST"),
		"SET NX GET":           times(20, "SET big v NX GET"),
		"its own value":        append([]string{"SET own " + strings.Repeat("v", mib)}, times(20, "GET own")...),
		"values that it makes": creating,
	} {
		reply, _ := exec(commands...).(resp.Error)
		require.Regexp(t, `^ERR .* more than (16|32) MiB`, reply, name)
		r.converse(`EXISTS effect own new0 => 0`)
	}
	reply, _ := last("MGET" + strings.Repeat(" big", 17)).(resp.Error)
	require.Contains(t, reply, "more than 16 MiB")
	reply, _ = last(slices.Concat([]string{"MULTI"}, times(17, "GET big"), []string{"EXEC"})...).(resp.Error)
	require.Contains(t, reply, "more than 16 MiB")

	require.Equal(t, 17, len(exec(times(16, "GET big")...).([]any)))
	require.Equal(t, 21, len(exec(times(20, "GETRANGE big 0 1")...).([]any)))
	require.Equal(t, 101, len(exec(times(100, "GET effect")...).([]any)))
	require.Equal(t, mib, len(last(times(80, "GET big")...).([]byte)), "a pipeline may return more than a connection holds")
}
