package measure

import (
	"context"
	"errors"
	"time"
)

// growth measures what changes with the number of keys.
func growth(ctx context.Context, c *cluster, o Options, report func(Result)) error {
	filled := 0
	for _, keys := range o.Keys {
		values, err := c.grow(ctx, o, filled, keys)
		if err != nil {
			return err
		}
		filled = keys
		start, err := c.restart(ctx)
		if err != nil {
			return err
		}
		values[startMillis] = millis(start)
		report(Result{Measured: Growth, Keys: keys, Clients: o.Clients[0], Note: c.store.GetNote, Values: values})
	}
	return nil
}

// grow adds keys, and returns what can be measured while all servers run.
func (c *cluster) grow(ctx context.Context, o Options, from, to int) (map[string]float64, error) {
	clients, disconnect, err := c.connect(ctx)
	if err != nil {
		return nil, err
	}
	defer disconnect()
	if err := c.fill(ctx, clients, from, to, longRest); err != nil {
		return nil, err
	}
	values := map[string]float64{}
	for _, w := range []struct{ operation, value string }{{put, putsPerSecond}, {get, getsPerSecond}} {
		if w.operation == get {
			if err := errors.Join(c.rest(ctx, longRest), warm(ctx, clients, to)); err != nil {
				return nil, err
			}
		}
		measured, err := c.measure(ctx, clients, workload{w.operation, o.Clients[0], to, o.ValueSize, 0, warmUp}, o.Duration)
		if err != nil {
			return nil, err
		}
		values[w.value] = measured[opsPerSecond]
	}
	values[memoryMB], values[diskMB] = residentMB(c.running), storedMB(c.nodes)
	return values, nil
}

// restart kills two of the three servers and returns how long one of them takes from its start
// until it serves: before that, there is no majority and no key can be written.
func (c *cluster) restart(ctx context.Context) (time.Duration, error) {
	client, err := c.store.Open(ctx, c.nodes[0].Clients[:2])
	if err != nil {
		return 0, err
	}
	defer client.Close()
	c.running[1].kill()
	c.running[2].kill()
	begin := time.Now()
	if err := c.launch(2); err != nil {
		return 0, err
	}
	if err := c.writable(ctx, client); err != nil {
		return 0, err
	}
	took := time.Since(begin)
	if err := c.launch(3); err != nil {
		return 0, err
	}
	return took, c.settle(ctx)
}
