package grpcio

import (
	"context"
	"crypto/rand"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/auth/users"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Access implements the Cluster service. It is for operators, except that whoever may take a backup
// may also export the users. Clients without a certificate cannot change anything, even where they
// may do everything else: they could leave themselves tokens for when the cluster is made secure.
func (c *Cluster) Access(ctx context.Context, req *kvpb.AccessRequest) (*kvpb.AccessResponse, error) {
	a := admittedOf(ctx)
	if err := authorizeAccess(a, req); err != nil {
		return nil, err
	}
	key := make([]byte, users.KeyBytes)
	_, _ = rand.Read(key) // it never fails
	resp := operate(ctx, c, req, func(g Grantor, req *kvpb.AccessRequest, reply func(*kvpb.AccessResponse)) {
		g.Access(req, string(key), reply)
	})
	if len(resp.List) > 0 && !isOperator(a) {
		list, err := users.Decode(resp.List)
		if err != nil {
			return nil, status.Error(codes.Internal, err.Error())
		}
		resp.List = users.Append(nil, list.WithoutPasswords())
	}
	return resp, nil
}

// mayExportUsers reports whether a call must be admitted although its method is for operators,
// because its request may turn out to be an export. authorizeAccess then decides.
func mayExportUsers(method string, has auth.Rights) bool {
	return method == kvpb.Cluster_Access_FullMethodName && has&auth.Read != 0
}

func isOperator(a *admitted) bool { return a != nil && a.permit.Rights&auth.Operate != 0 }

// authorizeAccess returns why a client may not make a request. a is nil for a client that did not
// have to authenticate.
func authorizeAccess(a *admitted, req *kvpb.AccessRequest) error {
	export := req.Action == kvpb.AccessAction_ACCESS_EXPORT
	deny := func(format string) error {
		a.guard.Refused(a.who, a.address, auth.NoRights)
		return status.Errorf(codes.PermissionDenied, format, a.who.Identity)
	}
	switch {
	case a == nil && export:
		return nil
	case a == nil:
		return status.Error(codes.Unauthenticated,
			"rights need a cluster with certificates, and that of an operator in --tls-dir: `holdfast certs create` makes them")
	case export && (a.refresh() != nil || a.permit.Prefix(nil) != nil):
		return deny("%s may not export the users, which requires permission to read all keys")
	case !export && !isOperator(a):
		return deny("%s may not call " + kvpb.Cluster_Access_FullMethodName + ": use the certificate of an operator")
	case revokes(req, string(a.who.Role), a.who.Name):
		return status.Errorf(codes.PermissionDenied, "%s cannot revoke itself: use the certificate of another operator", a.who.Identity)
	}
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

// auditedAccess returns a request as the audit log shows it, without hashes. It returns nil for a
// request that neither changes anything nor reveals password hashes.
func auditedAccess(a *admitted, req *kvpb.AccessRequest) *kvpb.AccessRequest {
	export := req.Action == kvpb.AccessAction_ACCESS_EXPORT
	if req.Action == kvpb.AccessAction_ACCESS_LIST || !isOperator(a) && (a != nil || export) {
		return nil
	}
	req = proto.CloneOf(req)
	req.Hash, req.List = nil, nil
	return req
}
