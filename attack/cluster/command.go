package cluster

import (
	"context"
	"fmt"
	"strings"

	"github.com/holdfastdb/holdfast/attack/process"
)

// maxOutput is how much of a command's output is kept.
const maxOutput = 1 << 20

// Run runs a shell command that belongs to no node, in Config.WorkDir, and returns its standard
// output, or the last MiB of it. The command reaches the nodes at their public addresses. The error
// includes the last lines of both outputs.
func (c *Cluster) Run(ctx context.Context, command string) (stdout string, err error) {
	out, diagnostics := process.LastBytes{Max: maxOutput}, process.LastBytes{Max: maxOutput}
	err = c.run(ctx, process.Command{Shell: command, Dir: c.cfg.WorkDir, Stdout: &out, Stderr: &diagnostics, Network: c})
	if err != nil {
		err = commandError(command, err, process.LastLines(strings.TrimSpace(out.String())+"\n"+diagnostics.String()))
	}
	return out.String(), err
}

// run runs a command until it ends, the context ends or the cluster is closed.
func (c *Cluster) run(ctx context.Context, cmd process.Command) error {
	if c.closing.Err() != nil {
		return errClosed
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(c.closing, func() { cancel(errClosed) })()
	return process.Run(ctx, cmd)
}

func commandError(command string, err error, output string) error {
	const maxShown = 80
	shown := []rune(strings.Join(strings.Fields(command), " "))
	if len(shown) > maxShown {
		shown = append(shown[:maxShown], '…')
	}
	if output = strings.TrimSpace(output); output != "" {
		output = "; its last output:\n" + output
	}
	return fmt.Errorf("the command `%s` failed: %w%s", string(shown), err, output)
}
