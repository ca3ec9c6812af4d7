package measure

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
)

// probeEvery is the precision with which writable detects that a shard has recovered.
const probeEvery = 10 * time.Millisecond

// failover kills the server that leads the most shards, and measures how long it takes until every
// key can be written again.
func failover(ctx context.Context, c *cluster, _ Options, report func(Result)) error {
	client, err := c.store.Open(ctx, c.nodes[0].Clients)
	if err != nil {
		return err
	}
	defer client.Close()
	if err := c.writable(ctx, client); err != nil { // then the client knows who leads
		return err
	}
	sleep.For(ctx, time.Second+time.Duration(rand.IntN(200))*time.Millisecond) // at any time between heartbeats
	// The leaders of a new cluster may have changed meanwhile.
	if c.shards, err = client.Shards(ctx); err != nil {
		return err
	}
	led := c.led()
	most := slices.Max(led[:])
	begin := time.Now()
	c.running[slices.Index(led[:], most)].kill()
	if err := c.writable(ctx, client); err != nil {
		return err
	}
	report(Result{Measured: Failover, Values: map[string]float64{
		downMillis: millis(time.Since(begin)), ledShare: float64(most) / float64(len(c.shards)),
	}})
	return nil
}

// writable waits until a write to each shard has succeeded.
func (c *cluster) writable(ctx context.Context, client Client) error {
	ctx, cancel := context.WithTimeout(ctx, clusterTimeout)
	defer cancel()
	return each(ctx, []Client{client}, len(c.shards), func(ctx context.Context, i int, client Client) error {
		return firstWrite(ctx, client, c.shards[i].Key, c.value)
	})
}

// firstWrite waits until a write to a key has succeeded. It starts a write every probeEvery,
// without waiting for the others, since one that was sent to a dead server may take seconds to
// fail.
func firstWrite(ctx context.Context, client Client, key string, value []byte) error {
	ctx, cancel := context.WithCancel(ctx)
	var probes sync.WaitGroup
	defer probes.Wait()
	defer cancel()
	succeeded := make(chan struct{}, 1)
	next := time.NewTicker(probeEvery)
	defer next.Stop()
	for {
		probes.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
			defer cancel()
			if client.Put(ctx, key, value) == nil {
				sleep.Wake(succeeded)
			}
		})
		select {
		case <-succeeded:
			return nil
		case <-ctx.Done():
			return fmt.Errorf("key %s cannot be written: %w", key, context.Cause(ctx))
		case <-next.C:
		}
	}
}
