package cli_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/kv/client"
)

// An operator sees whose leases there are and revokes them, which deletes their keys and ends their
// locks. A user can do neither.
func TestOperatorsListAndRevokeLeases(t *testing.T) {
	p, token := startWithPrefixUser(t, "--read --write")
	p.output("access user app --prefix lock/ --read --write")
	user, operator := p.dial(token), p.dial("")
	lease := func(c *client.Client, ttl time.Duration, keys ...string) {
		l, err := c.Lease(ttl)
		require.NoError(t, err)
		for _, key := range keys {
			_, err = l.Put(t.Context(), []byte(key), nil)
			require.NoError(t, err)
		}
	}
	lease(user, 1000*time.Hour, strings.Fields("job/a job/b job/c job/d job/e job/f job/g job/h")...)
	lease(operator, time.Hour, "kept")
	lock, err := user.Lock(t.Context(), "x", client.LockOptions{TTL: time.Hour})
	require.NoError(t, err)

	var list struct {
		Leases []struct{ ID, User, Key string }
	}
	require.NoError(t, json.Unmarshal([]byte(p.output("lease list --user app --ttl-above 1h -o json")), &list))
	require.NotEmpty(t, list.Leases)
	for _, l := range list.Leases {
		require.Equal(t, list.Leases[0].ID, l.ID)
		require.Equal(t, "app", l.User)
		require.Contains(t, l.Key, "job/")
	}
	require.Regexp(t, `(?m)^[0-9a-f]{16} +\d +1h0m0s +\S+ +- +kept$`, p.output("lease list"))

	p.fail(t, exit.Denied, "", "lease", "list", "--token-file", token)
	p.fail(t, exit.Denied, "", "lease", "revoke", "--all", "--token-file", token)
	for _, mistake := range []string{"", "12", "zz", "--all --user app", "--ttl-above -1s"} {
		p.fail(t, exit.Usage, "", strings.Fields("lease revoke "+mistake)...)
	}
	require.Equal(t, "Revoked 1 lease.\n", p.output("lease revoke "+list.Leases[0].ID))
	p.fail(t, exit.NotFound, "", "lease", "revoke", list.Leases[0].ID)
	require.NoError(t, lock.Err())
	require.Equal(t, "Revoked 1 lease.\n", p.output("lease revoke --user app"))
	<-lock.Lost()
	for p.output("scan") != "kept\t\n" {
		time.Sleep(10 * time.Millisecond)
	}
}
