package auth

import (
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/internal/ratelimit"
	"github.com/holdfastdb/holdfast/internal/semaphore"
	"github.com/holdfastdb/holdfast/kv/auth/users"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// Guard authenticates and authorizes the clients of one node, and writes the audit log. It is safe
// for concurrent use.
type Guard struct {
	isMember func(node uint64) bool
	index    atomic.Pointer[userIndex]
	// changed is closed and replaced after each change of index.
	changed atomic.Pointer[chan struct{}]
	// confirmation is nil until SetConfirmed is called.
	confirmation atomic.Pointer[confirmation]
	passwords    passwords
	// realms has the *Realm of each keyspace that the node serves.
	realms   sync.Map
	sessions ratelimit.Counter[sessionKey]
	audit    auditLog
}

// userIndex is a list of users, with an index by the hashes of their tokens.
type userIndex struct {
	list   *users.List
	tokens map[string]*users.User
	// keyspaceGrants has the result of grantsIn for each user of a keyspace.
	keyspaceGrants map[*users.User]users.Grants
}

// NewGuard returns a guard that has no list of users yet. isMember reports whether a node currently
// belongs to the cluster. count is called with the reason of each denial.
func NewGuard(isMember func(node uint64) bool, log *slog.Logger, count func(Reason)) *Guard {
	g := &Guard{isMember: isMember}
	g.changed.Store(new(make(chan struct{})))
	g.passwords.slots = semaphore.New(maxConcurrentHashes)
	g.passwords.queue = newLoginQueue()
	g.audit.log, g.audit.count = log.With("audit", true), count
	return g
}

// SetUsers replaces the list of users.
func (g *Guard) SetUsers(l *users.List) {
	index := &userIndex{list: l, tokens: map[string]*users.User{}, keyspaceGrants: map[*users.User]users.Grants{}}
	if l != nil {
		for i := range l.Users {
			if keyspace := users.KeyspaceOf(l.Users[i].Role); keyspace != "" {
				index.keyspaceGrants[&l.Users[i]] = grantsIn(keyspace, l.Users[i].Grants)
			}
			for _, hash := range l.Users[i].Tokens {
				index.tokens[hash] = &l.Users[i]
			}
		}
	}
	g.index.Store(index)
	g.passwords.verified.Clear()
	close(*g.changed.Swap(new(make(chan struct{}))))
}

// Changed returns a channel that is closed by the next call of SetUsers.
func (g *Guard) Changed() <-chan struct{} { return *g.changed.Load() }

// completeIndex returns the list of users, unless the node has none or only a part of it.
func (g *Guard) completeIndex() (*userIndex, error) {
	index := g.index.Load()
	if index == nil {
		return nil, ErrNoList
	}
	if index.list.Withheld() {
		return nil, errRemoved
	}
	return index, nil
}

var allKeys = users.Everything()

// permit returns the current permissions of a principal, or the reason why it has none.
func (g *Guard) permit(who *Principal) (Permit, error) {
	if who.realm != nil && string(who.Role) == who.realm.role {
		return who.realm.permit(who)
	}
	p := Permit{who: who, permissions: permissionsOf(who.Role)}
	if who.Role == secure.Node && !g.isMember(who.NodeID()) {
		p.permissions = Peer | View // enough to join, or to learn that it was removed
	}
	if p.permissions&Data != 0 {
		p.grants = allKeys
	}
	index := g.index.Load()
	if index == nil && who.Role == secure.User {
		return Permit{}, ErrNoList
	}
	if index == nil || index.list == nil {
		return p, nil
	}
	switch u := index.list.Find(string(who.Role), who.Name); {
	case index.list.Withheld() && (who.Role == secure.User || who.secretHash != ""):
		return Permit{}, errRemoved
	case who.secretHash != "" && !u.HasSecret(who.secretHash):
		return Permit{}, ErrSecret
	case u != nil && u.Revoked:
		return Permit{}, fmt.Errorf("%s was revoked", who.Identity)
	case who.Role == secure.User && !index.list.Restricted && who.realm.RequiresUsers():
		return Permit{}, fmt.Errorf("%s has no grant for this keyspace", who.Identity)
	case who.Role != secure.User || !index.list.Restricted:
	case u == nil || len(u.Grants) == 0:
		return Permit{}, fmt.Errorf("%s has no permissions: grant some with `holdfast access user %s --prefix PREFIX --read --write`", who.Identity, who.Name)
	default:
		p.grants = u.Grants
	}
	p.ticketKey = index.list.Key
	return p, nil
}

// Authorize passes the current Permit of a principal to check, and returns an error if it has none
// or if check fails. A denial is recorded in the audit log, with the client's address.
func (g *Guard) Authorize(who *Principal, address string, check func(*Permit) error) error {
	permit, err := g.permit(who)
	if err == nil {
		err = check(&permit)
	}
	if err != nil {
		return g.deny(who, address, err)
	}
	return nil
}

// deny records an error in the audit log unless it is temporary, and returns it. who is nil if the
// client is not authenticated.
func (g *Guard) deny(who *Principal, address string, err error) error {
	if !IsTemporary(err) {
		g.audit.denied(who, address, ReasonOf(err))
	}
	return err
}

// sessionsEachSecond bounds the sessions that a user opens in one partition through one node. At
// that rate its first sessions expire before its later ones would evict those of other users.
const sessionsEachSecond = 100

type sessionKey struct {
	user      string
	partition uint64
}

// mayOpenSession counts a new session of a user, and reports whether it is within the limit
// (ACCESS-5).
func (g *Guard) mayOpenSession(who *Principal, partition uint64, now time.Time) bool {
	key := sessionKey{who.Name, min(partition, placement.MaxPartitions+1)}
	return g.sessions.Allow(key, sessionsEachSecond, time.Second, now)
}
