package server

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/auth/users"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/etcd"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// ACCESS-10: a cluster snapshot shows a user only the keyspaces whose ports would, and says what to
// do about the others. An operator gets all of them.
func TestSnapshotsWithholdKeyspacesFromUsers(t *testing.T) {
	for name, why := range map[string]string{
		"open": "", "unserved": "", "own": "a CA of its own", "users": "requires a grant", "elsewhere": "does not serve it",
	} {
		runInVirtualTime(t, name, func(t *testing.T) {
			dir := t.TempDir()
			require.NoError(t, newForeignCA().WriteDir(dir))
			g := &guarded{cluster: newCluster(t, 1), keys: newKeyring(t)}
			g.tune = func(cfg *Config) {
				g.keys.certify(cfg)
				cfg.Partitions = 1
				cfg.Etcd = []Keyspace{{Name: "open", Address: "127.0.0.1:0"}, {Name: "users", Address: "127.0.0.1:0"}, {Name: "own", Address: "127.0.0.1:0", TLSDir: dir}}
			}
			g.start(1, true)
			g.operators = map[env.NodeID]kvpb.ClusterClient{1: kvpb.NewClusterClient(g.conn(1, secure.Operator, "o"))}
			g.act(kvpb.AccessAction_ACCESS_REQUIRE_USERS, users.RoleKeyspace, "users", nil)
			operator := g.dial(g.keys.of(secure.Operator, "o"), "")
			must(etcd.Send(t.Context(), operator, name, &etcdpb.Command{Op: &etcdpb.RequestOp{RequestPut: putRequest("k", "secret")}}))
			if name == "elsewhere" {
				must(etcd.Send(t.Context(), operator, name, &etcdpb.Command{Announce: &etcdpb.Member{ID: 2, ClientURLs: []string{"https://127.0.0.2:2379"}}}))
			}

			read := func(c *client.Client) (string, error) {
				snapshot := must(c.Snapshot(t.Context()))
				defer snapshot.Close()
				pairs, _, err := snapshot.Page(t.Context(), client.SnapshotPage{Partition: 1, Keyspaces: true})
				var values []byte
				for _, p := range pairs {
					values = append(values, p.Value...)
				}
				return string(values), err
			}
			require.Contains(t, must(read(operator)), "secret")
			values, err := read(g.dial(g.keys.of(secure.User, "shop"), ""))
			if why == "" {
				require.Contains(t, values, "secret", "%v", err)
				return
			}
			require.ErrorIs(t, err, client.ErrAccessDenied)
			require.Regexp(t, fmt.Sprintf("keyspace %s, .*%s.*certificate of an operator", name, why), err)
		})
	}
}
