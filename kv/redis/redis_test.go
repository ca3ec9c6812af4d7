package redis

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/service"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestPatternsMatchAsInRedis(t *testing.T) {
	for _, x := range []struct{ pattern, yes, no string }{
		{"*", " a a*b", ""},
		{"a*", "a ab abc", " b ba"},
		{"*a*b", "ab aab xaxbb", "a b ba aba"},
		{"h?llo", "hello hallo", "hllo heello"},
		{"h[ae]llo", "hello hallo", "hillo"},
		{"h[^e]llo", "hallo", "hello hllo"},
		{"[a-c]1", "a1 b1 c1", "d1 -1"},
		{"[c-a]1", "a1 b1 c1", "d1"},
		{`\*a`, "*a", "aa"},
		{`[\]]`, "]", `\ a`},
		{"[ab", "a b", "c ["},
		{"user:*:name", "user:1:name user::name", "user:1:names"},
	} {
		for _, key := range strings.Split(x.yes, " ") {
			require.True(t, matches([]byte(x.pattern), []byte(key)), "%s %q", x.pattern, key)
		}
		for _, key := range strings.Split(x.no, " ") {
			if key != "" {
				require.False(t, matches([]byte(x.pattern), []byte(key)), "%s %q", x.pattern, key)
			}
		}
	}
}

// Whatever the pattern is, matching ends, and what it matches begins with its literal part.
func FuzzPatterns(f *testing.F) {
	f.Add([]byte("a*[b-"), []byte("abc"))
	f.Add([]byte(`\`), []byte(`\`))
	f.Fuzz(func(t *testing.T, pattern, key []byte) {
		if matches(pattern, key) && !bytes.HasPrefix(key, literalPrefix(pattern)) {
			t.Fatalf("%q matches %q", pattern, key)
		}
	})
}

// withoutCluster returns a service whose cluster does not answer.
func withoutCluster(t *testing.T) *service.Service {
	s := service.New(service.Config{Client: client.Config{Endpoints: []string{"node"}, Dialer: dialNowhere}})
	t.Cleanup(s.Close)
	return s
}

// unreachable is a server whose cluster does not answer.
func unreachable(t *testing.T, maxConns int) *Server {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	s, err := Start(Config{
		Listener: l, MaxConns: maxConns, Timeout: 50 * time.Millisecond, Logger: slog.New(slog.DiscardHandler),
		Service: withoutCluster(t),
	})
	require.NoError(t, err)
	return s
}

func connect(t *testing.T, s *Server) net.Conn {
	conn, err := net.Dial("tcp", s.Addr())
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// REDIS-1: many more commands than may wait are answered in order, though nothing is read before
// all are sent, and no node answers.
func TestLongPipelinesAreAnsweredInOrder(t *testing.T) {
	conn := connect(t, unreachable(t, 0))
	const times = 5 * maxWaiting
	var want strings.Builder
	go func() {
		for i := range times {
			fmt.Fprintf(conn, "*2\r\n$3\r\nGET\r\n$1\r\n%d\r\n*2\r\n$4\r\nECHO\r\n$4\r\n%04d\r\n", i%10, i)
		}
		fmt.Fprint(conn, "QUIT\r\n")
	}()
	for i := range times {
		fmt.Fprintf(&want, "-UNAVAILABLE $4 %04d ", i)
	}
	all, err := io.ReadAll(conn)
	require.NoError(t, err)
	var got strings.Builder
	for line := range strings.Lines(string(all)) {
		word, _, _ := strings.Cut(strings.TrimSpace(line), " ")
		got.WriteString(word + " ")
	}
	require.Equal(t, want.String()+"+OK ", got.String())
}

func TestTooManyClientsAreRefused(t *testing.T) {
	s := unreachable(t, 1)
	first := connect(t, s)
	_, err := first.Write([]byte("PING\r\n"))
	require.NoError(t, err)
	_, err = io.ReadFull(first, make([]byte, len("+PONG\r\n")))
	require.NoError(t, err)
	all, err := io.ReadAll(connect(t, s))
	require.NoError(t, err)
	require.Equal(t, "-ERR max number of clients reached\r\n", string(all))
}

func dialNowhere(context.Context, string) (net.Conn, error) { return nil, errors.New("no network") }

// The memory of every command is given back, however it ends. Otherwise a server would refuse all
// commands one day.
func TestCommandsGiveTheirMemoryBack(t *testing.T) {
	s := unreachable(t, 0)
	large := strings.Repeat("x", limits.Bytes)
	for _, session := range []string{
		"GET a, GET a b, SET a, SET a b EX x, MGET a b, MSET a b c d, FOO bar, PING, HELLO 3, SCAN 0, SET a " + large,
		"WATCH a, MULTI, SET a b, EXEC, MULTI, SET a b, GET a, ECHO a, EXEC, EXEC, INCR a, INCR a, GET a",
		"MULTI, SET a b, DISCARD, DISCARD, MULTI, SET a b, FOO, WATCH a, EXEC",
		"MULTI, SET a b, SET a " + large + ", SET a c", // which QUIT ends
	} {
		conn := connect(t, s)
		for line := range strings.SplitSeq(session, ", ") {
			sendCommand(t, conn, strings.Fields(line))
		}
		_, err := conn.Write([]byte("QUIT\r\n"))
		require.NoError(t, err)
		_, err = io.Copy(io.Discard, conn)
		require.NoError(t, err)
	}
	require.Eventually(t, func() bool { return s.held.Bytes() == 0 }, 10*time.Minute, time.Millisecond)
}

// REDIS-7: clients that do not log in keep nobody out, and cannot send commands without end.
func TestUnauthenticatedClientsAreEvicted(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	s, err := Start(Config{
		Listener: l, MaxConns: 1, Timeout: time.Hour, Admit: func(c net.Conn) (net.Conn, service.Caller, error) { return c, service.Caller{}, nil },
		Service: withoutCluster(t),
	})
	require.NoError(t, err)
	first, second := connect(t, s), connect(t, s)
	_, err = first.Read(make([]byte, 1))
	require.Error(t, err)
	_, err = io.WriteString(second, strings.Repeat("PING\r\n", 2*maxUnauthenticatedCommands))
	require.NoError(t, err)
	all, err := io.ReadAll(second)
	require.NoError(t, err)
	require.Equal(t, maxUnauthenticatedCommands, bytes.Count(all, []byte("-NOAUTH ")))
}
