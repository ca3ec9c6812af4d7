package server

import (
	"bufio"
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/kv/auth/users"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/kv/node"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// censored is a secure cluster of three nodes, whose messages to each other a test can hold back.
// The user "app" may read and write "a/", also in keyspace a.
type censored struct {
	*guarded
	mu sync.Mutex
	// holds selects the messages to hold.
	holds func(from, to env.NodeID, payload []byte) bool
	held  []heldMessage
}

type heldMessage struct {
	kind envelope.Kind
	send func()
}

type censoredHost struct {
	env.Host
	id      env.NodeID
	cluster *censored
}

func (h censoredHost) Send(to env.NodeID, channel env.Channel, payload []byte) {
	c := h.cluster
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.holds == nil || !c.holds(h.id, to, payload) {
		h.Host.Send(to, channel, payload)
		return
	}
	payload = slices.Clone(payload)
	send := func() { c.servers[h.id].loop.Post(func() { h.Host.Send(to, channel, payload) }) }
	c.held = append(c.held, heldMessage{envelope.KindOf(payload), send})
}

func newCensored(t *testing.T) *censored {
	c := &censored{}
	c.guarded = newGuardedWith(t, 3, func(cfg *Config) {
		withKeyspaces(cfg)
		cfg.RedisTimeout = time.Second
		cfg.Tuning.Node = func(n *node.Config, deps *node.Deps) { deps.Host = censoredHost{deps.Host, n.ID, c} }
	})
	c.awaitReady(1, 2, 3)
	c.grant("app", "rw", "etcd/a/a/")
	return c
}

// hold replaces the selection, and returns the messages that were held.
func (c *censored) hold(holds func(from, to env.NodeID, payload []byte) bool) (held []heldMessage) {
	c.mu.Lock()
	defer c.mu.Unlock()
	held = c.held
	c.holds = holds
	c.held = nil
	return held
}

// follower returns a node that does not lead the metadata group.
func (c *censored) follower() (id env.NodeID) {
	c.await("there is a driver", func() bool {
		for _, g := range c.status(1).Groups {
			if g.Group == placement.MetaGroup && g.LeaderNode != 0 {
				id = env.NodeID(g.LeaderNode%3 + 1)
			}
		}
		return id != 0
	})
	return id
}

// revokeWithout revokes "app" and the operator "old", and waits for all nodes but one.
func (c *censored) revokeWithout(id env.NodeID) {
	s, running := c.servers[id]
	delete(c.servers, id)
	c.act(kvpb.AccessAction_ACCESS_REVOKE, users.RoleUser, "app", nil)
	c.act(kvpb.AccessAction_ACCESS_REVOKE, users.RoleOperator, "old", nil)
	if running {
		c.servers[id] = s
	}
}

// tablesTo selects the messages that would tell a node of a change. It gets all others, like a node
// that has just returned.
func tablesTo(id env.NodeID) func(_, to env.NodeID, payload []byte) bool {
	return func(_, to env.NodeID, payload []byte) bool {
		m, _ := envelope.PeekRaft(payload)
		return to == id && (envelope.KindOf(payload) == envelope.KindReportResponse || m.Group == placement.MetaGroup)
	}
}

// requireUnavailable checks that a node executes no call of the revoked clients, in any API.
func (c *censored) requireUnavailable(id env.NodeID) {
	key := []byte("a/k")
	conn := c.conn(id, secure.User, "app")
	kv := kvpb.NewKVClient(conn)
	port := must(etcdtest.Dial(c.servers[id].EtcdAddr("a"), c.keys.opener(secure.User, "app")))
	defer port.Close()
	for name, call := range map[string]func(context.Context) error{
		"KV.Put":    func(ctx context.Context) error { return errOf(kv.Put(ctx, &kvpb.PutRequest{Key: key})) },
		"stale get": func(ctx context.Context) error { return errOf(kv.Get(ctx, &kvpb.GetRequest{Key: key, Stale: true})) },
		"operator's put": func(ctx context.Context) error {
			return errOf(kvpb.NewKVClient(c.conn(id, secure.Operator, "old")).Put(ctx, &kvpb.PutRequest{Key: key}))
		},
		"Store.Put": func(ctx context.Context) error {
			return errOf(storepb.NewStoreClient(conn).Put(ctx, &storepb.PutRequest{Key: key}))
		},
		"etcd's Put": func(ctx context.Context) error {
			return port.Call(ctx, etcdtest.Put, putRequest("a/k", ""), &etcdpb.Empty{})
		},
	} {
		ctx, cancel := context.WithTimeout(c.t.Context(), time.Second)
		err := call(ctx)
		cancel()
		require.Equal(c.t, codes.Unavailable, status.Code(err), "%s: %v", name, err)
	}
	redis := must(c.keys.opener(secure.User, "app")(c.t.Context(), c.servers[id].RedisAddr()))
	defer redis.Close()
	(&redisClient{c.t, redis, bufio.NewReader(redis)}).converse(`SET a/k v => -UNAVAILABLE`)
	transfer := must(kvpb.NewClusterClient(c.conn(id, secure.Operator, "old")).TransferLeader(c.t.Context(), &kvpb.TransferLeaderRequest{Partition: 1, ToNode: 1}))
	require.Contains(c.t, transfer.Message, "confirm that its permissions are current")
}

// ACCESS-9, NODE-41: a node that was down during a revocation executes nothing for the revoked
// clients. A call that has waited for the confirmation is checked against the new list.
func TestRestartedNodeDoesNotUseItsOldUsers(t *testing.T) {
	inVirtualTime(t, testRestartedNodeDoesNotUseItsOldUsers)
}

func testRestartedNodeDoesNotUseItsOldUsers(t *testing.T) {
	c := newCensored(t)
	id := c.follower()
	c.stop(id)
	c.hold(tablesTo(id))
	c.revokeWithout(id)
	c.start(id, false)
	time.Sleep(time.Second)
	c.requireUnavailable(id)

	time.AfterFunc(time.Second, func() { c.hold(nil) })
	_, err := storepb.NewStoreClient(c.conn(id, secure.User, "app")).Put(t.Context(), &storepb.PutRequest{Key: []byte("a/k")})
	require.Equal(t, codes.PermissionDenied, status.Code(err), "%v", err)
}

// ACCESS-9, NODE-41: answers from before a revocation do not confirm the list of a node that gets
// them late, as after a pause. Its open watches deliver nothing.
func TestReturningNodeDoesNotUseItsOldUsers(t *testing.T) {
	inVirtualTime(t, testReturningNodeDoesNotUseItsOldUsers)
}

func testReturningNodeDoesNotUseItsOldUsers(t *testing.T) {
	c := newCensored(t)
	id := c.follower()
	key := []byte("a/k")
	delivered := make(chan string, 3)
	report := func(api string, next func() (events int, err error)) {
		for {
			events, err := next()
			if events > 0 {
				delivered <- api
			}
			if events > 0 || err != nil {
				return
			}
		}
	}
	etcdNext := etcdWatch(t, c.etcdClient(id, "a", c.keys.opener(secure.User, "app")), &etcdpb.WatchCreateRequest{Key: key})
	go report("etcd", func() (int, error) {
		resp, err := etcdNext()
		return len(resp.Events), err
	})
	conn := c.conn(id, secure.User, "app")
	watch := must(storepb.NewStoreClient(conn).Watch(t.Context(), &storepb.WatchRequest{Keys: [][]byte{key}}))
	must(watch.Recv())
	go report("Store", func() (int, error) {
		resp, err := watch.Recv()
		return len(resp.GetEvents()), err
	})

	c.hold(func(from, to env.NodeID, payload []byte) bool {
		return tablesTo(id)(from, to, payload) || to == id && envelope.KindOf(payload) == envelope.KindUsersCheck
	})
	time.Sleep(2 * time.Second)
	c.revokeWithout(id)
	time.Sleep(users.ConfirmedFor)
	answers := c.hold(tablesTo(id))
	// The tables among the held messages are lost.
	for _, m := range answers {
		if m.kind == envelope.KindUsersCheck {
			m.send()
		}
	}
	other := id%3 + 1
	etcdPut(t, c.etcdClient(other, "a", c.keys.opener(secure.Operator, "o")), putRequest("a/k", "new"))
	must(c.dial(c.keys.of(secure.Operator, "o"), "").Put(t.Context(), key, []byte("new")))
	time.Sleep(100 * time.Millisecond)
	c.requireUnavailable(id)
	c.hold(nil)
	time.Sleep(users.ConfirmedFor)
	require.Empty(t, delivered)
}

// NODE-41: partitions serve their users while the metadata group has no leader, and a node that is
// cut off still serves stale reads.
func TestUsersAreServedWithoutTheDriver(t *testing.T) {
	inVirtualTime(t, testUsersAreServedWithoutTheDriver)
}

func testUsersAreServedWithoutTheDriver(t *testing.T) {
	c := newCensored(t)
	time.Sleep(time.Second)
	c.hold(func(_, _ env.NodeID, payload []byte) bool {
		m, isRaft := envelope.PeekRaft(payload)
		return isRaft && m.Group == placement.MetaGroup
	})
	time.Sleep(3 * users.ConfirmedFor)
	kv := kvpb.NewKVClient(c.conn(1, secure.User, "app"))
	must(kv.Put(t.Context(), &kvpb.PutRequest{Key: []byte("a/k"), Value: []byte("v")}))
	time.Sleep(time.Second)

	c.kill(2)
	c.kill(3)
	time.Sleep(3 * users.ConfirmedFor)
	require.True(t, must(kv.Get(t.Context(), &kvpb.GetRequest{Key: []byte("a/k"), Stale: true})).Found)
}

// ACCESS-9: a node that is cut off does not pass a stale read on to a node with newer values.
func TestStaleReadsStayOnAnUnconfirmedNode(t *testing.T) {
	inVirtualTime(t, testStaleReadsStayOnAnUnconfirmedNode)
}

func testStaleReadsStayOnAnUnconfirmedNode(t *testing.T) {
	c := &censored{}
	c.guarded = newGuardedWith(t, 3, func(cfg *Config) {
		cfg.Partitions = 1
		cfg.Replicas = 1
		cfg.Tuning.Node = func(n *node.Config, deps *node.Deps) { deps.Host = censoredHost{deps.Host, n.ID, c} }
	})
	c.awaitReady(1, 2, 3)
	time.Sleep(10 * time.Second)
	var id env.NodeID
	for _, candidate := range sortedIDs(c.members) {
		if groups := c.status(candidate).Groups; len(groups) == 1 && groups[0].Group == placement.MetaGroup {
			id = candidate
		}
	}
	kv := kvpb.NewKVClient(c.conn(id, secure.User, "app"))
	get := &kvpb.GetRequest{Key: []byte("a/k"), Stale: true}
	must(kv.Get(t.Context(), get))
	c.hold(func(from, to env.NodeID, _ []byte) bool { return from == id || to == id })
	time.Sleep(2 * users.ConfirmedFor)
	require.Equal(t, codes.Unavailable, status.Code(errOf(kv.Get(t.Context(), get))))
}

// ACCESS-9, GATE-7: a snapshot needs no confirmed list while the node's replica is as old as that
// list. Once the replica has new values, it does.
func TestStaleSnapshotsRevealNoNewValues(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := newCensored(t)
		id := c.follower()
		port := c.etcdClient(id, "a", c.keys.opener(secure.Operator, "old"))
		etcdPut(t, port, putRequest("a/k", "old"))
		time.Sleep(time.Second) // The replica applies the put.
		c.hold(func(from, to env.NodeID, _ []byte) bool { return from == id || to == id })
		time.Sleep(2 * users.ConfirmedFor)
		require.Len(t, must(etcdtest.ReadSnapshot(must(port.SaveSnapshot(t.Context())))), 2)

		c.revokeWithout(id)
		c.hold(tablesTo(id))
		etcdPut(t, c.etcdClient(id%3+1, "a", c.keys.opener(secure.Operator, "o")), putRequest("a/k", "new"))
		time.Sleep(2 * time.Second)
		_, err := port.SaveSnapshot(t.Context())
		require.Equal(t, codes.FailedPrecondition, status.Code(err), "%v", err)
	})
}
