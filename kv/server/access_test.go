package server

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/node/control"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// guarded is a secure cluster in which the user "app" may read and write "a/" and its locks, read
// "r/" and write "w/".
type guarded struct {
	*cluster
	keys      *keyring
	log       *output.Buffer
	operators map[env.NodeID]kvpb.ClusterClient
}

func newGuarded(t *testing.T, nodes int) *guarded { return newGuardedWith(t, nodes, func(*Config) {}) }

// newGuardedWith is newGuarded with a change to the configuration of each node.
func newGuardedWith(t *testing.T, nodes int, change func(*Config)) *guarded {
	g := &guarded{cluster: newCluster(t, nodes), keys: newKeyring(t), log: &output.Buffer{}, operators: map[env.NodeID]kvpb.ClusterClient{}}
	g.tune = func(cfg *Config) {
		cfg.TLSDir, cfg.Logger = g.keys.of(secure.Node, fmt.Sprint(cfg.Node)), slog.New(slog.NewTextHandler(g.log, nil))
		cfg.Partitions, cfg.RedisAddress, cfg.RedisTimeout, cfg.unaryTimeout = 4, "127.0.0.1:0", hang, hang
		change(cfg)
	}
	for _, id := range sortedIDs(g.members) {
		g.start(id, true)
		g.operators[id] = kvpb.NewClusterClient(g.conn(id, secure.Operator, "o"))
	}
	g.grant("app", "rw", "a/", "lock/{a/")
	g.grant("app", "r", "r/")
	g.grant("app", "w", "w/")
	return g
}

func (g *guarded) conn(id env.NodeID, role secure.Role, name string) *grpc.ClientConn {
	return dialNode(g.t, g.members[id], g.keys.opener(role, name))
}

// change returns when all running nodes know a change.
func (g *guarded) change(req *kvpb.AccessRequest) {
	var resp *kvpb.AccessResponse
	g.await("the change is recorded", func() bool {
		for id := range g.servers {
			if resp, _ = g.operators[id].Access(g.t.Context(), req); resp.GetCode() == kvpb.Code_OK {
				return true
			}
		}
		return false
	})
	for id := range g.servers {
		g.await("the node knows it", func() bool { return g.status(id).TableVersion >= resp.TableVersion })
	}
}

func (g *guarded) act(action kvpb.AccessAction, role, name string, hash []byte) {
	g.change(&kvpb.AccessRequest{Action: action, Role: role, Names: []string{name}, Hash: hash})
}

func (g *guarded) grant(name, permissions string, prefixes ...string) {
	req := &kvpb.AccessRequest{Action: kvpb.AccessAction_ACCESS_GRANT, Role: "user", Names: []string{name}}
	req.Read, req.Write = strings.Contains(permissions, "r"), strings.Contains(permissions, "w")
	for _, p := range prefixes {
		req.Prefixes = append(req.Prefixes, []byte(p))
	}
	g.change(req)
}

// token makes a token of "app", and saves it in tokenFile.
func (g *guarded) token() string {
	token := secure.NewToken("test")
	g.act(kvpb.AccessAction_ACCESS_ADD_TOKEN, "user", "app", []byte(secure.HashToken(token)))
	require.NoError(g.t, os.WriteFile(g.tokenFile(), []byte("\uFEFF"+token+"\r\n"), 0o600))
	return token
}

func (g *guarded) tokenFile() string { return filepath.Join(g.dir, "token") }

func (g *guarded) dial(dir, tokenFile string) *client.Client {
	return g.client(client.Config{RequestTimeout: hang, TLSDir: dir, TokenFile: tokenFile})
}

// withToken returns a client that has no certificate.
func (g *guarded) withToken() *client.Client {
	dir := g.t.TempDir()
	require.NoError(g.t, os.WriteFile(filepath.Join(dir, secure.CAFile), g.keys.ca.Certificate, 0o600))
	return g.dial(dir, g.tokenFile())
}

func errOf[T any](_ T, err error) error { return err }

// ACCESS-2, ACCESS-3, ACCESS-6: all of the Go client works within the grants, and nothing outside.
func TestUsersHaveOnlyTheirPrefixes(t *testing.T) { inVirtualTime(t, testUsersHaveOnlyTheirPrefixes) }

