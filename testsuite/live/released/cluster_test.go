package released

import (
	"context"
	"maps"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/holdfastdb/holdfast/internal/testos"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/testsuite/live"
)

func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m, goleak.Cleanup(func(code int) {
		live.RemoveSharedProgram()
		os.Exit(code)
	}))
}

// today is the path of today's program.
func today(t *testing.T) string {
	t.Helper()
	testos.RequireServers(t)
	binary, err := live.SharedProgram()
	require.NoError(t, err)
	return binary
}

// patience is the timeout of a test that waits for something; running into it says nothing about
// the cluster but that it hangs.
func patience(t *testing.T, most time.Duration) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), most)
	t.Cleanup(cancel)
	return ctx
}

// requireKeys reads all keys, together and one by one, and compares them with what they must have.
func requireKeys(ctx context.Context, t *testing.T, c *client.Client, want map[string]entry, erased []string) {
	t.Helper()
	got := make(map[string]entry, len(want))
	for p, err := range c.Scan(ctx, nil) {
		require.NoError(t, err)
		got[string(p.Key)] = entry{string(p.Value), p.Version}
	}
	requireSame(t, want, got)

	names := slices.Collect(maps.Keys(want))
	var keys [][]byte
	for _, name := range append(names, erased...) {
		keys = append(keys, []byte(name))
	}
	results, err := c.MultiGet(ctx, keys)
	require.NoError(t, err)
	clear(got)
	for i, r := range results {
		if r.Found {
			got[string(keys[i])] = entry{string(r.Value), r.Version}
		}
	}
	requireSame(t, want, got)
}

// requireSame names the keys that differ; some values are too long to be printed.
func requireSame(t *testing.T, want, got map[string]entry) {
	t.Helper()
	var differ []string
	for key, e := range want {
		if got[key] != e {
			differ = append(differ, key)
		}
	}
	for key := range got {
		if _, wanted := want[key]; !wanted {
			differ = append(differ, key)
		}
	}
	slices.Sort(differ)
	require.Empty(t, differ, "these keys do not have the value and the version that they must have")
}
