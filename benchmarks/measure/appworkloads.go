package measure

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
)

const (
	// Each of the services has instances keys below its own prefix.
	services, instances = 200, 10
	// expiring keys are written one every expiryGap. expiryTTL is the shortest that etcd grants.
	expiring, expiryGap, expiryTTL = 50, 37 * time.Millisecond, 2 * time.Second
	// queueDurations times --duration bounds the time for all waiters of a lock.
	queueDurations = 15
)

// repeat measures a closed loop, in which each of n workers calls do.
func (r *appRun) repeat(ctx context.Context, n int, do func(ctx context.Context, worker int) error) (map[string]float64, error) {
	return r.figures(ctx, 1, r.options.Duration, func(measured func()) ([]time.Duration, error) {
		return closedLoop(ctx, []Client{r.client}, n, r.options.Duration/10, measured, func(worker int, _ Client) step {
			return step{do: func(ctx context.Context) error {
				ctx, cancel := context.WithTimeout(ctx, operationTimeout)
				defer cancel()
				return do(ctx, worker)
			}}
		})
	})
}

// plain measures puts or gets exactly as the command compare does.
func plain(operation string) appFunc {
	return func(ctx context.Context, r *appRun) (map[string]float64, error) {
		clients, disconnect, err := r.connect(ctx)
		if err != nil {
			return nil, err
		}
		defer disconnect()
		o := r.options
		if !r.hasKeys {
			if err := r.fill(ctx, clients, 0, o.Keys[0], shortRest); err != nil {
				return nil, err
			}
			r.hasKeys = true
		}
		return r.measure(ctx, clients, workload{operation, o.Clients[0], o.Keys[0], o.ValueSize, 0, warmUp}, o.Duration)
	}
}

// memoryUnderLoad measures the resident memory of the largest server after puts and after gets, and
// returns the higher figure.
func memoryUnderLoad(ctx context.Context, r *appRun) (map[string]float64, error) {
	most := 0.0
	for _, operation := range []string{put, get} {
		if _, err := plain(operation)(ctx, r); err != nil {
			return nil, err
		}
		most = max(most, residentMB(r.running))
	}
	return map[string]float64{memoryMB: most}, nil
}

func servicePrefix(service int) string { return fmt.Sprintf("svc/%03d/", service) }

// addServices writes the keys that are listed, unless they exist.
func (r *appRun) addServices(ctx context.Context) error {
	if r.hasServices {
		return nil
	}
	r.hasServices = true
	return each(ctx, []Client{r.client}, services, func(ctx context.Context, service int, c Client) error {
		var pairs []Pair
		for i := range instances {
			pairs = append(pairs, Pair{fmt.Sprint(servicePrefix(service), i), make([]byte, 100)})
		}
		return putAll(ctx, c, pairs)
	})
}

// lister is AppClient.List or AppClient.Scan.
type lister func(c AppClient, ctx context.Context, prefix string) (int, error)

// service lists the keys of a random service.
func (list lister) service(ctx context.Context, c AppClient) error {
	n, err := list(c, ctx, servicePrefix(rand.IntN(services)))
	if err == nil && n != instances {
		err = fmt.Errorf("found %d keys instead of %d", n, instances)
	}
	return err
}

func listing(clients int, list lister) appFunc {
	return func(ctx context.Context, r *appRun) (map[string]float64, error) {
		if err := r.addServices(ctx); err != nil {
			return nil, err
		}
		return r.repeat(ctx, clients, func(ctx context.Context, _ int) error { return list.service(ctx, r.client) })
	}
}

// puts measures clients that overwrite 1,000 keys with values of one size.
func (r *appRun) puts(ctx context.Context, clients, size int) (map[string]float64, error) {
	value := make([]byte, size)
	_, _ = newValues().Read(value)
	return r.repeat(ctx, clients, func(ctx context.Context, _ int) error {
		return r.client.Put(ctx, fmt.Sprint("v", size, "/", rand.IntN(1000)), value)
	})
}

func largePuts(ctx context.Context, r *appRun) (map[string]float64, error) {
	return r.puts(ctx, 16, 64<<10)
}

// putsWhileListing shows whether lists delay writes.
func putsWhileListing(ctx context.Context, r *appRun) (map[string]float64, error) {
	if err := r.addServices(ctx); err != nil {
		return nil, err
	}
	var done atomic.Bool
	listed := make(chan error, 1)
	go func() {
		listed <- each(ctx, []Client{r.client}, 4, func(ctx context.Context, _ int, _ Client) (err error) {
			for err == nil && !done.Load() {
				err = lister(AppClient.List).service(ctx, r.client)
			}
			return err
		})
	}()
	values, err := r.puts(ctx, 64, r.options.ValueSize)
	done.Store(true)
	return values, errors.Join(err, <-listed)
}

