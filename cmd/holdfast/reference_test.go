package main

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/dev"
)

var rewriteReference = flag.Bool("rewrite-reference", false, "write the manual's pages of commands and settings")

const (
	commandsPage = "docs/reference/commands.md"
	settingsPage = "docs/reference/settings.md"
	testingPage  = "docs/test-your-system/commands.md"

	generatedNote = "`make generate` writes this page from the program's help, with `cmd/holdfast/reference_test.go`. " +
		"Do not edit it."

	// flagColumns is about the width at which GitHub begins to scroll a code block.
	flagColumns = 110
)

// testingCommands test other systems or Holdfast's source, so the store's manual leaves them out.
var testingCommands = []string{"attack", "check export", "check history", "live", "play", "sim"}

// reference renders the pages. cobra's own generator is not used because it writes a page for each
// command, with the long text and all inherited flags.
type reference struct {
	root *cobra.Command
	// client has the flags that connect to a cluster.
	client *pflag.FlagSet
}

// referencePages returns the content of each generated page by its path.
func referencePages(t *testing.T) map[string]string {
	t.Helper()
	client := &cobra.Command{}
	connect.Flags(client, dev.DefaultEndpoints())
	r := reference{root: root(t), client: client.Flags()}
	server, _, err := r.root.Find([]string{"server"})
	require.NoError(t, err)
	return map[string]string{
		commandsPage: r.commands(),
		settingsPage: r.settings(server),
		testingPage:  r.testing(),
	}
}

func (r reference) commands() string {
	page := "# Commands\n\nThis page lists the commands of `holdfast` with their own flags. `holdfast COMMAND --help` adds " +
		"explanations and examples. [Settings](settings.md) has the flags of all commands and the *client flags*, and " +
		"the commands for tests have [their own page](../test-your-system/commands.md).\n\n" + generatedNote + "\n"
	for _, group := range append(r.root.Groups(), &cobra.Group{Title: "Other"}) {
		page += "\n## " + strings.TrimSuffix(group.Title, ":") + "\n"
		for _, c := range r.root.Commands() {
			if c.GroupID == group.ID {
				page += r.sections(c, "###", func(c *cobra.Command) bool { return !isTesting(c) })
			}
		}
	}
	return page
}

func (r reference) testing() string {
	page := "# Commands for tests\n\nThis page lists the commands that test other systems or Holdfast's own source. " +
		"`holdfast COMMAND --help` adds explanations and examples. Each command also takes the " +
		"[flags of all commands](../reference/settings.md#all-commands).\n\n" + generatedNote + "\n"
	for _, c := range r.root.Commands() {
		page += r.sections(c, "##", isTesting)
	}
	return page
}

func (r reference) settings(server *cobra.Command) string {
	return "# Settings\n\nThis page lists the settings of a node, and those that commands share. A setting can also " +
		"come from [the environment or a file](cli.md#settings).\n\n" + generatedNote + "\n" +
		"\n## All commands\n\n" + codeBlock(r.root.PersistentFlags().FlagUsagesWrapped(flagColumns)) +
		"\n## Client flags\n\nThe [commands](commands.md) that connect to a cluster take these flags. A command lists one " +
		"of them again if its meaning or default differs there.\n\n" + codeBlock(r.client.FlagUsagesWrapped(flagColumns)) +
		"\n## Server\n\n" + codeBlock(r.ownFlags(server).FlagUsagesWrapped(flagColumns))
}

// sections describes the wanted commands among c and those below it.
func (r reference) sections(c *cobra.Command, heading string, wanted func(*cobra.Command) bool) string {
	if !c.IsAvailableCommand() {
		return ""
	}
	// The subcommands of completion differ only in the name of the shell.
	isLeaf := !c.HasAvailableSubCommands() || c.Name() == "completion"
	takesArguments := c.Use != c.Name()
	text := ""
	if wanted(c) && (isLeaf || takesArguments || c.HasAvailableLocalFlags()) {
		text = fmt.Sprintf("\n%s %s\n\n%s", heading, nameOf(c), r.describe(c))
	}
	if isLeaf {
		return text
	}
	for _, sub := range c.Commands() {
		text += r.sections(sub, heading, wanted)
	}
	return text
}

