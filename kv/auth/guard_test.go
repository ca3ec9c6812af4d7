package auth

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/auth/users"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/secure"
)

var app = &Principal{Identity: secure.Identity{Role: secure.User, Name: "app"}}

func newGuard() *Guard { return NewGuard(nil, slog.New(slog.DiscardHandler), func(Reason) {}) }

// permitOf returns the permit of a user who may read "r", write "w", and do both with "x".
func permitOf(t *testing.T) *Permit {
	g := newGuard()
	g.SetUsers(&users.List{Key: "key", Restricted: true, Users: []users.User{{Role: users.RoleUser, Name: "app", Grants: users.Grants{
		{Prefix: "r", Permissions: users.Read}, {Prefix: "w", Permissions: users.Write}, {Prefix: "x", Permissions: users.Read | users.Write},
	}}}})
	p, err := g.permit(app)
	require.NoError(t, err)
	return &p
}

// ACCESS-1, ACCESS-2, ACCESS-3: each kind of operation, also a future one, is allowed only on the
// keys for which the user has its permissions, wherever it is in a request.
func TestOperationsNeedPermissionsForTheirKeys(t *testing.T) {
	p := permitOf(t)
	allowed := func(op *kvpb.Op) (keys string) {
		for _, key := range []string{"o", "r", "w", "x"} {
			op.Key, op.RangeEnd = []byte(key), []byte(key+"z")
			if p.checkRequest(&kvpb.Request{Kind: kvpb.RequestKind_TXN, Ops: []*kvpb.Op{{Kind: kvpb.OpKind_GET, Key: []byte("r")}, op}}) == nil {
				keys += key
			}
		}
		return keys
	}
	besidesX := map[string]string{"GET": "r", "GET_TTL": "r", "CHECK_RANGE": "r", "PUT": "w", "ERASE": "w", "LEASED_PUT": "w", "PUT_KEEP_TTL": "w"}
	for number, name := range kvpb.OpKind_name {
		if kind, want := kvpb.OpKind(number), besidesX[name]+"x"; number != 0 {
			require.Equal(t, want, allowed(&kvpb.Op{Kind: kind}), name)
			want = strings.TrimPrefix(want, "w")
			require.Equal(t, want, allowed(&kvpb.Op{Kind: kind, Cond: kvpb.Condition_ABSENT}), name)
			require.Equal(t, want, allowed(&kvpb.Op{Kind: kind, Lease: 1}), name)
		}
	}
	require.Empty(t, allowed(&kvpb.Op{Kind: 99}))
}

// ACCESS-1: a range check reveals whether keys exist, so the user must be allowed to read its whole
// range, and not only its first key.
func TestRangeChecksNeedPermissionsForTheWholeRange(t *testing.T) {
	p := permitOf(t)
	for end, allowed := range map[string]bool{"r5": true, "s": true, "s\x00": false, "y": false, "": false} {
		op := &kvpb.Op{Kind: kvpb.OpKind_CHECK_RANGE, Key: []byte("r"), RangeEnd: []byte(end)}
		for _, kind := range []kvpb.RequestKind{kvpb.RequestKind_READ, kvpb.RequestKind_WRITE, kvpb.RequestKind_TXN} {
			require.Equal(t, allowed, p.checkRequest(&kvpb.Request{Kind: kind, Ops: []*kvpb.Op{op}}) == nil, "%v up to %q", kind, end)
		}
	}
}

// ACCESS-1: no kind of request reaches the keys of others.
func TestRequestsForOtherKeysAreRefused(t *testing.T) {
	p, other := permitOf(t), []byte("other")
	var allowed []string
	for kind := range kvpb.RequestKind(100) {
		if p.checkRequest(&kvpb.Request{Kind: kind, ScanPrefix: other, Ops: []*kvpb.Op{{Kind: kvpb.OpKind_GET, Key: other}}}) == nil {
			allowed = append(allowed, kind.String())
		}
	}
	require.Equal(t, []string{"OPEN_SESSION", "CLOSE_SESSION", "KEEP_ALIVE", "TABLE"}, allowed)
	require.Error(t, p.CheckWatch([][]byte{[]byte("r"), other}, []byte("r")))
}

// ACCESS-4: a new node must not take its lack of a list for a cluster without grants.
func TestUsersWaitForTheList(t *testing.T) {
	g := newGuard()
	_, err := g.permit(app)
	require.ErrorIs(t, err, ErrNoList)
	_, err = g.permit(&Principal{Identity: secure.Identity{Role: secure.Operator, Name: "o"}})
	require.NoError(t, err)
	g.SetUsers(nil)
	p, err := g.permit(app)
	require.NoError(t, err)
	require.True(t, p.hasAllKeys())
}

// ACCESS-5
func TestNewSessionsAreBounded(t *testing.T) {
	g, now := newGuard(), time.Unix(1, 0)
	for range sessionsEachSecond {
		require.True(t, g.mayOpenSession(app, 1, now))
	}
	require.False(t, g.mayOpenSession(app, 1, now))
	require.True(t, g.mayOpenSession(app, 2, now))
	require.True(t, g.mayOpenSession(app, 1, now.Add(time.Second)))
}

// RES-7: a user who may not write what it reserves counts as a reader, whatever it claims.
func TestReservationsOfReadersAreShared(t *testing.T) {
	c := &Call{guard: newGuard(), who: app, currency: Confirmed, permit: *permitOf(t)}
	for key, shared := range map[string]bool{"r": true, "x": false} {
		for _, req := range []*kvpb.Request{
			{Kind: kvpb.RequestKind_READ, Reservation: 1, Ops: []*kvpb.Op{{Kind: kvpb.OpKind_GET, Key: []byte(key)}}},
			{Kind: kvpb.RequestKind_RANGE, Reservation: 1, Range: &kvpb.RangeRead{From: []byte(key), To: []byte(key + "z")}},
		} {
			require.Nil(t, c.AuthorizeRequest(req))
			require.Equal(t, shared, req.ReservationShared, "%v", req)
		}
	}
}

// ACCESS-9: a watch of the Go client that was opened earlier gets no changes while the list of
// users may be out of date.
func TestWatchesNeedAConfirmedList(t *testing.T) {
	g := newGuard()
	g.SetUsers(nil)
	c := &Call{guard: g, who: app}
	deliver := func() kvpb.Code {
		return c.Amend(&kvpb.Request{Kind: kvpb.RequestKind_WATCH}, &kvpb.Response{Code: kvpb.Code_OK, Changes: []*kvpb.Change{{Key: []byte("k")}}}).Code
	}
	g.SetConfirmed(time.Now().Add(time.Hour), true)
	require.Equal(t, kvpb.Code_OK, deliver())
	g.SetConfirmed(time.Now().Add(-time.Hour), true)
	require.Equal(t, kvpb.Code_UNAVAILABLE, deliver())
}
