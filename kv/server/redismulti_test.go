package server

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/race"
)

// REDIS-5: commands that change the connection are queued like others, and take effect only if the
// transaction commits. The replies are those of Redis 7.0.
func TestEveryRedisCommandIsQueued(t *testing.T) { inVirtualTime(t, testEveryRedisCommandIsQueued) }

func testEveryRedisCommandIsQueued(t *testing.T) {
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

// A transaction may watch, change and read 1,024 keys each, whether or not they are the same.
func TestRedisTransactionsReachTheirLimits(t *testing.T) {
	inVirtualTime(t, testRedisTransactionsReachTheirLimits)
}

func testRedisTransactionsReachTheirLimits(t *testing.T) {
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
	others := slices.Concat(with("MGET", "read%d", 1024), each("TTL read%d", 500))
	changes := []string{"INCR k%d", "EXPIRE k%d 100000", "GETDEL k%d", "SET k%d 1"}
	if race.Enabled { // All of them involve the same goroutines.
		changes = changes[3:]
	}
	for i, watch := range [][]string{nil, with("WATCH", "k%d", 128), with("WATCH", "watched%d", 128)} {
		for j, read := range [][]string{with("MGET", "k%d", 128), others} {
			for _, change := range changes {
				reply := exec(watch, read, each(change, 128))
				require.True(t, reply[0] == '[' && !strings.Contains(reply, "-ERR"), "%d %d %s: %.200s", i, j, change, reply)
			}
		}
	}
	require.Equal(t, "["+strings.Repeat("(nil) ", 1023)+"(nil)]", exec(with("WATCH", "k%d", 128), each("GET read%d", 1024)))

	full := exec(with("WATCH", "watched%d", 1024), with("MGET", "read%d", 1024), each("INCR n%d", 1024))
	require.True(t, strings.HasSuffix(full, strings.Repeat(" 1", 1024)+"]"), "%.200s", full)

	require.Regexp(t, `^-ERR .*1024`, exec(nil, each("SET k%d 3", 1025)))
	require.Regexp(t, `^-ERR .*1024`, exec(nil, each("SET k%d 3", 1), with("MGET", "read%d", 2049)))
	require.Regexp(t, `^-EXECABORT`, exec(with("WATCH", "k%d", 1025), each("SET k%d 3", 1)))
	r.converse(`GET k0 => "1"`)
}

// REDIS-11: commands that read before they write succeed on a key that many clients change, and
// each sees the effect of the previous one.
func TestBusyKeysDoNotStarveRedisCommands(t *testing.T) {
	inVirtualTime(t, testBusyKeysDoNotStarveRedisCommands)
}

func testBusyKeysDoNotStarveRedisCommands(t *testing.T) {
	c := forRedis(t, 1, hang)
	c.awaitLevel()
	const clients, times = 48, 10
	var all sync.WaitGroup
	replies := make([][]string, clients)
	for i := range clients {
		r := c.redis(1)
		all.Go(func() {
			for range times {
				switch i % 4 {
				case 0:
					replies[i] = append(replies[i], r.do("INCR hits")...)
				case 1:
					replies[i] = append(replies[i], strings.Trim(r.do("INCRBYFLOAT hits 1")[0], `"`))
				case 2:
					exec := r.do("MULTI", "SET hits 0 NX EX 100000", "INCR hits", "PTTL hits", "EXEC")[4]
					replies[i] = append(replies[i], strings.Fields(exec)[1])
				default:
					replies[i] = append(replies[i], "length "+r.do("APPEND log x")[0])
				}
			}
		})
	}
	all.Wait()
	var want []string
	for i := range clients / 4 * times {
		want = append(want, strconv.Itoa(3*i+1), strconv.Itoa(3*i+2), strconv.Itoa(3*i+3), fmt.Sprint("length ", i+1))
	}
	require.ElementsMatch(t, want, slices.Concat(replies...))
}
