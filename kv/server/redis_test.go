package server

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/resp"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// redisClient is a small Redis client.
type redisClient struct {
	t    testing.TB
	conn net.Conn
	in   *bufio.Reader
}

// forRedis starts nodes that serve Redis clients, in 4 partitions.
func forRedis(t testing.TB, nodes int, timeout time.Duration) *cluster {
	return startCluster(t, nodes, func(cfg *Config) { cfg.Partitions, cfg.RedisAddress, cfg.RedisTimeout = 4, "127.0.0.1:0", timeout })
}

func (c *cluster) redis(id env.NodeID) *redisClient {
	conn, err := c.env.dial(c.t.Context(), c.servers[id].RedisAddr())
	require.NoError(c.t, err)
	c.t.Cleanup(func() { _ = conn.Close() })
	return &redisClient{c.t, conn, bufio.NewReader(conn)}
}

// send sends commands, with their words separated by spaces, in one piece.
func (r *redisClient) send(commands ...string) error {
	var b []byte
	for _, line := range commands {
		words := strings.Split(line, " ")
		b = resp.AppendArray(b, len(words))
		for _, w := range words {
			b = resp.AppendBulk(b, w)
		}
	}
	_, err := r.conn.Write(b)
	return err
}

// do returns the replies as redis-cli would show them on one line.
func (r *redisClient) do(commands ...string) (replies []string) {
	r.t.Helper()
	require.NoError(r.t, r.send(commands...))
	for range commands {
		reply, err := resp.ReadReply(r.in)
		require.NoError(r.t, err)
		replies = append(replies, shown(reply))
	}
	return replies
}

func shown(reply any) string {
	switch v := reply.(type) {
	case nil:
		return "(nil)"
	case []byte:
		return strconv.Quote(string(v))
	case resp.Error:
		return "-" + string(v)
	case []any:
		var all []string
		for _, e := range v {
			all = append(all, shown(e))
		}
		return "[" + strings.Join(all, " ") + "]"
	}
	return fmt.Sprint(reply)
}

// converse checks replies, which begin as it says. Each line is a command, => and the reply.
func (r *redisClient) converse(lines string) {
	r.t.Helper()
	for line := range strings.Lines(strings.TrimSpace(lines)) {
		command, want, ok := strings.Cut(strings.TrimSpace(line), " => ")
		require.True(r.t, ok, line)
		got := r.do(command)[0]
		if strings.HasPrefix(want, "-") {
			got = got[:min(len(got), len(want))]
		}
		require.Equal(r.t, want, got, command)
	}
}

// REDIS-4: options that cannot be served exactly are refused.
func TestRedisClientsReadAndWrite(t *testing.T) { inVirtualTime(t, testRedisClientsReadAndWrite) }

func testRedisClientsReadAndWrite(t *testing.T) {
	c := forRedis(t, 1, hang)
	c.redis(1).converse(`
		SET a 1 => OK
		get a => "1"
		GET none => (nil)
		SET a 2 NX => (nil)
		SET a 2 NX GET => "1"
		SET a 2 XX GET => "1"
		SET none 2 XX => (nil)
		SET a 3 GET => "2"
		SET b x EX 1000 NX => OK
		SET b y PX 1000000 XX => OK
		SET b z PXAT 0 => -ERR invalid expire time
		SET b z KEEPTTL EX 1 => -ERR syntax
		SET b z EX 10 PX 10 => -ERR syntax
		SET b z NX XX => -ERR syntax
		SET b z FOO => -ERR syntax
		GET b => "y"
		SETNX b z => 0
		SETNX c z => 1
		SETEX c 1000 y => OK
		PSETEX c 0 y => -ERR invalid expire time in 'psetex'
		GETSET c x => "y"
		GETDEL c => "x"
		GETDEL c => (nil)
		MSET k1 a k2 b k3 c k4 d k5 e => OK
		MSET k1 => -ERR wrong number
		MGET k1 k5 none k3 => ["a" "e" (nil) "c"]
		MSETNX k9 a k1 b => 0
		MSETNX k9 a k8 b => 1
		EXISTS k1 k1 none k9 => 3
		DEL k1 k1 none k9 => 2
		UNLINK k1 => 0
		TYPE k2 => string
		TYPE k1 => none
		APPEND s Hello => 5
		APPEND s World => 10
		STRLEN s => 10
		SETRANGE s 5 There => 10
		SETRANGE s 12 ! => 13
		SETRANGE s 1048576 ! => -ERR string exceeds
		GETRANGE s 0 4 => "Hello"
		GETRANGE s -3 -1 => "\x00\x00!"
		GETRANGE s 5 2 => ""
		INCR n => 1
		INCRBY n 9 => 10
		DECR n => 9
		DECRBY n 10 => -1
		INCR s => -ERR value is not an integer
		INCRBY n x => -ERR value is not an integer
		SET n 9223372036854775807 => OK
		INCR n => -ERR increment or decrement would overflow
		EXPIRE s 1000 => 1
		EXPIRE none 1000 => 0
		EXPIRE s 1000 NX => 0
		EXPIRE s 1000 NX GT => -ERR NX and XX
		EXPIRE s -1 GT => 0
		PEXPIRE s -1 => 1
		EXISTS s => 0
		TTL n => -1
		PTTL s => -2
		EXPIRETIME n => -ERR EXPIRETIME is not supported
		GET n => "9223372036854775807"`)
}

