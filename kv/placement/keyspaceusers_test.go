package placement

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/auth/users"
	"github.com/holdfastdb/holdfast/kv/feature"
)

// An older node could not decode a table with the users of a keyspace.
func TestUsersOfKeyspacesNeedTheirLevel(t *testing.T) {
	s := &State{}
	s.Cluster.Level = feature.LevelKeyspaces
	list := users.Append(nil, users.NewImport("pg", nil, true))
	_, err := ImportUsers(s, "pg", list, strings.Repeat("k", users.KeyBytes))
	require.ErrorContains(t, err, "feature level 9")
}
