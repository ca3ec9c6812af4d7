package sim

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/loopback"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
)

func serveCommand(streams *style.Streams) *cobra.Command {
	var listen string
	c := &cobra.Command{
		Use:   "serve [DIR]",
		Short: "Show saved runs in a browser",
		Long: "Serve a list of the runs in a directory (default: runs) with links to their reports: the smallest shrunk one first, then\n" +
			"the others, newest first. It is only reachable from this machine, and runs until it is interrupted.",
		Example: "  holdfast sim run --seeds 20 --keep\n  holdfast sim serve runs",
		Args:    exit.Args(0, 1),
		RunE: func(c *cobra.Command, args []string) error {
			dir := "runs"
			if len(args) > 0 {
				dir = args[0]
			}
			return serveRuns(c, streams, dir, listen)
		},
	}
	c.Flags().StringVar(&listen, "listen", "127.0.0.1:0", "loopback address to listen on (port 0 = any free port)")
	return c
}

func serveRuns(c *cobra.Command, streams *style.Streams, dir, listen string) error {
	if err := loopback.CheckAddress(listen); err != nil {
		return err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return exit.With(exit.Failure, fmt.Errorf("cannot show the runs in %s: %w", dir, err), "use the --dir of `holdfast sim run`")
	}
	defer root.Close()
	listener, err := loopback.Listen(listen, "")
	if err != nil {
		return err
	}
	streams.Data("http://%s/", listener.Addr())
	streams.Talk("serving the runs in %s; Ctrl-C stops", dir)
	return loopback.Serve(c.Context(), listener, newGallery(root, dir))
}
