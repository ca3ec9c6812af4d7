package stores

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfastdb/holdfast/benchmarks/measure"
)

var _ measure.KubeClient = etcdClient{}

// renewedTTL outlasts any measurement, in seconds.
const renewedTTL = 600

// Range implements measure.KubeClient.
func (c etcdClient) Range(ctx context.Context, r measure.KubeRange) (page measure.KubePage, err error) {
	opts := []clientv3.OpOption{clientv3.WithRange(clientv3.GetPrefixRangeEnd(r.Prefix)), clientv3.WithLimit(r.Limit), clientv3.WithRev(r.Revision)}
	if r.KeysOnly {
		opts = append(opts, clientv3.WithKeysOnly())
	}
	if r.CountOnly {
		opts = append(opts, clientv3.WithCountOnly())
	}
	resp, err := c.Client.Get(ctx, cmp.Or(r.From, r.Prefix), opts...)
	if err != nil {
		return page, err
	}
	page = measure.KubePage{Count: int(resp.Count), Keys: len(resp.Kvs), Revision: resp.Header.Revision}
	if page.Keys > 0 {
		page.LastKey = string(resp.Kvs[page.Keys-1].Key)
	}
	return page, nil
}

// Update implements measure.KubeClient. The comparison always holds, so that no client has to read
// the key first.
func (c etcdClient) Update(ctx context.Context, key string, value []byte) error {
	exists := clientv3.Compare(clientv3.ModRevision(key), ">", 0)
	resp, err := c.Txn(ctx).If(exists).Then(clientv3.OpPut(key, string(value))).Else(clientv3.OpGet(key)).Commit()
	if err == nil && !resp.Succeeded {
		return fmt.Errorf("the key %s does not exist", key)
	}
	return err
}

// Renewer implements measure.KubeClient.
func (c etcdClient) Renewer(ctx context.Context) (func(context.Context) error, error) {
	lease, err := c.Grant(ctx, renewedTTL)
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context) error {
		_, err := c.KeepAliveOnce(ctx, lease.ID)
		return err
	}, nil
}

// CreateWatch implements measure.KubeClient.
func (c etcdClient) CreateWatch(ctx context.Context, key string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if resp := <-c.Client.Watch(ctx, key, clientv3.WithCreatedNotify()); !resp.Created {
		return cmp.Or(resp.Err(), ctx.Err(), errors.New("etcd has closed a watch"))
	}
	return nil
}
