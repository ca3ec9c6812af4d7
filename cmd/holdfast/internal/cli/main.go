package cli

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/shell"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/supervise"
)

// App is one run of the program.
type App struct {
	Streams *style.Streams

	root     *cobra.Command
	format   style.Format
	file     string
	reader   config.Reader
	settings []config.Setting
}

// Main runs the program with the arguments after its name and returns the exit code. extra are
// further commands (CLI-3). SIGINT and SIGTERM end the context of the command, except for a SIGINT
// that the shell handles; a second one ends the process.
func Main(args []string, extra ...*cobra.Command) int {
	if code, isHelper := supervise.Helper(); isHelper {
		return code
	}
	ctx, stop := shell.Signals(context.Background())
	defer stop()
	app := &App{Streams: style.System()}
	return app.Run(ctx, args, extra...)
}

// Run is Main in the environment of a.
func (a *App) Run(ctx context.Context, args []string, extra ...*cobra.Command) int {
	out := style.Checked(a.Streams.Out)
	a.Streams.Out = out
	a.build(extra)
	a.root.SetArgs(args)
	err := a.finalError(a.root.ExecuteContext(ctx), out.Close())
	if err == nil {
		return exit.OK
	}
	if text := exit.Text(err); text != "" {
		a.Streams.Report(slog.LevelError, a.Streams.ErrPaint().Bad("error:")+" "+text)
	}
	return exit.Code(err)
}

// finalError combines the error of a command with the error, if any, of writing its output
// (STYLE-4).
func (a *App) finalError(err, lost error) error {
	other := err != nil && !errors.Is(err, lost)
	switch {
	case lost == nil || other && style.Gone(lost):
		return err
	case style.Gone(lost):
		return exit.Quietly(exit.NobodyReads)
	}
	lost = fmt.Errorf("cannot write the output: %w", lost)
	if other {
		a.Streams.Talk("%s %v", a.Streams.ErrPaint().Bad("error:"), lost)
		return err
	}
	return exit.With(exit.Failure, lost, "the command was executed, but its output is incomplete")
}
