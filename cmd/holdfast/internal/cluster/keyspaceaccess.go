package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/auth/users"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/keyspace"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

const keyspaceFlag = "keyspace"

// selectKeyspace applies --keyspace to the role of a request.
func (s accessCommands) selectKeyspace(c *cobra.Command, req *kvpb.AccessRequest) error {
	flag := c.Flags().Lookup(keyspaceFlag)
	if !flag.Changed {
		return nil
	}
	name := flag.Value.String()
	if err := keyspace.CheckName(name); err != nil {
		return exit.Usagef("`holdfast keyspace list` shows the keyspaces", "--keyspace: %w", err)
	}
	if req.Role != users.RoleUser {
		return exit.Usagef("leave out --role or --keyspace", "a keyspace has only users")
	}
	req.Role = users.RoleIn(name)
	if req.Action == kvpb.AccessAction_ACCESS_LIST {
		return nil
	}
	a, err := s.openKeyspace(c.Context(), name)
	switch {
	case err != nil:
		return err
	case !a.served:
		s.streams.Talk("warning: no node that responds serves keyspace %s; check its name", name)
	case a.OwnCA && !a.List.RequiresUsers(name):
		s.streams.Talk("warning: every certificate of the keyspace's CA may use all its keys, until `holdfast keyspace set %s --auth users`", name)
	case !a.OwnCA && req.Action == kvpb.AccessAction_ACCESS_GRANT:
		s.streams.Talk("note: without --etcd-tls-dir, the users of a keyspace need a password or a token; "+
			"a certificate of the cluster is granted --prefix %sPREFIX, without --keyspace", users.KeysOf(name))
	}
	return nil
}

// KeyspaceAccess changes who may use one keyspace.
type KeyspaceAccess struct {
	// List has the users of the cluster and of all keyspaces, before any change.
	List *users.List
	// OwnCA is set if a node serves the keyspace with --etcd-tls-dir.
	OwnCA bool

	commands accessCommands
	name     string
	served   bool
}

// OpenKeyspaceAccess checks that the cluster can have users of keyspaces, and that the client may
// manage them. It changes nothing.
func OpenKeyspaceAccess(ctx context.Context, streams *style.Streams, o connect.Options, name string) (*KeyspaceAccess, error) {
	return accessWith(streams, o).openKeyspace(ctx, name)
}

func (s accessCommands) openKeyspace(ctx context.Context, name string) (*KeyspaceAccess, error) {
	what := "manage the users of keyspace " + name
	newest, err := s.askAccess(ctx, what, &kvpb.AccessRequest{})
	if err != nil {
		return nil, err
	}
	a := &KeyspaceAccess{commands: s, name: name}
	reports := nodestatus.QueryAll(ctx, s.Endpoints)
	for _, r := range reports {
		for _, port := range r.Status.GetEtcdPorts() {
			if port.Keyspace == name {
				a.served = true
				a.OwnCA = a.OwnCA || port.CertificateExpires != 0
			}
		}
	}
	if level := nodestatus.Level(reports); level != 0 && level < feature.LevelQuotas {
		return nil, exit.With(exit.Denied, fmt.Errorf("cannot %s: that needs feature level %d (nothing was changed)", what, feature.LevelQuotas),
			"upgrade all nodes, and run `holdfast cluster upgrade`")
	}
	a.List, err = s.readUsers(ctx, newest.TableVersion)
	return a, err
}

// ReadUsers returns the users as some node knows them.
func ReadUsers(ctx context.Context, streams *style.Streams, o connect.Options) (*users.List, error) {
	return accessWith(streams, o).readUsers(ctx, 0)
}

// readUsers returns the users in a table that has at least the given version.
func (s accessCommands) readUsers(ctx context.Context, version uint64) (*users.List, error) {
	var resp *kvpb.AccessResponse
	_, err := s.execute(ctx, "read the users", func(ctx context.Context, c kvpb.ClusterClient) (_ reply, err error) {
		resp, err = c.Access(ctx, &kvpb.AccessRequest{Action: kvpb.AccessAction_ACCESS_EXPORT})
		return replyOf(resp, resp.GetCode() == kvpb.Code_OK && resp.GetTableVersion() >= version), err
	})
	if err != nil {
		return nil, err
	}
	return users.Decode(resp.List)
}

// RequireUsers sets whether the clients of the keyspace must be users.
func (a *KeyspaceAccess) RequireUsers(ctx context.Context, required bool) error {
	req := &kvpb.AccessRequest{Action: kvpb.AccessAction_ACCESS_ACCEPT_CERTIFICATES, Role: users.RoleKeyspace, Names: []string{a.name}}
	if required {
		req.Action = kvpb.AccessAction_ACCESS_REQUIRE_USERS
	}
	return a.change(ctx, "set --auth", req, required)
}

// Import replaces the users of the keyspace with the result of users.NewImport.
func (a *KeyspaceAccess) Import(ctx context.Context, list *users.List) error {
	req := &kvpb.AccessRequest{Action: kvpb.AccessAction_ACCESS_IMPORT, Role: users.RoleIn(a.name), List: users.Append(nil, list)}
	return a.change(ctx, "import the users", req, list.RequiresUsers(a.name))
}

// change returns when the nodes enforce a change. If that restricts the keyspace to users, it says
// who can still reach the keys.
func (a *KeyspaceAccess) change(ctx context.Context, what string, req *kvpb.AccessRequest, restricts bool) error {
	spread, err := a.commands.enforce(ctx, what, req)
	a.commands.warnOfUnconfirmed(spread)
	if err != nil || !restricts {
		return err
	}
	talk := a.commands.streams.Talk
	if !a.List.Restricted {
		talk("note: the users of the cluster now need a grant to use keyspace %s, or to include it in a backup", a.name)
	}
	keys := users.KeysOf(a.name)
	overlaps := func(g users.Grant) bool {
		return strings.HasPrefix(g.Prefix, keys) || strings.HasPrefix(keys, g.Prefix)
	}
	for _, u := range a.List.Users {
		if u.Role == users.RoleUser && slices.ContainsFunc(u.Grants, overlaps) {
			talk("note: user %q of the cluster keeps its grant for keys of keyspace %s", u.Name, a.name)
		}
	}
	return nil
}

// entryOf returns the keyspace that an entry belongs to, or "", and its role within that.
func entryOf(u *kvpb.AccessUser) (keyspace, role string) {
	if u.Role == users.RoleKeyspace {
		return u.Name, u.Role
	}
	if keyspace := users.KeyspaceOf(u.Role); keyspace != "" {
		return keyspace, "user of " + keyspace
	}
	return "", u.Role
}