func TestRedisClientsIntroduceThemselves(t *testing.T) {
	inVirtualTime(t, testRedisClientsIntroduceThemselves)
}

func testRedisClientsIntroduceThemselves(t *testing.T) {
	c := forRedis(t, 1, hang)
	c.redis(1).converse(`
		LPUSH q 1 => -ERR unknown command 'LPUSH': Holdfast stores only strings, and has no lists
		GET => -ERR wrong number of arguments for 'get' command
		SELECT 0 => OK
		SELECT 1 => -ERR DB index is out of range
		AUTH secret => -ERR AUTH <password> called without any password
		CONFIG GET save => ["save" ""]
		CLIENT TRACKING on => -ERR unknown subcommand
		CLIENT SETNAME me => OK
		CLIENT GETNAME => "me"
		HELLO 4 => -NOPROTO
		PING => PONG
		QUIT => OK`)
}

func TestKeysOfRedisClientsExpire(t *testing.T) { inVirtualTime(t, testKeysOfRedisClientsExpire) }

func testKeysOfRedisClientsExpire(t *testing.T) {
	c := forRedis(t, 1, hang)
	r := c.redis(1)
	r.converse(`
		SET a v PX 1 => OK
		SET b v => OK
		PEXPIRE b 1 => 1
		SET c v NX PX 1 => OK
		SET d v => OK`)
	r.do("MULTI", "SET e v PX 1", "SET e v", "SET f 1 PX 1", "INCR f", "SET f v KEEPTTL", "EXEC")
	for _, key := range []string{"a", "b", "c", "f"} {
		c.gone(key)
	}
	r.converse(`MGET d e => ["v" "v"]`)
}

// The usual limit of calls: all clients count one key, and the first one gives it its time.
func TestRedisClientsLimitCalls(t *testing.T) { inVirtualTime(t, testRedisClientsLimitCalls) }

func testRedisClientsLimitCalls(t *testing.T) {
	c := forRedis(t, 1, hang)
	const clients, times = 20, 20
	var all sync.WaitGroup
	var timed atomic.Int64
	for range clients {
		r := c.redis(1)
		all.Go(func() {
			for range times {
				if strings.HasSuffix(r.do("MULTI", "INCR calls", "EXPIRE calls 100000 NX", "EXEC")[3], " 1]") {
					timed.Add(1)
				}
			}
		})
	}
	all.Wait()
	require.EqualValues(t, 1, timed.Load())
	replies := c.redis(1).do("GET calls", "APPEND calls x", "TTL calls")
	require.Equal(t, strconv.Quote(fmt.Sprint(clients*times)), replies[0])
	require.Regexp(t, `^(100000|9....)$`, replies[2])
}

// REDIS-3: commands of a pipeline on one key take effect in order, whatever is between them.
func TestPipelinesKeepTheOrderOfEachKey(t *testing.T) {
	inVirtualTime(t, testPipelinesKeepTheOrderOfEachKey)
}

func testPipelinesKeepTheOrderOfEachKey(t *testing.T) {
	r := forRedis(t, 1, hang).redis(1)
	var commands, want []string
	add := func(command, reply string) { commands, want = append(commands, command), append(want, reply) }
	for i := range 200 {
		a, b := fmt.Sprint("a", i%3), fmt.Sprint("b", i%7)
		add(fmt.Sprintf("SET %s %d", a, i), "OK")
		add("INCR "+a, fmt.Sprint(i+1))
		add("APPEND "+a+" x", fmt.Sprint(len(fmt.Sprint(i+1))+1))
		add("INCR "+a, "-ERR value is not an integer or out of range")
		add(fmt.Sprintf("MSET %s %d %s y", b, i, a), "OK")
		add("MGET "+a+" "+b, fmt.Sprintf(`["y" "%d"]`, i))
		add("GETDEL "+b, fmt.Sprintf(`"%d"`, i))
		add("EXISTS "+b, "0")
	}
	require.Equal(t, want, r.do(commands...))
}

