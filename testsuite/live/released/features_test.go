package released

import (
	"context"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/testsuite/live"
)

// What the sets of newer releases contain besides plain keys.
const (
	ttlKey, counterKey, lockName = "session", "counter", "nightly"
	// watchedPrefix belongs to the recorded watch. missedKey was written after the watch had ended.
	watchedPrefix, missedKey = "watched/", "watched/missed"
	// longTTL is the TTL of ttlKey and of the lock's lease. It only passes while a cluster runs.
	longTTL = 10000 * time.Hour
)

// requireTTLs checks that the key with a TTL and the key of the lock still expire, and others do
// not.
func requireTTLs(ctx context.Context, t *testing.T, c *client.Client) {
	t.Helper()
	expiring := [][]byte{[]byte(ttlKey)}
	for p, err := range c.Scan(ctx, nil) {
		require.NoError(t, err)
		if strings.Contains(string(p.Key), lockName) {
			expiring = append(expiring, p.Key)
		}
	}
	require.Len(t, expiring, 2)
	for _, key := range expiring {
		r, err := c.TTL(ctx, key)
		require.NoError(t, err)
		require.InDelta(t, longTTL.Hours(), r.TTL.Hours(), 100, "%q", key)
	}
	r, err := c.TTL(ctx, []byte(counterKey))
	require.NoError(t, err)
	require.Zero(t, r.TTL)
}

// useFeatures continues the counter and the transactions, and notes in want what the keys have
// then.
func useFeatures(ctx context.Context, t *testing.T, c *client.Client, want map[string]entry) {
	t.Helper()
	sums := map[string]string{counterKey: "43", "account/a": "71", "account/b": "111", "account/c": "111", "account/d": "111"}
	var items []client.Item
	for key := range sums {
		items = append(items, client.Item{Kind: client.KindIncrement, Key: []byte(key), Delta: 1})
	}
	_, err := c.Batch(ctx, items)
	require.NoError(t, err)
	for key, sum := range sums {
		r, err := c.Get(ctx, []byte(key))
		require.NoError(t, err)
		require.Equal(t, sum, string(r.Value), key)
		want[key] = entry{sum, r.Version}
	}
}

// requireWatchResumes continues the watch from the released position file. It must report the
// change that it missed, possibly after a reset since all nodes have restarted, and then new
// changes.
func requireWatchResumes(ctx context.Context, t *testing.T, c *site, user *client.Client, want map[string]entry) {
	t.Helper()
	const key = watchedPrefix + "today"
	output := c.path("watch.out")
	defer c.background(ctx, t, output, "watch", "--prefix", watchedPrefix, "--resume", c.path("position"), "-o", "json", "--timeout", "1m")()
	awaitText(ctx, t, output, missedKey)
	r, err := user.Put(ctx, []byte(key), []byte("new"))
	require.NoError(t, err)
	want[key] = entry{"new", r.Version}
	awaitText(ctx, t, output, key)
}

// requireUsers checks the grants and revocations of users with released certificates and tokens.
func requireUsers(ctx context.Context, t *testing.T, c *site) {
	t.Helper()
	caOnly := t.TempDir()
	ca, err := os.ReadFile(c.path("certs/operator/ca.crt"))
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(caOnly, "ca.crt"), ca, 0o600))
	certificate := func(name string) []string { return []string{"--tls-dir", c.path("certs/user-" + name)} }
	token := func(name string) []string {
		return []string{"--tls-dir", caOnly, "--token-file", c.path(name + ".token")}
	}
	for _, x := range []struct {
		who             []string
		command, denial string
	}{
		{certificate("app"), "get user/3", ""},
		{certificate("app"), "delete user/4", ""},
		{certificate("app"), "get counter", "may not read"},
		{token("reader"), "get user/3", ""},
		{token("reader"), "put user/3 x", "may not write"},
		{certificate("gone"), "get user/3", "user gone"},
		{[]string{"--tls-dir", c.path("certs/operator-former")}, "get user/3", "revoked"},
		{token("gone"), "get user/3", "revoked"},
	} {
		args := append(strings.Fields(x.command), "--endpoints", strings.Join(c.Addresses(), ","), "--timeout", "1m")
		exit, err := live.Exec(ctx, "", c.binary, append(args, x.who...)...)
		require.NoError(t, err)
		require.Equal(t, x.denial == "", exit.Code == 0, "%v: %v", x, exit)
		require.Contains(t, exit.Stderr, x.denial, x)
	}
}

// Goal: a released chain of a full and an incremental backup is restored whole: with its TTLs and
// users, or with a warning if it is too old to have them. Method: restore it into a new node, and
// compare all values.
func TestReleasedBackupsAreRestored(t *testing.T) {
	binary := today(t)
	for _, s := range setsForSize() {
		if !s.hasFeatures() || s.secure && !s.hasFullBackups() {
			continue
		}
		t.Run(s.String(), func(t *testing.T) {
			t.Parallel()
			ctx, dir := patience(t, 5*time.Minute), t.TempDir()
			want := s.unpack(t, dir)
			// One lock was taken after the last backup, and a restore leaves out leases and locks.
			maps.DeleteFunc(want, func(key string, _ entry) bool { return strings.Contains(key, lockName) || isLeaseOrLock(key) })
			s.flags = []string{"--replicas", "1"}
			c := s.newSite(t, binary, dir, 1)
			require.NoError(t, os.RemoveAll(c.Data(1)))
			require.NoError(t, c.StartAll(ctx, 1))
			restored, user := c.run(ctx, t, "backup", "restore", c.path("backups")), c.dial(ctx, t, c.operator)
			requireKeys(ctx, t, user, want, s.erased)
			c.keyspaces.each(ctx, t, c.operator, keyspace.requireRestored)
			if s.hasTenant() {
				requireTenant(ctx, t, c)
			}
			if s.hasReplacement() {
				requireReplacement(ctx, t, c)
			}
			checked, err := live.Exec(ctx, "", binary, "check", "backup", c.path("backups"))
			require.NoError(t, err)
			require.Zero(t, checked.Code, checked)
			require.Equal(t, !s.hasKeyspaces(), strings.Contains(checked.Stderr, "cannot have the keyspaces"), checked)
			if !s.hasFullBackups() {
				require.Contains(t, restored.Stderr, "warning")
				return
			}
			r, err := user.TTL(ctx, []byte(ttlKey))
			require.NoError(t, err)
			require.InDelta(t, longTTL.Hours(), r.TTL.Hours(), 100)
			if s.secure {
				requireUsers(ctx, t, c)
			}
		})
	}
}
