package testnode

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
)

// Execute runs the command that build returns, with input as its standard input. It returns the
// exit code and both outputs. The text of an error is at the end of talk.
func Execute(ctx context.Context, input string, args []string, build func(*style.Streams) *cobra.Command) (code int, out, talk string) {
	var stdout, stderr bytes.Buffer
	c := build(&style.Streams{In: strings.NewReader(input), Out: &stdout, Err: &stderr})
	c.SetArgs(args)
	c.SilenceErrors, c.SilenceUsage = true, true
	err := c.ExecuteContext(ctx)
	if err != nil {
		stderr.WriteString(exit.Text(err))
	}
	return exit.Code(err), stdout.String(), stderr.String()
}

// File writes an input for a command to a new temporary directory, and returns the file's path.
func File(t testing.TB, name, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	require.NoError(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}
