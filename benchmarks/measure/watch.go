package measure

import (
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
	without, err := c.startAnother(ctx, "without")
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
		if err := c.fill(ctx, its, 0, 2*keys); err != nil {
			return err
		}
		clients[i] = its
	}
	memory := residentMB(c.running)
	w, err := c.beginWatches(ctx, keys)
	if err != nil {
		return err
	}
	defer func() { _ = w.end() }()
	values := map[string]float64{}
	if err := w.timeEvents(ctx, clients[1][0], values); err != nil {
		return err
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
	return w.end()
}

// watches are the running watches.
type watches struct {
	// first gets the time of each event of the key 0.
	first chan time.Time
	end   func() error
}

// beginWatches divides the keys among the watchers, and waits until all have begun.
func (c *cluster) beginWatches(ctx context.Context, keys int) (*watches, error) {
	clients, disconnect, err := c.connect(ctx)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	w := &watches{first: make(chan time.Time, 1)}
	changed := func(key string) {
		if key == Key(0) {
			select {
			case w.first <- time.Now():
			default:
			}
		}
	}
	var begun sync.WaitGroup
	begun.Add(watchers)
	ended := make(chan error, 1)
	go func() {
		ended <- each(ctx, clients, watchers, func(ctx context.Context, i int, client Client) error {
			once := sync.OnceFunc(begun.Done)
			defer once()
			watcher, can := client.(Watcher)
			if !can {
				return fmt.Errorf("%s has no watches here", c.store.Name)
			}
			var its []string
			for key := i; key < keys; key += watchers {
				its = append(its, Key(key))
			}
			err := watcher.Watch(ctx, its, once, changed)
			if ctx.Err() != nil {
				return nil
			}
			return err
		})
	}()
	begun.Wait()
	w.end = sync.OnceValue(func() error {
		failed := context.Cause(ctx)
		cancel()
		err := <-ended
		disconnect()
		if errors.Is(err, context.Canceled) {
			return failed
		}
		return err
	})
	return w, ctx.Err()
}

// timeEvents measures the latency of events without load. A get takes two round trips: to the
// leader, and from there to another server.
func (w *watches) timeEvents(ctx context.Context, client Client, values map[string]float64) error {
	took := map[string][]time.Duration{}
	for range atRest {
		sleep.For(ctx, restFor)
		select {
		case <-w.first: // of an earlier put
		default:
		}
		begin := time.Now()
		if _, err := client.Get(ctx, Key(0)); err != nil {
			return err
		}
		took[getMillis] = append(took[getMillis], time.Since(begin))
		begin = time.Now()
		if err := client.Put(ctx, Key(0), []byte("a value")); err != nil {
			return err
		}
		took[putMillis] = append(took[putMillis], time.Since(begin))
		select {
		case at := <-w.first:
			took[eventMillis] = append(took[eventMillis], at.Sub(begin))
		case <-time.After(operationTimeout):
			return errors.New("a watch got no event")
		}
	}
	for name, all := range took {
		slices.Sort(all)
		values[name] = millis(quantile(all, 0.5))
	}
	return nil
}
