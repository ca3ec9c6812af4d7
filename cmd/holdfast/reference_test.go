package main

import (
	"flag"
	"os"
	"runtime"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/dev"
)

var rewriteReference = flag.Bool("rewrite-reference", false, "write the manual's page of settings")

const (
	settingsPath = "../../docs/reference/settings.md"
	// flagColumns is about the width at which GitHub begins to scroll a code block.
	flagColumns = 110
)

// settingsPage renders the page of settings from the program's flags.
func settingsPage(t *testing.T) string {
	t.Helper()
	program := root(t)
	client := &cobra.Command{}
	connect.Flags(client, dev.DefaultEndpoints())
	server, _, err := program.Find([]string{"server"})
	require.NoError(t, err)
	return "# Settings\n\nThis page lists the settings of a node, and those that commands share. A setting can also " +
		"come from [the environment or a file](cli.md#settings).\n\n" +
		"`make generate` writes this page from the program's help, with `cmd/holdfast/reference_test.go`. Do not edit it.\n" +
		"\n## All commands\n\n" + flagBlock(program.PersistentFlags()) +
		"\n## Client flags\n\nThe commands that connect to a cluster take these flags. `holdfast COMMAND --help` shows " +
		"where their meaning or default differs.\n\n" + flagBlock(client.Flags()) +
		"\n## Server\n\n" + flagBlock(server.LocalFlags())
}

func flagBlock(flags *pflag.FlagSet) string {
	return "```text\n" + flags.FlagUsagesWrapped(flagColumns) + "```\n"
}

// Goal: the manual has today's settings and defaults. Method: render the page from the flags, and
// compare it with the file.
func TestSettingsPageIsCurrent(t *testing.T) {
	want := settingsPage(t)
	if *rewriteReference {
		require.NoError(t, os.WriteFile(settingsPath, []byte(want), 0o644))
	}
	content, err := os.ReadFile(settingsPath)
	require.NoError(t, err)
	require.Equal(t, want, string(content), "the page is stale: run `make generate`")
}

// Goal: each machine generates the same page. Method: render it again with another number of
// CPUs and other directories.
func TestSettingsPageDoesNotDependOnTheMachine(t *testing.T) {
	want := settingsPage(t)
	cpus := runtime.GOMAXPROCS(0)
	runtime.GOMAXPROCS(cpus + 1)
	defer runtime.GOMAXPROCS(cpus)
	dir := t.TempDir()
	t.Chdir(dir)
	for _, name := range []string{"HOME", "TMPDIR", "XDG_CACHE_HOME", "XDG_STATE_HOME"} {
		t.Setenv(name, dir)
	}
	require.Equal(t, want, settingsPage(t))
}
