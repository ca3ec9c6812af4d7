package measure

import (
	"context"
	"runtime"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
)

// compare measures puts and gets, or puts and transactions, with each number of clients. For Redis
// clients it measures pipelines.
func compare(ctx context.Context, c *cluster, o Options, report func(Result)) error {
	clients, disconnect, err := c.connect(ctx)
	if err != nil {
		return err
	}
	defer disconnect()
	keys := o.Keys[0]
	if err := c.fill(ctx, clients, 0, keys, shortRest); err != nil {
		return err
	}
	operations := []string{put, get}
	switch o.Command {
	case Txn:
		operations[1] = Txn
	case Redis:
		operations = []string{pipelinedPut, pipelinedGet}
	}
	for _, operation := range operations {
		for _, n := range o.Clients {
			w := workload{operation, n, keys, o.ValueSize, 0, warmUp}
			values, err := c.measure(ctx, clients, w, o.Duration)
			if err != nil {
				return err
			}
			r := Result{Measured: operation, Keys: keys, Clients: n, Values: values}
			if w.reads() {
				r.Note = c.store.GetNote
			}
			report(r)
		}
	}
	return nil
}

// measure returns the figures of a workload.
func (c *cluster) measure(ctx context.Context, clients []Client, w workload, d time.Duration) (map[string]float64, error) {
	return c.figures(ctx, w.atOnce(), d, func(measured func()) ([]time.Duration, error) { return w.run(ctx, clients, measured) })
}

// figures measures a closed loop for d. Each of its steps has atOnce operations.
func (c *cluster) figures(ctx context.Context, atOnce int, d time.Duration, loop func(measured func()) ([]time.Duration, error)) (map[string]float64, error) {
	var begin, end usage
	latencies, err := loop(func() {
		begin = readUsage(c.running, c.dir)
		sleep.For(ctx, d)
		end = readUsage(c.running, c.dir)
	})
	if err != nil {
		return nil, err
	}
	return figuresOf(begin, end, latencies, atOnce), nil
}

// figuresOf returns the figures of the steps with these latencies, which are in ascending order.
func figuresOf(begin, end usage, latencies []time.Duration, atOnce int) map[string]float64 {
	ops, seconds := float64(len(latencies)*atOnce), end.at.Sub(begin.at).Seconds()
	server, client := end.serverCPU-begin.serverCPU, end.clientCPU-begin.clientCPU
	values := map[string]float64{
		opsPerSecond: ops / seconds,
		medianMillis: millis(quantile(latencies, 0.5)),
		p99Millis:    millis(quantile(latencies, 0.99)),
		serverMicros: server / ops * 1e6,
		clientMicros: client / ops * 1e6,
		otherShare:   max(0, end.allCPU-begin.allCPU-server-client) / seconds / float64(runtime.NumCPU()),
	}
	if begin.flushes >= 0 {
		values[flushesPerOp] = (end.flushes - begin.flushes) / ops
	}
	return values
}

func millis(d time.Duration) float64 { return d.Seconds() * 1000 }
