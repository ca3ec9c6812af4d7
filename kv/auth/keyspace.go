package auth

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/kv/auth/users"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// Realm authenticates the clients at the port of one keyspace (ACCESS-8).
type Realm struct {
	guard    *Guard
	keyspace string
	// role is the role of the keyspace's own users. roles lists every role that may log in here.
	role  string
	roles []string
	// ownCA is set if the port does not use the certificates of the cluster.
	ownCA   bool
	allKeys users.Grants
	logins  loginQueue
}

// Realm returns the realm of a keyspace that the node serves. With a CA of its own, it knows nobody
// of the cluster.
func (g *Guard) Realm(keyspace string, ownCA bool) *Realm {
	r := g.newRealm(keyspace, ownCA)
	g.realms.Store(keyspace, r)
	return r
}

func (g *Guard) newRealm(keyspace string, ownCA bool) *Realm {
	r := &Realm{guard: g, keyspace: keyspace, role: users.RoleIn(keyspace), ownCA: ownCA, allKeys: grantsIn(keyspace, users.Everything())}
	r.logins = newLoginQueue()
	r.roles = []string{r.role}
	if !ownCA {
		r.roles = append(r.roles, users.RoleUser)
	}
	return r
}

// grantsIn returns the grants of a keyspace's user with the prefixes that a Permit checks.
func grantsIn(keyspace string, grants users.Grants) users.Grants {
	grants = slices.Clone(grants)
	for i := range grants {
		grants[i].Prefix = users.KeysOf(keyspace) + grants[i].Prefix
	}
	return grants
}

// RequiresUsers reports whether the clients are known to need a user. r may be nil.
func (r *Realm) RequiresUsers() bool {
	return r.holds(func(l *users.List) bool { return l.RequiresUsers(r.keyspace) })
}

// CertificateSuffices reports whether every certificate of the port's CA is known to have all keys.
// r may be nil.
func (r *Realm) CertificateSuffices() bool { return r.holds(r.certificateSuffices) }

// HasRules reports whether the keyspace is known to have users or grants. r may be nil.
func (r *Realm) HasRules() bool {
	return r.holds(func(l *users.List) bool { return l.Guards(r.keyspace) })
}

func (r *Realm) holds(condition func(*users.List) bool) bool {
	if r == nil {
		return false
	}
	index, err := r.guard.completeIndex()
	return err == nil && condition(index.list)
}

func (r *Realm) certificateSuffices(l *users.List) bool {
	return r.ownCA && !l.RequiresUsers(r.keyspace)
}

// Authenticate identifies the client of a call. Each request must still pass Guard.Authorize.
func (r *Realm) Authenticate(c Credentials, address string) (*Principal, error) {
	who, err := r.identify(c)
	if err != nil {
		return nil, r.guard.deny(who, address, err)
	}
	who.realm = r
	r.guard.audit.connected(who, address)
	return who, nil
}

func (r *Realm) identify(c Credentials) (*Principal, error) {
	switch {
	case c.HasToken:
		return r.checkToken(c.Token)
	case c.Plaintext:
		return nil, errNoTLS
	case c.Certificate.Problem != "":
		return nil, &denial{reason: BadCertificate, message: c.Certificate.Problem}
	case r.ownCA:
		return &Principal{Identity: secure.Identity{Role: secure.Role(r.role), Name: c.Certificate.CommonName}}, nil
	}
	who := &Principal{Identity: c.Certificate.Identity}
	return who, checkDataRole(who)
}

// checkToken returns the owner of a token from `holdfast access token` or from Login.
func (r *Realm) checkToken(token string) (*Principal, error) {
	index, err := r.guard.completeIndex()
	if err != nil {
		return nil, err
	}
	if encoded, _, fromLogin := strings.Cut(token, "."); fromLogin {
		name, _ := hex.DecodeString(encoded) // the whole token is compared below
		for _, role := range r.roles {
			u := index.list.Find(role, string(name))
			if u != nil && u.Password != "" && hmac.Equal([]byte(token), []byte(r.loginToken(index.list, u))) {
				return principalOf(u, u.Password), nil
			}
		}
		return nil, ErrSecret
	}
	hash := secure.HashToken(token)
	if u := index.tokens[hash]; u != nil && u.Role == r.role {
		return principalOf(u, hash), nil
	}
	if r.ownCA {
		return nil, ErrSecret
	}
	who, err := r.guard.checkToken(token)
	if err != nil {
		return nil, err
	}
	return who, checkDataRole(who)
}

// loginToken returns the token that stands for a user's password in this keyspace. Every node can
// derive it from the list, so it is stored nowhere, and it ends with the password.
func (r *Realm) loginToken(l *users.List, u *users.User) string {
	mac := hmac.New(sha256.New, []byte(l.Key))
	fmt.Fprintf(mac, "login %x %x %x %x", r.keyspace, u.Role, u.Name, u.Password)
	return fmt.Sprintf("%x.%x", u.Name, mac.Sum(nil))
}

// Login checks a user's token or password, and returns the token for its calls. Its errors are like
// those of Guard.Login.
func (r *Realm) Login(ctx context.Context, name, secret, address string) (token string, err error) {
	token = secret
	if _, isToken := secure.ClusterOfToken(secret); !isToken {
		token, err = r.checkPassword(ctx, name, []byte(secret))
	}
	var who *Principal
	if err == nil {
		who, err = r.checkToken(token)
	}
	switch {
	case IsTemporary(err):
		return "", err
	case err != nil, name != DefaultUser && name != who.Name:
		return "", r.guard.deny(nil, address, ErrSecret)
	}
	r.guard.audit.connected(who, address)
	return token, nil
}

// checkPassword returns the token for a password. A user of the keyspace may have the same name as
// a user of the cluster, and the password then tells them apart.
func (r *Realm) checkPassword(ctx context.Context, name string, password []byte) (token string, err error) {
	index, err := r.guard.completeIndex()
	if err != nil {
		return "", err
	}
	for _, role := range r.roles {
		u := index.list.Find(role, name)
		if u == nil || u.Password == "" {
			continue
		}
		if err = r.guard.passwords.check(ctx, r.logins, []byte(u.Password), password); err == nil {
			return r.loginToken(index.list, u), nil
		}
		if !errors.Is(err, ErrSecret) {
			return "", err
		}
	}
	if err == nil { // An unknown name must not be rejected much faster than a wrong password.
		err = r.guard.passwords.check(ctx, r.logins, make([]byte, users.PasswordBytes), password)
	}
	return "", err
}

// permit is Guard.permit for a client that only has an identity in this keyspace.
func (r *Realm) permit(who *Principal) (Permit, error) {
	index, err := r.guard.completeIndex()
	if err != nil {
		return Permit{}, err
	}
	u := index.list.Find(r.role, who.Name)
	p := Permit{who: who, permissions: Data, grants: index.keyspaceGrants[u]}
	switch open := r.certificateSuffices(index.list); {
	case who.secretHash != "" && (open || !u.HasSecret(who.secretHash)):
		return Permit{}, ErrSecret
	case open:
		p.grants = r.allKeys
	case len(p.grants) == 0:
		return Permit{}, fmt.Errorf("%s has no permissions", who.Identity)
	}
	return p, nil
}
