package etcdclients

import (
	"context"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"
)

// prefix begins all keys that the application writes.
const prefix = "app/"

// application uses a mutex, an election and transactions from several clients.
type application struct {
	t *testing.T
	// holders and leaders count the workers that believe that they have the mutex, or lead.
	holders, leaders atomic.Int64
	// committed and unknown count the transactions by their outcome.
	committed, unknown atomic.Int64
}

// exclusively fails if another worker is in the same critical section. The read takes a round trip.
func (a *application) exclusively(inside *atomic.Int64, what string, read func() error) error {
	defer inside.Add(-1)
	assert.EqualValues(a.t, 1, inside.Add(1), "the number of %s", what)
	return read()
}

// inSession gives each round a new lease, so that a delayed request cannot affect a later round.
func inSession(ctx context.Context, c *clientv3.Client, round func(*concurrency.Session) error) error {
	s, err := concurrency.NewSession(c, concurrency.WithTTL(day), concurrency.WithContext(ctx))
	if err != nil {
		return err
	}
	defer func() {
		s.Orphan()
		for ctx.Err() == nil {
			if _, err := c.Revoke(ctx, s.Lease()); err == nil || err == rpctypes.ErrLeaseNotFound {
				return
			}
			time.Sleep(10 * time.Millisecond)
		}
	}()
	return round(s)
}

func (a *application) lock(ctx context.Context, c *clientv3.Client) error {
	return inSession(ctx, c, func(s *concurrency.Session) error {
		m := concurrency.NewMutex(s, prefix+"mutex")
		if err := m.Lock(ctx); err != nil {
			return err
		}
		if err := a.exclusively(&a.holders, "holders of the mutex", func() error {
			response, err := c.Txn(ctx).If(m.IsOwner()).Then(clientv3.OpGet(m.Key())).Commit()
			assert.True(a.t, err != nil || response.Succeeded, "the holder of the mutex does not own its key")
			return err
		}); err != nil {
			return err
		}
		return m.Unlock(ctx)
	})
}

// lockThroughService takes the same mutex as lock.
func (a *application) lockThroughService(ctx context.Context, c *clientv3.Client) error {
	return inSession(ctx, c, func(s *concurrency.Session) error {
		service := v3lockpb.NewLockClient(c.ActiveConnection())
		held, err := service.Lock(ctx, &v3lockpb.LockRequest{Name: []byte(prefix + "mutex"), Lease: int64(s.Lease())})
		if err != nil {
			return err
		}
		if err := a.exclusively(&a.holders, "holders of the mutex", func() error {
			response, err := c.Get(ctx, string(held.Key))
			assert.True(a.t, err != nil || response.Count == 1, "the holder of the mutex has no key")
			return err
		}); err != nil {
			return err
		}
		_, err = service.Unlock(ctx, &v3lockpb.UnlockRequest{Key: held.Key})
		return err
	})
}

// lead does not resign, so that the revocation of its lease ends the term.
func (a *application) lead(ctx context.Context, c *clientv3.Client) error {
	return inSession(ctx, c, func(s *concurrency.Session) error {
		e, name := concurrency.NewElection(s, prefix+"election"), fmt.Sprint(s.Lease())
		if err := e.Campaign(ctx, name); err != nil {
			return err
		}
		return a.exclusively(&a.leaders, "leaders", func() error {
			response, err := e.Leader(ctx)
			assert.NotErrorIs(a.t, err, concurrency.ErrElectionNoLeader)
			assert.True(a.t, err != nil || string(response.Kvs[0].Value) == name, "the election names another leader")
			return err
		})
	})
}

// count increments two keys, which must always be equal.
func (a *application) count(ctx context.Context, c *clientv3.Client) error {
	_, err := concurrency.NewSTM(c, func(stm concurrency.STM) error {
		left := stm.Get(prefix + "left")
		assert.Equal(a.t, left, stm.Get(prefix+"right"), "a transaction sees half of another one")
		n, _ := strconv.Atoi(left)
		stm.Put(prefix+"left", strconv.Itoa(n+1))
		stm.Put(prefix+"right", strconv.Itoa(n+1))
		return nil
	}, concurrency.WithAbortContext(ctx))
	if err == nil {
		a.committed.Add(1)
	} else {
		a.unknown.Add(1)
	}
	return err
}

// runApplication disturbs the cluster while each client works and watches.
func runApplication(t *testing.T, nodes *cluster, clients ...*clientv3.Client) {
	a := &application{t: t}
	var watches []clientv3.WatchChan
	for _, c := range clients {
		watches = append(watches, c.Watch(t.Context(), prefix, clientv3.WithPrefix(), clientv3.WithRev(1), clientv3.WithPrevKV()))
	}
	var workers sync.WaitGroup
	var stopped atomic.Bool
	var rounds []*atomic.Int64
	ctx, abort := context.WithCancel(t.Context())
	defer workers.Wait()
	defer abort()
	for _, c := range clients {
		for _, round := range []func(context.Context, *clientv3.Client) error{a.lock, a.lockThroughService, a.lead, a.count} {
			done := new(atomic.Int64)
			rounds = append(rounds, done)
			workers.Go(func() {
				for ; ctx.Err() == nil && !stopped.Load(); time.Sleep(10 * time.Millisecond) {
					if err := round(ctx, c); err == nil {
						done.Add(1)
					} else {
						t.Log(err)
					}
				}
			})
		}
	}
	nodes.disturb(func() {
		for _, done := range rounds {
			done.Store(0)
		}
		eventually(t, "the workers", func() error {
			for i, done := range rounds {
				if done.Load() < 10 {
					return fmt.Errorf("worker %d has finished %d rounds", i, done.Load())
				}
			}
			return nil
		})
	})
	stopped.Store(true)
	defer time.AfterFunc(hang, abort).Stop()
	workers.Wait()
	require.NoError(t, ctx.Err(), "the workers do not end")

	final, err := clients[0].Get(patient(t), prefix, clientv3.WithPrefix())
	require.NoError(t, err)
	require.Len(t, final.Kvs, 2, "only the counters outlive the leases")
	count, _ := strconv.ParseInt(string(final.Kvs[0].Value), 10, 64)
	t.Logf("%d revisions; %d transactions were committed, and %d unknown", final.Header.Revision, a.committed.Load(), a.unknown.Load())
	require.GreaterOrEqual(t, count, a.committed.Load(), "transactions were lost")
	require.LessOrEqual(t, count, a.committed.Load()+a.unknown.Load(), "transactions were applied twice")
	for _, events := range watches {
		requireEveryEventOnce(t, events, final)
	}
}