func testUsersHaveOnlyTheirPrefixes(t *testing.T) {
	g, ctx := newGuarded(t, 3), t.Context()
	token, v := g.token(), []byte("secret value")
	for _, c := range []*client.Client{g.withToken(), g.dial(g.keys.of(secure.User, "app"), "")} {
		var items []client.Item
		for i := range 20 {
			items = append(items, client.Item{Kind: client.KindPut, Key: fmt.Append(nil, "a/", i), Value: v})
		}
		require.NoError(t, errOf(c.Batch(ctx, items)))
		require.NoError(t, errOf(c.PutWithTTL(ctx, []byte("w/1"), v, time.Hour)))
		require.NoError(t, errOf(c.Get(ctx, []byte("r/1"))))
		require.NoError(t, errOf(c.ScanPage(ctx, []byte("a/1"), nil, 10)))
		lock, err := c.Lock(ctx, "a/job", client.LockOptions{TTL: hang})
		require.NoError(t, err)
		require.NoError(t, lock.Unlock(ctx))
		for i, err := range []error{
			errOf(c.Put(ctx, []byte("r/secret key"), v)), errOf(c.Get(ctx, []byte("w/1"), client.WithStale())),
			errOf(c.PutIfAbsent(ctx, []byte("w/1"), v)), errOf(c.ScanPage(ctx, []byte("a"), nil, 10)), errOf(c.Snapshot(ctx)),
			errOf(c.Batch(ctx, append(items, client.Item{Kind: client.KindErase, Key: []byte("b")}))),
			errOf(c.Lock(ctx, "b/job", client.LockOptions{})),
		} {
			require.ErrorIs(t, err, client.ErrAccessDenied, i)
			require.NotErrorIs(t, err, client.ErrOutcomeUnknown, i)
			require.ErrorContains(t, err, "user app may not", i)
		}
	}
	require.ErrorContains(t, errOf(g.dial(g.keys.of(secure.User, "other"), "").Get(ctx, []byte("a/1"))), "user other has no permissions")
	for id := range g.members { // some would forward the call with their own permissions
		_, err := kvpb.NewKVClient(g.conn(id, secure.User, "app")).Put(ctx, &kvpb.PutRequest{Key: []byte("w/1"), IfAbsent: true})
		require.Equal(t, codes.PermissionDenied, status.Code(err))
	}
	for _, line := range []string{`"new caller" .*audit=true caller="user app"`, `"refused a caller" .*caller="user app".* reason=rights`, `caller="operator o".*ACCESS_ADD_TOKEN`} {
		require.Regexp(t, line, g.log.String())
	}
	require.NotRegexp(t, "secret key|secret value|hash:|"+token, g.log.String())
}

// ACCESS-4: open streams and watches lose their permissions, and a node that starts alone knows
// that.
func TestRevocationReachesOpenConnections(t *testing.T) {
	inVirtualTime(t, testRevocationReachesOpenConnections)
}

func testRevocationReachesOpenConnections(t *testing.T) {
	g, ctx := newGuarded(t, 3), t.Context()
	g.token()
	c, operator := g.withToken(), g.dial(g.keys.of(secure.Operator, "o"), "")
	plain, err := kvpb.NewKVClient(g.conn(2, secure.User, "app")).Watch(ctx, &kvpb.WatchRequest{Prefix: []byte("r/"), State: true})
	require.NoError(t, err)
	require.NoError(t, errOf(plain.Recv()))
	var ended error
	for changes, err := range c.Watch(ctx, client.WatchSpec{Prefix: []byte("r/"), State: true}) {
		ended = err
		if err != nil {
			break
		}
		for _, e := range changes.Events {
			require.Empty(t, e.Key)
		}
		if changes.Synced {
			g.grant("app", "", "r/")
			require.NoError(t, errOf(operator.Put(ctx, []byte("r/1"), nil)))
		}
	}
	require.ErrorIs(t, ended, client.ErrAccessDenied)
	for err == nil {
		var resp *kvpb.WatchResponse
		resp, err = plain.Recv()
		require.NotContains(t, resp.String(), "r/1")
	}
	require.Equal(t, codes.PermissionDenied, status.Code(err))

	for range 3 { // the token of its streams ends, and its file has a new one
		g.token()
		require.NoError(t, errOf(c.Put(ctx, []byte("a/1"), nil)))
	}
	g.act(kvpb.AccessAction_ACCESS_REVOKE, "user", "app", nil)
	require.ErrorIs(t, errOf(c.Get(ctx, []byte("a/1"))), client.ErrAccessDenied)

	other := kvpb.NewClusterClient(g.conn(1, secure.Operator, "p"))
	require.NoError(t, errOf(other.Status(ctx, &kvpb.StatusRequest{})))
	g.act(kvpb.AccessAction_ACCESS_REVOKE, "operator", "p", nil)
	require.ErrorContains(t, errOf(other.Status(ctx, &kvpb.StatusRequest{})), "operator p was revoked")

	g.await("the table is stored", func() bool {
		stored, err := control.ReadTable(g.servers[1].engine)
		return err == nil && stored != nil && stored.Users.Find("operator", "p") != nil
	})
	g.kill(2)
	g.kill(3)
	g.stop(1)
	g.start(1, false)
	_, err = kvpb.NewKVClient(g.conn(1, secure.User, "app")).Get(ctx, &kvpb.GetRequest{Key: []byte("a/1"), Stale: true})
	require.ErrorContains(t, err, "user app has no permissions")
}

