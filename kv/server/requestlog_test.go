package server

import (
	"fmt"
	"log/slog"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/etcd"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
)

// Expensive requests are logged with their keys and their client, at a bounded rate and without
// values. So is what an operator does to a keyspace.
func TestExpensiveRequestsAndChangesOfKeyspacesAreLogged(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		log := &output.Buffer{}
		c, _ := storeCluster(t, 1, func(cfg *Config) {
			withKeyspaces(cfg)
			cfg.Logger = slog.New(slog.NewTextHandler(log, nil))
		})
		port := c.etcdClient(1, "a", nil)
		value := strings.Repeat("secret", 150_000)
		var puts []core.Item
		for i := range 5 {
			etcdPut(t, port, putRequest(fmt.Sprint("hog/", i), value))
			puts = append(puts, core.Item{Kind: core.Put, Key: fmt.Append(nil, "{native}", i), Value: []byte(value)})
		}
		require.NotContains(t, log.String(), "expensive request")
		list := func() {
			req := &etcdpb.RangeRequest{Key: []byte("hog/"), RangeEnd: []byte("hog0")}
			require.NoError(t, port.Call(t.Context(), etcdtest.Range, req, &etcdpb.RangeResponse{}))
		}
		for range 7 {
			list()
		}
		require.Regexp(t, `"expensive request".* method=Range keyspace=a key=hog/ range_end=hog0 bytes=45\d{5} took=\S+ outcome=OK client=\S+:\d+`, log.String())
		require.Equal(t, 5, strings.Count(log.String(), "expensive request"))

		time.Sleep(10 * time.Second)
		operator := c.connect()
		must(operator.Batch(t.Context(), puts))
		require.Regexp(t, `"expensive request".* key=\{native\}0 .* client=\S+:\d+ omitted=2`, log.String())

		for _, command := range []*etcdpb.Command{{Quota: new(int64(1 << 30))}, loadStep(etcdpb.Load_REPLACE), loadStep(etcdpb.Load_FINISH), {Drop: true}} {
			require.Zero(t, must(etcd.Send(t.Context(), operator, "a", command)).Failure)
		}
		require.Regexp(t, `(?s)changed the settings.* keyspace=a revision=6 quota=1073741824 client=.*began to replace.*loaded or replaced.*dropped a keyspace`, log.String())
		require.NotContains(t, log.String(), "secret")
	})
}

// Redis and the Store service log what a request has written as well as what it has read.
func TestExpensiveRequestsOfRedisAndStoreAreLogged(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		log := &output.Buffer{}
		c, stores := storeCluster(t, 1, func(cfg *Config) {
			cfg.RedisAddress = "127.0.0.1:0"
			cfg.Logger = slog.New(slog.NewTextHandler(log, nil))
		})
		redis := c.redis(1)
		var keys, pairs string
		txn := &storepb.TxnRequest{}
		for i := range 5 {
			key, value := fmt.Sprint("{hog}", i), strings.Repeat("secret", 150_000)
			keys += " " + key
			pairs += " " + key + " " + value
			txn.Operations = append(txn.Operations, &storepb.Operation{Request: &storepb.Operation_Put{Put: &storepb.PutRequest{Key: []byte(key), Value: []byte(value)}}})
		}
		logged := func(method string) int {
			line := regexp.MustCompile(`"expensive request".* method=` + method + ` key=\{hog\}0 bytes=\d{7} took=\S+ outcome=OK client=\S+:\d+`)
			return len(line.FindAllString(log.String(), -1))
		}
		redis.do("MSET" + pairs)
		require.Equal(t, 1, logged("Redis"))
		redis.do("MGET" + keys)
		require.Equal(t, 2, logged("Redis"))
		must(stores[1].Txn(t.Context(), txn))
		require.Equal(t, 1, logged("TXN"))
		require.Equal(t, 3, strings.Count(log.String(), "expensive request"))
		require.NotContains(t, log.String(), "secret")
	})
}
