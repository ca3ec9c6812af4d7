package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// REDIS-5: commands that change the connection are queued like others, and take effect only if the
// transaction commits. The replies are those of Redis 7.0.
func TestEveryRedisCommandIsQueued(t *testing.T) {
	t.Parallel()
	c := forRedis(t, 1, hang)
	c.awaitLevel()
	r := c.redis(1)
	r.converse(`
		MULTI => OK
		CLIENT SETNAME discarded => QUEUED
		HELLO 3 => QUEUED
		DISCARD => OK
		MULTI => OK
		CLIENT SETNAME aborted => QUEUED
		CLIENT OTHER => -ERR unknown subcommand
		EXEC => -EXECABORT
		MULTI => OK
		CLIENT SETNAME aborted => QUEUED
		EXEC now => -EXECABORT
		WATCH a => OK
		SET a 1 => OK
		WATCH a => OK
		MULTI => OK
		HELLO 3 SETNAME conflicted => QUEUED
		UNWATCH => QUEUED
		EXEC => (nil)
		CLIENT GETNAME => (nil)
		MULTI => OK
		CLIENT GETNAME => QUEUED
		CLIENT SETNAME committed => QUEUED
		WATCH a => -ERR WATCH inside MULTI is not allowed
		AUTH default secret => QUEUED
		SET b 1 => QUEUED
		SCAN 0 => QUEUED
		CLIENT GETNAME => QUEUED
		EXEC => [(nil) OK OK OK ["0" ["a" "b"]] "committed"]
		CLIENT GETNAME => "committed"`)

	// The protocol changes in the middle of the reply, and a pipelined command sees the change.
	require.NoError(t, r.send("MULTI", "GET none", "HELLO 3", "GET none", "EXEC", "GET none", "PING"))
	var raw string
	for !strings.HasSuffix(raw, "PONG\r\n") {
		line, err := r.in.ReadString('\n')
		require.NoError(t, err)
		raw += line
	}
	require.Regexp(t, `(?s)\*3\r\n\$-1\r\n%7\r\n.*\r\n_\r\n_\r\n\+PONG`, raw)

	// REDIS-3: a transaction that lists keys comes after all earlier commands.
	for i := range 20 {
		key := fmt.Sprint("new", i)
		require.Equal(t, `[["`+key+`"]]`, r.do("APPEND "+key+" x", "MULTI", "KEYS "+key, "EXEC")[3])
	}
}

// A transaction may watch 128 keys, change 128 and read 1,024, whether or not they are the same.
func TestRedisTransactionsReachTheirLimits(t *testing.T) {
	t.Parallel()
	c := forRedis(t, 1, hang)
	c.awaitLevel()
	r := c.redis(1)
	each := func(format string, n int) (all []string) {
		for i := range n {
			all = append(all, fmt.Sprintf(format, i))
		}
		return all
	}
	with := func(command, format string, n int) []string {
		return []string{command + " " + strings.Join(each(format, n), " ")}
	}
	exec := func(watch []string, commands ...[]string) string {
		replies := r.do(slices.Concat(watch, watch, []string{"MULTI"}, slices.Concat(commands...), []string{"EXEC"})...)
		return replies[len(replies)-1]
	}
	for _, watch := range [][]string{nil, with("WATCH", "k%d", 128), with("WATCH", "watched%d", 128)} {
		for _, read := range [][]string{nil, with("MGET", "k%d", 128), with("MGET", "read%d", 1024), each("TTL read%d", 500)} {
			for _, change := range []string{"INCR k%d", "SET k%d 2 NX", "APPEND k%d 2", "EXPIRE k%d 100000", "GETDEL k%d", "SET k%d 1"} {
				reply := exec(watch, read, each(change, 128))
				require.True(t, strings.HasPrefix(reply, "[") && !strings.Contains(reply, "-ERR"), "%.20q %.20q %s: %.200s", watch, read[:min(len(read), 1)], change, reply)
			}
		}
	}
	require.Equal(t, "["+strings.Repeat("(nil) ", 1023)+"(nil)]", exec(with("WATCH", "k%d", 128), each("GET read%d", 1024)))

	require.Regexp(t, `^-ERR .*128`, exec(nil, each("SET k%d 3", 129)))
	require.Regexp(t, `^-ERR .*1024`, exec(nil, each("SET k%d 3", 1), with("MGET", "read%d", 2000)))
	require.Regexp(t, `^-EXECABORT`, exec(with("WATCH", "k%d", 129), each("SET k%d 3", 1)))
	r.converse(`GET k0 => "1"`)
}
