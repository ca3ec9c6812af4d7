package cli

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/build"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
)

// manCommand returns `holdfast man`.
func manCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "man DIR",
		Short: "Write the man pages to a directory",
		Long: "Write a man page for each command to DIR, which is created if necessary. The packages and archives already\n" +
			"contain these pages. If SOURCE_DATE_EPOCH is set, it determines their date.",
		Example: "  holdfast man ~/.local/share/man/man1",
		Args:    exit.Args(1, 1),
		RunE: func(c *cobra.Command, args []string) error {
			if err := writeManPages(c.Root(), args[0]); err != nil {
				return fmt.Errorf("cannot write the man pages: %w", err)
			}
			return nil
		},
	}
}

// writeManPages changes the help texts of all commands, so they must not be shown afterwards.
func writeManPages(root *cobra.Command, dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	toMarkdown(root)
	return doc.GenManTree(root, &doc.GenManHeader{Source: "Holdfast " + build.Version(), Manual: "Holdfast Manual"}, dir)
}
