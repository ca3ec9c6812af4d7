package cli_test

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/kv/client"
)

// An operator sees whose leases there are and revokes them, which deletes their keys and ends their
// locks. A user can do neither.
func TestOperatorsListAndRevokeLeases(t *testing.T) {
	dir, env, run := startWithPrefixUser(t, "--read --write")
	run("access user app --prefix lock/ --read --write")
	code := func(line string) int {
		var out, talk output.Buffer
		return newApp("", &out, &talk, env).Run(t.Context(), strings.Fields(line))
	}
	dial := func(tokenFile string) *client.Client {
		c, err := client.Dial(t.Context(), client.Config{
			Endpoints: []string{env["HOLDFAST_ENDPOINTS"]}, TLSDir: env["HOLDFAST_TLS_DIR"], TokenFile: tokenFile, RequestTimeout: 5 * time.Minute,
		})
		require.NoError(t, err)
		t.Cleanup(func() { _ = c.Close() })
		return c
	}
	user, operator := dial(filepath.Join(dir, "token")), dial("")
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
	require.NoError(t, json.Unmarshal([]byte(run("lease list --user app --ttl-above 1h -o json")), &list))
	require.NotEmpty(t, list.Leases)
	for _, l := range list.Leases {
		require.Equal(t, list.Leases[0].ID, l.ID)
		require.Equal(t, "app", l.User)
		require.Contains(t, l.Key, "job/")
	}
	require.Regexp(t, `(?m)^[0-9a-f]{16} +\d +1h0m0s +\S+ +- +kept$`, run("lease list"))

	token := " --token-file " + filepath.Join(dir, "token")
	require.Equal(t, exit.Denied, code("lease list"+token))
	require.Equal(t, exit.Denied, code("lease revoke --all"+token))
	for _, mistake := range []string{"", "12", "zz", "--all --user app", "--ttl-above -1s"} {
		require.Equal(t, exit.Usage, code("lease revoke "+mistake), mistake)
	}
	require.Equal(t, "Revoked 1 lease.\n", run("lease revoke "+list.Leases[0].ID))
	require.Equal(t, exit.NotFound, code("lease revoke "+list.Leases[0].ID))
	require.NoError(t, lock.Err())
	require.Equal(t, "Revoked 1 lease.\n", run("lease revoke --user app"))
	<-lock.Lost()
	for run("scan") != "kept\t\n" {
		time.Sleep(10 * time.Millisecond)
	}
}
