package users

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/holdfastdb/holdfast/internal/property"
)

func hash(n int) string { return fmt.Sprintf("%032d", n) }

func grant(name string, r Permissions, prefixes ...string) *Change {
	return &Change{Action: SetGrants, Role: RoleUser, Names: []string{name}, Prefixes: prefixes, Permissions: r, Key: hash(0)}
}

func change(a Action, role, name, secret string) *Change {
	return &Change{Action: a, Role: role, Names: []string{name}, Hash: secret, Key: hash(0)}
}

func after(t testing.TB, l *List, changes ...*Change) *List {
	for _, c := range changes {
		var err error
		l, err = l.Apply(c)
		require.NoError(t, err)
	}
	return l
}

func TestGrantsAddUp(t *testing.T) {
	l := after(t, nil, grant("u", Read|Write, "a/", "b", "c"), grant("u", Read, "a/"), grant("u", Write, "a/x"), grant("u", 0, "c"))
	for key, want := range map[string]Permissions{"": 0, "a": 0, "a/": Read, "a/xy": Read | Write, "bb": Read | Write, "c": 0, "xb": 0} {
		require.Equal(t, want, l.Find(RoleUser, "u").Grants.On([]byte(key)), key)
	}
}

// USER-2: only a grant restricts users, and nothing opens the cluster again.
func TestTheFirstGrantRestrictsForGood(t *testing.T) {
	l := after(t, nil, change(Revoke, RoleUser, "old", ""), change(AddToken, RoleViewer, "v", hash(1)))
	require.False(t, l.Restricted)
	require.True(t, l.Find(RoleUser, "old").Revoked)
	l = after(t, l, grant("u", Read, ""), change(Revoke, RoleUser, "u", ""))
	require.True(t, l.Restricted)
	require.Len(t, l.Users, 1, "revoked users take no room")
}

func TestTheNewestTokensAreValid(t *testing.T) {
	l := after(t, nil, grant("u", Read, ""))
	for i := range 3 {
		l = after(t, l, change(AddToken, RoleUser, "u", hash(i)))
	}
	require.Equal(t, []string{hash(1), hash(2)}, l.Users[0].Tokens)
	require.Equal(t, []string{hash(3)}, after(t, l, change(ReplaceTokens, RoleUser, "u", hash(3))).Users[0].Tokens)
	require.Empty(t, after(t, l, change(Revoke, RoleUser, "u", ""), grant("u", Read, "")).Users[0].Tokens)
}

func TestBadChangesAreRefused(t *testing.T) {
	l := after(t, nil, grant("u", Read, ""), change(AddToken, RoleUser, "u", hash(1)), change(Revoke, RoleViewer, "gone", ""))
	many, large := grant("", Read, ""), grant("u", Read)
	many.Names = nil
	for i := range MaxUsers {
		many.Names = append(many.Names, fmt.Sprint(i))
	}
	for i := range MaxGrants {
		large.Prefixes = append(large.Prefixes, strings.Repeat(hash(i/2), 100))
	}
	for reason, c := range map[string]*Change{
		"there is no user": change(AddToken, RoleUser, "other", hash(2)), "was revoked": change(AddToken, RoleViewer, "gone", hash(2)),
		"have no tokens": change(AddToken, RoleOperator, "o", hash(2)), "must belong to only one user": change(AddToken, RoleViewer, "v", hash(1)),
		"the role must be": change(Revoke, "node", "1", ""), "unknown action": change(0, RoleUser, "u", ""),
		"a name has": grant("\xff", Read, ""), "needs a prefix": grant("u", Read), "1000 users": many, "256 KiB": large,
	} {
		_, err := l.Apply(c)
		require.ErrorContains(t, err, reason)
	}
}

// USER-1, USER-3, USER-4 after random changes.
func TestChangesAreIdempotentAndLeaveTheOldList(t *testing.T) {
	property.Check(t, func(rt *rapid.T) {
		l := &List{Key: hash(9)}
		for range 30 {
			c := &Change{
				Action: Action(rapid.IntRange(1, 5).Draw(rt, "action")), Role: rapid.SampledFrom([]string{RoleUser, RoleUser, RoleViewer}).Draw(rt, "role"),
				Names:       rapid.SliceOfN(rapid.StringMatching("[ab]"), 1, 2).Draw(rt, "names"),
				Prefixes:    rapid.SliceOfN(rapid.StringMatching("[xy]{0,2}"), 1, 3).Draw(rt, "prefixes"),
				Permissions: Permissions(rapid.IntRange(0, 3).Draw(rt, "rights")), Hash: hash(rapid.IntRange(0, 4).Draw(rt, "hash")),
			}
			if c.Action == SetPassword {
				c.Hash += c.Hash[:PasswordBytes-TokenBytes]
			}
			before := Append(nil, l)
			next, err := l.Apply(c)
			require.Equal(rt, before, Append(nil, l))
			if err != nil {
				continue
			}
			l, err = Decode(Append(nil, next))
			require.NoError(rt, err)
			require.Equal(rt, Append(nil, next), Append(nil, after(t, l, c)))
			require.Equal(rt, hash(9), l.Key)
		}
	})
}

// USER-4: what decodes has one encoding.
func FuzzDecode(f *testing.F) {
	f.Add(Append(nil, after(f, nil, grant("u", Read, "a", "b"), change(AddToken, RoleUser, "u", hash(1)), change(Revoke, RoleViewer, "v", ""))))
	f.Fuzz(func(t *testing.T, b []byte) {
		if l, err := Decode(b); err == nil && !bytes.Equal(b, Append(nil, l)) {
			t.Fatalf("% x is encoded as % x", b, Append(nil, l))
		}
	})
}
