package server

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/race"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// eval returns an EVAL command for redisClient, which splits commands at spaces.
func eval(script, keysAndArgs string) string {
	return "EVAL " + strings.ReplaceAll(script, " ", "\t") + " " + keysAndArgs
}

// REDIS-10
func TestRedisScriptsRunAsTransactions(t *testing.T) {
	inVirtualTime(t, testRedisScriptsRunAsTransactions)
}

func testRedisScriptsRunAsTransactions(t *testing.T) {
	const returnOne = "930269f31393d0be681588b6ab08dccee7d6bb67" // the SHA-1 digest of return(1)
	r := forRedis(t, 1, hang).redis(1)
	for _, x := range [][2]string{
		{eval("return {KEYS[1], ARGV[1], 3.9, true, false}", "1 k v"), `["k" "v" 3 1 (nil)]`},
		{eval("redis.call('set', KEYS[1], 5, 'EX', 1000) return redis.call('incrby', KEYS[1], 2)", "1 a"), "7"},
		{eval("return {redis.call('get', 'a'), redis.call('ttl', 'a') > 0, redis.call('ping')}", "0"), `["7" 1 PONG]`},
		{eval("redis.call('rename', KEYS[1], KEYS[2]) return redis.call('keys', '*')", "2 a b"), `["b"]`},
		{eval("return #redis.call('time')", "0"), "2"},
		{eval("local t = redis.call('time') for i = 1, 1e5 do end return redis.call('TIME')[2] - t[2]", "0"), "0"},

		// As in Redis, the writes before an error stay.
		{eval("redis.call('set', 'c', 'x') redis.call('incr', 'c') redis.call('del', 'c')", "0"), "-ERR value is not an integer"},
		{"GET c", `"x"`},
		{eval("return redis.pcall('hset', 'h', 'f', 'v')", "0"), "-ERR Unknown Redis command called from script"},
		{eval("return redis.pcall('get')", "0"), "-ERR Wrong number of args"},
		{eval("return redis.pcall('multi')", "0"), "-ERR This Redis command is not allowed from script"},
		{eval("return redis.pcall('eval', 'return 1', 0)", "0"), "-ERR This Redis command is not allowed from script"},
		{"EVAL_RO return(redis.call('del','c')) 0", "-ERR Write commands are not allowed"},
		{"EVAL_RO return(redis.call('get','c')) 0", `"x"`},

		// A script that exceeds a limit has no effect, even if it catches errors.
		{eval("redis.call('del', 'c') pcall(string.rep, 'x', 1e9)", "0"), "-ERR"},
		{eval("redis.call('del', 'c') for i = 1, 1e6 do pcall(redis.call, 'set', i, i) end", "0"), "-ERR a script may change 1024 keys"},
		{eval("redis.call('del', 'c') for i = 1, 99 do redis.call('setrange', i, 1e6, 'x') end", "0"), "-ERR a script may read and create 32 MiB"},
		{eval("redis.call('del', 'c') redis.call('set', 'd', string.rep('x', 2^20 + 1))", "0"), "-ERR"},
		{"MGET c 1 d", `["x" (nil) (nil)]`},
		{eval("for i = 1, 1024 do redis.call('set', i, i) end return redis.call('del', 1, 2)", "0"), "2"},

		{"EVAL return(1) 1", "-ERR Number of keys can't be greater"},
		{"EVAL return(1) -1", "-ERR Number of keys can't be negative"},
		{"EVAL return( 0", "-ERR Error compiling script"},
		{"EVALSHA " + returnOne + " 0", "-NOSCRIPT"},
		{"SCRIPT LOAD return(1)", strconv.Quote(returnOne)},
		{"EVALSHA " + strings.ToUpper(returnOne) + " 0", "1"},
		{"SCRIPT EXISTS " + returnOne + " other", "[1 0]"},
		{"SCRIPT FLUSH", "OK"},
		{"EVALSHA " + returnOne + " 0", "-NOSCRIPT"},

		{"MULTI", "OK"},
		{"SCRIPT LOAD return(1)", "QUEUED"},
		{"EVALSHA " + returnOne + " 0", "QUEUED"},
		{"SET n 1", "QUEUED"},
		{eval("return redis.call('incr', KEYS[1])", "1 n"), "QUEUED"},
		{"GET n", "QUEUED"},
		{"EXEC", fmt.Sprintf(`[%q 1 OK 2 "2"]`, returnOne)},
	} {
		r.converse(x[0] + " => " + x[1])
	}
}