func transfers(clients, accounts int) appFunc {
	return func(ctx context.Context, r *appRun) (map[string]float64, error) {
		return r.repeat(ctx, clients, func(ctx context.Context, _ int) error {
			from := rand.IntN(accounts)
			to := (from + 1 + rand.IntN(accounts-1)) % accounts
			return r.client.Transfer(ctx, fmt.Sprint("account/", from), fmt.Sprint("account/", to))
		})
	}
}

// fanOut measures a put together with the delivery of its event to all watchers.
func fanOut(watchers int) appFunc {
	return func(ctx context.Context, r *appRun) (map[string]float64, error) {
		key, seen := fmt.Sprint("watched/", watchers), make(chan struct{}, watchers)
		ctx, stop := watching(ctx, []Client{r.client}, slices.Repeat([][]string{{key}}, watchers), func(string) { seen <- struct{}{} })
		defer stop()
		return r.repeat(ctx, 1, func(ctx context.Context, _ int) error {
			if err := r.client.Put(ctx, key, []byte("x")); err != nil {
				return err
			}
			for range watchers {
				select {
				case <-seen:
				case <-ctx.Done():
					return fmt.Errorf("waiting for events: %w", context.Cause(ctx))
				}
			}
			return nil
		})
	}
}

// expiry measures how long after its deadline a watch learns that a key has expired. The deadline
// counts from the start of the call that wrote the key.
func expiry(ctx context.Context, r *appRun) (map[string]float64, error) {
	type event struct {
		key string
		at  time.Time
	}
	var keys []string
	for i := range expiring {
		keys = append(keys, fmt.Sprint("expiring/", i))
	}
	events := make(chan event, 2*expiring)
	ctx, stop := watching(ctx, []Client{r.client}, [][]string{keys}, func(key string) { events <- event{key, time.Now()} })
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, expiring*expiryGap+expiryTTL+operationTimeout)
	defer cancel()
	deadlines := map[string]time.Time{}
	for _, key := range keys {
		deadlines[key] = time.Now().Add(expiryTTL)
		if err := r.client.PutWithTTL(ctx, key, expiryTTL); err != nil {
			return nil, err
		}
		sleep.For(ctx, expiryGap)
	}
	var late []time.Duration
	for written := map[string]bool{}; len(late) < expiring; {
		select {
		case e := <-events:
			if written[e.key] {
				late = append(late, e.at.Sub(deadlines[e.key]))
			}
			written[e.key] = true
		case <-ctx.Done():
			return nil, fmt.Errorf("%d of %d keys have expired: %w", len(late), expiring, context.Cause(ctx))
		}
	}
	slices.Sort(late)
	if late[0] < 0 {
		return nil, fmt.Errorf("a key expired %v early", -late[0])
	}
	return map[string]float64{lateMillis: millis(late[len(late)-1]), medianMillis: millis(quantile(late, 0.5))}, nil
}

// contenders returns n contenders, which last until ctx ends.
func (r *appRun) contenders(ctx context.Context, n int) ([]Contender, error) {
	all := make([]Contender, n)
	return all, distribute(ctx, []Client{r.client}, fillers, n, func(_ context.Context, i int, _ Client) (err error) {
		all[i], err = r.client.Contender(ctx)
		return err
	})
}

func locking(clients int) appFunc {
	return func(ctx context.Context, r *appRun) (map[string]float64, error) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		contenders, err := r.contenders(ctx, clients)
		if err != nil {
			return nil, err
		}
		name := fmt.Sprint("lock-", clients)
		return r.repeat(ctx, clients, func(ctx context.Context, worker int) error { return contenders[worker](ctx, name) })
	}
}

// waiting measures the cost per waiter when many ask for one lock at once, and each takes it once.
// If time runs out, the whole cost is divided among the waiters that have had the lock.
func waiting(waiters int) appFunc {
	return func(ctx context.Context, r *appRun) (map[string]float64, error) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		contenders, err := r.contenders(ctx, waiters)
		if err != nil {
			return nil, err
		}
		name := fmt.Sprint("queue-", waiters)
		var served atomic.Int64
		ended := make(chan error, 1)
		begin := readUsage(r.running, r.dir)
		go func() {
			ended <- each(ctx, []Client{r.client}, waiters, func(ctx context.Context, i int, _ Client) error {
				err := contenders[i](ctx, name)
				if err == nil {
					served.Add(1)
				}
				return err
			})
		}()
		select {
		case err = <-ended:
		case <-time.After(queueDurations * r.options.Duration):
			defer func() {
				cancel()
				<-ended
			}()
		}
		end, n := readUsage(r.running, r.dir), float64(served.Load())
		if err == nil && n == 0 {
			err = errors.New("no waiter got the lock in time: give a longer --duration")
		}
		if err != nil {
			return nil, err
		}
		return map[string]float64{
			waiterMillis: millis(end.at.Sub(begin.at)) / n,
			servedShare:  n / float64(waiters),
			serverMicros: (end.serverCPU - begin.serverCPU) / n * 1e6,
			clientMicros: (end.clientCPU - begin.clientCPU) / n * 1e6,
		}, nil
	}
}
