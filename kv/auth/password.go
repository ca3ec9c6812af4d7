package auth

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"sync"

	"golang.org/x/crypto/argon2"
	"golang.org/x/crypto/bcrypt"

	"github.com/holdfastdb/holdfast/internal/semaphore"
	"github.com/holdfastdb/holdfast/kv/auth/users"
)

const (
	saltBytes = 16
	// The cost parameters of Argon2id are part of the format of the list of users.
	hashPasses, hashKiB = 2, 19 << 10
	// maxConcurrentHashes bounds the memory and CPU time that guessing passwords can consume.
	maxConcurrentHashes = 2
	// bcryptInput is how much of a password bcrypt looks at.
	bcryptInput = 72
)

// passwords checks passwords.
type passwords struct {
	// slots has an element for each hash that is being computed.
	slots semaphore.Semaphore
	// queue admits the logins at all ports but those of keyspaces.
	queue loginQueue
	// verified caches fast hashes of the passwords that were correct, because connection pools open
	// many connections at once.
	verified sync.Map
}

// loginQueue lets only one login of a port have a slot or wait for one. However many clients of a
// port have a wrong password, they leave a slot and its processor to the others, which take turns.
type loginQueue = semaphore.Semaphore

func newLoginQueue() loginQueue { return semaphore.New(1) }

// HashPassword returns the salt and the hash that a cluster stores for a password.
func HashPassword(password []byte) []byte {
	salt := make([]byte, saltBytes)
	_, _ = rand.Read(salt) // it never fails
	return append(salt, stretch(password, salt)...)
}

// RehashPassword is HashPassword, but returns the stored hash if that belongs to the same password.
// Sessions and the tokens of logins last for as long as the hash does.
func RehashPassword(stored string, password []byte) []byte {
	// A hash of bcrypt also accepts the other passwords that begin like a long one.
	exact := len(stored) == users.PasswordBytes || users.IsBcrypt(stored) && len(password) < bcryptInput
	if exact && matches([]byte(stored), password) {
		return []byte(stored)
	}
	return HashPassword(password)
}

func stretch(password, salt []byte) []byte {
	return argon2.IDKey(password, salt, hashPasses, hashKiB, 1, users.PasswordBytes-saltBytes)
}

// checkPassword checks the password of a user.
func (g *Guard) checkPassword(ctx context.Context, name string, password []byte) (*Principal, error) {
	index, err := g.completeIndex()
	if err != nil {
		return nil, err
	}
	u := index.list.Find(users.RoleUser, name)
	stored := make([]byte, users.PasswordBytes) // checking an unknown name takes as long as checking a known one
	if u != nil {
		copy(stored, u.Password)
	}
	if err := g.passwords.check(ctx, g.passwords.queue, stored, password); err != nil {
		return nil, err
	}
	return principalOf(u, u.Password), nil
}

func (p *passwords) check(ctx context.Context, queue loginQueue, stored, password []byte) error {
	if users.IsBcrypt(string(stored)) { // Otherwise each suffix would get an entry in the cache.
		password = password[:min(len(password), bcryptInput)]
	}
	mac := hmac.New(sha256.New, stored)
	mac.Write(password)
	quick := string(mac.Sum(nil))
	if _, ok := p.verified.Load(quick); ok {
		return nil
	}
	for _, stage := range []semaphore.Semaphore{queue, p.slots} {
		if stage.Acquire(ctx) != nil {
			return ErrBusy
		}
		defer stage.Release()
	}
	if _, ok := p.verified.Load(quick); !ok && !matches(stored, password) {
		return ErrSecret
	}
	p.verified.Store(quick, true)
	return nil
}

func matches(stored, password []byte) bool {
	if users.IsBcrypt(string(stored)) {
		return bcrypt.CompareHashAndPassword(stored, password) == nil
	}
	return hmac.Equal(stretch(password, stored[:saltBytes]), stored[saltBytes:])
}
