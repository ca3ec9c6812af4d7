package redis

import (
	"bufio"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/resp"
)

// withoutTimeouts returns a server that has no cluster and evicts no client, a connection to it
// with small socket buffers, and the server's side of that connection.
func withoutTimeouts(t *testing.T) (s *Server, socket net.Conn, served *conn) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	s, err = Start(Config{
		Listener: l, Timeout: time.Hour, Logger: slog.New(slog.DiscardHandler),
		Service: withoutCluster(t),
	})
	require.NoError(t, err)
	socket = connect(t, s)
	require.NoError(t, socket.SetDeadline(time.Now().Add(5*time.Minute)))
	require.Equal(t, "PONG", ask(t, socket, "PING"))
	s.mu.Lock()
	defer s.mu.Unlock()
	for served = range s.conns {
		for _, side := range []net.Conn{socket, served.raw} {
			require.NoError(t, side.(*net.TCPConn).SetWriteBuffer(128<<10))
			require.NoError(t, side.(*net.TCPConn).SetReadBuffer(128<<10))
		}
	}
	return s, socket, served
}

func encode(dst []byte, words ...string) []byte {
	dst = resp.AppendArray(dst, len(words))
	for _, word := range words {
		dst = resp.AppendBulk(dst, word)
	}
	return dst
}

func requireHeld(t *testing.T, s *Server, bytes int64) {
	t.Helper()
	require.Eventually(t, func() bool { return s.held.Bytes() == bytes }, 10*time.Minute, time.Millisecond)
}

// REDIS-12: a client may write its whole pipeline before it reads. Short replies are merged, and
// commands are stored if their replies would exceed the memory of a connection.
func TestPipelinesMayBeWrittenBeforeAnyReplyIsRead(t *testing.T) {
	testsize.Require(t, testsize.Full)
	t.Parallel()
	for _, x := range []struct {
		commands, size int
		backlog        bool
	}{{20_000, 100, false}, {6_000, 4 << 10, true}, {24, maxValue, true}} {
		s, socket, served := withoutTimeouts(t)
		message := func(i int) string { return fmt.Sprintf("%08d", i) + strings.Repeat("x", x.size) }
		var pipeline []byte
		for i := range x.commands {
			pipeline = encode(pipeline, "ECHO", message(i))
		}
		_, err := socket.Write(pipeline)
		require.NoError(t, err)
		require.Equal(t, x.backlog, served.backlog.held.Bytes() > 0)
		require.Less(t, served.held.Bytes(), int64(maxPipelined+3*maxValue))

		in := bufio.NewReader(socket)
		for i := range x.commands {
			if reply, err := resp.ReadReply(in); err != nil || string(reply.([]byte)) != message(i) {
				t.Fatalf("reply %d is %.20q, %v", i, reply, err)
			}
		}
		require.Equal(t, "PONG", ask(t, socket, "PING"))
		requireHeld(t, s, 0)
	}
}

// REDIS-12: the commands of a pipeline that does not fit are rejected from some point on. Each gets
// a reply, and the connection ends afterwards.
func TestTheRestOfAnOverlongPipelineIsRejected(t *testing.T) {
	testsize.Require(t, testsize.Full)
	t.Parallel()
	s, socket, served := withoutTimeouts(t)
	others := maxBacklogs(maxHeld) - 1<<20
	s.held.Add(others)
	command, sent := encode(nil, "ECHO", strings.Repeat("x", 1000)), 0
	for after := 0; after < 5000; sent++ {
		_, err := socket.Write(command)
		require.NoError(t, err)
		if served.overflowed.Load() {
			after++
		}
		require.Less(t, s.held.Bytes(), maxBacklogs(maxHeld)+1<<20)
	}

	in, executed := bufio.NewReader(socket), 0
	for i := range sent {
		reply, err := resp.ReadReply(in)
		require.NoError(t, err)
		if _, echoed := reply.([]byte); echoed && i == executed {
			executed++
		} else {
			require.Equal(t, resp.Error(errPipelineTooLong), reply)
		}
	}
	require.Positive(t, executed)
	require.Less(t, executed, sent-5000)
	_, err := in.ReadByte()
	require.ErrorIs(t, err, io.EOF)
	requireHeld(t, s, others)
}

// A client that is still writing after QUIT must get to reading its replies.
func TestInputAfterQuitIsDiscarded(t *testing.T) {
	t.Parallel()
	_, socket, _ := withoutTimeouts(t)
	large := encode(nil, "ECHO", strings.Repeat("x", 2*maxValue))
	for _, data := range [][]byte{large, []byte("QUIT\r\n"), large} {
		_, err := socket.Write(data)
		require.NoError(t, err)
	}
	all, err := io.ReadAll(socket)
	require.NoError(t, err)
	require.True(t, strings.HasSuffix(string(all), "x\r\n+OK\r\n"))
}

// REDIS-8: a client that disconnects without reading leaves no backlog behind.
func TestBacklogsEndWithTheirConnection(t *testing.T) {
	t.Parallel()
	s, socket, served := withoutTimeouts(t)
	for command := encode(nil, "ECHO", strings.Repeat("x", maxValue)); served.backlog.held.Bytes() == 0; {
		_, err := socket.Write(command)
		require.NoError(t, err)
	}
	require.NoError(t, socket.Close())
	requireHeld(t, s, 0)
}
