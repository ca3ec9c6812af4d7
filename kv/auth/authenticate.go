package auth

import (
	"context"
	"fmt"

	"github.com/holdfastdb/holdfast/kv/auth/users"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// DefaultUser is the name with which a client logs in if it has nothing but a secret.
const DefaultUser = "default"

// Principal is the identity of an authenticated client.
type Principal struct {
	secure.Identity
	// secretHash is the hash of the token or password that the client presented, which the user
	// must still have. It is empty for a client that presented a certificate.
	secretHash string
	// realm is set for a client at the port of a keyspace.
	realm *Realm
}

func principalOf(u *users.User, secretHash string) *Principal {
	return &Principal{Identity: secure.Identity{Role: secure.Role(u.Role), Name: u.Name}, secretHash: secretHash}
}

// Credentials are what a client has presented.
type Credentials struct {
	// Plaintext is set if the connection does not use TLS.
	Plaintext bool
	// Certificate is the result of the TLS handshake.
	Certificate secure.Client
	// Token takes precedence over the certificate if HasToken is set.
	Token    string
	HasToken bool
}

// authenticate returns the principal that credentials identify.
func (g *Guard) authenticate(c Credentials) (*Principal, error) {
	switch {
	case c.Plaintext:
		return nil, errNoTLS
	case c.HasToken:
		return g.checkToken(c.Token)
	case c.Certificate.Problem != "":
		return nil, &denial{reason: BadCertificate, message: c.Certificate.Problem}
	}
	return &Principal{Identity: c.Certificate.Identity}, nil
}

// checkToken returns the owner of a token.
func (g *Guard) checkToken(token string) (*Principal, error) {
	index, err := g.completeIndex()
	if err != nil {
		return nil, err
	}
	hash := secure.HashToken(token)
	if u := index.tokens[hash]; u != nil && users.KeyspaceOf(u.Role) == "" { // ACCESS-8
		return principalOf(u, hash), nil
	}
	return nil, ErrSecret
}

// AuthenticateDataClient authenticates a new connection of a protocol that only accesses keys. It
// fails if the client's role does not allow that. Each command must still pass Authorize.
func (g *Guard) AuthenticateDataClient(c Credentials, address string) (*Principal, error) {
	who, err := g.authenticate(c)
	if err == nil {
		err = checkDataRole(who)
	}
	if err != nil {
		return nil, g.deny(who, address, err)
	}
	g.audit.connected(who, address)
	return who, nil
}

func checkDataRole(who *Principal) error {
	if permissionsOf(who.Role)&Data != Data {
		return fmt.Errorf("%s may not read and write keys: use the certificate of a user", who.Identity)
	}
	return nil
}

// Login authenticates a user by its name and a secret, which is a token or a password. With a
// token, the name may also be DefaultUser. Any error that is not temporary is ErrSecret, so that it
// does not reveal which users exist.
func (g *Guard) Login(ctx context.Context, name string, secret []byte, address string) (who *Principal, err error) {
	if _, isToken := secure.ClusterOfToken(string(secret)); isToken {
		who, err = g.checkToken(string(secret))
	} else {
		who, err = g.checkPassword(ctx, name, secret)
	}
	switch {
	case IsTemporary(err):
		return nil, err
	case err != nil, who.Role != secure.User, name != DefaultUser && name != who.Name:
		return nil, g.deny(nil, address, ErrSecret)
	}
	g.audit.connected(who, address)
	return who, nil
}

// CheckNodeID returns an error unless a certificate names the node that its owner claims to be.
func CheckNodeID(certificate secure.Identity, node uint64) error {
	if certificate.NodeID() == node {
		return nil
	}
	return fmt.Errorf("your certificate names %s, but you say that you are node %d: give each node its own --tls-dir", certificate, node)
}
