package simulate

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/schedule"
)

// Goal: the guide works in a module outside the checkout. Method: its example passes with plain
// `go test`, fails after the guide's edit, and fails again with the command that it has printed.
func TestTheExampleWorksOutsideTheCheckout(t *testing.T) {
	requireSimulations(t)
	root, err := filepath.Abs("../..")
	require.NoError(t, err)
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS(filepath.Join(root, "examples/simulate/register"))))
	shell := func(command string) (output string, passed bool) {
		cmd := exec.CommandContext(t.Context(), "sh", "-c", command)
		cmd.Dir = dir
		cmd.Env = append(cmd.Environ(), schedule.Variable+"=", "TMPDIR="+t.TempDir(), "HOLDFAST="+root)
		out, err := cmd.CombinedOutput()
		return string(out), err == nil
	}

	output, passed := shell(`go mod edit -replace github.com/holdfastdb/holdfast="$HOLDFAST" && go test -v -timeout 1h`)
	require.True(t, passed, output)
	require.Regexp(t, `(?s)the first build takes minutes.* of 5 seeds passed`, output)

	file := filepath.Join(dir, "register.go")
	source, err := os.ReadFile(file)
	require.NoError(t, err)
	const writeBack = "_, err = n.offer(ctx, key, newest)"
	require.Contains(t, string(source), writeBack)
	require.NoError(t, os.WriteFile(file, []byte(strings.Replace(string(source), writeBack, "", 1)), 0o644))
	found, passed := shell(`HOLDFAST_SCHEDULE=1-500 HOLDFAST_EXPLAIN=0 go test -timeout 1h`)
	require.False(t, passed, found)
	match := regexp.MustCompile(`(?s)violation \(linearizability[^\n]*; (hash \w+).*repeat it: ([^\n]*)`).FindStringSubmatch(found)
	require.NotNil(t, match, found)

	output, passed = shell(match[2])
	require.False(t, passed, output)
	require.Contains(t, output, match[1])
}