// do repeats a request until there is a leader for it.
func (g *guarded) do(role secure.Role, name string, req *kvpb.Request) (resp *kvpb.Response) {
	kv := kvpb.NewKVClient(g.conn(1, role, name))
	g.await("there is a leader", func() bool {
		resp, _ = kv.Do(context.Background(), req)
		return resp != nil && resp.Code != kvpb.Code_UNAVAILABLE && resp.Code != kvpb.Code_NOT_LEADER && resp.Code != kvpb.Code_WRONG_PARTITION
	})
	return resp
}

// ACCESS-5: the session of another user, which has its saved results, is out of reach even with its
// ticket. So are the hashes in the metadata group.
func TestSessionsBelongToTheirUsers(t *testing.T) { inVirtualTime(t, testSessionsBelongToTheirUsers) }

func testSessionsBelongToTheirUsers(t *testing.T) {
	g := newGuarded(t, 1)
	g.grant("other", "rw", "o/")
	opened := g.do(secure.User, "app", &kvpb.Request{Kind: kvpb.RequestKind_OPEN_SESSION, Partition: 1})
	closing := &kvpb.Request{Kind: kvpb.RequestKind_CLOSE_SESSION, Partition: 1, Session: opened.Session}
	require.Equal(t, kvpb.Code_SESSION_UNKNOWN, g.do(secure.User, "other", closing).Code)
	closing.Ticket = opened.Ticket
	require.Equal(t, kvpb.Code_SESSION_UNKNOWN, g.do(secure.User, "other", closing).Code)
	require.Equal(t, kvpb.Code_OK, g.do(secure.User, "app", closing).Code)

	g.grant("other", "rw", "")
	require.Equal(t, kvpb.Code_INVALID, g.do(secure.User, "other", &kvpb.Request{Kind: kvpb.RequestKind_SCAN, Partition: placement.MetaGroup}).Code)
}

// The certificate of a node that is not a member, as after its removal, reaches no key.
func TestRemovedNodesReadNoKeys(t *testing.T) { inVirtualTime(t, testRemovedNodesReadNoKeys) }

func testRemovedNodesReadNoKeys(t *testing.T) {
	g := newGuarded(t, 1)
	resp, err := kvpb.NewKVClient(g.conn(1, secure.Node, "9")).Do(t.Context(), &kvpb.Request{Kind: kvpb.RequestKind_SCAN, Partition: 1})
	require.NoError(t, err)
	require.Contains(t, resp.Message, "node 9 is not known as a member")
	g.redisWith(g.keys, g.keys.of(secure.Node, "9")).converse(`GET a/1 => -NOPERM`)
}

// REDIS-7
func TestRedisClientsLogIn(t *testing.T) { inVirtualTime(t, testRedisClientsLogIn) }

func testRedisClientsLogIn(t *testing.T) {
	g := newGuarded(t, 1)
	token := g.token()
	g.act(kvpb.AccessAction_ACCESS_SET_PASSWORD, "user", "app", auth.HashPassword([]byte("sesame")))
	r, large := g.redisWith(g.keys, ""), strings.Repeat("x", 20<<10)
	r.converse(`
		GET a/1 => -NOAUTH
		HELLO 3 => -NOAUTH
		MULTI => -NOAUTH
		AUTH ` + large + ` => -ERR the command is too large
		AUTH sesame => -WRONGPASS
		AUTH app wrong => -WRONGPASS
		AUTH other ` + token + ` => -WRONGPASS
		HELLO 3 AUTH app ` + secure.NewToken("test") + ` => -WRONGPASS
		AUTH app sesame => OK
		AUTH app wrong => -WRONGPASS
		SET a/1 ` + large + ` => OK
		SET w/1 v EX 1000 => OK
		SCAN 0 MATCH a/* COUNT 100 => ["0" ["a/1"]]`)
	for _, command := range []string{
		"GET w/1", "TTL w/1", "SET w/1 v GET", "SET w/1 v NX", "SET w/1 v XX", "GETDEL w/1", "INCR w/1", "APPEND w/1 x", "GETEX r/1 EX 1",
		"EXPIRE r/1 0", "EXPIRE r/1 0 NX", "PERSIST r/1", "MGET a/1 b", "MSET a/1 v b v", "DEL a/1 r/1", "SCAN 0", "SCAN 0 MATCH a*", "WATCH a/1 b",
	} {
		r.converse(command + " => -NOPERM user app may not")
	}
	r.converse(`
		UNWATCH => OK
		MULTI => OK
		GET b => -NOPERM
		EXEC => -EXECABORT
		MULTI => OK
		GET r/1 => QUEUED`)
	g.grant("app", "", "r/")
	r.converse(`EXEC => -NOPERM`)
	g.act(kvpb.AccessAction_ACCESS_SET_PASSWORD, "user", "app", nil)
	r.converse(`
		DEL a/1 => -NOAUTH
		AUTH app sesame => -WRONGPASS
		AUTH ` + token + ` => OK
		DEL a/1 => 1`)
	require.Contains(t, g.redisWith(g.keys, "").do("HELLO 3 AUTH default " + token)[0], `"proto" 3`)
	g.redisWith(g.keys, g.keys.of(secure.User, "app")).converse(`GET b => -NOPERM`)
}
