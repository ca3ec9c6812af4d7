package badinput

import (
	"bytes"
	"context"
	"fmt"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// keyspaceName is the keyspace that the node serves.
const keyspaceName = "generated"

// etcdMethods has the type of each method's request, since etcdpb describes no services.
var etcdMethods = []struct {
	etcdtest.Method
	request proto.Message
}{
	{etcdtest.Range, &etcdpb.RangeRequest{}},
	{etcdtest.RangeStream, &etcdpb.RangeRequest{}},
	{etcdtest.Put, &etcdpb.PutRequest{}},
	{etcdtest.DeleteRange, &etcdpb.DeleteRangeRequest{}},
	{etcdtest.Txn, &etcdpb.TxnRequest{}},
	{etcdtest.Compact, &etcdpb.CompactionRequest{}},
	{etcdtest.Watch, &etcdpb.WatchRequest{}},
	{etcdtest.Grant, &etcdpb.LeaseGrantRequest{}},
	{etcdtest.Revoke, &etcdpb.LeaseRequest{}},
	{etcdtest.KeepAlive, &etcdpb.LeaseRequest{}},
	{etcdtest.TimeToLive, &etcdpb.LeaseRequest{}},
	{etcdtest.Leases, &etcdpb.Empty{}},
	{etcdtest.MemberList, &etcdpb.MemberListRequest{}},
	{etcdtest.Status, &etcdpb.Empty{}},
	{etcdtest.Alarm, &etcdpb.AlarmRequest{}},
	{etcdtest.Defragment, &etcdpb.Empty{}},
	{etcdtest.AuthStatus, &etcdpb.Empty{}},
	{etcdtest.Authenticate, &etcdpb.AuthenticateRequest{}},
	{etcdtest.Method{Name: "Auth/UserAdd", Path: "auth/user/add"}, &etcdpb.AuthenticateRequest{}},
}

// etcdCall draws a call of etcd's API, over gRPC or as JSON.
func (r *run) etcdCall() func() {
	m := pick(r.generator, etcdMethods...)
	var messages [][]byte
	var body []byte
	asJSON := r.authority == nil && r.IntN(3) == 0
	for range pick(r.generator, 1, 1, 1, 1, 0, 5) {
		req := m.request.ProtoReflect().New().Interface()
		messages = append(messages, r.message(req))
		if asJSON {
			body = append(body, protojson.MarshalOptions{}.Format(req)...)
		}
	}
	if asJSON {
		data := r.jsonRequest(m.Path, body)
		return func() { r.exchange(r.Etcd, data, abandonAfter) }
	}
	conn := r.etcdClients[pick(r.generator, secure.Operator, secure.Operator, secure.User, secure.User, secure.Viewer, "")]
	return func() {
		ctx, cancel := context.WithTimeout(r.running, abandonAfter)
		defer cancel()
		drain(send(ctx, conn, "/etcdserverpb."+m.Name, messages...))
	}
}

// jsonRequest returns a request to the gateway, whose body or length is sometimes wrong.
func (g *generator) jsonRequest(path string, body []byte) []byte {
	switch g.IntN(8) {
	case 0:
		body = g.damage(body)
	case 1:
		body = bytes.Repeat([]byte(pick(g, `{"success":[{"request_txn":`, "[", "null ")), 10_000)
	}
	length := uint64(len(body))
	if g.IntN(8) == 0 {
		length = g.number()
	}
	return fmt.Appendf(nil, "POST /v3/%s HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s", path, length, body)
}

// checkKeyspace checks that the keyspace accepts a write, at a higher revision than the last time.
// Generated requests may delete any of its keys.
func (r *run) checkKeyspace() {
	resp := &etcdpb.PutResponse{}
	r.until("the keyspace accepts a write", func(ctx context.Context) bool {
		return r.etcdClients[secure.Operator].Invoke(ctx, "/etcdserverpb.KV/Put", &etcdpb.PutRequest{Key: []byte("a/")}, resp) == nil
	})
	require.Greater(r.t, resp.Header.Revision, r.revision)
	r.revision = resp.Header.Revision
}
