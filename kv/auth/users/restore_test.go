package users

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// USER-5: an export has everything but the key, and a restore of it into a new cluster gives the
// same users under a new key.
func TestExportedUsersAreRestored(t *testing.T) {
	password := strings.Repeat("p", PasswordBytes)
	l := after(t, nil, grant("app", Read, "a/"), change(AddToken, RoleUser, "app", hash(1)),
		change(SetPassword, RoleUser, "app", password), change(Revoke, RoleOperator, "former", ""))
	encoded := Append(nil, l.Export())
	require.NotContains(t, string(encoded), l.Key)
	saved, err := Decode(encoded)
	require.NoError(t, err)
	restored, err := (*List)(nil).Restore(saved, hash(9))
	require.NoError(t, err)
	require.Equal(t, &List{Key: hash(9), Restricted: true, Users: l.Users}, restored)
	again, err := restored.Restore(saved, hash(8))
	require.NoError(t, err)
	require.Equal(t, restored, again, "USER-3")

	redacted := string(Append(nil, l.WithoutPasswords()))
	require.NotContains(t, redacted, password)
	require.Contains(t, redacted, hash(1))
	require.Equal(t, password, l.Find(RoleUser, "app").Password, "USER-1")
}

// USER-5: a backup cannot open a restricted cluster, or readmit a revoked name without a grant.
func TestARestoreLiftsNoRestriction(t *testing.T) {
	current := after(t, nil, change(Revoke, RoleUser, "gone", ""), change(Revoke, RoleUser, "back", ""), change(Revoke, RoleViewer, "v", ""))
	saved := after(t, nil, change(AddToken, RoleViewer, "v", hash(1)), grant("back", Read, "b/"))
	l, err := current.Restore(saved, hash(9))
	require.NoError(t, err)
	require.True(t, l.Find(RoleUser, "gone").Revoked)
	require.Equal(t, &User{Role: RoleViewer, Name: "v", Revoked: true}, l.Find(RoleViewer, "v"))
	require.Equal(t, saved.Find(RoleUser, "back"), l.Find(RoleUser, "back"))

	l, err = l.Restore(nil, hash(9))
	require.NoError(t, err)
	require.True(t, l.Restricted)
	require.Nil(t, l.Find(RoleUser, "back"))
}
