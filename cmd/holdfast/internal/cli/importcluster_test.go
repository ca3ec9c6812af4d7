package cli_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/pairfile"
	"github.com/holdfastdb/holdfast/kv/client"
)

// Goal: with real nodes, exports and imports carry TTLs and leases, and raise versions. A user with
// a prefix grant, who may not raise them, can import too.
func TestImportIntoARealCluster(t *testing.T) {
	dir, env, run := startWithPrefixUser(t, "--read --write")
	c, err := client.Dial(t.Context(), client.Config{
		Endpoints: []string{env["HOLDFAST_ENDPOINTS"]}, TLSDir: env["HOLDFAST_TLS_DIR"], RequestTimeout: 5 * time.Minute,
	})
	require.NoError(t, err)
	defer c.Close()
	const lease = 1<<63 | 1
	_, err = c.Batch(t.Context(), []client.Item{
		{Kind: client.KindBeginLease, Key: []byte("job/alive"), Lease: lease, TTL: time.Hour},
		{Kind: client.KindPut, Key: []byte("job/alive"), Value: []byte("current"), Lease: lease},
	})
	require.NoError(t, err)
	file := filepath.Join(dir, "export.jsonl")
	require.NoError(t, os.WriteFile(file, []byte(`
		{"key":"job/alive","value":"old","version":1,"ttl_ms":3600000,"leased":true}
		{"key":"job/gone","value":"1","version":2,"ttl_ms":3600000,"leased":true}
		{"key":"job/plain","value":"2","version":5000000000}
		{"key":"job/timed","value":"3","version":3,"ttl_ms":3600000}`), 0o600))
	export := func() map[string]pairfile.Exported {
		all := map[string]pairfile.Exported{}
		for line := range strings.Lines(run("export")) {
			var p pairfile.Exported
			require.NoError(t, json.Unmarshal([]byte(line), &p))
			all[string(p.Key)] = p
		}
		return all
	}

	env["HOLDFAST_TOKEN_FILE"] = filepath.Join(dir, "token")
	require.Equal(t, "imported 3 keys\n", run("import "+file))
	delete(env, "HOLDFAST_TOKEN_FILE")
	got := export()
	require.Len(t, got, 4)
	require.Equal(t, "current", string(got["job/alive"].Value))
	for key, p := range got {
		require.Equal(t, key != "job/plain", p.TTLMS > 0, key)
		require.Equal(t, key == "job/alive", p.Leased, key)
	}

	run("import " + file)
	require.Greater(t, export()["job/plain"].Version, uint64(5_000_000_000))
}
