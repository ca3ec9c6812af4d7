package cli

import (
	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/build"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
)

func (a *App) versionCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "version",
		Short:   "Show the versions of the program and its formats",
		Example: "  holdfast version -o json",
		Args:    exit.Args(0, 0),
		RunE:    func(*cobra.Command, []string) error { return a.printVersion() },
	}
}

// addVersionFlag makes `holdfast --version` the same as `holdfast version`. Cobra's own flag would
// ignore --output.
func (a *App) addVersionFlag() {
	version := a.root.Flags().Bool("version", false, "show the version")
	config.Argument(a.root.Flags(), "version")
	a.root.RunE = func(c *cobra.Command, _ []string) error {
		if *version {
			return a.printVersion()
		}
		return c.Help()
	}
}

func (a *App) printVersion() error {
	info := build.Read()
	return a.Streams.Result(a.format, info.String(), info.Version, info)
}
