package cluster

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/textfile"
	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/auth/users"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/secure"
)

const maxPassword = 1024

// AccessCommand returns `access` with its subcommands. endpoints is the default of --endpoints.
func AccessCommand(streams *style.Streams, format *style.Format, endpoints []string) *cobra.Command {
	s := accessCommands{&commands{streams: streams, format: format}}
	c := &cobra.Command{
		Use:   "access",
		Short: "Manage users: their permissions, tokens and passwords",
		Long: "Show and change the users and permissions of a secure, sharded cluster. The commands require an operator's\n" +
			"certificate. They return once every node that responds has the change, which also applies to open connections,\n" +
			"and the other nodes have stopped relying on the old permissions.",
		RunE: func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	for _, sub := range []*cobra.Command{s.accessList(), s.accessUser(), s.accessToken(), s.accessPassword(), s.accessRevoke()} {
		sub.PreRunE = func(*cobra.Command, []string) error {
			return cmp.Or(connect.CheckEndpoints(s.Endpoints), connect.CheckTimeout("--wait", s.wait))
		}
		sub.Flags().String(keyspaceFlag, "", "the users of this keyspace of etcd's API, which are distinct from those of the cluster")
		config.Argument(sub.Flags(), config.Names(sub.Flags())...) // no setting may widen a grant
		config.ListVar(sub.Flags(), &s.Endpoints, "endpoints", endpoints, connect.EndpointsHelp)
		sub.Flags().StringVar(&s.TLSDir, connect.TLSFlag, "", "directory with an operator's tls.crt and tls.key, and ca.crt")
		sub.Flags().DurationVar(&s.wait, "wait", time.Minute, "how long to wait for the cluster")
		c.AddCommand(sub)
	}
	return c
}

func (s accessCommands) accessUser() *cobra.Command {
	req := &kvpb.AccessRequest{Action: kvpb.AccessAction_ACCESS_GRANT, Role: users.RoleUser}
	c := &cobra.Command{
		Use:   "user NAME...",
		Short: "Grant users permission to read or write the keys with a prefix",
		Long: "Set the permissions of users for all keys that begin with a prefix, and create the users if they are new. Their\n" +
			"grants for other prefixes are kept, and the permissions add up. The prefix etcd/NAME/ covers a keyspace.\n\n" +
			"Until the first grant in a cluster, every user with a certificate may use all keys. From then on every user needs a\n" +
			"grant, so name all active users in the first command.\n\n" +
			"With --keyspace, the users belong to that keyspace alone, the prefix is one of its keys, and no other user is affected.",
		Example: "  holdfast access user app1 --prefix orders/ --read --write\n  holdfast access user app2 app3 --all-keys --read\n" +
			"  holdfast access user patroni --keyspace pg --prefix /service/ --read --write",
		Args: exit.Args(1, users.MaxUsers),
	}
	prefixes := prefixFlags(c)
	c.Flags().BoolVar(&req.Read, "read", false, "allow gets, scans and watches")
	c.Flags().BoolVar(&req.Write, "write", false, "allow puts and deletes; with --read also conditions, counters and leases")
	c.RunE = func(c *cobra.Command, names []string) (err error) {
		if req.Prefixes, err = prefixes(); err != nil {
			return err
		}
		if len(req.Prefixes) == 0 || !req.Read && !req.Write {
			return exit.Usagef("example: holdfast access user app1 --prefix orders/ --read --write", "a grant needs --prefix or --all-keys, and --read or --write")
		}
		if err := s.selectKeyspace(c, req); err != nil {
			return err
		}
		before, err := s.askAccess(c.Context(), "grant the permissions", &kvpb.AccessRequest{})
		if err != nil {
			return err
		}
		req.Names = names
		if err = s.changeAccess(c.Context(), "grant the permissions", req, nil, "Granted."); err == nil && !before.Restricted && req.Role == users.RoleUser {
			s.streams.Talk("This was the first grant: from now on, users without a grant have no access.")
		}
		return err
	}
	return c
}

// prefixFlags adds the flags that select keys, and returns a function that reads them. An empty
// --prefix is rejected, because it may come from an unset shell variable.
func prefixFlags(c *cobra.Command) func() ([][]byte, error) {
	given := c.Flags().StringArray("prefix", nil, "key prefix; may be repeated")
	all := c.Flags().Bool("all-keys", false, "all keys")
	return func() (prefixes [][]byte, err error) {
		for _, p := range *given {
			if p == "" {
				return nil, exit.Usagef("use --all-keys for all keys", "--prefix is empty")
			}
			prefixes = append(prefixes, []byte(p))
		}
		if *all {
			prefixes = append(prefixes, []byte{})
		}
		return prefixes, nil
	}
}

func (s accessCommands) accessToken() *cobra.Command {
	req := &kvpb.AccessRequest{Action: kvpb.AccessAction_ACCESS_ADD_TOKEN}
	c := &cobra.Command{
		Use:   "token NAME",
		Short: "Create a token to use instead of a certificate",
		Long: "Create a token for --token-file, or for the AUTH command of Redis clients. The token is shown only once, because the\n" +
			"cluster stores only its hash. The two newest tokens of a name are valid, so that a token can be rotated while it is\n" +
			"in use.",
		Example: "  holdfast access token app1 > app1.token\n  holdfast access token grafana --role viewer",
		Args:    exit.Args(1, 1),
	}
	c.Flags().StringVar(&req.Role, "role", users.RoleUser, "user or viewer")
	only := c.Flags().Bool("only", false, "revoke all earlier tokens immediately")
	c.RunE = func(c *cobra.Command, names []string) error {
		if *only {
			req.Action = kvpb.AccessAction_ACCESS_REPLACE_TOKENS
		}
		if err := s.selectKeyspace(c, req); err != nil {
			return err
		}
		token := secure.NewToken(connect.ClusterOf(c.Context()))
		req.Names, req.Hash = names, []byte(secure.HashToken(token))
		return s.changeAccess(c.Context(), "add the token", req, map[string]any{"token": token}, token)
	}
	return c
}

func (s accessCommands) accessPassword() *cobra.Command {
	c := &cobra.Command{
		Use:   "password NAME",
		Short: "Set the password with which Redis and etcd clients log in as a user",
		Long: "Set a user's password for Redis and etcd clients. Redis clients that send no name log in as the user `default`.\n" +
			"Prefer tokens, which cannot be guessed. Setting the password that a user already has changes nothing.",
		Example: "  holdfast access password app1 --file password.txt",
		Args:    exit.Args(1, 1),
	}
	file := c.Flags().String("file", "", "file with the password on one line (- = standard input)")
	remove := c.Flags().Bool("remove", false, "remove the password")
	c.RunE = func(c *cobra.Command, names []string) error {
		req := &kvpb.AccessRequest{Action: kvpb.AccessAction_ACCESS_SET_PASSWORD, Role: users.RoleUser, Names: names}
		if err := s.selectKeyspace(c, req); err != nil {
			return err
		}
		switch {
		case *remove == (*file != ""):
			return exit.Usagef("example: holdfast access password app1 --file password.txt", "exactly one of --file and --remove is required")
		case *remove:
			return s.changeAccess(c.Context(), "remove the password", req, nil, "The password is removed.")
		}
		password, err := readPassword(*file, s.streams.In)
		if err != nil {
			return exit.Usagef("", "--file: %w", err)
		}
		stored, err := s.storedPassword(c.Context(), req.Role, names[0])
		if err != nil {
			return err
		}
		req.Hash = auth.RehashPassword(stored, password)
		return s.changeAccess(c.Context(), "set the password", req, nil, "The password is set.")
	}
	return c
}

// storedPassword returns the hash of a user's password, or "".
func (s accessCommands) storedPassword(ctx context.Context, role, name string) (string, error) {
	newest, err := s.askAccess(ctx, "set the password", &kvpb.AccessRequest{})
	if err != nil {
		return "", err
	}
	// The oldest nodes with users cannot export them. The list is then nil, and the hash will be new.
	list, _ := s.readUsers(ctx, newest.TableVersion)
	if u := list.Find(role, name); u != nil {
		return u.Password, nil
	}
	return "", nil
}

func readPassword(file string, in io.Reader) ([]byte, error) {
	if file != "-" {
		f, err := os.Open(file)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		in = f
	}
	password, err := io.ReadAll(io.LimitReader(textfile.Decode(in, maxPassword), 2*maxPassword))
	password = bytes.TrimRight(password, "\r\n")
	switch _, isToken := secure.ClusterOfToken(string(password)); {
	case err != nil:
		return nil, err
	case len(password) == 0 || len(password) > maxPassword || bytes.ContainsAny(password, "\r\n"):
		return nil, fmt.Errorf("a password must be one line of 1 to %d bytes", maxPassword)
	case isToken:
		return nil, errors.New("this is a token: Redis clients can send it directly, without setting it as a password")
	}
	return password, nil
}

func (s accessCommands) accessRevoke() *cobra.Command {
	req := &kvpb.AccessRequest{Action: kvpb.AccessAction_ACCESS_REVOKE}
	c := &cobra.Command{
		Use:   "revoke NAME...",
		Short: "Revoke all access for a name, or remove one grant",
		Long: "Revoke all access for a name, whether by certificate, token or password. A new grant restores a user's access, even\n" +
			"with the old certificate; viewers and operators need a new name. With --prefix or --all-keys, only that grant is\n" +
			"removed.",
		Example: "  holdfast access revoke app1\n  holdfast access revoke app1 --prefix orders/\n  holdfast access revoke alice --role operator",
		Args:    exit.Args(1, users.MaxUsers),
	}
	prefixes := prefixFlags(c)
	c.Flags().StringVar(&req.Role, "role", users.RoleUser, "user, viewer or operator")
	c.RunE = func(c *cobra.Command, names []string) (err error) {
		if req.Prefixes, err = prefixes(); err != nil {
			return err
		}
		if err := s.selectKeyspace(c, req); err != nil {
			return err
		}
		req.Names = names
		if len(req.Prefixes) > 0 {
			req.Action = kvpb.AccessAction_ACCESS_GRANT
		}
		before, err := s.askAccess(c.Context(), "revoke", &kvpb.AccessRequest{})
		if err != nil {
			return err
		}
		s.warnOfAbsent(before, req)
		return s.changeAccess(c.Context(), "revoke", req, nil, "Revoked.")
	}
	return c
}

// warnOfAbsent warns if the user or grant to revoke does not exist, so that a mistyped name does
// not look like a successful revocation.
func (s accessCommands) warnOfAbsent(list *kvpb.AccessResponse, req *kvpb.AccessRequest) {
	for _, u := range list.Users {
		if keyspace := users.KeyspaceOf(u.Role); keyspace != "" && req.Role == users.RoleUser && slices.Contains(req.Names, u.Name) {
			s.streams.Talk("warning: user %q of keyspace %s keeps its access; --keyspace selects that user", u.Name, keyspace)
		}
	}
	if users.KeyspaceOf(req.Role) == "" && (req.Role != users.RoleUser || !list.Restricted) {
		return // the cluster does not know who has a certificate
	}
	for _, name := range req.Names {
		i := slices.IndexFunc(list.Users, func(u *kvpb.AccessUser) bool { return u.Role == req.Role && u.Name == name })
		if i < 0 {
			s.streams.Talk("warning: there is no user %q; see `holdfast access list`, and --role", name)
			continue
		}
		for _, p := range req.Prefixes {
			if !slices.ContainsFunc(list.Users[i].Grants, func(g *kvpb.AccessGrant) bool { return bytes.Equal(g.Prefix, p) }) {
				s.streams.Talk("warning: user %q has no grant for exactly %q, so its grants are unchanged; see `holdfast access list`", name, p)
			}
		}
	}
}

func (s accessCommands) askAccess(ctx context.Context, what string, req *kvpb.AccessRequest) (resp *kvpb.AccessResponse, err error) {
	_, err = s.execute(ctx, what, func(ctx context.Context, c kvpb.ClusterClient) (a reply, err error) {
		if resp, err = c.Access(ctx, req); connect.Unsupported(err) {
			return reply{code: kvpb.Code_INVALID, message: "a node runs a version that does not support permissions: upgrade all nodes, and then run `holdfast cluster upgrade`"}, nil
		}
		a = replyOf(resp, resp.GetCode() == kvpb.Code_OK)
		a.next = "`holdfast access list` shows the users"
		return a, err
	})
	return resp, err
}

// changeAccess makes a change, waits until the nodes have it, and prints the result.
func (s accessCommands) changeAccess(ctx context.Context, what string, req *kvpb.AccessRequest, object map[string]any, text string) error {
	resp, err := s.askAccess(ctx, what, req)
	if err != nil {
		return err
	}
	spread := s.awaitTable(ctx, resp.TableVersion)
	s.warnOfUnconfirmed(spread)
	if object == nil {
		object = map[string]any{}
	}
	object["done"], object["unconfirmed"] = true, spread.behind
	return s.print(object, "%s", text)
}

func (s accessCommands) accessList() *cobra.Command {
	return &cobra.Command{
		Use:     "list",
		Short:   "List users and their permissions",
		Long:    "List all names that have permissions or tokens, or that were revoked. The cluster does not know other certificate holders.",
		Example: "  holdfast access list",
		Args:    exit.Args(0, 0),
		RunE: func(c *cobra.Command, _ []string) error {
			req := &kvpb.AccessRequest{Role: users.RoleUser}
			if err := s.selectKeyspace(c, req); err != nil {
				return err
			}
			list, err := s.askAccess(c.Context(), "list the users", req)
			if err != nil {
				return err
			}
			only := users.KeyspaceOf(req.Role)
			list.Users = slices.DeleteFunc(list.Users, func(u *kvpb.AccessUser) bool {
				keyspace, _ := entryOf(u)
				return only != "" && keyspace != only
			})
			switch {
			case *s.format == style.JSON:
				return style.PrintJSON(s.streams.Out, usersObject(list))
			case !list.Restricted && only == "":
				s.streams.Talk("There has been no grant yet: users with a certificate may read and write all keys.")
			}
			return style.Table(s.streams.Out, "NAME\tROLE\tTOKENS\tPASSWORD\tRIGHTS", func(row func(...any)) {
				for _, u := range list.Users {
					_, role := entryOf(u)
					row(style.Line([]byte(u.Name)), role, style.NonZero(uint64(u.Tokens)), map[bool]string{true: "yes"}[u.Password], rightsText(u))
				}
			})
		},
	}
}

func usersObject(list *kvpb.AccessResponse) map[string]any {
	all := []any{}
	for _, u := range list.Users {
		grants := []any{}
		for _, g := range u.Grants {
			grants = append(grants, map[string]any{"prefix": style.Blob(g.Prefix), "read": g.Read, "write": g.Write})
		}
		all = append(all, map[string]any{"name": u.Name, "role": u.Role, "revoked": u.Revoked, "tokens": u.Tokens, "password": u.Password, "grants": grants})
	}
	return map[string]any{"restricted": list.Restricted, "users": all}
}

func rightsText(u *kvpb.AccessUser) string {
	switch {
	case u.Revoked:
		return "revoked"
	case u.Role == users.RoleViewer:
		return "view the cluster"
	case u.Role == users.RoleKeyspace:
		return "serves only users"
	}
	var texts []string
	for _, g := range u.Grants {
		keys := "all keys"
		if len(g.Prefix) > 0 {
			keys = strconv.Quote(string(g.Prefix))
		}
		texts = append(texts, users.PermissionsOf(g.Read, g.Write).String()+" "+keys)
	}
	return cmp.Or(strings.Join(texts, ", "), "none")
}
