package users

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// USER-6: neither a restore, an import nor a revocation opens a keyspace, and older programs can
// read the list again once it has no entry of a keyspace.
func TestAKeyspaceKeepsRequiringUsers(t *testing.T) {
	l := after(t, nil, change(RequireUsers, RoleKeyspace, "pg", ""))
	l, err := l.Restore(nil, "")
	require.NoError(t, err)
	l, err = l.Import("pg", after(t, nil, grant("smuggled", Read, "")), "")
	require.NoError(t, err)
	require.Equal(t, &List{Key: hash(0), Users: []User{{Role: RoleKeyspace, Name: "pg"}}}, l)
	_, err = l.Apply(change(Revoke, RoleKeyspace, "pg", ""))
	require.Error(t, err)

	encoded := Append(nil, l)
	require.EqualValues(t, versionKeyspaces, encoded[0])
	encoded[0] = version
	_, err = Decode(encoded)
	require.Error(t, err, "USER-4")
	require.EqualValues(t, version, Append(nil, after(t, l, change(AcceptCertificates, RoleKeyspace, "pg", "")))[0])
}

func TestBcryptCostIsBounded(t *testing.T) {
	for start, want := range map[string]bool{"$2a$10$": true, "$2b$14$": true, "$2a$15$": false, "$2a$-1$": false, "$2$31$$": false, "": false} {
		require.Equal(t, want, IsBcrypt(start+strings.Repeat("x", bcryptBytes-len(start))), start)
	}
}
