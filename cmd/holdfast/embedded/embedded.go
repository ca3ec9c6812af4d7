package embedded

import (
	"bytes"
	"context"
	"io"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/batches"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/cli"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
)

// The exit codes of docs/reference/cli.md that commands on data have.
const (
	OK         = exit.OK
	Failure    = exit.Failure
	NotFound   = exit.NotFound
	NotApplied = exit.NotApplied
	Unknown    = exit.Unknown
	Denied     = exit.Denied
	Violation  = exit.Violation
	Usage      = exit.Usage
)

// Machine is where commands run. They use the real file system.
type Machine struct {
	// Environment has all variables that commands see.
	Environment map[string]string
	Dial        dial.Func
	// BatchSize, if it is not 0, replaces the number of keys that a command handles at once.
	BatchSize int
}

// Result is what a command has left behind.
type Result struct {
	Code           int
	Stdout, Stderr string
}

// Run runs one command. The end of ctx acts like Ctrl-C.
func (m Machine) Run(ctx context.Context, stdin io.Reader, args ...string) Result {
	var stdout, stderr bytes.Buffer
	lookup := func(name string) (string, bool) {
		value, isSet := m.Environment[name]
		return value, isSet
	}
	ctx = connect.WithDialer(ctx, m.Dial)
	if m.BatchSize > 0 {
		ctx = batches.WithSize(ctx, m.BatchSize)
	}
	app := &cli.App{Streams: &style.Streams{In: stdin, Out: &stdout, Err: &stderr, LookupEnv: lookup}}
	code := app.Run(ctx, args)
	return Result{code, stdout.String(), stderr.String()}
}
