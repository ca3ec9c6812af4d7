package secure

import (
	"crypto/x509"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"
)

// Role determines what the owner of a certificate may do.
type Role string

const (
	// Node is a node of the cluster. It may do everything.
	Node Role = "node"
	// Operator may do everything except act as a node.
	Operator Role = "operator"
	// Viewer may see the state of the cluster, but no keys.
	Viewer Role = "viewer"
	// User may read and write keys.
	User Role = "user"
)

// maxName bounds the length of a name, which is also used as the name of a directory.
const maxName = 128

// scheme begins the URI of an identity: holdfast:/CLUSTER/ROLE/NAME.
const scheme = "holdfast"

// Identity is the owner of a certificate.
type Identity struct {
	// Cluster is the cluster's name.
	Cluster string
	Role    Role
	// Name is the id of a node, or a name that the operator chose.
	Name string
}

// NodeIdentity returns the identity of a node.
func NodeIdentity(cluster string, id uint64) Identity {
	return Identity{Cluster: cluster, Role: Node, Name: strconv.FormatUint(id, 10)}
}

// NodeID returns the ID of a node, or 0 if the identity is not a node.
func (i Identity) NodeID() uint64 {
	if i.Role != Node {
		return 0
	}
	id, _ := strconv.ParseUint(i.Name, 10, 32) // Check has accepted it
	return id
}

// String returns the identity for messages, such as "node 3" and "user app1".
func (i Identity) String() string { return string(i.Role) + " " + i.Name }

// Mismatch describes, for an error message, that a certificate with identity i is used by another
// identity.
func (i Identity) Mismatch(user Identity) string {
	return fmt.Sprintf("%s of cluster %q, and this is %s of cluster %q", i, i.Cluster, user, user.Cluster)
}

// URI returns the identity as it appears in a certificate.
func (i Identity) URI() *url.URL {
	u, err := url.Parse(scheme + ":/" + url.PathEscape(i.Cluster) + "/" + string(i.Role) + "/" + url.PathEscape(i.Name))
	if err != nil {
		panic(fmt.Sprintf("secure: an escaped path is not a URI: %v", err))
	}
	return u
}

// Check returns an error if the identity is not valid.
func (i Identity) Check() error {
	switch {
	case i.Cluster == "":
		return errors.New("the name of the cluster is empty")
	case len(i.Name) > maxName:
		return fmt.Errorf("%q is too long: use at most %d bytes", i.Name, maxName)
	case i.Name == "":
		return fmt.Errorf("the name of the %s is empty", i.Role)
	case i.Role == Node:
		if id, err := strconv.ParseUint(i.Name, 10, 32); err != nil || id == 0 || strconv.FormatUint(id, 10) != i.Name {
			return fmt.Errorf("%q is not the id of a node: use a number from 1", i.Name)
		}
	case i.Role != Operator && i.Role != Viewer && i.Role != User:
		return fmt.Errorf("%q is not a role: use node, operator, viewer or user", i.Role)
	}
	return nil
}

// parse reads the URI of an identity.
func parse(u *url.URL) (Identity, error) {
	parts := strings.Split(strings.TrimPrefix(u.EscapedPath(), "/"), "/")
	if len(parts) != 3 || u.Host != "" {
		return Identity{}, fmt.Errorf("%s is not of the form %s:/CLUSTER/ROLE/NAME", u, scheme)
	}
	cluster, err := url.PathUnescape(parts[0])
	name, nameErr := url.PathUnescape(parts[2])
	i := Identity{Cluster: cluster, Role: Role(parts[1]), Name: name}
	if err = errors.Join(err, nameErr, i.Check()); err != nil {
		return Identity{}, fmt.Errorf("%s: %w", u, err)
	}
	return i, nil
}

// IdentityOf returns the identity in a certificate, which must have exactly one.
func IdentityOf(cert *x509.Certificate) (Identity, error) {
	var found []Identity
	for _, u := range cert.URIs {
		if u.Scheme != scheme {
			continue
		}
		i, err := parse(u)
		if err != nil {
			return Identity{}, err
		}
		found = append(found, i)
	}
	if len(found) != 1 {
		return Identity{}, fmt.Errorf("the certificate has %d names of the form %s:/CLUSTER/ROLE/NAME, and needs one", len(found), scheme)
	}
	return found[0], nil
}
