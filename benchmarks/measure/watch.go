package measure

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
)

const (
	watchers = 1000
	// turnsOfPuts is how often each round measures each kind of put.
	turnsOfPuts = 20
	// watchAge is how old the watches are when puts begin. New ones are renewed after 1, 2, 4, 8
	// and 16 s, and then each 30 s.
	watchAge = 35 * time.Second
	// atRest is the number of puts whose events are timed, one each restFor.
	atRest  = 50
	restFor = 30 * time.Millisecond
)

// Watcher is a Client of a store that supports watches.
type Watcher interface {
	// Watch calls begun once, and changed for each key that is written after that, until ctx
	// ends.
	Watch(ctx context.Context, keys []string, begun func(), changed func(key string)) error
}

// watch measures the cost of watches that cover the first half of the keys: for puts to the other
// half, and for puts to watched keys, each of which is delivered. A second cluster without watches
// is the baseline. The clusters alternate many times, to cancel out noise from other programs.
func watch(ctx context.Context, c *cluster, o Options, report func(Result)) error {
	without, err := c.startAnother(ctx, "without", (*cluster).settle)
	if err != nil {
		return err
	}
	defer without.stop()
	keys := o.Keys[0]
	var clients [2][]Client
	for i, c := range []*cluster{without, c} {
		its, disconnect, err := c.connect(ctx)
		if err != nil {
			return err
		}
		defer disconnect()
		if err := c.fill(ctx, its, 0, 2*keys, shortRest); err != nil {
			return err
		}
		clients[i] = its
	}
	memory := residentMB(c.running)
	watchClients, disconnect, err := c.connect(ctx)
	if err != nil {
		return err
	}
	defer disconnect()
	if _, ok := watchClients[0].(Watcher); !ok {
		return fmt.Errorf("%s has no watches here", c.store.Name)
	}
	shares := make([][]string, watchers)
	for i := range keys {
		shares[i%watchers] = append(shares[i%watchers], Key(i))
	}
	events := make(chan time.Time, 1)
	ctx, stop := watching(ctx, watchClients, shares, func(key string) {
		if key == Key(0) {
			select {
			case events <- time.Now():
			default:
			}
		}
	})
	defer stop()
	values, err := timeEvents(ctx, clients[1][0], events)
	if err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	sleep.For(ctx, watchAge)
	kinds := []struct {
		cluster *cluster
		from    int
		total   map[string]float64
	}{{without, keys, map[string]float64{}}, {c, keys, map[string]float64{}}, {c, 0, map[string]float64{}}}
	for range turnsOfPuts {
		for i, k := range kinds {
			its := clients[min(i, 1)]
			measured, err := k.cluster.measure(ctx, its, workload{put, o.Clients[0], keys, o.ValueSize, k.from, o.Duration / 4}, o.Duration)
			if err != nil {
				return err
			}
			k.total[opsPerSecond] += measured[opsPerSecond]
			k.total[serverMicros] += measured[opsPerSecond] * measured[serverMicros]
		}
	}
	rate := func(i int) float64 { return kinds[i].total[opsPerSecond] / kinds[0].total[opsPerSecond] }
	cpu := func(i int) float64 { return kinds[i].total[serverMicros] / kinds[0].total[serverMicros] / rate(i) }
	values[othersRate], values[othersCPU], values[watchedRate], values[watchedCPU] = rate(1), cpu(1), rate(2), cpu(2)
	values[memoryMB] = residentMB(c.running) - memory
	report(Result{Measured: Watch, Keys: keys, Clients: o.Clients[0], Values: values})
	return context.Cause(ctx)
}

// watching starts a watch for each list of keys, and waits until all have begun. The clients must
// be Watchers. The returned context ends if a watch fails. stop ends the watches.
func watching(ctx context.Context, clients []Client, watches [][]string, changed func(key string)) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	var begun, ended sync.WaitGroup
	begun.Add(len(watches))
	for i, keys := range watches {
		ended.Go(func() {
			once := sync.OnceFunc(begun.Done)
			defer once()
			if err := clients[i%len(clients)].(Watcher).Watch(ctx, keys, once, changed); err != nil {
				cancel(err)
			}
		})
	}
	begun.Wait()
	return ctx, func() {
		cancel(nil)
		ended.Wait()
	}
}

// timeEvents measures the latency of events without load. events gets the time of each event of
// the key 0. A get takes two round trips: to the leader, and from there to another server.
func timeEvents(ctx context.Context, client Client, events <-chan time.Time) (map[string]float64, error) {
	took := map[string][]time.Duration{}
	for range atRest {
		sleep.For(ctx, restFor)
		select {
		case <-events: // of an earlier put
		default:
		}
		begin := time.Now()
		if _, err := client.Get(ctx, Key(0)); err != nil {
			return nil, err
		}
		took[getMillis] = append(took[getMillis], time.Since(begin))
		begin = time.Now()
		if err := client.Put(ctx, Key(0), []byte("a value")); err != nil {
			return nil, err
		}
		took[putMillis] = append(took[putMillis], time.Since(begin))
		select {
		case at := <-events:
			took[eventMillis] = append(took[eventMillis], at.Sub(begin))
		case <-time.After(operationTimeout):
			return nil, errors.New("a watch got no event")
		}
	}
	values := map[string]float64{}
	for name, all := range took {
		slices.Sort(all)
		values[name] = millis(quantile(all, 0.5))
	}
	return values, nil
}
