package server

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
)

// numberedWords returns format once for each number below n.
func numberedWords(n int, format string) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, format, i)
	}
	return b.String()
}

// requireTTL checks that a key has a TTL of at most want, and not much less.
func (r *redisClient) requireTTL(key string, want time.Duration) {
	r.t.Helper()
	seconds, err := strconv.ParseFloat(r.do("TTL " + key)[0], 64)
	require.NoError(r.t, err)
	require.InDelta(r.t, want.Seconds()-1800, seconds, 1801)
}

// REDIS-3: commands on the whole keyspace take effect in the order of their pipeline.
func TestRedisKeyspaceCommands(t *testing.T) {
	t.Parallel() // TIME needs the real clock.
	c := forRedis(t, 1, hang)
	c.awaitLevel()
	r := c.redis(1)
	require.Equal(t, []string{"OK", "OK", `["a1" "a2"]`, "3", "OK", "OK", "1", `["z"]`},
		r.do("MSET a1 v a2 v", "SET b v", "KEYS a*", "DBSIZE", "FLUSHDB", "SET z v", "DBSIZE", "KEYS *"))
	require.Equal(t, `[OK ["y" "z"] ["0" ["y"]] 2 OK OK 1]`,
		r.do("MULTI", "SET y v", "KEYS ?", "SCAN 0 MATCH y*", "DBSIZE", "FLUSHALL SYNC", "SET x v EX 100000", "DBSIZE", "EXEC")[8])
	r.converse(`
		SET w v => OK
		FLUSHDB now => -ERR syntax`)
	// The counts are not linearizable: partitions may apply a transaction after its reply.
	awaitKeyspace := func(want string) {
		eventually(t, func() bool { return r.do("INFO keyspace")[0] == strconv.Quote("# Keyspace\r\n"+want) }, want)
	}
	awaitKeyspace("db0:keys=2,expires=1,avg_ttl=0\r\n")
	r.converse("FLUSHALL ASYNC => OK")
	awaitKeyspace("")
	require.Regexp(t, `^\["\d{10}" "\d{1,6}"\]$`, r.do("TIME")[0])
}

func TestRedisFlushKeepsDistributedLocks(t *testing.T) {
	inVirtualTime(t, testRedisFlushKeepsDistributedLocks)
}

func testRedisFlushKeepsDistributedLocks(t *testing.T) {
	c := forRedis(t, 1, hang)
	c.awaitLevel()
	store := c.connect()
	_, err := store.Lock(t.Context(), "job", client.LockOptions{TTL: time.Hour})
	require.NoError(t, err)
	_, err = storepb.NewStoreClient(dialNode(t, c.servers[1].Addr(), nil)).GrantLease(t.Context(), &storepb.GrantLeaseRequest{TtlMs: 3_600_000})
	require.NoError(t, err)
	for _, keys := range []int{2, 200} {
		require.Equal(t, []string{"OK", "OK"}, c.redis(1).do("MSET"+numberedWords(keys, " lock/%d v"), "FLUSHDB"))
		left, err := store.List(t.Context(), client.ListSpec{})
		require.NoError(t, err)
		require.Len(t, left.Pairs, 2)
		require.True(t, core.IsLeaseRecord(left.Pairs[0].Key))
		require.True(t, core.IsLockKey(left.Pairs[1].Key))
		require.Equal(t, []string{"[]"}, c.redis(1).do("KEYS *"))
		for _, p := range left.Pairs {
			for _, reply := range c.redis(1).do("DEL k "+string(p.Key), "EXPIRE "+string(p.Key)+" 1", "SET "+string(p.Key)+" v") {
				require.Contains(t, reply, "the store's own record")
			}
		}
	}
}

func TestRedisCommandsWithThousandsOfKeys(t *testing.T) {
	inVirtualTime(t, testRedisCommandsWithThousandsOfKeys)
}

func testRedisCommandsWithThousandsOfKeys(t *testing.T) {
	c := forRedis(t, 1, hang)
	c.awaitLevel()
	const n = 10_500 // more than a page of KEYS
	r, keys, pairs := c.redis(1), numberedWords(n, " k%05d"), numberedWords(n, " k%05d v%[1]d")
	list := func(format string) string { return "[" + numberedWords(n, format)[1:] + "]" }
	require.Regexp(t, "^-ERR the key has 5000 bytes", r.do("MSET" + pairs + " " + strings.Repeat("k", 5000) + " v")[0])
	require.Equal(t, []string{"0", "OK", list(` "v%d"`), list(` "k%05d"`), "10500", "1501", "1500", "9000"},
		r.do("DBSIZE", "MSET k00000 overwritten"+pairs, "MGET"+keys, "KEYS k*", "DBSIZE",
			"EXISTS none k00001"+keys[:1500*7], "DEL none k00001"+keys[:1500*7], "DBSIZE"))
	require.Regexp(t, "^-ERR .* at most 1023 keys", r.do("MULTI", "FLUSHDB", "EXEC")[2])
	require.Equal(t, []string{"9000", "OK", "0"}, r.do("DBSIZE", "FLUSHDB", "DBSIZE"))

	for i := range 17 { // EXISTS does not return the values, so their size does not matter
		r.converse(fmt.Sprintf("SETRANGE k%05d 1048575 x => 1048576", i))
	}
	require.Equal(t, []string{"17", "17"}, r.do("EXISTS"+keys[:17*7], "EXISTS"+keys[:200*7]))
}

func TestRedisMGetSeesWholeMSets(t *testing.T) { inVirtualTime(t, testRedisMGetSeesWholeMSets) }

