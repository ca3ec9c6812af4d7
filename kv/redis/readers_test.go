package redis

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/lua"
)

// REDIS-11
func TestWritersDoNotQueueBehindReaders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, keys := newFakeTxns(t, func(string) error { return nil }), [][]byte{[]byte("key")}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		f.transact = func(_ context.Context, attempt func(*client.Tx) error) error { return attempt(nil) }
		written, read := make(chan struct{}), make(chan error)
		go func() {
			read <- f.transactOn(ctx, keys, &meter{call: &call{readOnly: true}}, func(*client.Tx) error {
				<-written
				return errScriptTimeout
			})
		}()
		synctest.Wait()
		require.Equal(t, errScriptKeys, f.transactOn(ctx, keys, &meter{call: &call{}}, func(*client.Tx) error { return errScriptKeys }))
		close(written)
		require.Equal(t, errScriptTimeout, <-read)
	})
}

func TestAScriptCountsAsAReaderWhileItIsSlowAndDoesNotWrite(t *testing.T) {
	script, err := lua.Compile([]byte("return 1"))
	require.NoError(t, err)
	run := &scriptRun{script: script, conn: &conn{server: &Server{}}}
	run.conn.server.scripts.add(run.caller.Identity(), script)
	require.False(t, run.onlyReads())
	run.noteExecution(time.Second, false)
	require.True(t, run.onlyReads())
	run.noteExecution(time.Second, true)
	require.False(t, run.onlyReads())
	run.noteExecution(time.Millisecond, false)
	require.False(t, run.onlyReads())
}
