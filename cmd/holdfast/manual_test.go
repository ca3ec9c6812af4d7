package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"
)

// Each command has a man page that contains its help and that of its flags, with no character lost
// to markup.
func TestManPagesContainTheHelp(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "man1")
	man, _, err := root(t).Find([]string{"man"})
	require.NoError(t, err)
	require.NoError(t, man.RunE(man, []string{dir}))

	// Fonts, escapes, headings and spacing may differ.
	layout := regexp.MustCompile("\\\\f[BIRP]|\\\\&|(?m:^\\.[A-Z]+\\b|^#+ )|[\\\\`\\s]")
	plain := func(text string) string { return layout.ReplaceAllString(text, "") }
	var check func(c *cobra.Command)
	check = func(c *cobra.Command) {
		content, err := os.ReadFile(filepath.Join(dir, strings.ReplaceAll(c.CommandPath(), " ", "-")+".1"))
		require.NoError(t, err)
		page := plain(string(content))
		for _, text := range []string{c.Use, c.Short, c.Long, c.Example} {
			require.Contains(t, page, plain(text), c.CommandPath())
		}
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if !f.Hidden {
				require.Contains(t, page, plain(f.Usage), c.CommandPath())
			}
		})
		for _, sub := range c.Commands() {
			if sub.IsAvailableCommand() {
				check(sub)
			}
		}
	}
	check(root(t))
}
