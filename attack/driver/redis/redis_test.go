package redis

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/driver/internal/drivertest"
)

var (
	read, write = drivertest.Read, drivertest.Write
	cas         = driver.Op{Kind: driver.CAS, Key: "k", From: "1", Value: "2"}
	txn         = driver.Op{Kind: driver.Txn, Steps: []driver.Step{{Kind: driver.StepAppend, Key: "x", Value: "1"}}}
)

// hangUp, as a reply of a fake, closes the connection.
const hangUp = "hang up"

// fake is a server that records commands, and replies by their names. The default reply is OK.
type fake struct {
	mu       sync.Mutex
	replies  map[string]string
	commands []string
}

func (f *fake) set(name, reply string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.replies[name] = reply
}

func (f *fake) received() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return strings.Join(f.commands, "; ")
}

func (f *fake) dial(context.Context) (net.Conn, error) {
	near, far := net.Pipe()
	go f.serve(far)
	return near, nil
}

func (f *fake) serve(far net.Conn) {
	defer far.Close()
	for p := (parser{bufio.NewReader(far), maxReply}); ; {
		request, err := p.read(0)
		if err != nil {
			return
		}
		args, _ := request.strings()
		f.mu.Lock()
		f.commands = append(f.commands, strings.Join(args, " "))
		reply, ok := f.replies[args[0]]
		f.mu.Unlock()
		if reply == hangUp {
			return
		} else if !ok {
			reply = "+OK"
		}
		_, _ = io.WriteString(far, reply+"\r\n")
	}
}

func newFake(pairs ...string) *fake {
	f := &fake{replies: map[string]string{}}
	for i := 0; i < len(pairs); i += 2 {
		f.replies[pairs[i]] = pairs[i+1]
	}
	return f
}

func hostAndPort(id int) string { return fmt.Sprintf("*2\r\n$10\r\nnode%d.test\r\n$1\r\n1", id) }

func TestRealServer(t *testing.T) {
	for _, useStrings := range []bool{false, true} {
		t.Run(fmt.Sprint("strings=", useStrings), func(t *testing.T) {
			env := drivertest.Env(drivertest.Start(t, "s", "redis-server", "--port", "0", "--unixsocket", "s", "--save", "", "--requirepass", "p"))
			d := &Driver{Strings: useStrings, Password: "p", TTL: time.Hour}
			a, b := drivertest.Open(t, d, env), drivertest.Open(t, d, env)
			a.Register()
			a.Set()
			a.Counter()
			a.Transactions()
			a.InvalidWrites()
			if !useStrings {
				a.Queue()
			}

			acquire, release := driver.Op{Kind: driver.Acquire, Key: "l"}, driver.Op{Kind: driver.Release, Key: "l"}
			require.True(t, a.Must(acquire).Applied)
			b.Must(release)
			require.False(t, b.Must(acquire).Applied, "a client released the lock of another")
			a.Must(release)
			require.True(t, b.Must(acquire).Applied)

			drivertest.Open(t, &Driver{Password: "wrong"}, env).Expect(write, "failed", "WRONGPASS")
		})
	}
}

// DRIVER-2, REDISAPI-3, REDISAPI-4
func TestOutcomes(t *testing.T) {
	for _, c := range []struct {
		settings      Driver
		op            driver.Op
		server        *fake
		outcome, text string
	}{
		{Driver{}, write, newFake("SET", "-READONLY replica"), "failed", "READONLY"},
		{Driver{}, write, newFake("SET", "-UNAVAILABLE later"), "unknown", "UNAVAILABLE"},
		{Driver{Failed: []string{"UNAVAILABLE"}}, write, newFake("SET", "-UNAVAILABLE later"), "failed", "UNAVAILABLE"},
		{Driver{}, write, newFake("SET", hangUp), "unknown", io.EOF.Error()},
		{Driver{}, write, newFake("SET", "HTTP/1.1 400"), "unknown", "not in the Redis protocol"},
		{Driver{}, write, newFake("SET", "+OK\r\n+OK"), "unknown", "more replies"},
		{Driver{}, read, newFake("GET", "$99999999999"), "unknown", "too large"},
		{Driver{}, read, newFake("GET", strings.Repeat("*1\r\n", 20)), "unknown", "too large"},
		{Driver{Wait: 2}, write, newFake("WAIT", ":1"), "unknown", "only 1 of 2"},
		{Driver{Wait: 2}, write, newFake("WAIT", "-LOADING"), "unknown", "WAIT"},
		{Driver{}, cas, newFake("GET", hangUp), "failed", io.EOF.Error()},
		{Driver{}, cas, newFake("GET", "$1\r\n1", "EXEC", "*-1"), "failed", "watched key"},
		{Driver{}, cas, newFake("GET", "$1\r\n1", "EXEC", hangUp), "unknown", io.EOF.Error()},
		{Driver{}, txn, newFake("MULTI", "-ERR no"), "failed", "ERR no"},
		{Driver{}, txn, newFake("RPUSH", "-READONLY", "EXEC", "-EXECABORT"), "failed", "READONLY"},
		{Driver{}, txn, newFake("EXEC", "*1\r\n-WRONGTYPE"), "unknown", "WRONGTYPE"},
		{Driver{}, txn, newFake("RPUSH", "-ERR unknown command", "EXEC", "-EXECABORT"), "fatal", "strings: true"},
	} {
		drivertest.Open(t, &c.settings, drivertest.Env(c.server.dial)).Expect(c.op, c.outcome, c.text)
		require.LessOrEqual(t, strings.Count(c.server.received(), "SET"), 1, "DRIVER-1")
	}
	drivertest.Open(t, &Driver{}, drivertest.Env(drivertest.Down)).Expect(write, "failed", "refused")
}

