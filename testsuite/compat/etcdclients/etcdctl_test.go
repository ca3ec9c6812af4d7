package etcdclients

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// ECLI-4.
func TestEtcdctlWorks(t *testing.T) {
	requireNightly(t)
	binary := buildTool(t, "etcdctl")
	nodes := startCluster(t, 3, 2, "")
	etcdctl := tool{t, []string{binary, "--endpoints", nodes.urls(), "--dial-timeout", "1m", "--command-timeout", "1m"}}
	prints := func(expected, command string) {
		t.Helper()
		require.Equal(t, expected, strings.Join(strings.Fields(etcdctl.must(strings.Fields(command)...)), " "), command)
	}

	prints("OK", "put a 1")
	prints("OK a 1", "put a 2 --prev-kv")
	prints("OK", "put ab 3")
	prints("a 2 ab 3", "get a --prefix")
	prints("a 1", "get a --rev 2")
	prints("ab", "get a --prefix --keys-only --sort-by MODIFY --order DESCEND --limit 1")
	out, err := etcdctl.try("value(\"a\") = \"2\"\n\nput b 4\nget b\n\ndel a\n\n", "txn")
	require.NoError(t, err)
	require.Equal(t, []string{"SUCCESS", "OK", "b", "4"}, strings.Fields(out))
	prints("2", "del a --prefix")

	watcher := startDaemon(t, "", etcdctl.with("watch", "a", "--rev", "3")...)
	eventually(t, "the events", func() error {
		if got := strings.Join(strings.Fields(watcher.output()), " "); got != "PUT a 2 DELETE a" {
			return fmt.Errorf("etcdctl printed %q", got)
		}
		return nil
	})
	prints("compacted revision 4", "compact 4")
	etcdctl.fails("required revision has been compacted", "get", "a", "--rev", "3")

	lease := strings.Fields(etcdctl.must("lease", "grant", "3600"))[1]
	prints("OK", "put c 5 --lease "+lease)
	prints("found 1 leases "+lease, "lease list")
	prints("lease "+lease+" keepalived with TTL(3600)", "lease keep-alive --once "+lease)
	require.Contains(t, etcdctl.must("lease", "timetolive", "--keys", lease), "attached keys([c])")
	prints("lease "+lease+" revoked", "lease revoke "+lease)
	prints("", "get c")
	prints("held", "lock mutex echo held")

	for _, port := range nodes.ports {
		etcdctl.await("http://"+port, "member", "list")
	}
	require.Equal(t, 3, strings.Count(etcdctl.must("endpoint", "health", "--cluster", "-w", "json"), `"health":true`))
	require.Equal(t, 3, strings.Count(etcdctl.must("endpoint", "status", "-w", "json"), `"version":"3.7.`))
	prints("", "alarm list")
	etcdctl.must("defrag")
	tool{t, []string{binary, "--endpoints", nodes.ports[0]}}.must("snapshot", "save", filepath.Join(t.TempDir(), "snapshot"))
	etcdctl.fails("Unimplemented", "member", "remove", "1")
	etcdctl.fails("Unimplemented", "user", "list")
}