func TestRedisTransactionsSpanPartitions(t *testing.T) {
	inVirtualTime(t, testRedisTransactionsSpanPartitions)
}

func testRedisTransactionsSpanPartitions(t *testing.T) {
	c := forRedis(t, 1, hang)
	r, other := c.redis(1), c.redis(1)
	r.converse(`
		HELLO 3 => ["server" "redis" "version" "7.2.4" "mode" "standalone" "role" "master" "proto" 3 "id" 1 "modules" []]
		MSET a 1 b 2 => OK
		WATCH a b none => OK
		GET a => "1"
		MULTI => OK
		INCR a => QUEUED
		EXPIRE a 1000 => QUEUED
		GET a => QUEUED
		INCR word => QUEUED
		MSETNX c 1 d 2 => QUEUED
		MSETNX c 1 e 2 => QUEUED
		DEL b none => QUEUED
		MGET a b c d e => QUEUED
		SET word x XX => QUEUED
		PING => QUEUED
		EXEC => [2 1 "2" 1 1 0 1 ["2" (nil) "1" "2" (nil)] OK PONG]
		EXEC => -ERR EXEC without MULTI
		WATCH a none => OK`)
	other.converse(`SET none 1 => OK`)
	r.converse(`
		MULTI => OK
		SET a changed => QUEUED
		SET b changed => QUEUED
		EXEC => (nil)
		MGET a b => ["2" (nil)]
		WATCH a => OK
		UNWATCH => OK
		SET a 3 => OK
		MULTI => OK
		SET a 4 => QUEUED
		EXEC => [OK]
		MULTI => OK
		SET a 5 => QUEUED
		FOO => -ERR unknown command
		EXEC => -EXECABORT
		MULTI => OK
		SET a 5 => QUEUED
		DISCARD => OK
		GET a => "4"
		MULTI => OK
		EXEC => []
		MULTI => OK
		SET a x EX 100 => QUEUED
		SET b x EX 100 => QUEUED
		SET c x EX 100 => QUEUED
		SET d x EX 100 => QUEUED
		EXEC => [OK OK OK OK]
		PERSIST a => 1
		PERSIST d => 1
		PERSIST d => 0`)
}

// REDIS-5: counters that are changed by WATCH and EXEC lose no change.
func TestWatchedCountersAddUp(t *testing.T) { inVirtualTime(t, testWatchedCountersAddUp) }

func testWatchedCountersAddUp(t *testing.T) {
	c := forRedis(t, 1, hang)
	const clients, times = 3, 10
	var all sync.WaitGroup
	for range clients {
		r := c.redis(1)
		all.Go(func() {
			for done := 0; done < times; {
				n, _ := strconv.Atoi(strings.Trim(r.do("WATCH n", "GET n")[1], `"`))
				if r.do("MULTI", fmt.Sprint("SET n ", n+1), "INCR m", "EXEC")[3] != "(nil)" {
					done++
				}
			}
		})
	}
	all.Wait()
	c.redis(1).converse(fmt.Sprintf(`MGET n m => ["%[1]d" "%[1]d"]`, clients*times))
}

func TestScansOfRedisClientsFindEachKeyOnce(t *testing.T) {
	inVirtualTime(t, testScansOfRedisClientsFindEachKeyOnce)
}

func testScansOfRedisClientsFindEachKeyOnce(t *testing.T) {
	r := forRedis(t, 1, hang).redis(1)
	for i := range 60 {
		r.do(fmt.Sprintf("SET key:%d v", i), fmt.Sprintf("SET other:%d v", i))
	}
	found := map[string]int{}
	for cursor := "0"; ; {
		require.NoError(t, r.send("SCAN "+cursor+" MATCH key:*[0-9] COUNT 7"))
		reply, err := resp.ReadReply(r.in)
		require.NoError(t, err)
		page := reply.([]any)
		for _, key := range page[1].([]any) {
			found[string(key.([]byte))]++
		}
		if cursor = string(page[0].([]byte)); cursor == "0" {
			break
		}
	}
	require.Len(t, found, 60)
	for key, times := range found {
		require.Equal(t, 1, times, key)
	}
	r.converse(`SCAN 12345 => -ERR unknown cursor`)
}

