package cli

import (
	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/build"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
)

func (a *App) versionCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "version",
		Short:   "Show the versions of the program and its formats",
		Example: "  holdfast version -o json",
		Args:    exit.Args(0, 0),
		RunE: func(*cobra.Command, []string) error {
			info := build.Read()
			return a.Streams.Result(a.format, info.String(), info.Version, info)
		},
	}
}
