package auth

import (
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/auth/users"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// A removed node sends users away with the real reason, and still lets operators look at it.
func TestRemovedNodesServeNoUsers(t *testing.T) {
	g := NewGuard(func(uint64) bool { return true }, slog.New(slog.DiscardHandler), func(Reason) {})
	g.SetUsers((&users.List{Users: []users.User{{Role: users.RoleOperator, Name: "gone", Revoked: true}}}).Withhold())
	permit := func(role secure.Role, name string) error {
		_, err := g.permit(&Principal{Identity: secure.Identity{Role: role, Name: name}})
		return err
	}
	require.ErrorIs(t, permit(secure.User, "app"), errRemoved)
	require.True(t, IsTemporary(errRemoved), "other nodes may serve the user")
	_, err := g.checkToken(secure.NewToken("mine"))
	require.ErrorIs(t, err, errRemoved)
	_, err = g.Login(t.Context(), "app", []byte("a password"), "")
	require.ErrorIs(t, err, errRemoved, "the password may well be right")
	require.ErrorContains(t, permit(secure.Operator, "gone"), "revoked")
	require.NoError(t, permit(secure.Operator, "ann"))
}
