package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/osio"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/outcome"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
)

// command holds where `bench` prints.
type command struct {
	streams *style.Streams
	format  *style.Format
}

// Command returns `bench`. endpoints is the default of --endpoints.
func Command(streams *style.Streams, format *style.Format, endpoints []string) *cobra.Command {
	s := &command{streams, format}
	var o Options
	var mix, record string
	var conns int
	c := &cobra.Command{
		Use:   "bench",
		Short: "Measure throughput and latency",
		Long: "Measure a cluster. Without --rate the load is a closed loop: each client sends its next operation when the\n" +
			"previous one has completed. With --rate, operations are scheduled, and latency counts from the scheduled time.\n\n" +
			"--record FILE saves every operation for `holdfast check history`; use few keys, so that clients conflict.\n\n" +
			"The load uses Holdfast's own API. To measure a keyspace, use a benchmark for etcd.",
		Example: "  holdfast bench --clients 256 --ops put --duration 10s\n" +
			"  holdfast bench --rate 10000 --ops mixed --reads 0.9\n" +
			"  holdfast bench --ops all --keys 50 --clients 16 --duration 5s --record h.jsonl && holdfast check history h.jsonl",
		Args: exit.Args(0, 0),
	}
	conn := connect.Flags(c, endpoints)
	flags := c.Flags()
	flags.StringVar(&mix, "ops", "put", "operations: put, get, mixed (puts and gets) or all (also deletes and compare-and-sets)")
	flags.Float64Var(&o.Reads, "reads", 0.5, "fraction of gets, for mixed and all")
	flags.IntVar(&o.Clients, "clients", 256, "number of concurrent operations")
	flags.IntVar(&conns, "conns", 4, "number of connections")
	flags.DurationVar(&o.Duration, "duration", 10*time.Second, "duration of the measurement")
	flags.Float64Var(&o.Rate, "rate", 0, "operations per second (0 = closed loop)")
	flags.IntVar(&o.KeySize, "key-size", 16, "key size in bytes")
	flags.IntVar(&o.ValueSize, "value-size", 256, "value size in bytes")
	flags.IntVar(&o.Keys, "keys", 100_000, "number of distinct keys")
	flags.StringVar(&o.Prefix, "prefix", "", "use only keys with this prefix")
	flags.BoolVar(&o.Prefill, "prefill", true, "store all keys before measuring gets")
	flags.Uint64Var(&o.Seed, "seed", 1, "random seed for keys and operations")
	flags.StringVar(&record, "record", "", "save the history to this file")
	config.Argument(flags, "prefix")
	c.PreRunE = func(*cobra.Command, []string) error {
		o.Mix, o.Timeout, o.Record = Mix(mix), conn.Timeout, record != ""
		if err := o.Check(); err != nil {
			return exit.Usagef("`holdfast bench --help` lists the flags", "%w", err)
		}
		return cmp.Or(exit.CheckRange("--conns", conns, 1, 1024, "1 to 8 are enough"), conn.Check())
	}
	c.RunE = func(c *cobra.Command, _ []string) error {
		return s.bench(c.Context(), conn, o, min(conns, o.Clients), record)
	}
	return c
}

func (s *command) bench(ctx context.Context, conn *connect.Options, o Options, conns int, record string) error {
	run := &Run{Options: o, Progress: func(t Tick) {
		line := fmt.Sprintf("%5.1fs  %s ops/s", t.Elapsed.Seconds(), style.Count(t.OK))
		if t.Failed > 0 {
			line += s.streams.ErrPaint().Bad(fmt.Sprintf("  %s failed", style.Count(t.Failed)))
		}
		s.streams.Talk("%s", line)
	}}
	for range conns {
		cl, err := conn.Dial(ctx)
		if err != nil {
			return err
		}
		defer cl.Close()
		run.Clients = append(run.Clients, cl)
	}
	var file *os.File
	if record != "" {
		var err error
		if file, err = osio.Create(record); err != nil {
			return exit.Usagef("use another path", "cannot write the history: %w", err)
		}
		defer file.Close()
	}
	report, h, err := run.Do(ctx)
	if file != nil && h != nil {
		if werr := errors.Join(history.Write(file, h), file.Close()); werr != nil {
			return errors.Join(err, fmt.Errorf("cannot write the history to %s: %w", record, werr))
		}
		s.streams.Talk("history of %s operations saved to %s; check it with: holdfast check history %s",
			style.Count(int64(len(h.Operations))), record, record)
	}
	if err != nil {
		return outcome.Explain(err, "measure the cluster")
	}
	return s.printReport(report)
}

func (s *command) printReport(r *Report) error {
	var err error
	if *s.format == style.JSON {
		err = style.PrintJSON(s.streams.Out, r)
	} else {
		err = r.PrintText(s.streams.Out)
	}
	if err == nil && r.OK == 0 {
		err = exit.With(exit.NotApplied, errors.New("no operation succeeded"), outcome.ReachableHint)
	}
	return err
}
