package sim

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/testsuite/search/hunt"
	"github.com/holdfastdb/holdfast/testsuite/sim/bench"
)

func benchCommand(streams *style.Streams) *cobra.Command {
	var seconds int
	c := &cobra.Command{
		Use:   "bench",
		Short: "Measure the speed of the simulator",
		Args:  exit.Args(0, 0),
		RunE: func(c *cobra.Command, _ []string) error {
			if err := atLeastOne("seconds", seconds); err != nil {
				return err
			}
			hunt.EaseGC()
			r := bench.Measure(time.Duration(seconds) * time.Second)
			if printJSON(c) {
				return encode(streams, r)
			}
			streams.Data("steady  %.0f simulated seconds per CPU second (5 nodes, 10 clients, all oracles)", r.SteadyRatio)
			streams.Data("sharded %.0f simulated seconds per CPU second (the same with 8 partitions, 3 replicas each)", r.ShardedRatio)
			streams.Data("swarm   %.0f simulated seconds per CPU second", r.SwarmRatio)
			streams.Data("swarm   %.1f seeds per CPU second", r.SeedsPerSecond)
			return nil
		},
	}
	c.Flags().IntVar(&seconds, "seconds", 5, "duration of each of the three measurements")
	return c
}
