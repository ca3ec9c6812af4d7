package backup

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/certs"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/cluster"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/store"
	"github.com/holdfastdb/holdfast/kv/backup"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/secure"
	"github.com/holdfastdb/holdfast/kv/users"
)

var password = strings.Repeat("p", users.PasswordBytes)

func restricted(all ...users.User) *users.List {
	return (&users.List{Restricted: true, Users: all}).Export()
}

func reader(name, prefix string) users.User {
	return users.User{Role: users.RoleUser, Name: name, Grants: users.Grants{{Prefix: prefix, Rights: users.Read}}}
}

// Permissions, tokens, passwords and TTLs come back, and a user who makes a backup gets no password
// hash.
func TestARestoreGivesBackUsersAndTTLs(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	_, _, err := certs.Create(certs.Options{
		Cluster: "test", Nodes: []string{"1=localhost"}, Users: []string{"app", "backup", "gone"}, Dir: dir, AuthorityDir: t.TempDir(),
	}, time.Now())
	require.NoError(t, err)
	node := func(env.NodeID) string { return filepath.Join(dir, "node-1") }
	from, to, unsharded := startClosed(t, 1, 1, node), startClosed(t, 1, 2, node), startClosed(t, 1, 0, node)
	as := func(endpoints []string, name string) connection {
		return connection{store.Options{Endpoints: endpoints, Timeout: hang, TLSDir: filepath.Join(dir, name)}}
	}
	dial := func(c connection) *client.Client {
		cl, err := store.Client(c.Options)
		require.NoError(t, err)
		t.Cleanup(func() { _ = cl.Close() })
		return cl
	}
	b := newBench(t, t.TempDir())
	setUsers := func(list *users.List) error {
		ctx, err := store.WithTLS(t.Context(), filepath.Join(dir, "operator"), "", false)
		require.NoError(t, err)
		_, err = cluster.RestoreUsers(ctx, b.s.streams, as(from, "operator").Options, list)
		return err
	}
	export := func(c connection) (*backup.Users, error) {
		ctx, err := store.WithTLS(t.Context(), c.TLSDir, "", false)
		require.NoError(t, err)
		return c.exportUsers(ctx, c.Endpoints)
	}
	app := reader("app", "app/")
	app.Tokens, app.Password = []string{secure.HashToken(secure.NewToken("test"))}, password
	list := restricted(app, reader("backup", ""), reader("gone", "app/"))
	require.NoError(t, setUsers(list))
	require.ErrorContains(t, setUsers(restricted(users.User{Role: users.RoleOperator, Name: "operator", Revoked: true})), "cannot revoke itself")
	_, err = export(as(from, "user-app"))
	require.ErrorContains(t, err, "permission to read all keys")
	_, err = dial(as(from, "operator")).PutWithTTL(t.Context(), []byte("app/session"), nil, time.Hour)
	require.NoError(t, err)

	require.NoError(t, b.s.create(t.Context(), &createOptions{connection: as(from, "operator"), rate: "0"}, b.dir))
	o := restoreOptions{connection: as(unsharded, "operator")}
	require.Contains(t, exit.Text(b.s.restore(t.Context(), &o, b.dir)), "--skip-users")
	o.skipUsers = true
	require.NoError(t, b.s.restore(t.Context(), &o, b.dir))
	require.Contains(t, b.talk.String(), "warning: --skip-users")

	o = restoreOptions{connection: as(to, "operator")}
	require.NoError(t, b.s.restore(t.Context(), &o, b.dir))
	got, err := export(o.connection)
	require.NoError(t, err)
	require.Equal(t, list, got.List())
	session, err := dial(as(to, "user-app")).TTL(t.Context(), []byte("app/session"))
	require.NoError(t, err)
	require.InDelta(t, time.Hour, session.TTL, float64(hang))
	_, err = dial(as(to, "user-app")).Get(t.Context(), []byte("secret"))
	require.ErrorIs(t, err, client.ErrAccessDenied)

	// An update carries a revocation over, and keeps the password that its backup lacks.
	app.Grants = reader("app", "other/").Grants
	list = restricted(app, reader("backup", ""))
	require.NoError(t, setUsers(list))
	require.NoError(t, b.s.create(t.Context(), &createOptions{connection: as(from, "user-backup"), rate: "0"}, b.dir))
	require.Contains(t, b.talk.String(), `the backup lacks the passwords of "app"`)
	saved, err := b.s.open(t.Context(), b.dir, choice{})
	require.NoError(t, err)
	require.Equal(t, list.WithoutPasswords(), saved.header().Users.List())
	o.update = true
	require.NoError(t, b.s.restore(t.Context(), &o, b.dir))
	got, err = export(o.connection)
	require.NoError(t, err)
	require.Equal(t, list, got.List())
	_, err = dial(as(to, "user-gone")).Get(t.Context(), []byte("app/session"))
	require.ErrorIs(t, err, client.ErrAccessDenied)
}

// A restore keeps what was set up in the new cluster, and does not revoke the operator who runs it.
func TestUsersAreMergedWithThoseOfTheCluster(t *testing.T) {
	revoked := func(name string) users.User { return users.User{Role: users.RoleOperator, Name: name, Revoked: true} }
	app, narrow := reader("app", ""), reader("app", "app/")
	app.Tokens = []string{secure.HashToken("a")}
	saved := restricted(revoked("former"), revoked("me"), app, reader("redis", "r/"))
	m := &userMerge{
		current: restricted(narrow, reader("local", "l/")), operator: "me",
		saved: &backup.Users{Encoded: users.Append(nil, saved), OmittedPasswords: []string{"redis"}},
	}
	p, err := m.plan()
	require.NoError(t, err)
	narrow.Tokens = app.Tokens
	require.Equal(t, restricted(revoked("former"), narrow, reader("local", "l/"), reader("redis", "r/")), p.list)
	require.Regexp(t, `^these users keep .*"app"\n.*passwords of "redis".*\noperator "me" is revoked in the backup`, strings.Join(p.warnings, "\n"))
}

// What a restore cannot give back, it names.
func TestARestoreWarnsOfWhatItDrops(t *testing.T) {
	t.Parallel()
	o := restoreOptions{connection: connection{store.Options{Endpoints: startCluster(t, 1, 1), Timeout: hang}}}
	b, m := newBench(t, t.TempDir()), newModel(1)
	m.users = restricted(reader("app", "app/"))
	b.create(m, createOptions{})
	require.NoError(t, b.s.restore(t.Context(), &o, b.dir))
	require.Contains(t, b.talk.String(), "warning: the users, grants and revocations of the backup are not restored")

	data, err := os.ReadFile("../../../../kv/backup/testdata/version1.backup")
	require.NoError(t, err)
	b.s.streams.In = strings.NewReader(string(data))
	require.NoError(t, b.s.restore(t.Context(), &o, "-"))
	require.Regexp(t, `warning: .* has no TTLs(?s:.*)warning: .* has no users`, b.talk.String())
	got, err := connect(t, o.Endpoints).Get(t.Context(), []byte("key"))
	require.NoError(t, err)
	require.Equal(t, "value", string(got.Value))
}
