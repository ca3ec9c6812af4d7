package badinput

import (
	"bytes"
	"context"
	"slices"
	"sync"
	"time"

	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// flood is input that would take more than maxHeap if the node had no limits. The calls that send
// leaves open last until the node has been checked.
type flood struct {
	name string
	send func(ctx context.Context, r *run)
}

// field encodes a field with a length prefix.
func field(number protowire.Number, content []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), content)
}

// concurrently runs n calls, and waits for them.
func concurrently(n int, call func()) {
	var wg sync.WaitGroup
	for range n {
		wg.Go(call)
	}
	wg.Wait()
}

// unprivilegedFloods need no permission to read or write keys.
var unprivilegedFloods = []flood{
	{"large health watches", func(ctx context.Context, r *run) {
		name := field(1, bytes.Repeat([]byte("x"), 32<<20))
		concurrently(40, func() {
			if watch := send(ctx, r.clients[""], healthpb.Health_Watch_FullMethodName, name); watch != nil {
				_ = watch.RecvMsg(nil)
			}
		})
	}},
	{"empty requests", func(ctx context.Context, r *run) {
		drain(send(ctx, r.clients[secure.Viewer], kvpb.KV_Stream_FullMethodName, bytes.Repeat(field(1, nil), 6<<20)))
	}},
	{"empty operations", func(ctx context.Context, r *run) {
		drain(send(ctx, r.clients[secure.Viewer], kvpb.KV_Do_FullMethodName, bytes.Repeat(field(7, nil), 8<<20)))
	}},
}

// repeated returns a batch with n copies of a request. If it has a session, they have different
// sequence numbers.
func repeated(n int, req *kvpb.Request) (batch []byte) {
	for range n {
		if req.Session != 0 {
			req.Seq++
		}
		batch = append(batch, field(1, encode(req))...)
	}
	return batch
}

// unread sends messages on several streams, and does not read the responses. It returns when the
// node has taken them, or has had some time to.
func unread(ctx context.Context, r *run, streams int, messages ...[]byte) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	conn, sent := r.connect(secure.User, "app"), make(chan struct{})
	go func() {
		defer close(sent)
		concurrently(streams, func() { send(ctx, conn, kvpb.KV_Stream_FullMethodName, messages...) })
	}()
	select {
	case <-sent:
	case <-time.After(5 * time.Second):
	}
	time.Sleep(abandonAfter)
}

func getsOfBig(p *partition, n int) []*kvpb.Op {
	return slices.Repeat([]*kvpb.Op{{Kind: kvpb.OpKind_GET, Key: p.big}}, n)
}

// floods returns the floods for a node that accepts everybody.
func floods(long bool) []flood {
	all := []flood{
		{"small writes with large results", func(ctx context.Context, r *run) {
			p := r.partitions[0]
			ops := append(getsOfBig(p, 30), &kvpb.Op{Kind: kvpb.OpKind_PUT, Key: p.keys[0]})
			batch := repeated(repetitions(40, 4), &kvpb.Request{Kind: kvpb.RequestKind_WRITE, Ops: ops})
			drain(send(ctx, r.clients[secure.User], kvpb.KV_Stream_FullMethodName, batch))
		}},
	}
	if !long {
		return all
	}
	return append(all, []flood{
		{"failed conditions with saved results", func(ctx context.Context, r *run) {
			p := r.partitions[1]
			session := r.must(r.operator, &kvpb.Request{Kind: kvpb.RequestKind_OPEN_SESSION, Partition: p.id}).Session
			put := []*kvpb.Op{{Kind: kvpb.OpKind_PUT, Key: p.big, Cond: kvpb.Condition_ABSENT}}
			drain(send(ctx, r.clients[secure.User], kvpb.KV_Stream_FullMethodName,
				repeated(1000, &kvpb.Request{Kind: kvpb.RequestKind_WRITE, Partition: p.id, Session: session, Ops: put})))
		}},
		{"large reads", func(ctx context.Context, r *run) {
			read := encode(&kvpb.Request{Kind: kvpb.RequestKind_READ, Ops: getsOfBig(r.partitions[0], 32)})
			concurrently(60, func() { drain(send(ctx, r.clients[secure.User], kvpb.KV_Do_FullMethodName, read)) })
		}},
		{"large requests", func(ctx context.Context, r *run) {
			unknown := field(1000, make([]byte, 32<<20))
			concurrently(40, func() { drain(send(ctx, r.clients[secure.User], kvpb.KV_Do_FullMethodName, unknown)) })
		}},
		{"batches that are just small enough", func(ctx context.Context, r *run) {
			unread(ctx, r, 100, slices.Repeat([][]byte{repeated(100_000, &kvpb.Request{Kind: kvpb.RequestKind_TABLE})}, 4)...)
		}},
		{"invalid watches", func(ctx context.Context, r *run) {
			unread(ctx, r, 4, slices.Repeat([][]byte{repeated(50_000, &kvpb.Request{Kind: kvpb.RequestKind_WATCH})}, 40)...)
		}},
	}...)
}
