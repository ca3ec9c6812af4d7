package redis

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/semaphore"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/lua"
	"github.com/holdfastdb/holdfast/kv/resp"
	"github.com/holdfastdb/holdfast/kv/service"
)

func TestSlowScriptsDoNotHoldUpQuickOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, err := client.Dial(t.Context(), client.Config{Endpoints: []string{"node"}, Dialer: dialNowhere})
		require.NoError(t, err)
		defer func() { _ = store.Close() }()
		server := &Server{interpreters: semaphore.New(1), slowInterpreters: semaphore.New(1)}
		run := func(ctx context.Context, source string) error {
			script, err := lua.Compile([]byte(source))
			if err != nil {
				return err
			}
			s := &scriptRun{script: script, conn: &conn{server: server, held: service.Account{Budget: &server.held}}}
			return store.Txn(ctx, func(tx *client.Tx) error { return s.execute(tx, &reply{version: resp.V2}) })
		}

		server.slowInterpreters <- struct{}{} // another slow script is running
		ctx, cancel := context.WithCancel(t.Context())
		slow := make(chan error, 1)
		go func() { slow <- run(ctx, "for i = 1, 1e6 do end") }()
		synctest.Wait()
		require.Empty(t, slow)
		require.NoError(t, run(t.Context(), "return 1"))

		cancel()
		require.ErrorIs(t, <-slow, errScriptTimeout)
		require.Empty(t, server.interpreters)
		require.Len(t, server.slowInterpreters, 1)
	})
}
