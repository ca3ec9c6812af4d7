package cli_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/internal/output"
)

// startWithPrefixUser starts a secure cluster with a user who has the given permissions for "job/".
// The user's token is in dir/token. run executes a command that must succeed, by default as an
// operator, and returns its output.
func startWithPrefixUser(t *testing.T, permissions string) (dir string, env map[string]string, run func(string) string) {
	dir, endpoint, _ := startDev(t, "--secure")
	env = map[string]string{
		"HOLDFAST_ENDPOINTS": endpoint, "HOLDFAST_TLS_DIR": filepath.Join(dir, "certs", "operator"), "HOLDFAST_TIMEOUT": "5m", "HOLDFAST_WAIT": "5m",
	}
	run = func(line string) string {
		var out, talk output.Buffer
		require.Equal(t, exit.OK, newApp("", &out, &talk, env).Run(t.Context(), strings.Fields(line)), "%s: %s", line, &talk)
		return out.String()
	}
	run("access user app --prefix job/ " + permissions)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "token"), []byte(run("access token app")), 0o600))
	return dir, env, run
}

// Commands that stay within a prefix need no permission for other keys.
func TestUserWithAPrefixSortsAndMeasures(t *testing.T) {
	dir, env, run := startWithPrefixUser(t, "--read --write")
	env["HOLDFAST_TOKEN_FILE"] = filepath.Join(dir, "token")
	run("put job/3 c job/1 a job/4 d job/2 b")
	require.Equal(t, "job/1\ta\njob/2\tb\njob/3\tc\njob/4\td\n", run("scan --prefix job/ --sorted"))
	require.Equal(t, "job/4\td\njob/3\tc\n", run("scan --prefix job/ --reverse --limit 2"))
	var out, talk output.Buffer
	require.Equal(t, exit.Denied, newApp("", &out, &talk, env).Run(t.Context(), []string{"scan", "--sorted"}))
	require.Equal(t, exit.Denied, newApp("", &out, &talk, env).Run(t.Context(), []string{"scan", "--from", "job/1", "--to", "job1"}))
	require.Equal(t, exit.Denied, newApp("", &out, &talk, env).Run(t.Context(), []string{"delete", "--prefix", "job"}))
	require.Empty(t, out.String())
	require.Equal(t, "3\n", run("scan --from job/2 --to job0 --count"))
	require.Equal(t, "Deleted 4 keys\n", run("delete --prefix job/"))
	run("bench --prefix job/ --ops get --keys 1 --clients 1 --duration 10ms")
	require.Contains(t, run("scan --prefix job/k"), "job/k0")
}