func testRedisMGetSeesWholeMSets(t *testing.T) {
	c := forRedis(t, 1, hang)
	c.awaitLevel()
	writer, reader := c.redis(1), c.redis(1)
	var writes []string
	for i := range 30 {
		writes = append(writes, "MSET"+numberedWords(8, " k%d "+strconv.Itoa(i)))
	}
	var sending sync.WaitGroup
	defer sending.Wait()
	sending.Go(func() { _ = writer.send(writes...) }) // after a failure the last value never appears
	for values := []string{""}; values[0] != `"29"`; {
		values = strings.Fields(strings.Trim(reader.do("MGET" + numberedWords(8, " k%d"))[0], "[]"))
		require.Equal(t, slices.Repeat(values[:1], 8), values)
	}
}

func TestRedisRenameCopyAndFloatsKeepTheTTL(t *testing.T) {
	inVirtualTime(t, testRedisRenameCopyAndFloatsKeepTheTTL)
}

func testRedisRenameCopyAndFloatsKeepTheTTL(t *testing.T) {
	c := forRedis(t, 1, hang)
	c.awaitLevel()
	r := c.redis(1)
	r.converse(`
		RENAME a b => -ERR no such key
		SET a 10.5 EX 100000 => OK
		SET b old => OK
		INCRBYFLOAT a 0.1 => "10.6"
		INCRBYFLOAT b 0.1 => -ERR value is not a valid float
		RENAME a a => OK
		RENAMENX a b => 0
		COPY a b => 0
		RENAME a b => OK
		RENAMENX b c => 1
		COPY c d DB 0 => 1
		MGET a b c d => [(nil) (nil) "10.6" "10.6"]
		SET e plain => OK
		COPY e c REPLACE => 1
		TTL c => -1
		TOUCH a c d => 2`)
	require.Equal(t, `[OK "11.6" 1 (nil)]`, r.do("MULTI", "RENAME d f", "INCRBYFLOAT f 1", "COPY f g", "GET d", "EXEC")[5])
	r.requireTTL("g", 100000*time.Second)
}

func TestRedisAcceptsPastAndDistantExpiryTimes(t *testing.T) {
	inVirtualTime(t, testRedisAcceptsPastAndDistantExpiryTimes)
}

func testRedisAcceptsPastAndDistantExpiryTimes(t *testing.T) {
	c := forRedis(t, 1, hang)
	c.awaitLevel()
	r := c.redis(1)
	r.converse(`
		MSET a 1 b 2 c 3 d 4 => OK
		SET a new EXAT 1 NX => (nil)
		SET a new EXAT 1 GET => "1"
		SET a new EXAT 1 NX => OK
		SET b new PXAT 1 XX => OK
		GETEX c PXAT 1 => "3"
		GETEX c EX 0 => (nil)
		GETEX d EX 0 => -ERR invalid expire time in 'getex' command
		EXISTS a b c => 0
		EXPIRE d 9223372036854775807 => -ERR invalid expire time in 'expire' command
		EXPIRE d 2147483647 => 1
		SET e v PXAT 9223372036854775807 => OK
		RENAME e f => OK`)
	r.requireTTL("d", 2147483647*time.Second)
	r.requireTTL("f", kvop.MaxTTL)
}

func TestRedisEmptyKeyIsAKeyLikeAnyOther(t *testing.T) {
	inVirtualTime(t, testRedisEmptyKeyIsAKeyLikeAnyOther)
}

func testRedisEmptyKeyIsAKeyLikeAnyOther(t *testing.T) {
	c := forRedis(t, 1, hang)
	c.awaitLevel()
	r := c.redis(1) // two spaces, or one at the end, make an empty argument
	require.Equal(t, []string{"(nil)", "OK", "2", `["2" ""]`, `["" "a"]`, `["a"]`, "OK", "1", "OK"},
		r.do("GET ", "MSET  1 a ", "INCR ", "MGET  a", "KEYS *", "KEYS ?*", "RENAME  b", "COPY b ", "WATCH "))
	require.Equal(t, []string{"1"}, c.redis(1).do("DEL "))
	require.Equal(t, []string{"OK", "QUEUED", "(nil)", "2"}, r.do("MULTI", "SET  v", "EXEC", "DBSIZE"))
}

// REDIS-7: commands on the whole keyspace need permissions on the whole keyspace.
func TestRedisKeyspaceCommandsRespectGrants(t *testing.T) {
	inVirtualTime(t, testRedisKeyspaceCommandsRespectGrants)
}

func testRedisKeyspaceCommandsRespectGrants(t *testing.T) {
	g := newGuarded(t, 1)
	r := g.redisWith(g.keys, "")
	r.converse(`
		AUTH ` + g.token() + ` => OK
		SET a/1 v => OK
		KEYS a/* => ["a/1"]
		COPY r/1 a/2 => 0`)
	for _, command := range []string{
		"KEYS *", "KEYS a*", "KEYS w/*", "DBSIZE", "FLUSHDB", "FLUSHALL", "INFO keyspace", "GET ", "RENAME r/1 a/2", "RENAME a/1 b",
		"COPY w/1 a/2", "COPY a/1 r/1", "INCRBYFLOAT w/1 1", "DEL" + numberedWords(200, " a/%d") + " b",
	} {
		require.Regexp(t, "^-NOPERM", r.do(command)[0], command)
	}
	require.NotContains(t, r.do("INFO")[0], "Keyspace")
	g.grant("app", "r", "")
	r.converse(`
		DBSIZE => 1
		FLUSHDB => -NOPERM
		MULTI => OK
		FLUSHDB => -NOPERM
		EXEC => -EXECABORT`)
}
