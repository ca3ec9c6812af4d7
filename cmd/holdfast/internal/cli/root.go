package cli

import (
	"cmp"
	"errors"
	"log/slog"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/backup"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/bench"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/certs"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/check"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/cluster"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/console"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/dev"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/dump"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/keyops"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/keys"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/keyspaces"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/leases"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/locks"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/recovercmd"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/serve"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/internal/suggest"
)

const (
	groupRun  = "run"
	groupUse  = "use"
	groupTest = "test"
)

// build makes the tree of commands.
func (a *App) build(extra []*cobra.Command) {
	a.format = style.Text
	a.root = &cobra.Command{
		Use:   "holdfast",
		Short: "A distributed key-value store with linearizable reads and writes, built on Raft",
		Long: "Holdfast is a distributed key-value store with linearizable reads and writes, built on Raft. It ships with a\n" +
			"deterministic simulator and a linearizability checker.\n\n" +
			"Settings come from flags, HOLDFAST_<NAME> environment variables and a YAML file (--config), in this order of\n" +
			"precedence; `holdfast config show` shows the origin of each value.",
		Example: "  holdfast dev                      # a local cluster of three nodes, with a shell\n" +
			"  holdfast put user1 john           # from another terminal\n" +
			"  holdfast get user1\n" +
			"  holdfast bench --duration 5s",
		SilenceErrors: true,
		SilenceUsage:  true,
		Args:          a.unknownCommand,
		PersistentPreRunE: func(c *cobra.Command, args []string) error {
			if err := a.resolve(c); err != nil {
				return err
			}
			if prefix, err := c.Flags().GetString("prefix"); err == nil {
				keyops.NotePattern(a.Streams, prefix)
			}
			return a.expandPaths(c, args)
		},
	}
	a.root.SetIn(a.Streams.In)
	a.root.SetOut(a.Streams.Out)
	a.root.SetErr(a.Streams.Err)
	a.root.SetFlagErrorFunc(func(c *cobra.Command, err error) error {
		return exit.Usagef(flagHint(c, err), "%w", err)
	})
	a.root.PersistentFlags().VarP(&a.format, "output", "o", "output format: text, json or raw")
	a.root.PersistentFlags().StringVar(&a.file, config.FileFlag, "", "configuration file (YAML)")
	a.addVersionFlag()
	a.root.AddGroup(
		&cobra.Group{ID: groupRun, Title: "Run a cluster:"},
		&cobra.Group{ID: groupUse, Title: "Read and write data:"},
		&cobra.Group{ID: groupTest, Title: "Benchmark, test and check:"},
	)
	page := dev.Console{Listen: console.DefaultListen, Serve: console.Serve}
	a.add(groupRun,
		dev.Command(a.Streams, &a.format, page),
		serve.Command(a.Streams),
		a.statusCommand(),
		a.suggesting(cluster.Command(a.Streams, &a.format, dev.DefaultEndpoints())),
		console.Command(a.Streams, dev.DefaultEndpoints()),
		a.suggesting(backup.Command(a.Streams, &a.format, dev.DefaultEndpoints())),
		a.suggesting(recovercmd.Command(a.Streams)),
		certs.Command(a.Streams, &a.format),
		a.suggesting(cluster.AccessCommand(a.Streams, &a.format, dev.DefaultEndpoints())),
		a.suggesting(leases.Command(a.Streams, &a.format, dev.DefaultEndpoints())),
		a.suggesting(keyspaces.Command(a.Streams, &a.format, dev.DefaultEndpoints())),
	)
	a.add(groupUse, keys.Commands(a.Streams, &a.format, dev.DefaultEndpoints())...)
	a.add(groupUse, dump.Commands(a.Streams, &a.format, dev.DefaultEndpoints())...)
	a.add(groupUse, locks.Commands(a.Streams, &a.format, dev.DefaultEndpoints())...)
	a.add(groupUse, a.shellCommand())
	a.add(groupTest, append([]*cobra.Command{bench.Command(a.Streams, &a.format, dev.DefaultEndpoints()), a.checkCommand()}, extra...)...)
	a.add("", a.configCommand(), a.versionCommand(), manCommand())
	a.root.InitDefaultCompletionCmd()
	a.reader = config.Reader{LookupEnv: a.Streams.LookupEnv, Warn: func(text string) { a.Streams.Report(slog.LevelWarn, "warning: "+text) }}
	a.attachReader(a.root)
}

// attachReader makes the reader interpret the flags of a command and of those below it.
func (a *App) attachReader(c *cobra.Command) {
	a.reader.Attach(c.Flags())
	a.reader.Attach(c.PersistentFlags())
	for _, sub := range c.Commands() {
		a.attachReader(sub)
	}
}

// takesPaths matches the usage line of a command whose arguments are files or directories.
var takesPaths = regexp.MustCompile(`\b(DIR|FILE|RUN)\b`)

// expandPaths expands the arguments of such a command in place. No shell has done that if the
// command comes from a service file or a container's manifest.
func (a *App) expandPaths(c *cobra.Command, args []string) error {
	if !takesPaths.MatchString(c.Use) {
		return nil
	}
	for i, arg := range args {
		path, err := a.reader.Path(arg)
		if err != nil {
			return exit.Usagef("", "invalid path %q: %w", arg, err)
		}
		args[i] = path
	}
	return nil
}

func (a *App) add(group string, commands ...*cobra.Command) {
	for _, c := range commands {
		c.GroupID = group
		a.root.AddCommand(c)
	}
}

