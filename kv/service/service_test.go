package service

import (
	"context"
	"log/slog"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/auth/users"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// fakeConn is a connection whose client reads nothing.
type fakeConn struct{ unsent int }

func (c *fakeConn) AddUnsent(bytes int) { c.unsent += bytes }
func (c *fakeConn) Unsent() int         { return c.unsent }
func (c *fakeConn) Enqueue(int) bool    { return true }
func (c *fakeConn) Address() string     { return "client" }
func (c *fakeConn) Disconnected() bool  { return false }

// withoutCluster returns a service whose cluster does not answer, and a front end for it. The user
// "app" may read and write "a", read "r" and write "w".
func withoutCluster(t *testing.T) (*Service, Origin) {
	guard := auth.NewGuard(func(uint64) bool { return true }, slog.New(slog.DiscardHandler), func(auth.Reason) {})
	guard.SetUsers(&users.List{Restricted: true, Users: []users.User{{Role: string(secure.User), Name: "app", Grants: users.Grants{
		{Prefix: "a", Permissions: users.Read | users.Write}, {Prefix: "r", Permissions: users.Read}, {Prefix: "w", Permissions: users.Write},
	}}}})
	nowhere := func(context.Context, string) (net.Conn, error) { return nil, net.ErrClosed }
	s := New(Config{Client: client.Config{Endpoints: []string{"node"}, Dialer: nowhere}, Guard: guard})
	t.Cleanup(s.Close)
	app, denied := s.Authenticate(auth.Credentials{Certificate: secure.Client{Identity: secure.Identity{Role: secure.User, Name: "app"}}}, "here")
	require.Nil(t, denied)
	return s, Origin{Caller: app, Admission: &Admission{Budget: &Budget{Limit: 1 << 20}, MaxUnsent: 1 << 20, Timeout: time.Minute}, Conn: &fakeConn{}}
}

// PLAIN-1, ACCESS-2: an item requires the permissions of its operation, wherever it is in a batch.
func TestItemsRequireThePermissionsOfTheirOperations(t *testing.T) {
	_, from := withoutCluster(t)
	for _, x := range []struct {
		item    core.Item
		allowed string
	}{
		{core.Item{Kind: core.Get}, "ar"},
		{core.Item{Kind: core.Get, ReadTTL: true}, "ar"},
		{core.Item{Kind: core.RequireVersion}, "ar"},
		{core.Item{Kind: core.RequireAbsent}, "ar"},
		{core.Item{Kind: core.Put}, "aw"},
		{core.Item{Kind: core.Put, TTL: time.Hour}, "aw"},
		{core.Item{Kind: core.Put, KeepTTL: true}, "aw"},
		{core.Item{Kind: core.Delete}, "aw"},
		{core.Item{Kind: core.Put, Lease: leaseTag}, "a"},
		{core.Item{Kind: core.PutIfAbsent}, "a"},
		{core.Item{Kind: core.Increment}, "a"},
		{core.Item{Kind: core.Expire}, "a"},
	} {
		items, allowed := make([]core.Item, kvop.MaxOps+1), ""
		for i := range items {
			items[i] = core.Item{Kind: core.Get, Key: []byte("a")}
		}
		for _, key := range []string{"a", "r", "w", "x"} {
			x.item.Key = []byte(key)
			items[kvop.MaxOps] = x.item
			if from.Caller.May(func(p *auth.Permit) error { return CheckItems(p, items) }) {
				allowed += key
			}
		}
		require.Equal(t, x.allowed, allowed, "%+v", x.item)
	}
	require.Equal(t, Unauthenticated, Caller{}.Authorize(func(*auth.Permit) error { return nil }).Code)
}

// PLAIN-5: each kind of call ends soon, with the reason, when the node is cut off or
// stops. It holds no memory afterwards.
func TestCallsEndWithTheNode(t *testing.T) {
	key := []byte("a")
	calls := map[string]func(context.Context, *Service, Origin) error{
		"batch": func(ctx context.Context, s *Service, from Origin) error {
			_, err := s.Batch(ctx, from, []core.Item{{Kind: core.Get, Key: key}})
			return err
		},
		"list": func(ctx context.Context, s *Service, from Origin) error {
			_, err := s.List(ctx, from, client.ListSpec{Prefix: key})
			return err
		},
		"range delete": func(ctx context.Context, s *Service, from Origin) error {
			_, err := s.DeleteRange(ctx, from, client.ListSpec{Prefix: key}, false)
			return err
		},
		"renewal": func(ctx context.Context, s *Service, from Origin) error {
			_, err := s.KeepAlive(ctx, from, leaseTag)
			return err
		},
		"watch": func(ctx context.Context, s *Service, from Origin) error {
			return s.Watch(ctx, from, client.WatchSpec{Prefix: key}, func(*client.Changes) error { return nil })
		},
	}
	for name, call := range calls {
		for want, end := range map[*Error]func(*Service){
			ErrCutOff:   func(s *Service) { s.SetCutOff(true) },
			ErrStopping: func(s *Service) { s.Stop(context.Background()) },
		} {
			synctest.Test(t, func(t *testing.T) {
				s, from := withoutCluster(t)
				ended := make(chan error)
				go func() { ended <- call(t.Context(), s, from) }()
				time.Sleep(time.Second)
				begin := time.Now()
				end(s)
				require.EqualError(t, <-ended, want.Message, name)
				require.Less(t, time.Since(begin), stopGrace+time.Second, name)
				require.Zero(t, from.Admission.Budget.Bytes(), name)
			})
		}
	}
}

// GRPC-10: a result for which there is no memory is dropped, and only the result of a write that
// was applied then has an unknown outcome. None of this needs a Service.
func TestResultsAreDroppedWithTheRightOutcome(t *testing.T) {
	for _, x := range []struct {
		kind kvpb.RequestKind
		code kvpb.Code
		want *Error
	}{
		{kvpb.RequestKind_READ, kvpb.Code_OK, ErrOverloaded},
		{kvpb.RequestKind_TXN, kvpb.Code_CONDITION_FAILED, ErrOverloaded},
		{kvpb.RequestKind_TXN, kvpb.Code_OK, ErrResultDropped},
	} {
		a, conn, others := &Admission{Budget: &Budget{Limit: 1 << 20}, MaxUnsent: 1 << 20, Timeout: time.Hour}, &fakeConn{}, int64(0)
		execute := func(context.Context) Result {
			a.Budget.Add(others)
			return Result{Code: x.code, Bytes: LargeBytes}
		}
		require.Nil(t, a.Run(t.Context(), conn, Request{Kind: x.kind}, execute))
		others = 2 * a.Budget.Limit
		require.Equal(t, x.want, a.Run(t.Context(), conn, Request{Kind: x.kind}, execute))
		require.Equal(t, LargeBytes, conn.unsent)
	}
}

func TestAnAccountKeepsItsAllowanceInAFullBudget(t *testing.T) {
	budget := &Budget{Limit: 100}
	large, small := &Account{Budget: budget, Allowance: 10}, &Account{Budget: budget, Allowance: 10}
	require.True(t, large.TryAdd(100, budget.Limit))
	require.False(t, large.TryAdd(1, budget.Limit))
	require.True(t, small.TryAdd(10, budget.Limit))
	require.False(t, small.TryAdd(1, budget.Limit))
	require.Equal(t, []int64{100, 10, 110}, []int64{large.Bytes(), small.Bytes(), budget.Bytes()})
}
