package recovery

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/auth/users"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/placement"
)

// Goal: the users do not come from the table of a removed node, which has no grants or secrets.
func TestUsersAreNotRecoveredFromRemovedNodes(t *testing.T) {
	member, removed := oldTable(9), oldTable(10)
	member.Cluster.Level, member.UsersVersion = feature.MaxLevel, 7
	member.Users = &users.List{Key: string(make([]byte, users.KeyBytes)), Restricted: true, Users: []users.User{{Role: users.RoleUser, Name: "app"}}}
	removed.Cluster.Level, removed.UsersVersion, removed.Users = feature.MaxLevel, 7, member.Users.Withhold()
	o := options()
	o.AcceptEmpty = true
	nodes := []Inspection{sharded(1, member, copyOf(1, 1, 2, 20, config(7, []uint64{1, 2, 3}))), sharded(2, removed)}
	p, err := Decide(nodes, o)
	require.NoError(t, err)
	table, err := placement.DecodeTable(p.Table)
	require.NoError(t, err)
	require.Equal(t, member.Users, table.Users)
	_, err = Decide(nodes[1:], o)
	require.ErrorContains(t, err, "only a removed node")
}