// suggesting makes a command suggest the nearest subcommand for one that it does not have.
func (a *App) suggesting(c *cobra.Command) *cobra.Command {
	c.Args = a.unknownCommand
	return c
}

func (a *App) checkCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "check",
		Short: "Check a machine, a cluster, a node's data, a backup or a recorded history",
		Args:  a.unknownCommand,
		RunE:  func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(check.HistoryCommand(a.Streams, &a.format), check.ExportCommand(a.Streams), check.DataCommand(a.Streams, &a.format),
		backup.CheckCommand(a.Streams, &a.format), cluster.CheckCommand(a.Streams, &a.format, dev.DefaultEndpoints()),
		serve.CheckCommand(a.Streams, &a.format))
	return c
}

// synonyms maps commands of etcdctl and redis-cli to the commands that do the same here.
var synonyms = map[string]string{
	"set": "put", "mset": "put", "setex": "put --ttl", "setnx": "cas --expect-absent", "mget": "get", "exists": "get",
	"list": "scan", "ls": "scan", "keys": "scan", "range": "scan", "dbsize": "scan --count", "rm": "delete", "unlink": "delete",
	"incrby": "incr", "decr": "incr", "multi": "txn", "snapshot": "backup", "restore": "backup restore", "member": "cluster nodes",
	"endpoint": "status", "ping": "status", "info": "cluster status", "health": "check cluster", "user": "access", "role": "access",
}

// unknownCommand rejects an argument that is not a subcommand, and suggests the nearest one.
func (a *App) unknownCommand(c *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	var names []string
	for _, sub := range c.Commands() {
		names = append(names, sub.Name())
	}
	next := "`" + c.CommandPath() + " --help` lists the commands"
	near := suggest.Nearest(args[0], names)
	if synonym := synonyms[strings.ToLower(args[0])]; slices.Contains(names, strings.Split(synonym, " ")[0]) {
		near = synonym
	}
	if near != "" {
		next = "did you mean `" + c.CommandPath() + " " + near + "`? " + next
	}
	return exit.Usagef(next, "unknown command %q", args[0])
}

// flagHint says what to do about a flag that was not understood.
func flagHint(c *cobra.Command, err error) string {
	if strings.Contains(err.Error(), "unknown shorthand flag") && strings.Contains(c.Use, " ") {
		return `to pass an argument that starts with "-", put -- before it: ` + c.CommandPath() + " -- ARGUMENTS"
	}
	if missing, is := errors.AsType[*pflag.ValueRequiredError](err); is && missing.GetFlag().Name == "prefix" {
		return "the prefix follows the flag: " + c.CommandPath() + " --prefix " + cmp.Or(c.Flags().Arg(0), "PREFIX")
	}
	next := "`" + c.CommandPath() + " --help` lists the flags"
	_, name, found := strings.Cut(err.Error(), "unknown flag: --")
	if !found {
		return next
	}
	if commandName(c) == "get" && slices.Contains([]string{"prefix", "from-key", "keys-only", "count-only", "limit"}, name) {
		return "`holdfast scan --prefix PREFIX` lists keys and values"
	}
	var names []string
	c.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			names = append(names, f.Name)
		}
	})
	if near := suggest.Nearest(name, names); near != "" {
		next = "did you mean --" + near + "? " + next
	}
	return next
}

// commandName is a command's path without the program's name.
func commandName(c *cobra.Command) string {
	_, name, _ := strings.Cut(c.CommandPath(), " ")
	return name
}

// useCertificate makes a command authenticate to nodes with --tls-dir and --token-file.
func useCertificate(c *cobra.Command) error {
	flags := c.Flags()
	dir, err := flags.GetString(connect.TLSFlag)
	if err != nil {
		return nil // it talks to no cluster
	}
	optional, _ := flags.GetBool(serve.OptionalFlag) // only servers have it
	token, _ := flags.GetString(connect.TokenFlag)   // only clients have it
	ctx, err := connect.WithTLS(c.Context(), dir, token, optional)
	c.SetContext(ctx)
	if err != nil && commandName(c) == "server" {
		return serve.Retryable(err, "put the files there, and start the node again; `holdfast certs create` creates certificates")
	}
	return err
}

// known collects the settings of all commands.
func (a *App) known() config.Known {
	k := config.Known{Commands: map[string][]string{}, Aliases: map[string]string{}}
	var walk func(*cobra.Command)
	walk = func(c *cobra.Command) {
		if c.Name() == "completion" || c.Name() == "help" {
			return
		}
		name := commandName(c)
		k.Commands[name] = append(config.Names(c.LocalFlags()), config.Names(c.InheritedFlags())...)
		for _, alias := range c.Aliases {
			k.Aliases[strings.TrimSuffix(name, c.Name())+alias] = name
		}
		for _, sub := range c.Commands() {
			walk(sub)
		}
	}
	walk(a.root)
	return k
}

// resolve sets the flags of a command.
func (a *App) resolve(c *cobra.Command) error {
	if c.Name() == cobra.ShellCompRequestCmd || c.Name() == cobra.ShellCompNoDescRequestCmd {
		return nil
	}
	known := a.known()
	if a.Streams.Environ != nil {
		for _, name := range config.UnknownVariables(a.Streams.Environ(), known) {
			a.Streams.Report(slog.LevelWarn, "warning: unknown environment variable "+name)
		}
	}
	settings, err := config.Resolve(cmp.Or(c.Annotations[config.SettingsOf], commandName(c)), c.Flags(), a.Streams.LookupEnv, known)
	a.settings = settings
	if err != nil {
		return err
	}
	return useCertificate(c)
}