// REDIS-6: whatever takes effect while a node stops has been answered, and so has the rest of its
// pipeline.
func TestStoppingNodesAnswerRedisClients(t *testing.T) {
	inVirtualTime(t, testStoppingNodesAnswerRedisClients)
}

func testStoppingNodesAnswerRedisClients(t *testing.T) {
	c := forRedis(t, 1, hang)
	const clients = 4
	var counts [clients]int
	var working, ending sync.WaitGroup
	working.Add(clients)
	for i := range clients {
		r := c.redis(1)
		ending.Go(func() {
			for first := true; ; first = false {
				if r.send("INCR n", "INCR n", "INCR n") != nil {
					return
				}
				for n := range 3 {
					reply, err := resp.ReadReply(r.in)
					if err != nil {
						if n > 0 { // clients would repeat all three
							t.Errorf("only %d of 3 commands were answered", n)
						}
						return
					}
					if _, counted := reply.(int64); counted {
						counts[i]++
					} else if !strings.HasPrefix(shown(reply), "-UNAVAILABLE not applied") {
						t.Errorf("the reply is %v", reply)
					}
				}
				if first {
					working.Done()
				}
			}
		})
	}
	working.Wait()
	c.stop(1)
	ending.Wait()
	total := 0
	for _, n := range counts {
		total += n
	}
	c.start(1, false)
	c.redis(1).converse(fmt.Sprintf(`GET n => "%d"`, total))
}

// Increments are applied once each, though answers between the nodes are lost.
func TestRedisCountersAddUpWhileANodeDies(t *testing.T) {
	inVirtualTime(t, testRedisCountersAddUpWhileANodeDies)
}

func testRedisCountersAddUpWhileANodeDies(t *testing.T) {
	c := forRedis(t, 3, hang)
	const clients, times = 3, 40
	var all sync.WaitGroup
	for i := range clients {
		r := c.redis(1)
		all.Go(func() {
			for range times {
				for _, reply := range r.do("INCR a", fmt.Sprint("INCR b", i), "INCRBY a 2", "INCR c") {
					if strings.HasPrefix(reply, "-") {
						t.Error(reply)
					}
				}
			}
		})
	}
	for _, id := range []env.NodeID{2, 3} {
		c.kill(id)
		c.start(id, false)
	}
	all.Wait()
	c.redis(1).converse(fmt.Sprintf(`MGET a b0 b1 b2 c => ["%d" "%[2]d" "%[2]d" "%[2]d" "%d"]`, 3*clients*times, times, clients*times))
}

// REDIS-1, REDIS-2: without a majority commands are answered, too, and what is said to be not
// applied never will be.
func TestRedisClientsLearnTheOutcome(t *testing.T) { inVirtualTime(t, testRedisClientsLearnTheOutcome) }

func testRedisClientsLearnTheOutcome(t *testing.T) {
	c := forRedis(t, 3, 500*time.Millisecond)
	r := c.redis(1)
	eventually(t, func() bool { return r.do("SET a 1")[0] == "OK" })
	c.kill(2)
	c.kill(3)
	var refused []string
	for i := range 8 {
		key := fmt.Sprint("k", i)
		switch reply := r.do("SET " + key + " v")[0]; {
		case strings.HasPrefix(reply, "-UNAVAILABLE not applied"):
			refused = append(refused, key)
		default:
			require.True(t, strings.HasPrefix(reply, "-UNKNOWN "), reply)
		}
	}
	require.True(t, strings.HasPrefix(r.do("GET a")[0], "-UNAVAILABLE "))
	c.start(2, false)
	c.start(3, false)
	for _, key := range refused {
		eventually(t, func() bool {
			reply := r.do("GET " + key)[0]
			require.NotEqual(t, `"v"`, reply)
			return reply == "(nil)"
		})
	}
}

// SRV-11: without certificates only this machine is served.
func TestRedisClientsAreServedOnlyWhereOthersCannotListen(t *testing.T) {
	inVirtualTime(t, testRedisClientsAreServedOnlyWhereOthersCannotListen)
}

