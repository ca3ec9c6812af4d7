package auth

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
	"golang.org/x/crypto/bcrypt"

	"github.com/holdfastdb/holdfast/kv/auth/users"
)

func bcryptOf(t *testing.T, password string) string {
	hash, err := bcrypt.GenerateFromPassword([]byte(password), bcrypt.MinCost)
	require.NoError(t, err)
	return string(hash)
}

// Goal: a login waits for few of the wrong passwords of another keyspace. Method: the test occupies
// all slots while the logins queue up, queues up behind them, and frees a slot. The logins that
// finish before it has that slot back are those that were waiting for one.
func TestKeyspacesTakeTurnsInCheckingPasswords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGuard()
		hash := bcryptOf(t, "right")
		g.SetUsers(&users.List{Users: []users.User{{Role: users.RoleIn("a"), Name: "u", Password: hash}, {Role: users.RoleIn("b"), Name: "u", Password: hash}}})
		for range maxConcurrentHashes {
			g.passwords.slots <- struct{}{}
		}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		results := make(chan error, 101)
		logIn := func(r *Realm, password string) {
			_, err := r.Login(ctx, "u", password, "")
			results <- err
		}
		crowded := g.Realm("a", true)
		for range 100 {
			go logIn(crowded, "old")
		}
		synctest.Wait()
		go logIn(g.Realm("b", true), "right")
		synctest.Wait()
		go func() { g.passwords.slots <- struct{}{} }()
		synctest.Wait()
		<-g.passwords.slots
		synctest.Wait()

		var finished []error
		for len(results) > 0 {
			finished = append(finished, <-results)
		}
		require.ElementsMatch(t, []error{ErrSecret, nil}, finished)
	})
}

func TestOnlyTheSamePasswordKeepsItsHash(t *testing.T) {
	for _, stored := range []string{string(HashPassword([]byte("same"))), bcryptOf(t, "same")} {
		require.Equal(t, stored, string(RehashPassword(stored, []byte("same"))))
		require.True(t, matches(RehashPassword(stored, []byte("other")), []byte("other")))
	}
	long := strings.Repeat("x", bcryptInput)
	require.False(t, matches(RehashPassword(bcryptOf(t, long), []byte(long+"y")), []byte(long)))
	require.True(t, matches(RehashPassword("", []byte("first")), []byte("first")))
}
