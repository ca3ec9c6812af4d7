package auth

import (
	"fmt"
	"path"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/auth/users"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// The functions in this file take a nil *Call for a client that did not have to authenticate,
// because the cluster is insecure or TLS is optional.

var errNeedsOperator = &denial{reason: NoTLS, message: "managing users requires a secure cluster, and an operator's certificate in --tls-dir: " +
	"`holdfast certs create` makes the certificates"}

func isOperator(c *Call) bool { return c != nil && c.permit.permissions&Operate != 0 }

// mayExportUsers reports whether a call must be allowed to begin although its method is for
// operators, because its request may turn out to be an export. AuthorizeAccess then decides.
func (c *Call) mayExportUsers(method string) bool {
	return method == kvpb.Cluster_Access_FullMethodName && c.permit.permissions&Read != 0
}

// AuthorizeAccess checks that a client may make a request that reads or changes the list of users.
// Such requests are for operators, except that a client that may take a backup may also export the
// users. An unauthenticated client cannot change the list even where it may do everything else,
// because it could leave itself tokens for the time when the cluster is made secure.
func AuthorizeAccess(c *Call, req *kvpb.AccessRequest) error {
	export := req.Action == kvpb.AccessAction_ACCESS_EXPORT
	switch {
	case c == nil && export:
		return nil
	case c == nil:
		return errNeedsOperator
	case export && (c.Refresh() != nil || c.permit.CheckPrefix(nil) != nil):
		return c.deny(fmt.Errorf("%s may not export the users, which requires permission to read all keys", c.who.Identity))
	case !export && !isOperator(c):
		return c.deny(c.methodNotPermitted(kvpb.Cluster_Access_FullMethodName, Operate))
	case revokes(req, string(c.who.Role), c.who.Name):
		return fmt.Errorf("%s cannot revoke itself: use the certificate of another operator", c.who.Identity)
	}
	c.operates = !export
	return nil
}

// revokes reports whether a request would revoke a name.
func revokes(req *kvpb.AccessRequest, role, name string) bool {
	if req.Action == kvpb.AccessAction_ACCESS_RESTORE {
		list, _ := users.Decode(req.List) // the node rejects a list that is not valid
		u := list.Find(role, name)
		return u != nil && u.Revoked
	}
	return req.Action == kvpb.AccessAction_ACCESS_REVOKE && req.Role == role && slices.Contains(req.Names, name)
}

// RedactAccess removes the password hashes from an exported list, unless the client is an operator.
func RedactAccess(c *Call, resp *kvpb.AccessResponse) error {
	if len(resp.List) == 0 || isOperator(c) {
		return nil
	}
	list, err := users.Decode(resp.List)
	if err != nil {
		return err
	}
	resp.List = users.Append(nil, list.WithoutPasswords())
	return nil
}

// IsAudited reports whether the calls of a method must be passed to Guard.AuditCall.
func IsAudited(method string) bool {
	required, _, _ := methodRule(method)
	return required&Operate != 0
}

// AuditCall records the request and the outcome of a call that may change the cluster or its users.
func (g *Guard) AuditCall(c *Call, address, method string, req any, outcome kvpb.Code) {
	if outcome == kvpb.Code_NOT_LEADER {
		return
	}
	if access, ok := req.(*kvpb.AccessRequest); ok {
		if access = auditedAccess(c, access); access == nil {
			return
		}
		req = access
	}
	var who *Principal
	if c != nil {
		who = c.who
	}
	g.audit.changed(who, address, fmt.Sprintf("%s %.4096v", path.Base(method), req), outcome.String())
}

// auditedAccess returns a request as the audit log shows it, without hashes. It returns nil for a
// request that neither changes anything nor reveals password hashes.
func auditedAccess(c *Call, req *kvpb.AccessRequest) *kvpb.AccessRequest {
	export := req.Action == kvpb.AccessAction_ACCESS_EXPORT
	if req.Action == kvpb.AccessAction_ACCESS_LIST || !isOperator(c) && (c != nil || export) {
		return nil
	}
	req = proto.CloneOf(req)
	req.Hash, req.List = nil, nil
	return req
}
