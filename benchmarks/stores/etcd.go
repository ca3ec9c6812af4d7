package stores

import (
	"context"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/embed"
	"go.uber.org/zap"

	"github.com/holdfastdb/holdfast/benchmarks/measure"
)

// etcdQuota lets the database grow beyond the default of 2 GiB.
const etcdQuota = 64 << 30

func serveEtcd(n measure.Node) error {
	var members []string
	for i, address := range n.Peers {
		members = append(members, fmt.Sprintf("%d=http://%s", i+1, address))
	}
	cfg := embed.NewConfig()
	cfg.Name, cfg.Dir, cfg.InitialCluster = strconv.Itoa(n.ID), n.Dir, strings.Join(members, ",")
	cfg.LogOutputs, cfg.LogLevel = []string{"stderr"}, "warn"
	cfg.QuotaBackendBytes = etcdQuota
	clients, peers := url.URL{Scheme: "http", Host: n.Clients[n.ID-1]}, url.URL{Scheme: "http", Host: n.Peers[n.ID-1]}
	cfg.ListenClientUrls, cfg.AdvertiseClientUrls = []url.URL{clients}, []url.URL{clients}
	cfg.ListenPeerUrls, cfg.AdvertisePeerUrls = []url.URL{peers}, []url.URL{peers}
	if n.Listen != "" {
		cfg.ListenPeerUrls[0].Host = n.Listen
	}
	e, err := embed.StartEtcd(cfg)
	if err != nil {
		return err
	}
	return <-e.Err()
}

// throughEtcdAPI makes Holdfast serve one keyspace at the addresses for clients, and uses etcd's
// client.
func throughEtcdAPI(s measure.Store) measure.Store {
	command := s.Command
	return measure.Store{Name: s.Name, Open: openEtcd, Command: func(n measure.Node) []string {
		listen := "benchmarks=" + n.Clients[n.ID-1]
		n.Clients = n.Peers
		return append(command(n), "--etcd-listen", listen)
	}}
}

type etcdClient struct{ *clientv3.Client }

func openEtcd(_ context.Context, addresses []string) (measure.Client, error) {
	c, err := clientv3.New(clientv3.Config{Endpoints: addresses, DialTimeout: 5 * time.Second, Logger: zap.NewNop()})
	if err != nil {
		return nil, err
	}
	return etcdClient{c}, nil
}

// Put implements measure.Client.
func (c etcdClient) Put(ctx context.Context, key string, value []byte) error {
	_, err := c.Client.Put(ctx, key, string(value))
	return err
}

// Get implements measure.Client.
func (c etcdClient) Get(ctx context.Context, key string) ([]byte, error) {
	r, err := c.Client.Get(ctx, key)
	if err != nil || len(r.Kvs) == 0 {
		return nil, err
	}
	return r.Kvs[0].Value, nil
}

// PutAll implements measure.Client.
func (c etcdClient) PutAll(ctx context.Context, pairs []measure.Pair) error {
	ops := make([]clientv3.Op, len(pairs))
	for i, p := range pairs {
		ops[i] = clientv3.OpPut(p.Key, string(p.Value))
	}
	_, err := c.Txn(ctx).Then(ops...).Commit()
	return err
}

// PutTogether implements measure.Transactor.
func (c etcdClient) PutTogether(ctx context.Context, pairs []measure.Pair) error {
	return c.PutAll(ctx, pairs)
}

// Shards implements measure.Client.
func (c etcdClient) Shards(ctx context.Context) ([]measure.Shard, error) {
	members, err := c.MemberList(ctx)
	if err != nil {
		return nil, err
	}
	status, err := c.Status(ctx, c.Endpoints()[0])
	if err != nil {
		return nil, err
	}
	for _, m := range members.Members {
		if m.ID == status.Leader {
			leader, err := strconv.Atoi(strings.TrimPrefix(m.Name, "node-"))
			return []measure.Shard{{Key: measure.Key(0), Leader: leader}}, err
		}
	}
	return nil, fmt.Errorf("etcd has no leader")
}
