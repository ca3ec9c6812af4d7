//go:build robustness

// The tag keeps etcd's test suite out of what the gate compiles.

package etcdclients

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/tests/v3/robustness/client"
	"go.etcd.io/etcd/tests/v3/robustness/identity"
	"go.etcd.io/etcd/tests/v3/robustness/model"
	"go.etcd.io/etcd/tests/v3/robustness/traffic"
	"go.etcd.io/etcd/tests/v3/robustness/validate"
	"go.uber.org/zap"
	"golang.org/x/time/rate"
)

// lastKey is written after the traffic has ended.
const lastKey = "last"

// ECLI-5.
func TestRobustnessValidatorsAcceptTheHistories(t *testing.T) {
	traffic.RequestTimeout = 10 * time.Second // Each unknown outcome makes the search more expensive.
	t.Run("etcd", func(t *testing.T) { validateTraffic(t, traffic.EtcdPutDeleteLease) })
	t.Run("kubernetes", func(t *testing.T) { validateTraffic(t, traffic.Kubernetes) })
}

func validateTraffic(t *testing.T, kind traffic.Traffic) {
	nodes, log := startCluster(t, 3, 2, ""), zap.NewNop()
	recorded := client.NewSet(identity.NewIDProvider(), time.Now())
	defer recorded.Close()
	require.NoError(t, traffic.CheckEmptyDatabaseAtStart(patient(t), log, nodes.ports, recorded))
	observer := nodes.connect(clientv3.Config{})
	changes := observer.Watch(t.Context(), "", clientv3.WithPrefix(), clientv3.WithRev(1))

	stop := startTraffic(t, kind, nodes.ports, recorded)
	defer stop()
	nodes.disturb(func() {
		var goal int64
		eventually(t, "100 more revisions", func() error {
			response, err := observer.Get(patient(t), lastKey)
			if err != nil {
				return err
			}
			if goal == 0 {
				goal = response.Header.Revision + 100
			}
			if response.Header.Revision < goal {
				return fmt.Errorf("the revision is %d of %d", response.Header.Revision, goal)
			}
			return nil
		})
	})
	stop()
	last, err := recorded.NewClient(nodes.ports)
	require.NoError(t, err)
	_, err = last.Put(patient(t), lastKey, "1")
	require.NoError(t, err)

	committed, reports := committedRequests(t, changes), recorded.Reports()
	var operations, watches int
	for _, r := range reports {
		operations, watches = operations+len(r.KeyValue), watches+len(r.Watch)
	}
	t.Logf("%d operations, %d watches, %d revisions", operations, watches, len(committed))
	result := validate.ValidateAndReturnVisualize(log, validate.Config{ExpectRevisionUnique: kind.ExpectUniqueRevision()}, reports, committed, 10*time.Minute)
	require.NoError(t, result.Error())
	require.NotZero(t, watches)
	for _, status := range []validate.ResultStatus{result.Linearization.Status, result.Watch.Status, result.Serializable.Status} {
		require.Equal(t, validate.Success, status, "a validator was skipped")
	}
}

// startTraffic starts the suite's writers, watchers and compactions.
func startTraffic(t *testing.T, kind traffic.Traffic, endpoints []string, recorded *client.ClientSet) (stop func()) {
	var running sync.WaitGroup
	ctx, cancel := context.WithCancel(t.Context())
	finish, limiter := make(chan struct{}), rate.NewLimiter(200, 200)
	keys, objects := traffic.NewKeyStore(10, "key"), traffic.NewKubernetesStorage()
	require.NoError(t, traffic.SimulateKeyValueTraffic(ctx, &running, &traffic.KeyValueMedium, endpoints, recorded, kind, traffic.RunTrafficLoopParam{
		QPSLimiter: limiter, IDs: recorded.IdentityProvider(), LeaseIDStorage: identity.NewLeaseIDStorage(),
		NonUniqueRequestConcurrencyLimiter: traffic.NewConcurrencyLimiter(3), KeyStore: keys, Storage: objects, Finish: finish,
	}))
	require.NoError(t, traffic.SimulateWatchTraffic(ctx, &running, &traffic.WatchDefault, endpoints, recorded, kind, traffic.RunWatchLoopParam{
		Config: traffic.WatchDefault, QPSLimiter: limiter, KeyStore: keys, Storage: objects, Finish: finish, Logger: zap.NewNop(),
	}))
	require.NoError(t, traffic.SimulateCompactionTraffic(ctx, &running, &traffic.CompactionDefault, endpoints, recorded, kind,
		traffic.RunCompactLoopParam{Period: time.Second, Finish: finish}))
	return sync.OnceFunc(func() {
		close(finish)
		running.Wait()
		cancel()
	})
}

// committedRequests returns a transaction for each revision. The validators of watches and of old
// reads need them, and etcd's own tests take them from its log files.
func committedRequests(t *testing.T, changes clientv3.WatchChan) (requests []model.EtcdRequest) {
	for giveUp := time.After(hang); ; {
		select {
		case <-giveUp:
			require.FailNow(t, "the watch of all keys is stuck", "after %d revisions", len(requests))
		case response, open := <-changes:
			require.NoError(t, response.Err())
			require.True(t, open, "the watch of all keys has ended")
			for _, e := range response.Events {
				if e.Kv.ModRevision > int64(len(requests))+1 {
					requests = append(requests, model.EtcdRequest{Type: model.Txn, Txn: &model.TxnRequest{}})
				}
				key, request := string(e.Kv.Key), requests[len(requests)-1].Txn
				op := model.EtcdOperation{Type: model.DeleteOperation, Delete: model.DeleteOptions{Key: key}}
				if e.Type == clientv3.EventTypePut {
					op = model.EtcdOperation{Type: model.PutOperation, Put: model.PutOptions{Key: key, Value: model.ToValueOrHash(string(e.Kv.Value))}}
				}
				request.OperationsOnSuccess = append(request.OperationsOnSuccess, op)
				if key == lastKey {
					return requests
				}
			}
		}
	}
}
