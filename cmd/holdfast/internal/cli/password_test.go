package cli_test

import (
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/cluster"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
	"github.com/holdfastdb/holdfast/kv/auth/users"
)

// Logins and their watches last for as long as the hash of the password does, so a tool that sets
// the password on each of its runs must not change that.
func TestSettingTheSamePasswordChangesNothing(t *testing.T) {
	p := startSecure(t)
	p.output("access user app --prefix a --read")
	ctx, err := connect.WithTLS(t.Context(), p.env["HOLDFAST_TLS_DIR"], "", false)
	require.NoError(t, err)
	set := func(password string) (hash string) {
		p.succeed(t, "access", "password", "app", "--file", testnode.File(t, "password", password))
		options := connect.Options{Endpoints: []string{p.env["HOLDFAST_ENDPOINTS"]}, Timeout: 5 * time.Minute}
		list, err := cluster.ReadUsers(ctx, newApp("", io.Discard, io.Discard, nil).Streams, options)
		require.NoError(t, err)
		return list.Find(users.RoleUser, "app").Password
	}
	first := set("one")
	require.Equal(t, first, set("one"))
	require.NotEqual(t, first, set("two"))
}
