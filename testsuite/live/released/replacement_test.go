package released

import (
	"context"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// replaced is the keyspace whose contents an import has replaced. From feature level 10 on, the new
// contents are stored beside the old ones, under other keys of the engine.
const replaced = "replaced"

// dumpRevision is the revision of the imported dump.
const dumpRevision = 40

// recordReplacement gives the keyspace a key, and then replaces it by the key of a dump of etcd.
func recordReplacement(ctx context.Context, t *testing.T, c *site) {
	require.Contains(t, c.run(ctx, t, "cluster", "upgrade", "--wait", "5m").Stdout, fmt.Sprintf("feature level %d.", newestLevel))
	c.keyspaces.open(ctx, t, replaced, c.operator).put("old", "before the import", 0)

	encode := func(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }
	content := fmt.Sprintf(`{"header":{"revision":%d},"kvs":[{"key":%q,"create_revision":10,"mod_revision":20,"version":2,"value":%q}],"count":1}`,
		dumpRevision, encode("imported"), encode("from the dump"))
	dump := filepath.Join(t.TempDir(), "dump.json")
	require.NoError(t, os.WriteFile(dump, []byte(content), 0o600))
	c.run(ctx, t, "import", "--keyspace", replaced, "--replace", dump)
}

// requireReplacement checks that the keyspace has only the imported key, and takes writes.
func requireReplacement(ctx context.Context, t *testing.T, c *site) {
	t.Helper()
	k := c.keyspaces.open(ctx, t, replaced, c.operator)
	require.Equal(t, []string{"imported=from the dump 10-20"}, k.list(0))
	require.Greater(t, k.put("new", "today", 0), int64(dumpRevision))
}
