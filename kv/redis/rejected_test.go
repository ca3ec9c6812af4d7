package redis

import (
	"bufio"
	"testing"

	"github.com/stretchr/testify/require"
)

// A connection that stayed in MULTI would reply QUEUED to the next commands of its client.
func TestARejectedExecEndsTheTransaction(t *testing.T) {
	s := unreachable(t, 1)
	conn := connect(t, s)
	require.Contains(t, ask(t, conn, "MULTI"), "OK")
	require.Contains(t, ask(t, conn, "EXEC", "now"), "wrong number of arguments")
	require.Contains(t, ask(t, conn, "PING"), "PONG")

	require.Contains(t, ask(t, conn, "MULTI"), "OK")
	s.stopping.Store(true)
	_, err := conn.Write([]byte("*1\r\n$4\r\nEXEC\r\nPING\r\n"))
	require.NoError(t, err)
	in := bufio.NewReader(conn)
	for _, want := range []string{"this node is stopping", "PONG"} {
		reply, err := in.ReadString('\n')
		require.NoError(t, err)
		require.Contains(t, reply, want)
	}
}
