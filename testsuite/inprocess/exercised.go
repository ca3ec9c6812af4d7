package inprocess

import (
	"context"
	"strings"

	"google.golang.org/grpc"

	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/resp"
)

// Note records in Result.Calls that the nodes offer a call, and whether it has succeeded.
func (r *Run) Note(name string, succeeded bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.calls[name] = r.calls[name] || succeeded
}

// NoteEtcdCall records a call of etcd's API, under its method and under its protocol.
func (r *Run) NoteEtcdCall(m etcdtest.Method, json, succeeded bool) {
	protocol := "gRPC"
	if json {
		protocol = "JSON"
	}
	r.Note("etcd "+m.Name, succeeded)
	r.Note("etcd over "+protocol, succeeded)
}

// NoteRedisReply records the reply to a Redis command.
func (r *Run) NoteRedisReply(command string, reply any) {
	switch reply.(type) {
	case resp.Error, error:
	default:
		r.Note("Redis "+strings.ToUpper(command), reply != "QUEUED")
	}
}

// notingCalls returns the options with which a gRPC connection records its calls.
func (r *Run) notingCalls() []grpc.DialOption {
	unary := func(ctx context.Context, method string, in, out any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
		err := invoke(ctx, method, in, out, conn, opts...)
		r.Note(method, err == nil)
		return err
	}
	stream := func(ctx context.Context, desc *grpc.StreamDesc, conn *grpc.ClientConn, method string, open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
		s, err := open(ctx, desc, conn, method, opts...)
		if err != nil {
			return nil, err
		}
		return notingStream{s, r, method}, nil
	}
	return []grpc.DialOption{grpc.WithChainUnaryInterceptor(unary), grpc.WithChainStreamInterceptor(stream)}
}

// notingStream counts as a success once it has received a message.
type notingStream struct {
	grpc.ClientStream
	run    *Run
	method string
}

func (s notingStream) RecvMsg(m any) error {
	err := s.ClientStream.RecvMsg(m)
	s.run.Note(s.method, err == nil)
	return err
}
