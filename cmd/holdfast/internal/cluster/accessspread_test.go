package cluster

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
	"github.com/holdfastdb/holdfast/internal/testport"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/auth/users"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// A change of the users is not done while a node that does not respond may rely on the old ones. A
// busy machine only makes the wait longer.
func TestAChangeOfUsersOutwaitsASilentNode(t *testing.T) {
	testsize.Require(t, testsize.Full)
	members := []*kvpb.Member{{Node: 1}, {Node: 2}, {Node: 3, ClientAddress: testport.Address(t)}}
	for _, m := range members[:2] {
		m.ClientAddress = testnode.Stub(t, &kvpb.NodeStatus{Node: m.Node, Members: members, TableVersion: 7, Level: feature.MaxLevel}, nil)
	}
	s := accessWith(nil, connect.Options{Endpoints: []string{members[0].ClientAddress}, Timeout: 5 * time.Minute})
	began := time.Now()
	got := s.awaitTable(t.Context(), 7)
	require.Greater(t, time.Since(began), users.ConfirmedFor)
	require.True(t, got.expired)
	require.Equal(t, []string{members[2].ClientAddress}, got.behind)
}
