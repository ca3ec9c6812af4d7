package dialogs

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/holdfastdb/holdfast/cmd/holdfast/embedded"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/kv/secure"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog/keydialog"
)

// This file has the restricted users of a calm cluster.

// restrictedUser is a user with its grants for the keys and for the first keyspace.
type restrictedUser struct {
	name string
	// token is "" if the user has a certificate.
	token          string
	keys, keyspace grants
}

// grants are the permissions of a user for one dialog. The commands name each prefix after root.
type grants struct {
	root        string
	permissions map[string]dialog.Permission
}

// addUsers gives two users random permissions.
func (s *site) addUsers(ctx context.Context) {
	if s.PKI == nil {
		return
	}
	draw := func(name, root, unused string, prefixes ...string) grants {
		// No call has a key with the unused prefix. Without any grant, a user would be a stranger.
		s.grant(ctx, name, root+unused, dialog.ReadWrite)
		g := grants{root, map[string]dialog.Permission{}}
		for i, prefix := range prefixes {
			// The first prefix covers the others, so it is rare.
			if i == 0 && !s.session.OneIn(3) || i > 0 && s.session.OneIn(5) {
				continue
			}
			g.permissions[prefix] = dialog.Pick(s.session, dialog.Read, dialog.Write, dialog.ReadWrite, dialog.ReadWrite)
			s.grant(ctx, name, root+prefix, g.permissions[prefix])
		}
		return g
	}
	keyspace := "etcd/" + dialogKeyspaces[0]
	for _, name := range []string{"first", "second"} {
		u := restrictedUser{
			name:     name,
			keys:     draw(name, "", keyspace+"-2/", append([]string{dialogPrefix}, keydialog.GrantedPrefixes(dialogPrefix)...)...),
			keyspace: draw(name, keyspace+"/", "~unused", "", "a", "b", "c", "d"),
		}
		var tokens []string
		for range dialog.Pick(s.session, 0, 0, 0, 1, 3) {
			tokens = append(tokens, strings.TrimSpace(s.operate(ctx, "access", "token", name)))
			u.token = dialog.Pick(s.session, tokens[max(len(tokens)-2, 0):]...) // The two newest are valid.
		}
		s.users = append(s.users, u)
	}
}

// grant sets the permissions of a user for a prefix, with the command that an operator would use.
func (s *site) grant(ctx context.Context, name, prefix string, p dialog.Permission) {
	args := []string{"access", "user", name, "--prefix", prefix, fmt.Sprint("--read=", p&dialog.Read != 0), fmt.Sprint("--write=", p&dialog.Write != 0)}
	if p == 0 {
		args = []string{"access", "revoke", name, "--prefix", prefix}
	}
	s.operate(ctx, args...)
}

// operate runs a command that must succeed, and returns its output.
func (s *site) operate(ctx context.Context, args ...string) string {
	result := s.Machine.Run(ctx, nil, args...)
	if result.Code != embedded.OK && ctx.Err() == nil {
		s.session.Violate("command/exit", "holdfast %q exits with %d: %s", args, result.Code, result.Stderr)
	}
	return string(result.Stdout)
}

// restrict lets each of the users make all calls.
func (s *site) restrict(ctx context.Context) {
	keyspace := s.Keyspaces[dialogKeyspaces[0]]
	for _, u := range s.users {
		id := s.connect(ctx, secure.User, u.name, u.token)
		s.takeTurn(ctx, u.name, u.keys, s.Keys, id, func(id *identity) { s.Keys.Client = id.keys })
		s.takeTurn(ctx, u.name, u.keyspace, keyspace, id, func(id *identity) { keyspace.Ports = id.ports[dialogKeyspaces[0]] })
		s.callAllMethods(ctx, secure.User, id)
	}
	if s.PKI != nil {
		s.callAllMethods(ctx, secure.Viewer, s.connect(ctx, secure.Viewer, "viewer", ""))
	}
}

