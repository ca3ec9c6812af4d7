package cli_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
)

// usersSnapshot is from etcd 3.7.4, with authentication enabled, one key, and these users:
//
//	app   may read the prefixes /service/ and /config/, the key /service/covered and the range from
//	      /a to /c, and read and write the key /single. Through a second role, it may write the
//	      prefix /service/ and all keys from /z on.
//	cert  has no password, and may read the empty prefix.
//	idle  has no role.
//	root  has the role root.
const usersSnapshot = "testdata/users.db.gz"

// USER-6: an import gives nobody more than etcd did, and changes no users if it is refused.
func TestImportOfUsersWidensNothing(t *testing.T) {
	p := startSecure(t)
	run := func(line string) string {
		_, talk := p.succeed(t, strings.Fields(line)...)
		return talk
	}
	listed := func() string { return strings.Join(strings.Fields(p.output("access list --keyspace pg"))[5:], " ") }
	const withUsers = "import --keyspace pg --users " + usersSnapshot
	const imported = `app user of pg - yes read "/config/", read and write "/service/" cert user of pg - - read all keys ` +
		`idle user of pg - yes none root user of pg - yes read and write all keys pg keyspace - - serves only users`

	require.Contains(t, run("import --keyspace pg "+usersSnapshot), "etcd had authentication enabled")
	require.NotContains(t, run("export --keyspace pg"), "warning")
	p.fail(t, exit.Denied, "already has keys", strings.Fields(withUsers)...)
	p.fail(t, exit.Usage, "needs a snapshot", "import", "--keyspace", "pg", "--users", "testdata/etcdctl.json")
	require.Empty(t, listed())

	run("access user app other --keyspace pg --all-keys --read")
	p.fail(t, exit.Denied, "already has users", strings.Fields(withUsers)...)
	for range 2 {
		talk := run(withUsers + " --replace")
		require.Equal(t, 3, strings.Count(talk, `left out for user "app"`), talk)
		require.Equal(t, imported, listed())
	}
	require.Contains(t, run("access list"), "no grant yet")
	require.Contains(t, run("access revoke app"), "keeps its access")
	require.Equal(t, imported, listed())

	backup := filepath.Join(t.TempDir(), "backup")
	run("backup create " + backup)
	for _, line := range []string{"export --keyspace pg", "export --keyspace pg --from-backup " + backup, "backup restore --keyspace pg --as copy " + backup} {
		require.Contains(t, run(line), "users and permissions", line)
	}
	run("keyspace set pg --auth certificate")
	require.NotContains(t, listed(), "only users")
}
