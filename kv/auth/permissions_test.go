package auth

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// ACCESS-1: each method, and each field and value that a client can send, has a rule; and no rule
// is for something that does not exist. Method: walk through the wire interface.
func TestEverythingOnTheWireHasARule(t *testing.T) {
	seen := map[protoreflect.FullName]bool{}
	need := func(name protoreflect.FullName) {
		seen[name] = true
		_, known := rules[name]
		require.True(t, known, "%s has no rule: say in rules.go what it needs", name)
	}
	var walk func(protoreflect.MessageDescriptor)
	walk = func(m protoreflect.MessageDescriptor) {
		for i := range m.Fields().Len() {
			f := m.Fields().Get(i)
			if seen[f.FullName()] {
				continue
			}
			need(f.FullName())
			if f.Message() != nil {
				walk(f.Message())
			}
			if f.Enum() != nil {
				for j := range f.Enum().Values().Len() {
					need(f.Enum().Values().Get(j).FullName())
				}
			}
		}
	}
	services := kvpb.File_kv_kvpb_kvpb_proto.Services()
	for i := range services.Len() {
		for j := range services.Get(i).Methods().Len() {
			m := services.Get(i).Methods().Get(j)
			need(m.FullName())
			walk(m.Input())
		}
	}
	for name := range rules {
		require.True(t, seen[name], "there is no %s any more", name)
	}
}

// ACCESS-2: the roles may do what the manual says, and requests need what they do.
func TestRolesAndRequests(t *testing.T) {
	key := []byte("k")
	ops := func(kind kvpb.RequestKind, ops ...*kvpb.Op) *kvpb.Request { return &kvpb.Request{Kind: kind, Ops: ops} }
	for _, x := range []struct {
		method string
		m      proto.Message
		needs  Permissions
	}{
		{"/holdfast.v1.KV/Do", ops(kvpb.RequestKind_WRITE, &kvpb.Op{Kind: kvpb.OpKind_PUT, Key: key}), Write},
		{"/holdfast.v1.KV/Do", ops(kvpb.RequestKind_WRITE, &kvpb.Op{Kind: kvpb.OpKind_PUT, Key: key, Cond: kvpb.Condition_ABSENT}), Data},
		{"/holdfast.v1.KV/Do", ops(kvpb.RequestKind_WRITE, &kvpb.Op{Kind: kvpb.OpKind_ERASE, Key: key}, &kvpb.Op{Kind: kvpb.OpKind_GET, Key: key}), Data},
		{"/holdfast.v1.KV/Do", ops(kvpb.RequestKind_TXN, &kvpb.Op{Kind: kvpb.OpKind_PUT, Key: key}), Write},
		{"/holdfast.v1.KV/Do", ops(kvpb.RequestKind_TXN, &kvpb.Op{Kind: kvpb.OpKind_GET, Key: key}), Data},
		{"/holdfast.v1.KV/Do", ops(kvpb.RequestKind_READ, &kvpb.Op{Kind: kvpb.OpKind_GET, Key: key}), Read},
		{"/holdfast.v1.KV/Stream", &kvpb.RequestBatch{Requests: []*kvpb.Request{{Kind: kvpb.RequestKind_TABLE}}}, None},
		{"/holdfast.v1.KV/Stream", &kvpb.RequestBatch{Requests: []*kvpb.Request{{Kind: kvpb.RequestKind_TABLE}, {Kind: kvpb.RequestKind_SCAN}}}, Read},
		{"/holdfast.v1.KV/Do", &kvpb.Request{Kind: kvpb.RequestKind_RESTORE_BEGIN}, Operate},
		{"/holdfast.v1.KV/Do", ops(kvpb.RequestKind_RESTORE_PUT, &kvpb.Op{Kind: kvpb.OpKind_PUT, Key: key}), Write | Operate},
		{"/holdfast.v1.KV/Put", &kvpb.PutRequest{Key: key, IfAbsent: true}, Data},
		{"/holdfast.v1.Cluster/Status", &kvpb.StatusRequest{}, View},
		{"/holdfast.v1.Cluster/Recent", &kvpb.RecentRequest{}, View},
		{"/holdfast.v1.Cluster/SetReplicas", &kvpb.SetReplicasRequest{Replicas: 1, Force: true, TableVersion: 7}, Operate},
		{"/holdfast.v1.Cluster/ManageNode", &kvpb.ManageNodeRequest{Node: 1, Action: kvpb.NodeAction_DRAIN}, Operate},
		{"/holdfast.v1.Peer/Connect", &kvpb.PeerFrame{Hello: &kvpb.Hello{From: 1}}, Peer},
	} {
		method, public, known := methodRule(x.method)
		require.True(t, known && !public, x.method)
		message, err := requiredBy(x.m.ProtoReflect())
		require.NoError(t, err)
		require.Equal(t, x.needs, method|message, "%s %v", x.method, x.m)
		if req, ok := x.m.(*kvpb.Request); ok {
			require.Equal(t, x.needs&^Data == 0, onlyData(req.Kind))
		}
	}
	for role, may := range map[secure.Role][]Permissions{
		secure.User: {Read, Write}, secure.Viewer: {View}, secure.Operator: {Read, Write, View, Operate}, secure.Node: {Read, Write, View, Operate, Peer}, "": nil,
	} {
		for _, permission := range []Permissions{Read, Write, View, Operate, Peer} {
			require.Equal(t, slices.Contains(may, permission), permissionsOf(role)&permission != 0, "%s %b", role, permission)
		}
	}
}

// What this version does not know is rejected.
func TestUnknownThingsAreRefused(t *testing.T) {
	_, _, known := methodRule("/holdfast.v1.KV/Destroy")
	require.False(t, known)
	_, _, known = methodRule("")
	require.False(t, known)
	_, err := requiredBy((&kvpb.Request{Kind: 99}).ProtoReflect())
	require.ErrorContains(t, err, "does not know")
	m := &kvpb.Request{}
	m.ProtoReflect().SetUnknown([]byte{0xf8, 0x3f, 1}) // field 1023
	_, err = requiredBy(m.ProtoReflect())
	require.ErrorContains(t, err, "does not know")
}
