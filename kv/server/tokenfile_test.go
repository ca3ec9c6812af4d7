package server

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// A client whose token is retired while its token file is empty waits for the new token. Its
// watches, writes and unary calls then continue.
func TestClientsOutliveTheReplacementOfTheirToken(t *testing.T) {
	inVirtualTime(t, testClientsOutliveTheReplacementOfTheirToken)
}

func testClientsOutliveTheReplacementOfTheirToken(t *testing.T) {
	g, ctx := newGuarded(t, 1), t.Context()
	g.grant("app", "r", "")
	g.token()
	c := g.withToken()
	results := make(chan error, 2)
	for changes, err := range c.Watch(ctx, client.WatchSpec{Prefix: []byte("a/")}) {
		require.NoError(t, err)
		if len(changes.Events) > 0 {
			break
		}
		require.NoError(t, os.Truncate(g.tokenFile(), 0))
		token := secure.NewToken("test")
		g.act(kvpb.AccessAction_ACCESS_REPLACE_TOKENS, "user", "app", []byte(secure.HashToken(token)))
		go func() { results <- errOf(c.Put(ctx, []byte("a/1"), nil)) }()
		go func() {
			s, err := c.Snapshot(ctx)
			if err == nil {
				s.Close()
			}
			results <- err
		}()
		g.await("the old token is rejected", func() bool { return strings.Contains(g.log.String(), "refused a caller") })
		require.NoError(t, os.WriteFile(g.tokenFile(), []byte(token), 0o600))
	}
	require.NoError(t, <-results)
	require.NoError(t, <-results)
}