// requireEveryEventOnce reads a watch of all written keys. Its revisions must have no gaps, each
// event must follow from the previous one of its key, and together they must give the final state.
func requireEveryEventOnce(t *testing.T, events clientv3.WatchChan, final *clientv3.GetResponse) {
	newest := map[string]*clientv3.Event{}
	for revision, giveUp := int64(1), time.After(hang); revision < final.Header.Revision; {
		select {
		case <-giveUp:
			require.FailNow(t, "the watch is stuck", "at revision %d", revision)
		case response, open := <-events:
			require.NoError(t, response.Err())
			require.True(t, open, "the watch has ended")
			for i, e := range response.Events {
				if i == 0 || e.Kv.ModRevision != revision {
					revision++
				}
				require.Equal(t, revision, e.Kv.ModRevision, "the watch skips or repeats a revision")
				if previous := newest[string(e.Kv.Key)]; previous != nil {
					require.True(t, proto.Equal(previous.Kv, e.PrevKv), "%v does not follow from %v", e, previous)
				} else {
					require.True(t, e.IsCreate(), "%v is the first event of its key", e)
				}
				newest[string(e.Kv.Key)] = e
				if e.Type == clientv3.EventTypeDelete {
					delete(newest, string(e.Kv.Key))
				}
			}
		}
	}
	require.Len(t, newest, len(final.Kvs))
	for _, kv := range final.Kvs {
		require.True(t, proto.Equal(kv, newest[string(kv.Key)].Kv), "the watch does not end with %v", kv)
	}
}

// ECLI-2.
func TestConcurrencyRecipesSurviveFaults(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 2, "")
	runApplication(t, nodes, nodes.connect(clientv3.Config{}), nodes.connect(clientv3.Config{}))
}

// ECLI-3.
func TestUsersWithAGrantSurviveFaults(t *testing.T) {
	t.Parallel()
	certs := filepath.Join(t.TempDir(), "certs")
	tool{t, []string{*program}}.must("certs", "create", "--cluster", "judges", "--dir", certs, "--ca-dir", filepath.Join(t.TempDir(), "ca"),
		"--nodes", "1=127.0.0.1,2=127.0.0.1,3=127.0.0.1", "--users", "alice")
	nodes := startCluster(t, 3, 2, certs)
	access := tool{t, []string{
		*program, "access", "--endpoints", strings.Join(nodes.Addresses(), ","),
		"--tls-dir", filepath.Join(certs, "operator"),
	}}
	access.must("user", "alice", "bob", "--prefix", "etcd/test/"+prefix, "--read", "--write")
	token := access.must("token", "bob")

	file := func(name string) string { return filepath.Join(certs, "user-alice", name) }
	certificate, err := transport.TLSInfo{TrustedCAFile: file("ca.crt"), CertFile: file("tls.crt"), KeyFile: file("tls.key")}.ClientConfig()
	require.NoError(t, err)
	anonymous, err := transport.TLSInfo{TrustedCAFile: file("ca.crt")}.ClientConfig()
	require.NoError(t, err)
	alice := nodes.connect(clientv3.Config{TLS: certificate})
	bob := nodes.connect(clientv3.Config{TLS: anonymous, Username: "bob", Password: token})
	runApplication(t, nodes, alice, bob)

	ctx := patient(t)
	for _, c := range []*clientv3.Client{alice, bob} {
		_, err = c.Put(ctx, "other", "1")
		require.ErrorIs(t, err, rpctypes.ErrPermissionDenied)
		_, err = c.Get(ctx, prefix, clientv3.WithFromKey())
		require.ErrorIs(t, err, rpctypes.ErrPermissionDenied)
		_, err = c.Txn(ctx).Then(clientv3.OpGet(prefix)).Else(clientv3.OpGet("other")).Commit()
		require.ErrorIs(t, err, rpctypes.ErrPermissionDenied)
		response := <-c.Watch(ctx, prefix, clientv3.WithFromKey(), clientv3.WithRev(1))
		require.ErrorContains(t, response.Err(), rpctypes.ErrPermissionDenied.Error())
	}
	_, err = nodes.connect(clientv3.Config{TLS: anonymous}).Get(ctx, prefix)
	require.ErrorIs(t, err, rpctypes.ErrUserEmpty)
	_, err = clientv3.New(clientv3.Config{Endpoints: nodes.ports, TLS: anonymous, Username: "alice", Password: token, Logger: zap.NewNop()})
	require.ErrorIs(t, err, rpctypes.ErrAuthFailed)
}
