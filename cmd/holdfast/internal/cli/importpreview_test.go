package cli_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
)

func TestDryRunShowsThePairsAndNeedsNoCluster(t *testing.T) {
	p := newProgram(t)
	p.fault = unreachable
	p.input = "Key;Value\r\ncaf\xe9;1,50\r\nmail;\"a\r\nb\"\r\n"
	out, _ := p.succeed(t, "import", "-", "--dry-run", "--encoding", "cp1252")
	require.Equal(t, `format     csv
encoding   windows-1252
separator  ";"
header     "Key;Value"
columns    key in 1, value in 2

LINE  KEY     VALUE     TTL
2     "café"  "1,50"    -
3     "mail"  "a\r\nb"  -

would import 2 keys; nothing was written
`, out)
	p.fail(t, exit.Denied, "--encoding windows-1252", "import", "-", "--dry-run")
}

// An ambiguity after several batches of a pipe still prevents all writes.
func TestAmbiguousInputWritesNothing(t *testing.T) {
	p := newProgram(t)
	var rows strings.Builder
	for i := range 2500 {
		fmt.Fprintf(&rows, "k%d,1\n", i)
	}
	p.input = rows.String() + "caf\xe9,1\n"
	p.fail(t, exit.Denied, "line 2501", "import", "-")
	out, _ := p.succeed(t, "export")
	require.Empty(t, out)
}

func TestOversizedFilesAreRejected(t *testing.T) {
	dir := t.TempDir()
	large := filepath.Join(dir, "large")
	require.NoError(t, os.WriteFile(large, nil, 0o600))
	require.NoError(t, os.Truncate(large, 100<<20))
	p := newProgram(t)
	p.input = strings.Repeat("get a\n", 20_000)
	for _, c := range []struct {
		want string
		args []string
	}{
		{"too large", []string{"get", "a", "--config", large}},
		{"too large", []string{"sim", "replay", large}},
		{"too large", []string{"sim", "run", "--known", large, "--dir", dir}},
		{"not text", []string{"import", large}},
		{"more than 10000 operations", []string{"txn", "-"}},
	} {
		code, _, talk := p.run(c.args...)
		require.NotZero(t, code, c.args)
		require.Contains(t, talk, c.want, c.args)
	}
}
