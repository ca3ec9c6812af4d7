package redis

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/resp"
	"github.com/holdfastdb/holdfast/kv/service"
)

func sendCommand(t *testing.T, conn net.Conn, words []string) {
	t.Helper()
	b := resp.AppendArray(nil, len(words))
	for _, w := range words {
		b = resp.AppendBulk(b, w)
	}
	_, err := conn.Write(b)
	require.NoError(t, err)
}

// ask sends a command and returns its reply.
func ask(t *testing.T, conn net.Conn, words ...string) string {
	t.Helper()
	sendCommand(t, conn, words)
	reply, err := resp.ReadReply(bufio.NewReader(conn))
	require.NoError(t, err)
	return fmt.Sprintf("%.100s", reply)
}

// REDIS-8: when memory is used up, whatever would take more than the allowance is rejected, and the
// connection stays usable for small commands.
func TestOnlySmallCommandsAreServedWithoutMemory(t *testing.T) {
	s := unreachable(t, 0)
	s.held.Add(maxHeld)
	conn, large := connect(t, s), strings.Repeat("x", 2*allowance)
	for _, words := range [][]string{
		{"ECHO", large},
		{"SET", "k", large},
		{"GETSET", "k", "v"},
		{"GETDEL", "k"},
		{"SET", "k", "v", "NX", "GET"},
		{"SETRANGE", "k", "1000000", "v"},
	} {
		require.Equal(t, unavailable+errNoMemory.Error(), ask(t, conn, words...), words[0])
	}
	require.Equal(t, "PONG", ask(t, conn, "PING"))
	require.NotContains(t, ask(t, conn, "GET", "k"), errNoMemory.Error())
	require.Equal(t, "OK", ask(t, conn, "MULTI"))
	require.Equal(t, "QUEUED", ask(t, conn, "COMMAND"))
	require.Contains(t, ask(t, conn, "SET", "k", large), errNoMemory.Error())
	require.Contains(t, ask(t, conn, "EXEC"), "EXECABORT")
	require.Eventually(t, func() bool { return s.held.Bytes() == maxHeld }, 10*time.Minute, time.Millisecond)
}

// REDIS-8: a reply that does not fit is dropped if its command has no effects, and kept otherwise.
func TestOnlyRepliesToReadsAreDropped(t *testing.T) {
	c := &conn{held: service.Account{Budget: &service.Budget{}, Allowance: allowance}}
	c.held.Budget.Add(maxHeld)
	for _, readOnly := range []bool{true, false} {
		k := &call{readOnly: readOnly}
		k.reply.bulk(make([]byte, maxValue))
		c.executed(k)
		require.Equal(t, readOnly, strings.HasPrefix(string(k.reply.data), "-UNAVAILABLE"))
		require.Equal(t, k.size, c.held.Bytes())
		c.held.Add(-k.size)
	}
}

// REDIS-8: a command in a transaction that names one large key many times does not take memory for
// each repetition.
func TestRepeatedKeysInATransactionAreCopiedOnce(t *testing.T) {
	args := slices.Repeat([][]byte{[]byte("big")}, 1+1024)
	mget, _ := planMGet(args)
	exists, _ := planExists(args)

	// The transaction only reads its own write and then rolls back, so it needs no cluster.
	var r reply
	var before, after runtime.MemStats
	rollBack := errors.New("roll back")
	err := unreachable(t, 0).store.Txn(t.Context(), func(tx *client.Tx) error {
		tx.Put([]byte("big"), make([]byte, maxValue))
		runtime.ReadMemStats(&before)
		require.ErrorIs(t, mget.runInTxn(tx, &r), errReplyTooLarge)
		require.NoError(t, exists.runInTxn(tx, &r))
		runtime.ReadMemStats(&after)
		return rollBack
	})
	require.ErrorIs(t, err, rollBack)
	require.Equal(t, ":1024\r\n", string(r.data))
	require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(maxRead))
}

// REDIS-8: a stalled client that holds memory is disconnected, but only while memory is short. Idle
// clients that hold none are not.
func TestStalledClientsAreEvictedWhenMemoryIsShort(t *testing.T) {
	s := unreachable(t, 0)
	idle, stalled := connect(t, s), connect(t, s)
	require.Equal(t, "PONG", ask(t, idle, "PING"))
	require.Equal(t, "OK", ask(t, stalled, "MULTI"))
	require.Equal(t, "QUEUED", ask(t, stalled, "SET", "k", strings.Repeat("x", maxValue)))
	s.evictStalled(s.uptime() + time.Hour)
	require.Equal(t, "QUEUED", ask(t, stalled, "PING"))

	s.held.Add(maxHeld)
	_, err := io.Copy(io.Discard, stalled)
	require.NoError(t, err)
	require.Equal(t, "PONG", ask(t, idle, "PING"))
	require.Eventually(t, func() bool { return s.held.Bytes() == maxHeld }, 10*time.Minute, time.Millisecond)
}
