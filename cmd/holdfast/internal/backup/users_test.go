package backup

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/certs"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/cluster"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/auth/users"
	"github.com/holdfastdb/holdfast/kv/backup"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/secure"
	"github.com/holdfastdb/holdfast/kv/server/servertest"
)

var password = strings.Repeat("p", users.PasswordBytes)

func restricted(all ...users.User) *users.List {
	return (&users.List{Restricted: true, Users: all}).Export()
}

func reader(name, prefix string) users.User {
	return users.User{Role: users.RoleUser, Name: name, Grants: users.Grants{{Prefix: prefix, Permissions: users.Read}}}
}

// keyring holds the certificates of secure clusters with the users app, backup and gone, and the
// viewer v.
type keyring struct {
	t   *testing.T
	dir string
}

func newKeyring(t *testing.T) keyring {
	k := keyring{t, t.TempDir()}
	_, _, err := certs.Create(certs.Options{
		Cluster: "test", Nodes: []string{"1=localhost"}, Users: []string{"app", "backup", "gone"}, Viewers: []string{"v"},
		Dir: k.dir, CADir: t.TempDir(),
	}, time.Now())
	require.NoError(t, err)
	return k
}

func (k keyring) start(partitions int) []string {
	return startClosed(k.t, 1, partitions, func(env.NodeID) string { return filepath.Join(k.dir, "node-1") })
}

func (k keyring) as(endpoints []string, name string) connection {
	return connection{connect.Options{Endpoints: endpoints, Timeout: hang, TLSDir: filepath.Join(k.dir, name)}}
}

func (k keyring) dial(c connection) *client.Client {
	cl, err := c.Dial(k.t.Context())
	require.NoError(k.t, err)
	k.t.Cleanup(func() { _ = cl.Close() })
	return cl
}

func (k keyring) context(c connection) context.Context {
	ctx, err := connect.WithTLS(k.t.Context(), c.TLSDir, "", false)
	require.NoError(k.t, err)
	return ctx
}

func (k keyring) setUsers(c connection, list *users.List) error {
	_, err := cluster.RestoreUsers(k.context(c), &style.Streams{Err: io.Discard}, c.Options, list)
	return err
}

func (k keyring) export(c connection) (*backup.Users, error) {
	return c.exportUsers(k.context(c), c.Endpoints)
}

// Permissions, tokens, passwords and TTLs come back, and a user who makes a backup gets no password
// hash.
func TestARestoreGivesBackUsersAndTTLs(t *testing.T) {
	t.Parallel()
	k, b := newKeyring(t), newBench(t, t.TempDir())
	from, to, unsharded := k.start(1), k.start(2), k.start(0)
	app := reader("app", "app/")
	app.Tokens, app.Password = []string{secure.HashToken(secure.NewToken("test"))}, password
	list := restricted(app, reader("backup", ""), reader("gone", "app/"))
	require.NoError(t, k.setUsers(k.as(from, "operator"), list))
	require.ErrorContains(t, k.setUsers(k.as(from, "operator"), restricted(users.User{Role: users.RoleOperator, Name: "operator", Revoked: true})), "cannot revoke itself")
	require.ErrorContains(t, k.setUsers(k.as(from, "user-backup"), restricted()), "use the certificate of an operator")
	_, err := k.export(k.as(from, "user-app"))
	require.ErrorContains(t, err, "permission to read all keys")
	_, err = k.dial(k.as(from, "operator")).PutWithTTL(t.Context(), []byte("app/session"), nil, time.Hour)
	require.NoError(t, err)

	require.NoError(t, b.s.create(t.Context(), &createOptions{connection: k.as(from, "operator"), rate: "0"}, b.dir))
	o := restoreOptions{connection: k.as(unsharded, "operator")}
	require.Contains(t, exit.Text(b.s.restore(t.Context(), &o, b.dir)), "--skip-users")
	o.skipUsers = true
	require.NoError(t, b.s.restore(t.Context(), &o, b.dir))
	require.Contains(t, b.talk.String(), "warning: --skip-users")

	o = restoreOptions{connection: k.as(to, "operator")}
	require.NoError(t, b.s.restore(t.Context(), &o, b.dir))
	got, err := k.export(o.connection)
	require.NoError(t, err)
	require.Equal(t, list, got.List())
	session, err := k.dial(k.as(to, "user-app")).TTL(t.Context(), []byte("app/session"))
	require.NoError(t, err)
	require.InDelta(t, time.Hour, session.TTL, float64(hang))
	_, err = k.dial(k.as(to, "user-app")).Get(t.Context(), []byte("secret"))
	require.ErrorIs(t, err, client.ErrAccessDenied)

	// An update carries a revocation over, and keeps the password that its backup lacks.
	app.Grants = reader("app", "other/").Grants
	list = restricted(app, reader("backup", ""))
	require.NoError(t, k.setUsers(k.as(from, "operator"), list))
	require.NoError(t, b.s.create(t.Context(), &createOptions{connection: k.as(from, "user-backup"), rate: "0"}, b.dir))
	require.Contains(t, b.talk.String(), `the backup lacks the passwords of "app"`)
	saved, err := b.s.open(t.Context(), b.dir, choice{})
	require.NoError(t, err)
	require.Equal(t, list.WithoutPasswords(), saved.header().Users.List())
	o.update = true
	require.NoError(t, b.s.restore(t.Context(), &o, b.dir))
	got, err = k.export(o.connection)
	require.NoError(t, err)
	require.Equal(t, list, got.List())
	_, err = k.dial(k.as(to, "user-gone")).Get(t.Context(), []byte("app/session"))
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
	o := restoreOptions{connection: connection{connect.Options{Endpoints: startCluster(t, 1, 1), Timeout: hang}}}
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
	got, err := servertest.Dial(t, o.Endpoints...).Get(t.Context(), []byte("key"))
	require.NoError(t, err)
	require.Equal(t, "value", string(got.Value))
}