// restrictable is a dialog whose client may lose permissions.
type restrictable interface {
	Round(context.Context)
	Converse(ctx context.Context, calls int)
	Withdraw(ctx context.Context, withdraw func())
	CloseWithdrawn(context.Context)
}

// takeTurn lets a user play a round of a dialog. While its streams and waiting calls are open, it
// then loses some of its permissions for a while. become changes the client of the dialog.
func (s *site) takeTurn(ctx context.Context, name string, g grants, d restrictable, id *identity, become func(*identity)) {
	const calls = 8
	if s.session.Ended() {
		return
	}
	current := maps.Clone(g.permissions)
	become(id)
	s.session.Condition = &dialog.Condition{Name: restricted.Name, Grants: current}
	d.Round(ctx)
	lost := dialog.Pick(s.session, dialog.Read, dialog.Read, dialog.Write)
	prefixes := slices.DeleteFunc(slices.Sorted(maps.Keys(current)), func(prefix string) bool { return current[prefix]&lost == 0 || s.session.OneIn(4) })
	d.Withdraw(ctx, func() {
		for _, prefix := range prefixes {
			current[prefix] &^= lost
			s.grant(ctx, name, g.root+prefix, current[prefix])
		}
	})
	d.Converse(ctx, calls)
	become(s.operator)
	s.session.Condition = calm
	d.Converse(ctx, calls)
	d.CloseWithdrawn(ctx)
	for _, prefix := range prefixes {
		current[prefix] = g.permissions[prefix]
		s.grant(ctx, name, g.root+prefix, current[prefix])
	}
}

// viewerMethods are all that a viewer may call. Those of KV authorize each request, and give it
// only the routing table.
var viewerMethods = []string{
	kvpb.Cluster_Status_FullMethodName, kvpb.Cluster_Placement_FullMethodName, kvpb.Cluster_Recent_FullMethodName,
	kvpb.KV_Do_FullMethodName, kvpb.KV_Stream_FullMethodName,
}

// callAllMethods sends an empty request to each gRPC method that is not for the users of keys.
func (s *site) callAllMethods(ctx context.Context, role secure.Role, id *identity) {
	for method, descriptor := range GRPCMethods() {
		isForKeys := descriptor.Parent().Name() == "KV" || descriptor.Parent().Name() == "Store"
		if role == secure.User && isForKeys || s.session.Ended() {
			continue
		}
		s.session.Call(ctx, method, func(ctx context.Context) {
			conn := dialog.Pick(s.session, id.keys.Conns...)
			stream, err := conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, method)
			if err == nil {
				_ = stream.SendMsg(&emptypb.Empty{})
				_ = stream.CloseSend() // RecvMsg returns the cause of an error.
				err = stream.RecvMsg(&emptypb.Empty{})
			}
			isAllowed := role == secure.Viewer && slices.Contains(viewerMethods, method)
			if isAllowed == isDenial(err) {
				s.session.Violate("roles", "a %v has called %s with the result %v", role, strings.TrimPrefix(method, "/"), err)
			}
		})
	}
}

// GRPCMethods yields the methods of Holdfast's own gRPC services, with their full names.
func GRPCMethods() iter.Seq2[string, protoreflect.MethodDescriptor] {
	return func(yield func(string, protoreflect.MethodDescriptor) bool) {
		for _, file := range []protoreflect.FileDescriptor{kvpb.File_kv_kvpb_kvpb_proto, storepb.File_kv_kvpb_storepb_holdfast_proto} {
			for i := range file.Services().Len() {
				service := file.Services().Get(i)
				for j := range service.Methods().Len() {
					method := service.Methods().Get(j)
					if !yield(fmt.Sprintf("/%s/%s", service.FullName(), method.Name()), method) {
						return
					}
				}
			}
		}
	}
}

func isDenial(err error) bool {
	code := status.Code(err)
	return code == codes.PermissionDenied || code == codes.Unauthenticated
}
