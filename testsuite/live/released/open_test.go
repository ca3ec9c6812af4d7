package released

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/testsuite/live"
)

// Goal: what a released program wrote opens in today's: each key has its value and its version,
// deleted keys stay deleted, and the cluster takes writes and restarts. Method: three processes on
// copies of the released directories, at other addresses than those which the directories name. All
// keys are read, some are written, deleted and compared by their old versions, all nodes are
// killed, and all is read again. Newer releases also left TTLs, leases, locks, counters, users,
// keyspaces with their settings, and a watch position.
func TestReleasedDataOpens(t *testing.T) {
	binary := today(t)
	for _, s := range setsForSize() {
		t.Run(s.String(), func(t *testing.T) {
			t.Parallel()
			ctx := patience(t, 5*time.Minute)
			dir := t.TempDir()
			want := s.unpack(t, dir)
			c := s.newSite(t, binary, dir, 3)
			for _, id := range c.Ids() {
				check, err := live.Exec(ctx, "", binary, "check", "data", c.Data(id))
				require.NoError(t, err)
				require.Zero(t, check.Code, check)
			}
			require.NoError(t, c.StartAll(ctx, c.Ids()...))
			user := c.dial(ctx, t, c.operator)

			requireKeys(ctx, t, user, want, s.erased)
			if s.hasFeatures() {
				requireTTLs(ctx, t, user)
				requireWatchResumes(ctx, t, c, user, want)
				useFeatures(ctx, t, user, want)
			}
			if s.secure {
				requireUsers(ctx, t, c)
				delete(want, "user/4")
			}
			change(t, user, want)
			requireKeys(ctx, t, user, want, s.erased)
			require.NoError(t, c.Kill9(ctx, c.Ids()...))
			require.NoError(t, c.StartAll(ctx, c.Ids()...))
			requireKeys(ctx, t, user, want, append(s.erased, "user/1"))
			c.keyspaces.each(ctx, t, c.operator, keyspace.requireOpened)
			if s.hasTenant() {
				requireTenant(ctx, t, c)
			}
			if s.hasReplacement() {
				requireReplacement(ctx, t, c)
			}
			if s.hasTenant() && s.secure {
				requireLoginLasts(ctx, t, c)
			}
			if s.hasStoreLease() {
				requireStoreLease(ctx, t, c.Addresses()[0], dir)
			}
		})
	}
}

// change writes to keys with and without a value, and notes in want what they have then.
func change(t *testing.T, c *client.Client, want map[string]entry) {
	t.Helper()
	for i := range 20 {
		key, value := fmt.Sprintf("user/%d", 130+i), fmt.Sprintf("new value %d", i)
		r, err := c.Put(t.Context(), []byte(key), []byte(value))
		require.NoError(t, err)
		require.Greater(t, r.Version, want[key].Version, key)
		want[key] = entry{value, r.Version}
	}
	r, err := c.CompareAndSetVersion(t.Context(), []byte("user/2"), want["user/2"].Version, []byte("compared"))
	require.NoError(t, err)
	require.False(t, r.ConditionFailed)
	want["user/2"] = entry{"compared", r.Version}
	r, err = c.Erase(t.Context(), []byte("user/1"))
	require.NoError(t, err)
	require.True(t, r.Found)
	delete(want, "user/1")
}
