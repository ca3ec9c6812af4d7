package server

import (
	"context"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/hashing"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// plainClient is a gRPC client with a token that talks to one node and does no routing.
type plainClient struct {
	*guarded
	kvpb.KVClient
	ctx   context.Context
	table *kvpb.RoutingTable
}

// do repeats a request that is safe to repeat, as long as the response says that the cluster is
// busy. It does not repeat a request that has reached the wrong node.
func (p *plainClient) do(req *kvpb.Request) (resp *kvpb.Response) {
	p.t.Helper()
	p.retry(func(context.Context) (err error) {
		resp, err = p.Do(p.ctx, req)
		switch resp.GetCode() {
		case kvpb.Code_NOT_LEADER, kvpb.Code_UNAVAILABLE, kvpb.Code_OUTCOME_UNKNOWN, kvpb.Code_OVERLOADED:
			return status.Error(codes.Unavailable, resp.Message)
		case kvpb.Code_ABORTED:
			req.Seq++
			return status.Error(codes.Unavailable, resp.Message)
		}
		return err
	})
	require.Equal(p.t, kvpb.Code_OK, resp.Code, resp.Message)
	return resp
}

// keyIn returns a key with a prefix that is in a partition.
func (p *plainClient) keyIn(partition uint64, prefix string) []byte {
	for i := 0; ; i++ {
		if key := fmt.Append(nil, prefix, i); hashing.Partition(p.table.Seed, int(p.table.Partitions), key) == int(partition) {
			return key
		}
	}
}

// usePartition sends each kind of request to a partition.
func (p *plainClient) usePartition(partition uint64, value string) {
	key, other := p.keyIn(partition, "a/"), p.keyIn(partition%uint64(p.table.Partitions)+1, "a/other")
	p.retry(func(context.Context) error { return errOf(p.Erase(p.ctx, &kvpb.EraseRequest{Key: key})) })
	p.retry(func(context.Context) error { return errOf(p.Put(p.ctx, &kvpb.PutRequest{Key: key, Value: key})) })
	p.retry(func(context.Context) error {
		return errOf(p.CompareAndSet(p.ctx, &kvpb.CompareAndSetRequest{Key: key, ExpectValue: key, Value: []byte(value)}))
	})
	p.retry(func(context.Context) error { return errOf(p.Get(p.ctx, &kvpb.GetRequest{Key: key, Stale: true})) })
	page := p.do(&kvpb.Request{Kind: kvpb.RequestKind_SCAN, Partition: partition, ScanPrefix: key})
	require.Equal(p.t, value, string(page.Pairs[0].Value))

	session := p.do(&kvpb.Request{Kind: kvpb.RequestKind_OPEN_SESSION, Partition: partition})
	p.do(&kvpb.Request{
		Kind: kvpb.RequestKind_TXN, Partition: partition, Session: session.Session, Ticket: session.Ticket, Seq: 1,
		Ops: []*kvpb.Op{{Kind: kvpb.OpKind_ERASE, Key: key}, {Kind: kvpb.OpKind_PUT, Key: other, Value: []byte(value)}},
	})
	read := p.do(&kvpb.Request{Kind: kvpb.RequestKind_READ, Ops: []*kvpb.Op{{Kind: kvpb.OpKind_GET, Key: other}}})
	require.Equal(p.t, value, string(read.Results[0].Value))

	watch, err := p.Watch(p.ctx, &kvpb.WatchRequest{Keys: [][]byte{other}, State: true})
	require.NoError(p.t, err)
	for seen := false; !seen; {
		resp, err := watch.Recv()
		require.NoError(p.t, err)
		for _, e := range resp.Events {
			seen = seen || string(e.Value) == value
		}
	}
	_, err = p.Put(p.ctx, &kvpb.PutRequest{Key: p.keyIn(partition, "r/")})
	require.Equal(p.t, codes.PermissionDenied, status.Code(err), "the node must not lend its own permissions")
}

// GRPC-5: with more nodes than replicas, each node serves all partitions to a user with a token and
// a prefix grant, also while replicas move and after a node has died.
func TestEveryNodeServesEveryKey(t *testing.T) {
	testsize.Require(t, testsize.Full)
	t.Parallel()
	g := newGuarded(t, 4)
	ctx := metadata.AppendToOutgoingContext(t.Context(), dial.TokenKey, dial.TokenScheme+g.token())
	useAll := func(phase string) {
		for id := range g.servers {
			ctx, cancel := context.WithCancel(ctx)
			p := &plainClient{guarded: g, KVClient: kvpb.NewKVClient(g.conn(id, secure.Viewer, "v")), ctx: ctx}
			p.table = p.do(&kvpb.Request{Kind: kvpb.RequestKind_TABLE}).Table
			for partition := range uint64(p.table.Partitions) {
				p.usePartition(partition+1, fmt.Sprint(phase, id))
			}
			cancel()
		}
	}
	useAll("healthy")
	g.await("node 4 is draining", func() bool {
		for id := range g.servers {
			resp, _ := g.operators[id].ManageNode(t.Context(), &kvpb.ManageNodeRequest{Node: 4, Action: kvpb.NodeAction_DRAIN})
			if resp.GetCode() == kvpb.Code_OK {
				return true
			}
		}
		return false
	})
	useAll("moving")
	g.await("node 4 has no replicas", func() bool { return len(g.status(4).Groups) == 0 })
	g.kill(env.NodeID(1))
	useAll("dead")
}
