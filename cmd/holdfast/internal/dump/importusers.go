package dump

import (
	"context"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/cluster"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/keyspaces"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/auth/users"
)

// userImport is what `import --users` adds to an import. A nil *userImport does nothing.
type userImport struct {
	keyspace string
	list     *users.List
	// target is set by check.
	target *cluster.KeyspaceAccess
}

// readUsers returns the users to import, or nil, and says which access rules stay behind.
func (s *commands) readUsers(source *keyspaceSource) (*userImport, error) {
	if source.snapshot == nil && source.withUsers {
		return nil, exit.Usagef("`etcdctl snapshot save FILE` makes one", "--users needs a snapshot, because a dump has no users (nothing was written)")
	}
	if source.snapshot == nil {
		return nil, nil
	}
	enabled, err := source.snapshot.AuthEnabled()
	if err != nil {
		return nil, source.rejection(err)
	}
	if !source.withUsers {
		if enabled {
			s.streams.Talk("warning: etcd had authentication enabled, but its users and roles are only imported with --users: "+
				"whoever may use keyspace %s gets these keys", source.keyspace)
		}
		return nil, nil
	}
	access, err := source.snapshot.Access(source.keyspace)
	if err != nil {
		return nil, source.rejection(err)
	}
	for _, text := range access.LeftOut {
		s.streams.Talk("warning: left out for %s", text)
	}
	if len(access.LeftOut) > 0 {
		s.streams.Talk("note: grants are for prefixes, and an import never widens one; `holdfast access` with --keyspace %s adds what is missing", source.keyspace)
	}
	if !enabled && len(access.Users) == 0 {
		s.streams.Talk("note: the snapshot has no users")
		return nil, nil
	}
	if !enabled {
		s.streams.Talk("note: etcd did not enforce its users; `holdfast keyspace set %s --auth users` does", source.keyspace)
	}
	return &userImport{keyspace: source.keyspace, list: users.NewImport(source.keyspace, access.Users, enabled)}, nil
}

func (u *userImport) count() int {
	if u == nil {
		return 0
	}
	return len(u.list.UsersOf(u.keyspace))
}

// check returns an error if the cluster cannot take the users. It changes nothing.
func (u *userImport) check(ctx context.Context, streams *style.Streams, conn *connect.Options, replace bool) (err error) {
	if u == nil {
		return nil
	}
	if u.target, err = cluster.OpenKeyspaceAccess(ctx, streams, *conn, u.keyspace); err != nil {
		return err
	}
	// Merging would widen permissions, and replacing would silently undo an operator's changes.
	existing := u.target.List.UsersOf(u.keyspace)
	same := slices.EqualFunc(existing, u.list.UsersOf(u.keyspace), func(a, b users.User) bool { return a.Equal(&b) })
	if len(existing) > 0 && !same && !replace {
		return exit.With(exit.Denied, fmt.Errorf("keyspace %s already has users, which differ from those of the snapshot (nothing was written)", u.keyspace),
			"`holdfast access list --keyspace "+u.keyspace+"` shows them; --replace replaces both its users and its keys")
	}
	if _, err := u.target.List.Import(u.keyspace, u.list, ""); err != nil {
		return exit.With(exit.Denied, fmt.Errorf("cannot import the users: %w (nothing was written)", err), "")
	}
	if u.target.OwnCA && u.list.RequiresUsers(u.keyspace) {
		streams.Talk("note: a user is identified by its password, or by a certificate of the CA in --etcd-tls-dir with its name; "+
			"a password alone is enough unless the nodes have --etcd-client-cert-auth %s", u.keyspace)
	}
	return nil
}

// apply replaces the users just before the last step of the load. A load that is refused thus
// changes no user, and the new keys are never served under the old rules.
func (u *userImport) apply(ctx context.Context, l *keyspaces.Loader) error {
	if u == nil {
		return nil
	}
	if err := l.Flush(ctx); err != nil {
		return err
	}
	return u.target.Import(ctx, u.list)
}

// warnOfRules says if an exported keyspace has access rules, which a snapshot does not carry.
func (s *commands) warnOfRules(list *users.List, keyspace string) {
	if list.Guards(keyspace) {
		s.streams.Talk("warning: the snapshot lacks the users and permissions of keyspace %s: "+
			"an etcd that is restored from it has authentication disabled", keyspace)
	}
}
