package measure

import (
	"context"
	"fmt"
	"io"
	"os"
	"time"
)

// turn measures one store that has just started, and reports each result.
type turn func(ctx context.Context, c *cluster, o Options, report func(Result)) error

var turns = map[string]turn{
	Compare: compare, Apps: apps, Failover: failover, Growth: growth, Size: size, Backup: backup,
	Watch: watch, Txn: compare, Redis: redis, Overload: overload, Kube: apps, APIServer: apps,
}

// redis measures pipelines, and then a rate limiter.
func redis(ctx context.Context, c *cluster, o Options, report func(Result)) error {
	if err := compare(ctx, c, o, report); err != nil {
		return err
	}
	if err := c.rest(ctx, shortRest); err != nil {
		return err
	}
	return limiter(ctx, c, o, report)
}

// Run measures the stores in turns, with their data in dir. One that fails is left out of that
// round. progress gets a line for each result and each failure.
func Run(ctx context.Context, o Options, stores []Store, dir string, progress io.Writer, report func(Result)) error {
	failed := 0
	for i := range o.Rounds {
		round := time.Now().UTC().Format(time.RFC3339Nano)
		for _, store := range stores {
			err := takeTurn(ctx, o, store, dir, func(r Result) {
				r.Round, r.Store, r.ValueSize = round, store.Name, o.ValueSize
				fmt.Fprintf(progress, "round %d of %d: %s\n", i+1, o.Rounds, r)
				report(r)
			})
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			if err != nil {
				fmt.Fprintf(progress, "round %d of %d: %s: %v\n", i+1, o.Rounds, store.Name, err)
				failed++
			}
		}
	}
	if failed > 0 {
		return fmt.Errorf("%d of %d turns failed, as reported above", failed, o.Rounds*len(stores))
	}
	return nil
}

func takeTurn(ctx context.Context, o Options, store Store, parent string, report func(Result)) error {
	dir, err := os.MkdirTemp(parent, store.Name+"-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	store.bandwidth = o.Bandwidth
	c, err := startCluster(ctx, store, dir, o.ValueSize, (*cluster).settle)
	if err != nil {
		return fmt.Errorf("starting: %w", err)
	}
	defer c.stop()
	return turns[o.Command](ctx, c, o, report)
}
