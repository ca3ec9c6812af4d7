package cli

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
)

func (a *App) configCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "config",
		Short: "Show settings and their origin",
		Args:  a.unknownCommand,
		RunE:  func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(&cobra.Command{
		Use:   "show [COMMAND] [FLAGS OF THE COMMAND]",
		Short: "Show the settings of a command with value and origin (flag, env, file or default)",
		Long: "Show the settings that a command (default: get) would use with these flags, environment variables and\n" +
			"configuration file. Settings that the command would reject are rejected here with the same exit code.",
		Example: "  holdfast config show\n" +
			"  holdfast config show server --config node1.yaml --id 1\n" +
			"  HOLDFAST_TIMEOUT=1s holdfast config show put -o json",
		DisableFlagParsing: true,
		// The flags belong to the other command, which resolves them.
		PersistentPreRunE: func(*cobra.Command, []string) error { return nil },
		RunE:              func(c *cobra.Command, args []string) error { return a.showConfig(c, args) },
	})
	return c
}

func (a *App) showConfig(c *cobra.Command, args []string) error {
	if len(args) > 0 && (args[0] == "-h" || args[0] == "--help") {
		return c.Help()
	}
	if len(args) == 0 || strings.HasPrefix(args[0], "-") {
		args = append([]string{"get"}, args...)
	}
	target, rest, err := a.root.Find(args)
	if err != nil || target == a.root || !target.Runnable() {
		return exit.Usagef("`holdfast --help` lists the commands", "there is no command %q", args[0])
	}
	if err := target.ParseFlags(rest); err != nil {
		return exit.Usagef(flagHint(target, err), "%w", err)
	}
	target.SetContext(c.Context())
	if err := a.resolve(target); err != nil {
		return err
	}
	if err := a.printSettings(); err != nil || target.PreRunE == nil {
		return err
	}
	return target.PreRunE(target, nil) // checks the settings
}

func (a *App) printSettings() error {
	if a.format == style.JSON {
		return style.PrintJSON(a.Streams.Out, a.settings)
	}
	return style.Table(a.Streams.Out, "SETTING\tVALUE\tORIGIN\tWHERE", func(row func(cells ...any)) {
		for _, s := range a.settings {
			where := s.Where
			if s.Source == config.FromDefault {
				where = "(" + config.EnvName(s.Name) + ")"
			}
			row(s.Name, s.Value, s.Source, where)
		}
	})
}
