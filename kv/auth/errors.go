package auth

import (
	"errors"
	"fmt"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

var (
	// ErrNoList means that the node has no list of users yet, and so cannot authorize the client
	// (ACCESS-4).
	ErrNoList = errors.New("this node does not know the users of its cluster yet: try again, or use another node")
	// ErrUnconfirmed means that the node's list of users may be out of date (ACCESS-9).
	ErrUnconfirmed = errors.New("this node cannot reach the other nodes to confirm that its permissions are current: try again, or use another node")
	// ErrBusy means that a password could not be checked in time.
	ErrBusy = errors.New("too many passwords are being checked: try again, or use a token")
	// ErrSecret means that a token or password is not valid, or no longer valid.
	ErrSecret = errors.New("the token or password is wrong, or was replaced or revoked: `holdfast access token` makes a new token")

	errRemoved = errors.New("this node was removed from its cluster: connect to another node")
	errNoTLS   = &denial{reason: NoTLS, message: "this cluster accepts only clients with a certificate: " +
		"set --tls-dir, or HOLDFAST_TLS_DIR, to a directory that `holdfast certs create` made"}
)

// Reason is the cause of a denial, as the audit log and the metric holdfast_denied_total name it.
type Reason string

// With NoPermission the client is authenticated. With the other reasons it is not.
const (
	NoTLS          Reason = "no_tls"
	BadCertificate Reason = "certificate"
	BadSecret      Reason = "secret"
	NoPermission   Reason = "rights"
)

// denial is an error with a Reason and, if clients act on it, a reason code for the wire.
type denial struct {
	reason  Reason
	code    kvpb.Reason
	message string
}

func (d *denial) Error() string { return d.message }

// rejection returns a denial of permission that has a reason code.
func rejection(code kvpb.Reason, format string, args ...any) error {
	return &denial{reason: NoPermission, code: code, message: fmt.Sprintf(format, args...)}
}

// IsTemporary reports whether an error of this package means that the node could not decide, so
// that the client should try again, or use another node.
func IsTemporary(err error) bool {
	return errors.Is(err, ErrNoList) || errors.Is(err, ErrUnconfirmed) || errors.Is(err, ErrBusy) || errors.Is(err, errRemoved)
}

// ReasonOf classifies an error of this package that is not temporary.
func ReasonOf(err error) Reason {
	if d, ok := errors.AsType[*denial](err); ok {
		return d.reason
	}
	if errors.Is(err, ErrSecret) {
		return BadSecret
	}
	return NoPermission
}

// DeniedResponse returns the response for an error of this package, with its reason code if it has
// one.
func DeniedResponse(id uint64, err error) *kvpb.Response {
	resp := &kvpb.Response{Id: id, Code: kvpb.Code_INVALID, Denied: true, Message: err.Error()}
	if d, ok := errors.AsType[*denial](err); ok {
		resp.Reason = d.code
	}
	return resp
}
