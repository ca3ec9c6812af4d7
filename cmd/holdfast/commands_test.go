package main

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/cli"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
)

const releasedCommands = "testdata/commands.txt"

var rewriteCommands = flag.Bool("rewrite-commands", false, "write "+releasedCommands+" with today's commands; only for a release")

// root is the program's tree of commands, captured by an extra command.
func root(t *testing.T) *cobra.Command {
	t.Helper()
	var out bytes.Buffer
	var found *cobra.Command
	app := &cli.App{Streams: &style.Streams{
		In: strings.NewReader(""), Out: &out, Err: &out, LookupEnv: func(string) (string, bool) { return "", false },
	}}
	look := &cobra.Command{Use: "look", Hidden: true, Run: func(c *cobra.Command, _ []string) { found = c.Root() }}
	require.Zero(t, app.Run(t.Context(), []string{"look"}, append(commands(style.System()), look)...), out.String())
	return found
}

// flagsOf lists a command and those below it with their flags.
func flagsOf(c *cobra.Command) []string {
	if c.Name() == "look" || c.Name() == "help" {
		return nil
	}
	path := strings.TrimSpace(strings.TrimPrefix(c.CommandPath(), c.Root().Name()))
	out := []string{path}
	note := func(f *pflag.Flag) {
		out = append(out, strings.TrimSpace(fmt.Sprintf("%s --%s %s %s", path, f.Name, f.Value.Type(), f.Shorthand)))
	}
	c.LocalFlags().VisitAll(note)
	c.InheritedFlags().VisitAll(note)
	for _, sub := range c.Commands() {
		out = append(out, flagsOf(sub)...)
	}
	return out
}

// keeps reports whether a released command or flag still works. Its name may be an alias now.
func keeps(root *cobra.Command, line string) bool {
	path, flagText, hasFlag := strings.Cut(line, "--")
	words := strings.Fields(path)
	c, rest, err := root.Find(words)
	if err != nil || len(rest) > 0 {
		return false
	}
	if !hasFlag {
		return true
	}
	want := strings.Fields(flagText)
	f := c.Flag(want[0])
	takesNone := func(valueType string) bool { return valueType == "bool" }
	return f != nil && takesNone(f.Value.Type()) == takesNone(want[1]) && (len(want) < 3 || f.Shorthand == want[2])
}

// Scripts written for a released version keep working: every released command and flag exists, with
// its short form, and takes a value as before. Additions are allowed.
func TestReleasedCommandsAndFlagsStay(t *testing.T) {
	today := root(t)
	if *rewriteCommands {
		require.NoError(t, os.WriteFile(releasedCommands, []byte(strings.Join(flagsOf(today)[1:], "\n")+"\n"), 0o644))
	}
	content, err := os.ReadFile(releasedCommands)
	require.NoError(t, err)
	lost := slices.DeleteFunc(strings.Split(strings.TrimRight(string(content), "\n"), "\n"), func(line string) bool {
		return keeps(today, line)
	})
	require.Empty(t, lost, "scripts use these commands and flags: keep the old name as an alias of a renamed command, and the old flag, hidden")
	require.False(t, keeps(today, "put --nothing string "))
	require.False(t, keeps(today, "nothing"))
	require.False(t, keeps(today, "put --timeout bool "))
}

// pflag shows the first words in backticks in the description of a flag as the name of its value,
// so a description must not quote a command that way.
func TestValuesOfFlagsHaveNamesOfOneWord(t *testing.T) {
	for commands := []*cobra.Command{root(t)}; len(commands) > 0; commands = commands[1:] {
		c := commands[0]
		commands = append(commands, c.Commands()...)
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			name, _ := pflag.UnquoteUsage(f)
			require.NotContains(t, name, " ", "%s --%s", c.CommandPath(), f.Name)
		})
	}
}
