package redis

import (
	"bufio"
	"errors"
	"net"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/resp"
)

// A connection that stayed in MULTI would reply QUEUED to the next commands of its client.
func TestARejectedExecEndsTheTransaction(t *testing.T) {
	s := unreachable(t, 1)
	conn := connect(t, s)
	require.Contains(t, ask(t, conn, "MULTI"), "OK")
	require.Contains(t, ask(t, conn, "EXEC", "now"), "wrong number of arguments")
	require.Contains(t, ask(t, conn, "PING"), "PONG")

	// The test takes the place of the reading goroutine, which a stopping node would soon end.
	conn, served := net.Pipe()
	c := newConn(s, served, 2)
	go c.write()
	defer c.out.close()
	s.cfg.Service.Close()
	in := bufio.NewReader(conn)
	for _, x := range [][2]string{{"MULTI", "OK"}, {"EXEC", "the node is stopping"}, {"PING", "PONG"}} {
		c.handle(resp.Command{Args: [][]byte{[]byte(x[0])}})
		reply, err := in.ReadString('\n')
		require.NoError(t, err)
		require.Contains(t, reply, x[1])
	}
}

// REDIS-2: ERR tells a client not to retry, so it is not the reply to a problem of the node.
func TestProblemsOfTheNodeAreTemporary(t *testing.T) {
	for _, err := range []error{client.ErrAccessDenied, client.ErrWrongCluster} {
		var r reply
		r.outcome(errors.Join(&client.Error{Outcome: client.Failed, Cause: err}, err))
		require.True(t, r.isUnavailable(), "%s", r.data)
	}
}
