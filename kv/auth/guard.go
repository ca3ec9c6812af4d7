package auth

import (
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"

	"github.com/holdfastdb/holdfast/kv/auth/users"
	"github.com/holdfastdb/holdfast/kv/secure"
)

var (
	// ErrNoList: the node cannot judge the caller yet (ACCESS-4).
	ErrNoList = errors.New("this node does not know the users of its cluster yet: try again, or use another node")
	// ErrSecret: a token or password is not valid, or no longer.
	ErrSecret = errors.New("the token or password is wrong, or was replaced or revoked: `holdfast access token` makes a new token")

	errRemoved = errors.New("this node was removed from its cluster: connect to another node")
)

// Guard judges the callers of one node. It is safe for concurrent use.
type Guard struct {
	member    func(node uint64) bool
	known     atomic.Pointer[known]
	passwords passwords
	sessions  quota[sessionsOf]
	audit
}

// known is a list, with its users by the hashes of their tokens.
type known struct {
	list   *users.List
	tokens map[string]*users.User
}

// NewGuard returns a guard without a list. member tells whether a node belongs to the cluster now.
// count is called with the reason of each refusal.
func NewGuard(member func(node uint64) bool, log *slog.Logger, count func(Reason)) *Guard {
	g := &Guard{member: member}
	g.passwords.computing = make(chan struct{}, hashesAtOnce)
	g.log, g.count = log.With("audit", true), count
	return g
}

// SetUsers replaces the list.
func (g *Guard) SetUsers(l *users.List) {
	k := &known{list: l, tokens: map[string]*users.User{}}
	if l != nil {
		for i := range l.Users {
			for _, hash := range l.Users[i].Tokens {
				k.tokens[hash] = &l.Users[i]
			}
		}
	}
	g.known.Store(k)
	g.passwords.right.Clear()
}

// Proof says who a caller has proven to be. One with only an Identity is that of a certificate.
type Proof struct {
	secure.Identity
	// hash is that of its token or password, which the user must still have.
	hash string
}

func proofOf(u *users.User, hash string) *Proof {
	return &Proof{Identity: secure.Identity{Role: secure.Role(u.Role), Name: u.Name}, hash: hash}
}

// Token returns whose a token is.
func (g *Guard) Token(token string) (*Proof, error) {
	k := g.known.Load()
	if k == nil {
		return nil, ErrNoList
	}
	if k.list.Withheld() {
		return nil, errRemoved
	}
	hash := secure.HashToken(token)
	if u := k.tokens[hash]; u != nil {
		return proofOf(u, hash), nil
	}
	return nil, ErrSecret
}

// Permit is what a caller may do at one moment.
type Permit struct {
	Who *Proof
	// Rights are those of its role. For a user, grants narrow them.
	Rights Rights
	grants users.Grants
	// key is that of the list, "" without one.
	key string
}

var everything = users.Everything()

// Permit returns what a caller may do now, or why it may do nothing.
func (g *Guard) Permit(who *Proof) (Permit, error) {
	p := Permit{Who: who, Rights: Of(who.Role)}
	if who.Role == secure.Node && !g.member(who.NodeID()) {
		p.Rights = Speak | View // it may join, or learn that it was removed
	}
	if p.Rights&Data != 0 {
		p.grants = everything
	}
	k := g.known.Load()
	if k == nil && who.Role == secure.User {
		return Permit{}, ErrNoList
	}
	if k == nil || k.list == nil {
		return p, nil
	}
	switch u := k.list.Find(string(who.Role), who.Name); {
	case k.list.Withheld() && (who.Role == secure.User || who.hash != ""):
		return Permit{}, errRemoved
	case who.hash != "" && !u.HasSecret(who.hash):
		return Permit{}, ErrSecret
	case u != nil && u.Revoked:
		return Permit{}, fmt.Errorf("%s was revoked", who.Identity)
	case who.Role != secure.User || !k.list.Restricted:
	case u == nil || len(u.Grants) == 0:
		return Permit{}, fmt.Errorf("%s has no rights: `holdfast access user %s --prefix PREFIX --read --write` gives some", who.Identity, who.Name)
	default:
		p.grants = u.Grants
	}
	p.key = k.list.Key
	return p, nil
}

// AllKeys reports whether the caller may read and write all keys.
func (p *Permit) AllKeys() bool { return Rights(p.grants.On(nil)) == Data }

// Key says why the caller lacks rights to a key, nil if it has them.
func (p *Permit) Key(key []byte, needs Rights) error { return p.lacks("", key, needs) }

// Prefix says why the caller may not read all keys with a prefix, nil if it may.
func (p *Permit) Prefix(prefix []byte) error {
	return p.lacks("all keys that begin with ", prefix, Read)
}

// Watch says why the caller may not watch keys or, without any, a prefix.
func (p *Permit) Watch(keys [][]byte, prefix []byte) error {
	if len(keys) == 0 {
		return p.Prefix(prefix)
	}
	for _, key := range keys {
		if err := p.Key(key, Read); err != nil {
			return err
		}
	}
	return nil
}

var grantFlags = [...]string{users.Read: "--read", users.Write: "--write", users.Read | users.Write: "--read --write"}

func (p *Permit) lacks(what string, key []byte, needs Rights) error {
	missing := users.Rights(needs&Data) &^ p.grants.On(key)
	if missing == 0 {
		return nil
	}
	return fmt.Errorf("%s may not %s %s%.100q: an operator allows it with `holdfast access user %s --prefix PREFIX %s`",
		p.Who.Identity, missing, what, key, p.Who.Name, grantFlags[missing|p.grants.On(key)])
}
