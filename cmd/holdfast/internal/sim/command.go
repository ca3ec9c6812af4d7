package sim

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"runtime"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
)

// Command is `sim` with its sub-commands.
func Command(streams *style.Streams) *cobra.Command {
	c := &cobra.Command{
		Use:   "sim",
		Short: "Run fault-injection tests in the deterministic simulator",
		Long: "Run the production code in a deterministic simulation with faults of networks, processes, disks and clocks. Each seed is\n" +
			"one run, and is reproducible.",
		Args: exit.Args(0, 0),
		RunE: func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(runCommand(streams), huntCommand(streams), mergeCommand(streams), replayCommand(streams), shrinkCommand(streams),
		serveCommand(streams), benchCommand(streams), mutantsCommand(streams), mutateCommand(streams))
	return c
}

// printJSON reports whether the user wants JSON.
func printJSON(c *cobra.Command) bool {
	f := c.Flags().Lookup("output")
	return f != nil && f.Value.String() == string(style.JSON)
}

func encode(streams *style.Streams, v any) error {
	e := json.NewEncoder(streams.Out)
	e.SetIndent("", "  ")
	return e.Encode(v)
}

// writeOut writes the file that --out names, if any.
func writeOut(name string, write func(io.Writer) error) error {
	if name == "" {
		return nil
	}
	f, err := os.Create(name)
	if err != nil {
		return err
	}
	return errors.Join(write(f), f.Close())
}

func workersFlag(c *cobra.Command, workers *int) {
	c.Flags().IntVar(workers, "workers", runtime.GOMAXPROCS(0), "number of parallel runs")
}

func atLeastOne(name string, n int) error {
	if n < 1 {
		return exit.Usagef("use a positive number", "--%s must be at least 1, got %d", name, n)
	}
	return nil
}
