package server

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// Goal: the permission check of leases adds no round trip. Method: with distant nodes, the calls of
// a user with a prefix must take about as much virtual time as those of an operator.
func TestLeasesOfARestrictedUserTakeNoLonger(t *testing.T) {
	inVirtualTime(t, testLeasesOfARestrictedUserTakeNoLonger)
}

func testLeasesOfARestrictedUserTakeNoLonger(t *testing.T) {
	environmentOf(t).delayLinks(10 * time.Millisecond)
	g := newGuardedWith(t, 3, withKeyspaces)
	g.grant("app", "rw", "etcd/a/a/")
	time.Sleep(10 * time.Second) // The leaders settle.
	const leases = 20
	measure := func(c etcdtest.Client, id int64, took map[string]time.Duration) {
		timed := func(m etcdtest.Method, req proto.Message) {
			began := time.Now()
			require.NoError(t, c.Call(t.Context(), m, req, &etcdpb.Empty{}), m.Name)
			took[m.Name] += time.Since(began)
		}
		timed(etcdtest.Grant, &etcdpb.LeaseGrantRequest{ID: id, TTL: 100})
		timed(etcdtest.Put, &etcdpb.PutRequest{Key: fmt.Append(nil, "a/", id), Lease: id})
		timed(etcdtest.KeepAlive, &etcdpb.LeaseRequest{ID: id})
		timed(etcdtest.Revoke, &etcdpb.LeaseRequest{ID: id})
	}
	operator := g.etcdClient(1, "a", g.keys.opener(secure.Operator, "o"))
	user := g.etcdClient(1, "a", g.keys.opener(secure.User, "app"))
	free := map[string]time.Duration{}
	restricted := map[string]time.Duration{}
	// The clients take turns, because a leadership that moves adds a round trip for both.
	for id := int64(1); id <= leases; id++ {
		measure(operator, id, free)
		measure(user, id, restricted)
	}
	for name, took := range restricted {
		require.Less(t, took, free[name]*6/5, name)
	}
}

// GATE-1: at each feature level, a user who may only read can have a session, and cannot use the
// lease of another's key.
func TestReadersHaveLeasesWithoutKeys(t *testing.T) {
	for _, level := range []uint64{feature.LevelQuotas, feature.MaxLevel} {
		runInVirtualTime(t, fmt.Sprint("level ", level), func(t *testing.T) {
			g := newGuardedWith(t, 1, func(cfg *Config) {
				withKeyspaces(cfg)
				cfg.Tuning.MaxLevel = level
			})
			g.grant("reader", "r", "etcd/a/")
			time.Sleep(time.Second)
			reader := g.etcdClient(1, "a", g.keys.opener(secure.User, "reader"))
			call := func(m etcdtest.Method, req proto.Message) error {
				return reader.Call(t.Context(), m, req, &etcdpb.Empty{})
			}
			for id := range int64(2) {
				require.NoError(t, call(etcdtest.Grant, &etcdpb.LeaseGrantRequest{ID: id + 1, TTL: 100}))
			}
			etcdPut(t, g.etcdClient(1, "a", g.keys.opener(secure.Operator, "o")), &etcdpb.PutRequest{Key: []byte("k"), Lease: 2})
			for _, m := range []etcdtest.Method{etcdtest.KeepAlive, etcdtest.Revoke} {
				require.NoError(t, call(m, &etcdpb.LeaseRequest{ID: 1}))
				requireStatus(t, call(m, &etcdpb.LeaseRequest{ID: 2}), codes.PermissionDenied, "permission denied")
			}
		})
	}
}
