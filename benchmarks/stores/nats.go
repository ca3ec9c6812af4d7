package stores

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/holdfastdb/holdfast/benchmarks/measure"
)

const (
	natsBucket = "benchmarks"
	// natsQuota is more than any run stores.
	natsQuota = 1 << 40
)

func serveNATS(n measure.Node) error {
	var routes []*url.URL
	for _, address := range n.Peers {
		routes = append(routes, &url.URL{Scheme: "nats", Host: address})
	}
	host, clients, err := hostPort(n.Clients[n.ID-1])
	if err != nil {
		return err
	}
	_, peers, err := hostPort(n.Peers[n.ID-1])
	if err != nil {
		return err
	}
	s, err := server.NewServer(&server.Options{
		ServerName: strconv.Itoa(n.ID), Host: host, Port: clients, NoSigs: true,
		Cluster: server.ClusterOpts{Name: natsBucket, Host: host, Port: peers}, Routes: routes,
		JetStream: true, StoreDir: n.Dir, SyncAlways: true, JetStreamMaxStore: natsQuota,
	})
	if err != nil {
		return err
	}
	s.ConfigureLogger()
	s.Start()
	s.WaitForShutdown()
	return errors.New("the NATS server has stopped")
}

func hostPort(address string) (host string, port int, err error) {
	host, text, err := net.SplitHostPort(address)
	if err != nil {
		return "", 0, err
	}
	port, err = strconv.Atoi(text)
	return host, port, err
}

type natsClient struct {
	conn   *nats.Conn
	stream jetstream.JetStream
	bucket jetstream.KeyValue
}

// openNATS creates the bucket if it does not exist.
func openNATS(ctx context.Context, addresses []string) (measure.Client, error) {
	conn, err := nats.Connect(strings.Join(addresses, ","), nats.MaxReconnects(-1), nats.ReconnectWait(50*time.Millisecond),
		nats.DontRandomize(), nats.IgnoreDiscoveredServers())
	if err != nil {
		return nil, err
	}
	c := natsClient{conn: conn}
	if c.stream, err = jetstream.New(conn); err == nil {
		c.bucket, err = openBucket(ctx, c.stream)
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	return c, nil
}

// openBucket sends gets to the leader: with AllowDirect, which is the default, any replica
// responds.
func openBucket(ctx context.Context, js jetstream.JetStream) (jetstream.KeyValue, error) {
	bucket, err := js.KeyValue(ctx, natsBucket)
	if !errors.Is(err, jetstream.ErrBucketNotFound) {
		return bucket, err
	}
	if _, err := js.CreateKeyValue(ctx, jetstream.KeyValueConfig{Bucket: natsBucket, Replicas: 3}); err != nil {
		return nil, err
	}
	stream, err := js.Stream(ctx, "KV_"+natsBucket)
	if err != nil {
		return nil, err
	}
	cfg := stream.CachedInfo().Config
	cfg.AllowDirect = false
	if _, err := js.UpdateStream(ctx, cfg); err != nil {
		return nil, err
	}
	return js.KeyValue(ctx, natsBucket)
}

// Put implements measure.Client.
func (c natsClient) Put(ctx context.Context, key string, value []byte) error {
	_, err := c.bucket.Put(ctx, key, value)
	return err
}

// Get implements measure.Client.
func (c natsClient) Get(ctx context.Context, key string) ([]byte, error) {
	entry, err := c.bucket.Get(ctx, key)
	if err != nil {
		return nil, err
	}
	return entry.Value(), nil
}

// PutAll implements measure.Client.
func (c natsClient) PutAll(ctx context.Context, pairs []measure.Pair) error {
	acks := make([]jetstream.PubAckFuture, len(pairs))
	for i, p := range pairs {
		var err error
		if acks[i], err = c.stream.PublishAsync("$KV."+natsBucket+"."+p.Key, p.Value); err != nil {
			return err
		}
	}
	for _, ack := range acks {
		select {
		case <-ack.Ok():
		case err := <-ack.Err():
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// Shards implements measure.Client.
func (c natsClient) Shards(ctx context.Context) ([]measure.Shard, error) {
	stream, err := c.stream.Stream(ctx, "KV_"+natsBucket)
	if err != nil {
		return nil, err
	}
	cluster := stream.CachedInfo().Cluster
	if cluster == nil || cluster.Leader == "" {
		return nil, fmt.Errorf("the bucket has no leader")
	}
	leader, err := strconv.Atoi(cluster.Leader)
	return []measure.Shard{{Key: measure.Key(0), Leader: leader}}, err
}

// Close implements measure.Client.
func (c natsClient) Close() error {
	c.conn.Close()
	return nil
}