// REDIS-10: each command of a script has the permissions of the caller.
func TestRedisScriptsHaveThePermissionsOfTheirCaller(t *testing.T) {
	inVirtualTime(t, testRedisScriptsHaveThePermissionsOfTheirCaller)
}

func testRedisScriptsHaveThePermissionsOfTheirCaller(t *testing.T) {
	g := newGuarded(t, 1)
	g.grant("other", "rw", "b")
	app, other := g.redisWith(g.keys, g.keys.of(secure.User, "app")), g.redisWith(g.keys, g.keys.of(secure.User, "other"))
	other.converse("SET b secret => OK")
	for _, script := range []string{"get','b'", "set','r/1','v'", "mget','a/1','b'", "keys','*'", "dbsize'", "flushall'", "rename','b','a/1'"} {
		app.converse(eval("return redis.call('"+script+")", "0") + " => -NOPERM user app may not")
	}
	app.converse(eval("return 1", "1 b") + " => -NOPERM user app may not")
	app.converse(eval("return redis.call('set', KEYS[1], 'v')", "1 a/1") + " => OK")
	require.Contains(t, app.do("MULTI", eval("return redis.call('get', 'b')", "0"), "EXEC")[2], "[-NOPERM")

	sha, err := strconv.Unquote(other.do("SCRIPT LOAD return(redis.call('get','b'))")[0])
	require.NoError(t, err)
	app.converse("EVALSHA " + sha + " 0 => -NOSCRIPT\nSCRIPT FLUSH => OK")
	other.converse("EVALSHA " + sha + ` 0 => "secret"`)
}

// REDIS-11: scripts on a hot key all succeed, each exactly once, and a failing one takes no other
// with it.
func TestRedisScriptsOnAHotKeyAllSucceed(t *testing.T) {
	testsize.Require(t, testsize.Full)
	inVirtualTime(t, testRedisScriptsOnAHotKeyAllSucceed)
}

func testRedisScriptsOnAHotKeyAllSucceed(t *testing.T) {
	const pipelined = 5
	clients, rounds := 51, 4
	if race.Enabled {
		clients, rounds = 15, 2
	}
	c := forRedis(t, 3, hang)
	count := eval("local n = (redis.call('get', KEYS[1]) or 0) + 1 redis.call('set', KEYS[1], n) return n", "1 hits")
	failing := []string{
		eval("redis.call('set', KEYS[1], 0) string.rep('x', 1e9)", "1 hits"),
		eval("redis.call('set', KEYS[1], 0) redis.call('set', string.rep('k', 5000), 1)", "1 hits"),
	}
	var running sync.WaitGroup
	counts := make([][]int, clients)
	for i := range clients {
		r := c.redis(env.NodeID(1 + i%3))
		running.Go(func() {
			for round := range rounds {
				commands := slices.Repeat([]string{count}, pipelined)
				if i < 3 {
					commands = slices.Insert(commands, 2, failing[round%2])
				}
				for at, reply := range r.do(commands...) {
					n, err := strconv.Atoi(reply)
					if commands[at] != count {
						assert.True(t, strings.HasPrefix(reply, "-ERR"), reply)
					} else if assert.NoError(t, err) {
						counts[i] = append(counts[i], n)
					}
				}
			}
		})
	}
	running.Wait()
	for _, own := range counts {
		require.True(t, slices.IsSorted(own), "the scripts of one connection ran out of order: %v", own)
	}
	all := slices.Sorted(slices.Values(slices.Concat(counts...)))
	require.Len(t, slices.Compact(all), clients*rounds*pipelined)
	c.redis(1).converse(fmt.Sprintf(`GET hits => "%d"`, clients*rounds*pipelined))
}

// REDIS-3
func TestRedisScriptsKeepTheirPlaceInAPipeline(t *testing.T) {
	inVirtualTime(t, testRedisScriptsKeepTheirPlaceInAPipeline)
}

func testRedisScriptsKeepTheirPlaceInAPipeline(t *testing.T) {
	r := forRedis(t, 1, hang).redis(1)
	var commands, want []string
	for i := range 40 {
		n := strconv.Itoa(i)
		commands = append(commands,
			eval("return redis.call('append', KEYS[1], 'x')", "1 a"), "SET b "+n,
			eval("return redis.call('set', KEYS[1], redis.call('get', KEYS[2]))", "2 a b"), "SET b none",
			eval("return redis.call('get', KEYS[1])", "1 a"), "SET c "+n,
			eval("redis.call('del', 'a') return redis.call('get', 'c')", "0"))
		want = append(want, "1", "OK", "OK", "OK", strconv.Quote(n), "OK", strconv.Quote(n))
	}
	require.Equal(t, want, r.do(commands...))
}
