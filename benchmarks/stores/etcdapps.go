package stores

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"github.com/holdfastdb/holdfast/benchmarks/measure"
	"github.com/holdfastdb/holdfast/internal/sleep"
)

var _ measure.AppClient = etcdClient{}

// List implements measure.AppClient.
func (c etcdClient) List(ctx context.Context, prefix string) (int, error) {
	r, err := c.Client.Get(ctx, prefix, clientv3.WithPrefix())
	if err != nil {
		return 0, err
	}
	return len(r.Kvs), nil
}

// Scan implements measure.AppClient. etcd has no linearizable read that is cheaper than a list.
func (c etcdClient) Scan(ctx context.Context, prefix string) (int, error) { return c.List(ctx, prefix) }

// Transfer implements measure.AppClient.
func (c etcdClient) Transfer(ctx context.Context, from, to string) error {
	_, err := concurrency.NewSTM(c.Client, func(tx concurrency.STM) error {
		tx.Get(from, to) // fetches both keys in one request
		tx.Put(from, add(tx.Get(from), -1))
		tx.Put(to, add(tx.Get(to), 1))
		return nil
	}, concurrency.WithAbortContext(ctx))
	return err
}

// PutWithTTL implements measure.AppClient.
func (c etcdClient) PutWithTTL(ctx context.Context, key string, ttl time.Duration) error {
	lease, err := c.Grant(ctx, int64(ttl/time.Second))
	if err != nil {
		return err
	}
	_, err = c.Client.Put(ctx, key, "x", clientv3.WithLease(lease.ID))
	return err
}

// Contender implements measure.AppClient. All locks of a contender share one session, which is
// created outside the measurement.
func (c etcdClient) Contender(ctx context.Context) (measure.Contender, error) {
	session, err := concurrency.NewSession(c.Client, concurrency.WithContext(ctx))
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context, name string) error {
		m := concurrency.NewMutex(session, name)
		for _, step := range []func(context.Context) error{m.Lock, m.Unlock} {
			err := step(ctx)
			// etcd rejects requests while it is 5,000 entries behind, which 10,000 waiters can cause.
			for errors.Is(err, rpctypes.ErrTooManyRequests) && sleep.For(ctx, 100*time.Millisecond) {
				err = step(ctx)
			}
			if err != nil {
				return err
			}
		}
		return nil
	}, nil
}

// Watch implements measure.Watcher. etcd needs a watch for each key, so changed may be called
// concurrently.
func (c etcdClient) Watch(ctx context.Context, keys []string, begun func(), changed func(string)) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var all sync.WaitGroup
	for _, key := range keys {
		responses := c.Client.Watch(ctx, key) // returns once the server has created the watch
		all.Go(func() {
			var err error
			for r := range responses {
				for range r.Events {
					changed(key)
				}
				err = r.Err()
			}
			cancel(cmp.Or(err, errors.New("etcd has closed a watch")))
		})
	}
	begun()
	all.Wait()
	return context.Cause(ctx)
}