func testRedisClientsAreServedOnlyWhereOthersCannotListen(t *testing.T) {
	for _, x := range []struct {
		address          string
		closed, insecure bool
		refused          string
	}{
		{"", true, false, ""},
		{"127.0.0.1:6379", false, false, ""},
		{"127.0.0.1:6379", true, false, ""},
		{"[::1]:6379", true, false, ""},
		{"0.0.0.0:6379", false, true, ""},
		{"0.0.0.0:6379", false, false, "other machines could reach"},
		{":6379", false, false, "other machines could reach"},
		{"10.0.0.1:6379", true, false, ""},
		{"127.0.0.1", false, false, "invalid"},
		{"127.0.0.1", true, false, "invalid"},
	} {
		err := CheckRedisAddress(x.address, x.closed, x.insecure)
		if x.refused == "" {
			require.NoError(t, err, x.address)
		} else {
			require.ErrorContains(t, err, x.refused, x.address)
		}
	}
	c := newCluster(t, 1)
	c.tune = func(cfg *Config) { cfg.RedisAddress = "0.0.0.0:0" }
	_, err := Start(c.config(1, true))
	require.ErrorContains(t, err, "other machines could reach")
}

// redisWith connects with TLS and this certificate, "" for none.
func (c *cluster) redisWith(k *keyring, dir string) *redisClient {
	authorities := x509.NewCertPool()
	require.True(c.t, authorities.AppendCertsFromPEM(k.ca.Certificate))
	cfg := &tls.Config{RootCAs: authorities, ServerName: "127.0.0.1"}
	if dir != "" {
		certificate, err := tls.LoadX509KeyPair(filepath.Join(dir, secure.CertificateFile), filepath.Join(dir, secure.KeyFile))
		require.NoError(c.t, err)
		cfg.Certificates = []tls.Certificate{certificate}
	}
	plain, err := c.env.dial(c.t.Context(), c.servers[1].RedisAddr())
	require.NoError(c.t, err)
	conn := tls.Client(plain, cfg)
	c.t.Cleanup(func() { _ = conn.Close() })
	require.NoError(c.t, conn.Handshake())
	return &redisClient{c.t, conn, bufio.NewReader(conn)}
}

// SRV-11: in a secure cluster Redis clients need TLS and a certificate that may read and write, and
// others are told what they lack. While the cluster changes over, they may omit both.
func TestRedisClientsOfSecureClustersNeedCertificates(t *testing.T) {
	inVirtualTime(t, testRedisClientsOfSecureClustersNeedCertificates)
}

func testRedisClientsOfSecureClustersNeedCertificates(t *testing.T) {
	k, c := newKeyring(t), newCluster(t, 1)
	optional := false
	c.tune = func(cfg *Config) {
		cfg.TLSDir, cfg.TLSOptional = k.of(secure.Node, fmt.Sprint(cfg.Node)), optional
		cfg.RedisAddress, cfg.RedisTimeout = "127.0.0.1:0", hang
	}
	c.start(1, true)
	c.redisWith(k, k.of(secure.User, "u")).converse(`
		SET a 1 => OK
		GET a => "1"`)
	c.redisWith(k, k.of(secure.Operator, "o")).converse(`GET a => "1"`)
	refused := func(r *redisClient, why string) {
		_ = r.send("GET a") // the node may have closed the connection
		reply, err := resp.ReadReply(r.in)
		require.NoError(t, err)
		require.Contains(t, shown(reply), why)
		_, err = resp.ReadReply(r.in)
		require.Error(t, err)
	}
	refused(c.redisWith(k, k.of(secure.Viewer, "v")), "-NOPERM viewer v may not read and write keys")
	c.redisWith(k, "").converse(`GET a => -NOAUTH Authentication required`)
	refused(c.redisWith(k, newKeyring(t).of(secure.User, "u")), "-NOAUTH this caller has a certificate from an unknown CA")
	refused(c.redis(1), "-NOAUTH this cluster needs certificates: connect with TLS")

	c.stop(1)
	optional = true
	c.start(1, false)
	c.redis(1).converse(`GET a => "1"`)
	c.redisWith(k, k.of(secure.User, "u")).converse(`GET a => "1"`)
}

// A web page that sends commands in the body of a request is disconnected before they are read.
func TestWebPagesCannotSendRedisCommands(t *testing.T) {
	inVirtualTime(t, testWebPagesCannotSendRedisCommands)
}

func testWebPagesCannotSendRedisCommands(t *testing.T) {
	c := forRedis(t, 1, hang)
	r := c.redis(1)
	_, err := r.conn.Write([]byte("POST / HTTP/1.1\r\nHost: x\r\n\r\n*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\n1\r\n"))
	require.NoError(t, err)
	reply, err := resp.ReadReply(r.in)
	require.NoError(t, err)
	require.Contains(t, shown(reply), "Protocol error")
	_, err = resp.ReadReply(r.in)
	require.Error(t, err)
	c.redis(1).converse(`GET a => (nil)`)
}
