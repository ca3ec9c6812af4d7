package stores

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/benchmarks/measure"
	"github.com/holdfastdb/holdfast/kv/client"
)

func holdfast(name, program string, partitions int, flags ...string) measure.Store {
	backupCommand := func(verb string) func([]string, string) []string {
		return func(addresses []string, file string) []string {
			return []string{program, "backup", verb, file, "--endpoints", strings.Join(addresses, ",")}
		}
	}
	return measure.Store{
		Name: name, OnePort: true, Backup: backupCommand("create"), Restore: backupCommand("restore"),
		Command: func(n measure.Node) []string {
			var peers []string
			for i, address := range n.Clients {
				peers = append(peers, fmt.Sprintf("%d=%s", i+1, address))
			}
			command := []string{
				program, "server", "--id", strconv.Itoa(n.ID), "--peers", strings.Join(peers, ","),
				"--cluster", "benchmarks", "--data", n.Dir, "--partitions", strconv.Itoa(partitions),
			}
			if n.Listen != "" {
				command = append(command, "--listen", n.Listen)
			}
			return append(command, flags...)
		},
		Open: func(ctx context.Context, addresses []string) (measure.Client, error) {
			c, err := client.Dial(ctx, client.Config{Endpoints: addresses})
			if err != nil {
				return nil, err
			}
			return holdfastClient{c, partitions}, nil
		},
	}
}

type holdfastClient struct {
	*client.Client
	partitions int
}

// Put implements measure.Client.
func (c holdfastClient) Put(ctx context.Context, key string, value []byte) error {
	_, err := c.Client.Put(ctx, []byte(key), value)
	return err
}

// Get implements measure.Client.
func (c holdfastClient) Get(ctx context.Context, key string) ([]byte, error) {
	r, err := c.Client.Get(ctx, []byte(key))
	return r.Value, err
}

// PutAll implements measure.Client.
func (c holdfastClient) PutAll(ctx context.Context, pairs []measure.Pair) error {
	_, err := c.MultiPut(ctx, puts(pairs))
	return err
}

// PutTogether implements measure.Transactor.
func (c holdfastClient) PutTogether(ctx context.Context, pairs []measure.Pair) error {
	_, err := c.TxnOnce(ctx, puts(pairs))
	return err
}

func puts(pairs []measure.Pair) []client.Item {
	items := make([]client.Item, len(pairs))
	for i, p := range pairs {
		items[i] = client.Item{Kind: client.KindPut, Key: []byte(p.Key), Value: p.Value}
	}
	return items
}

// Shards implements measure.Client. Responses name the partition of a key and its leader.
func (c holdfastClient) Shards(ctx context.Context) ([]measure.Shard, error) {
	var shards []measure.Shard
	seen := map[uint64]bool{}
	for i := 0; len(seen) < c.partitions; i++ {
		key := measure.Key(i)
		r, err := c.Client.Get(ctx, []byte(key))
		if err != nil {
			return nil, err
		}
		if !seen[r.Partition] {
			seen[r.Partition] = true
			shards = append(shards, measure.Shard{Key: key, Leader: int(r.Node)})
		}
	}
	return shards, nil
}

// Watch implements measure.Watcher.
func (c holdfastClient) Watch(ctx context.Context, keys []string, begun func(), changed func(string)) error {
	spec := client.WatchSpec{State: true}
	for _, key := range keys {
		spec.Keys = append(spec.Keys, []byte(key))
	}
	synced := false
	for changes, err := range c.Client.Watch(ctx, spec) {
		if err != nil {
			return err
		}
		for i := range changes.Events {
			if synced {
				changed(string(changes.Events[i].Key))
			}
		}
		if changes.Synced && !synced {
			synced = true
			begun()
		}
	}
	return nil
}