// DRIVER-4, REDISAPI-2
func TestConnectionIsReplacedAfterCancellation(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	var dials atomic.Int32
	c := drivertest.Open(t, &Driver{}, drivertest.Env(func(context.Context) (net.Conn, error) {
		if dials.Add(1) > 1 {
			return newFake("GET", "$1\r\n2").dial(ctx)
		}
		near, far := net.Pipe()
		go func() {
			_, _ = far.Read(make([]byte, 100))
			cancel()
		}()
		return near, nil
	}))
	_, err := c.Do(ctx, write)
	require.Equal(t, "unknown", drivertest.Outcome(err))
	require.Equal(t, "2", c.Must(read).Value)
}

// DRIVER-3
func TestSentinel(t *testing.T) {
	sentinel, first, second := newFake("SENTINEL", hostAndPort(2), "AUTH", "-ERR no password"), newFake(), newFake()
	c := drivertest.Open(t, &Driver{Mode: Sentinel, Primary: "m", Password: "p"}, drivertest.Env(sentinel.dial, first.dial, second.dial))
	c.Must(write)
	require.Equal(t, "AUTH p; SET k 1", first.received())

	// The old primary still accepts writes, so only the periodic question finds the new one.
	sentinel.set("SENTINEL", hostAndPort(3))
	for deadline := time.Now().Add(drivertest.Patience); second.received() == ""; time.Sleep(10 * time.Millisecond) {
		require.True(t, time.Now().Before(deadline))
		c.Must(write)
	}

	second.set("SET", "-READONLY")
	c.Expect(write, "failed", "READONLY")
	sentinel.set("SENTINEL", hostAndPort(4))
	c.Expect(write, "failed", "is not a node")
	sentinel.set("SENTINEL", "*-1")
	c.Expect(write, "failed", `no primary named "m"`)
}

// REDISAPI-1
func TestClusterRedirects(t *testing.T) {
	slots := func(id int) string { return "*1\r\n*3\r\n:0\r\n:16383\r\n" + hostAndPort(id) }
	home, other := newFake("CLUSTER", slots(1), "SET", "-ASK 7629 "+drivertest.Address(2)), newFake("EXEC", "*1\r\n:1")
	c := drivertest.Open(t, &Driver{Mode: Cluster}, drivertest.Env(home.dial, other.dial))
	c.Expect(write, "failed", "ASK")
	require.Empty(t, other.received(), "REDISAPI-1")
	c.Must(write)

	home.set("SET", "-MOVED 7629 "+drivertest.Address(2))
	c.Expect(write, "failed", "MOVED")
	home.set("CLUSTER", slots(2))
	c.Must(txn)
	require.Equal(t, "ASKING; SET k 1; MULTI; RPUSH {txn}x 1; EXEC", other.received())
}

func TestHashSlot(t *testing.T) {
	require.Equal(t, 0x31c3, hashSlot("123456789"), "the check value of CRC-16/XMODEM")
	require.Equal(t, hashSlot("txn"), hashSlot(txnTag+"x"))
}

func TestValidate(t *testing.T) {
	for text, d := range map[string]Driver{
		`did you mean "sentinel"`: {Mode: "sentinal"}, "needs the setting primary": {Mode: Sentinel},
		`did you mean "client"`: {Port: "clint"}, "every error": {Failed: []string{""}}, "negative": {Wait: -1},
	} {
		require.ErrorContains(t, d.Validate([]string{"client"}, nil), text)
	}
	require.NoError(t, new(Driver).Validate([]string{"client"}, driver.Kinds()))
}

// The parser never returns more text than its budget, and reads back what appendCommand writes.
func FuzzParser(f *testing.F) {
	f.Add([]byte("*2\r\n$1\r\na\r\n*1\r\n:1\r\n"))
	f.Add([]byte("$-1\r\n"))
	f.Fuzz(func(t *testing.T, data []byte) {
		if r, err := (&parser{bufio.NewReader(bytes.NewReader(data)), 1000}).read(0); err == nil {
			require.LessOrEqual(t, len(r.text)+elementCost*len(r.elements), 1000)
		}
		r, err := (&parser{bufio.NewReader(bytes.NewReader(appendCommand(nil, command{string(data)}))), maxReply}).read(0)
		require.NoError(t, err)
		require.Equal(t, string(data), r.elements[0].text)
	})
}

func TestTLS(t *testing.T) {
	drivertest.TLS(t, newFake().dial, func(settings *driver.TLS) driver.Driver { return &Driver{TLS: settings} })
}

func TestAnInvalidWriteBlamesOnlyAServerThatBreaksItsWord(t *testing.T) {
	outcomes := func(replies ...string) (all []string) {
		f := newFake(replies...)
		// Unlike a pipe, a socket takes several commands at once.
		l, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		defer l.Close()
		go func() {
			if conn, err := l.Accept(); err == nil {
				f.serve(conn)
			}
		}()
		c := drivertest.Open(t, &Driver{}, drivertest.Env(drivertest.Listening(l)))
		for len(all) < 2 && c.Client.(driver.Spoiler).CanSpoil(driver.Write) {
			all = append(all, drivertest.Outcome(c.Spoil(write)))
		}
		return all
	}
	require.Equal(t, []string{"failed"}, outcomes("MULTI", "-ERR unknown command"))
	require.Equal(t, []string{"failed", "failed"}, outcomes("GET", "+QUEUED", "EXEC", "*1\r\n+OK"))
	require.Equal(t, []string{"failed", "ok"}, outcomes("GET", "-ERR wrong number of arguments", "EXEC", "*1\r\n+OK"))
}
