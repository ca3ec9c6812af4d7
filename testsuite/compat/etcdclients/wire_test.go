package etcdclients

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
)

// object is decoded JSON. The responses of both protocols are compared in this form.
type object = map[string]any

// method is a call of etcd's API.
type method struct {
	name     string
	response proto.Message
	// paths are those of the JSON gateway.
	paths []string
}

var (
	rangeMethod = method{"KV/Range", &pb.RangeResponse{}, []string{"kv/range"}}
	rangeStream = method{"KV/RangeStream", &pb.RangeStreamResponse{}, nil}
	put         = method{"KV/Put", &pb.PutResponse{}, []string{"kv/put"}}
	deleteRange = method{"KV/DeleteRange", &pb.DeleteRangeResponse{}, []string{"kv/deleterange"}}
	txn         = method{"KV/Txn", &pb.TxnResponse{}, []string{"kv/txn"}}
	compact     = method{"KV/Compact", &pb.CompactionResponse{}, []string{"kv/compaction"}}
	grant       = method{"Lease/LeaseGrant", &pb.LeaseGrantResponse{}, []string{"lease/grant"}}
	revoke      = method{"Lease/LeaseRevoke", &pb.LeaseRevokeResponse{}, []string{"lease/revoke", "kv/lease/revoke"}}
	keepAlive   = method{"Lease/LeaseKeepAlive", &pb.LeaseKeepAliveResponse{}, []string{"lease/keepalive"}}
	timeToLive  = method{"Lease/LeaseTimeToLive", &pb.LeaseTimeToLiveResponse{}, []string{"lease/timetolive", "kv/lease/timetolive"}}
	leases      = method{"Lease/LeaseLeases", &pb.LeaseLeasesResponse{}, []string{"lease/leases", "kv/lease/leases"}}
	watch       = method{"Watch/Watch", &pb.WatchResponse{}, []string{"watch"}}
)

// call is a request and the way to send it.
type call struct {
	method  method
	request proto.Message
	// path is the one to use at the JSON gateway, or "" for gRPC.
	path     string
	encoding protojson.MarshalOptions
}

func (c call) String() string {
	return fmt.Sprintf("%s %.2000s", cmp.Or(c.path, c.method.name), c.encoding.Format(c.request))
}

// server is the client port of etcd or of Holdfast.
type server struct {
	t       *testing.T
	name    string
	address string
	conn    *grpc.ClientConn
	http    *http.Client
}

func dial(t *testing.T, name, address string) *server {
	conn, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.WaitForReady(true)))
	require.NoError(t, err)
	s := &server{t, name, address, conn, &http.Client{Transport: &http.Transport{}}}
	t.Cleanup(func() {
		s.http.CloseIdleConnections()
		_ = conn.Close()
	})
	return s
}

// do returns the response or the error of a call. It merges the responses of a stream.
func (s *server) do(c call) object {
	ctx, cancel := context.WithTimeout(s.t.Context(), hang)
	defer cancel()
	if c.path != "" {
		return s.post(ctx, c)()
	}
	stream, merged := s.open(ctx, c), c.method.response.ProtoReflect().New().Interface()
	for {
		part := c.method.response.ProtoReflect().New().Interface()
		switch err := stream.RecvMsg(part); {
		case errors.Is(err, io.EOF):
			return s.decode(merged)
		case err != nil:
			return object{"code": status.Code(err).String(), "message": status.Convert(err).Message()}
		}
		proto.Merge(merged, part)
	}
}

// open sends the only request of a gRPC call.
func (s *server) open(ctx context.Context, c call) grpc.ClientStream {
	name := c.method.name
	if !strings.Contains(name, ".") {
		name = "etcdserverpb." + name
	}
	stream, err := s.conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, "/"+name)
	require.NoError(s.t, err, s.name)
	require.NoError(s.t, stream.SendMsg(c.request), s.name)
	return stream
}

// post sends a call to the JSON gateway, and returns a function that reads the next response.
func (s *server) post(ctx context.Context, c call) func() object {
	body, err := c.encoding.Marshal(c.request)
	require.NoError(s.t, err)
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+s.address+"/v3/"+c.path, bytes.NewReader(body))
	require.NoError(s.t, err)
	response, err := s.http.Do(request)
	require.NoError(s.t, err, s.name)
	context.AfterFunc(ctx, func() { _ = response.Body.Close() })
	decoder := json.NewDecoder(response.Body)
	return func() (o object) {
		require.NoError(s.t, decoder.Decode(&o), "%s: %v", s.name, c)
		if response.StatusCode != http.StatusOK {
			if o["error"] == o["message"] { // Holdfast repeats it for the clients of etcd 3.5.
				delete(o, "error")
			}
			o["status"] = response.Status
		}
		canonicalize(o)
		return o
	}
}

func (s *server) decode(m proto.Message) (o object) {
	text, err := protojson.MarshalOptions{UseProtoNames: true}.Marshal(m)
	require.NoError(s.t, err)
	require.NoError(s.t, json.Unmarshal(text, &o))
	canonicalize(o)
	return o
}

// canonicalize removes what may differ from a response: the identity of the server, the time that
// has passed since a lease was renewed, and the order of leases and of their keys.
func canonicalize(value any) {
	switch v := value.(type) {
	case []any:
		for _, item := range v {
			canonicalize(item)
		}
	case object:
		delete(v, "cluster_id")
		delete(v, "member_id")
		delete(v, "raft_term")
		if v["grantedTTL"] != nil {
			v["TTL"] = fmt.Sprint((number(v, "TTL")+day/2)/day, " days")
		}
		for name, field := range v {
			if list, ok := field.([]any); ok && (name == "keys" || name == "leases") {
				slices.SortFunc(list, func(a, b any) int { return cmp.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
			}
			canonicalize(field)
		}
	}
}

// number returns the 64-bit integer at a path, or 0 if there is none.
func number(value any, path ...string) int64 {
	for _, name := range path {
		o, _ := value.(object)
		value = o[name]
	}
	text, _ := value.(string)
	n, _ := strconv.ParseInt(text, 10, 64)
	return n
}
