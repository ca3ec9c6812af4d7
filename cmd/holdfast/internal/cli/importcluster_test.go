package cli_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/pairfile"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
	"github.com/holdfastdb/holdfast/kv/client"
)

// Goal: with real nodes, exports and imports carry TTLs and leases, and raise versions. A user with
// a prefix grant, who may not raise them, can import too.
func TestImportIntoARealCluster(t *testing.T) {
	p, token := startWithPrefixUser(t, "--read --write")
	const lease = 1<<63 | 1
	_, err := p.dial("").Batch(t.Context(), []client.Item{
		{Kind: client.KindBeginLease, Key: []byte("job/alive"), Lease: lease, TTL: time.Hour},
		{Kind: client.KindPut, Key: []byte("job/alive"), Value: []byte("current"), Lease: lease},
	})
	require.NoError(t, err)
	file := testnode.File(t, "export.jsonl", `
		{"key":"job/alive","value":"old","version":1,"ttl_ms":3600000,"leased":true}
		{"key":"job/gone","value":"1","version":2,"ttl_ms":3600000,"leased":true}
		{"key":"job/plain","value":"2","version":5000000000}
		{"key":"job/timed","value":"3","version":3,"ttl_ms":3600000}`)
	export := func() map[string]pairfile.Exported {
		all := map[string]pairfile.Exported{}
		for line := range strings.Lines(p.output("export")) {
			var pair pairfile.Exported
			require.NoError(t, json.Unmarshal([]byte(line), &pair))
			all[string(pair.Key)] = pair
		}
		return all
	}

	p.env["HOLDFAST_TOKEN_FILE"] = token
	require.Equal(t, "imported 3 keys\n", p.output("import "+file))
	delete(p.env, "HOLDFAST_TOKEN_FILE")
	got := export()
	require.Len(t, got, 4)
	require.Equal(t, "current", string(got["job/alive"].Value))
	for key, pair := range got {
		require.Equal(t, key != "job/plain", pair.TTLMS > 0, key)
		require.Equal(t, key == "job/alive", pair.Leased, key)
	}

	p.output("import " + file)
	require.Greater(t, export()["job/plain"].Version, uint64(5_000_000_000))
}
