package play

import (
	"context"
	"io"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/loopback"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/testsuite/search/hunt"
)

type options struct {
	listen, bug, root string
	// planted is the bug that is enabled in this program. If it is set, the program exits when its
	// input is closed, which the parent process keeps open.
	planted string
}

// defaultListen is a fixed address, so that shared links work on other machines too.
const defaultListen = "127.0.0.1:7080"

// Command is `play`.
func Command(streams *style.Streams) *cobra.Command {
	var o options
	c := &cobra.Command{
		Use:   "play",
		Short: "Watch a simulated cluster in a browser, and inject faults",
		Long: "Serve a page with a simulated cluster that runs the real node code. Watch elections and writes in slow motion,\n" +
			"isolate or kill nodes, and check the result. The page is reachable only from this machine. The command runs until it\n" +
			"is interrupted.\n\n" +
			"--bug enables a planted bug, which the page can then search for. It requires the source tree and the Go toolchain.",
		Example: "  holdfast play\n  holdfast play --bug ELEC-01    # `holdfast sim mutants --list` lists the bugs",
		Args:    exit.Args(0, 0),
		RunE: func(c *cobra.Command, _ []string) error {
			if err := loopback.CheckAddress(o.listen); err != nil {
				return err
			}
			if o.bug != "" {
				return o.plant(c.Context(), streams)
			}
			return o.serve(c.Context(), streams)
		},
	}
	c.Flags().StringVar(&o.listen, "listen", defaultListen, "loopback address to listen on (port 0 = any free port)")
	c.Flags().StringVar(&o.bug, "bug", "", "enable this planted bug")
	c.Flags().StringVar(&o.root, "root", ".", "source tree, for --bug")
	c.Flags().StringVar(&o.planted, "planted", "", "the bug that is enabled in this program")
	if err := c.Flags().MarkHidden("planted"); err != nil {
		panic(err)
	}
	return c
}

func (o *options) serve(ctx context.Context, streams *style.Streams) error {
	var bug *Bug
	if o.planted != "" {
		m, err := find(o.planted)
		if err != nil {
			return err
		}
		bug = &Bug{m.ID, m.Title, m.Source, m.Sharded}
		var stop context.CancelFunc
		ctx, stop = context.WithCancel(ctx)
		defer stop()
		go func() {
			_, _ = io.Copy(io.Discard, streams.In) // until the other program ends
			stop()
		}()
	}
	listener, err := loopback.Listen(o.listen, defaultListen)
	if err != nil {
		return err
	}
	hunt.EaseGC()
	streams.Data("http://%s/", listener.Addr())
	streams.Talk("open this address in a browser; Ctrl-C stops")
	return loopback.Serve(ctx, listener, Handler(bug))
}