// describe returns the summary, the usage line and the flags of a command.
func (r reference) describe(c *cobra.Command) string {
	summary := strings.TrimSuffix(c.Short, ".") + "."
	if c.Name() == "server" || c.Annotations[config.SettingsOf] == "server" {
		return summary + " The command takes the [settings of a node](settings.md#server).\n"
	}
	usage := c.Parent().CommandPath() + " " + c.Use + r.clientFlags(c)
	return summary + "\n\n" + codeBlock(usage+"\n"+r.ownFlags(c).FlagUsagesWrapped(flagColumns))
}

// clientFlags returns the part of a usage line that stands for the client flags.
func (r reference) clientFlags(c *cobra.Command) string {
	if !isClient(c) {
		return ""
	}
	missing := slices.DeleteFunc(config.Names(r.client), func(name string) bool { return c.Flag(name) != nil })
	if len(missing) == 0 {
		return " [client flags]"
	}
	return " [client flags except --" + strings.Join(missing, ", --") + "]"
}

// ownFlags returns the flags of a command, apart from the client flags. A flag that an earlier
// subcommand has too refers to that subcommand.
func (r reference) ownFlags(c *cobra.Command) *pflag.FlagSet {
	own := pflag.NewFlagSet(c.Name(), pflag.ContinueOnError)
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if isClient(c) && hasFlag(r.client, f) {
			return
		}
		shown := *f
		if f.Name == "workers" && c.Parent().Name() == "sim" {
			shown.DefValue = "the number of CPUs"
		}
		siblings := c.Parent().Commands()
		first := siblings[slices.IndexFunc(siblings, func(s *cobra.Command) bool { return hasFlag(s.LocalFlags(), f) })]
		if first != c && c.Parent() != r.root && isTesting(first) == isTesting(c) {
			shown.Usage = "as in " + nameOf(first)
		}
		own.AddFlag(&shown)
	})
	return own
}

// hasFlag reports whether the set has a flag with the same name, description and default.
func hasFlag(set *pflag.FlagSet, f *pflag.Flag) bool {
	other := set.Lookup(f.Name)
	return other != nil && other.Usage == f.Usage && other.DefValue == f.DefValue
}

func isClient(c *cobra.Command) bool { return c.Flag("endpoints") != nil }

func nameOf(c *cobra.Command) string {
	return strings.TrimPrefix(c.CommandPath(), c.Root().Name()+" ")
}

func isTesting(c *cobra.Command) bool {
	return slices.Contains(testingCommands, nameOf(c)) || c.HasParent() && isTesting(c.Parent())
}

func codeBlock(lines string) string { return "```text\n" + lines + "```\n" }

// Goal: the manual has today's commands, flags and defaults. Method: render the pages from the tree
// of commands, and compare them with the files.
func TestReferencePagesAreCurrent(t *testing.T) {
	for page, want := range referencePages(t) {
		path := filepath.Join("..", "..", page)
		if *rewriteReference {
			require.NoError(t, os.WriteFile(path, []byte(want), 0o644))
		}
		content, err := os.ReadFile(path)
		require.NoError(t, err)
		require.Equal(t, want, string(content), "%s is stale: run `make generate`", page)
	}
}

// Goal: each machine generates the same pages. Method: render them again with another number of
// CPUs and other directories.
func TestReferencePagesDoNotDependOnTheMachine(t *testing.T) {
	want := referencePages(t)
	cpus := runtime.GOMAXPROCS(0)
	runtime.GOMAXPROCS(cpus + 1)
	defer runtime.GOMAXPROCS(cpus)
	dir := t.TempDir()
	t.Chdir(dir)
	for _, name := range []string{"HOME", "TMPDIR", "XDG_CACHE_HOME", "XDG_STATE_HOME"} {
		t.Setenv(name, dir)
	}
	require.Equal(t, want, referencePages(t))
}
