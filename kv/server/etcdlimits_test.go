package server

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"

	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/etcd"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/keyspace"
)

func withHighestLimits(cfg *Config) {
	withKeyspaces(cfg)
	cfg.EtcdRequests = etcd.RequestLimits{Bytes: keyspace.MaxRequest, TxnOps: keyspace.MaxTxnOps}
}

// wideTxn returns a transaction that creates n keys, or else reads them.
func wideTxn(n int) *etcdpb.TxnRequest {
	txn := &etcdpb.TxnRequest{}
	for i := range n {
		key := fmt.Append(nil, i)
		txn.Compare = append(txn.Compare, &etcdpb.Compare{Key: key})
		txn.Success = append(txn.Success, &etcdpb.RequestOp{RequestPut: &etcdpb.PutRequest{Key: key}})
		txn.Failure = append(txn.Failure, &etcdpb.RequestOp{RequestRange: &etcdpb.RangeRequest{Key: key}})
	}
	return txn
}

// throttled is a connection that takes perByte for each byte, in both directions.
type throttled struct {
	net.Conn
	perByte time.Duration
}

func (c throttled) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	time.Sleep(time.Duration(n) * c.perByte)
	return n, err
}

func (c throttled) Write(b []byte) (int, error) {
	time.Sleep(time.Duration(len(b)) * c.perByte)
	return c.Conn.Write(b)
}

func throttle(open dial.Func, bytesPerSecond time.Duration) dial.Func {
	return func(ctx context.Context, address string) (net.Conn, error) {
		conn, err := open(ctx, address)
		if err != nil {
			return nil, err
		}
		return throttled{conn, time.Second / bytesPerSecond}, nil
	}
}

// Goal: the largest value reaches the clients of nodes that would not have accepted it, over links
// of 100 Mbit/s. Method: two followers serve the clients, and only one of them has raised limits.
func TestLargestEtcdValueReachesEveryNode(t *testing.T) {
	testsize.Require(t, testsize.Full)
	inVirtualTime(t, func(t *testing.T) {
		c, _ := storeCluster(t, 3, func(cfg *Config) {
			withKeyspaces(cfg)
			cfg.Partitions = 0
			cfg.Dial = throttle(cfg.Dial, 12_500_000)
		})
		followers := slices.DeleteFunc(sortedIDs(c.members), func(id env.NodeID) bool { return id == c.leader() })
		c.stop(followers[0])
		cfg := c.config(followers[0], false)
		withHighestLimits(&cfg)
		c.startWith(cfg)
		raised := c.etcdClient(followers[0], "a", nil)
		usual := c.etcdClient(followers[1], "a", nil)
		watch := etcdWatch(t, usual, &etcdpb.WatchCreateRequest{Key: []byte("k"), PrevKv: true, Fragment: true})
		require.True(t, must(watch()).Created)

		put := &etcdpb.PutRequest{Key: []byte("k"), Value: make([]byte, keyspace.MaxRequest-32), PrevKv: true}
		must(rand.NewChaCha8([32]byte{}).Read(put.Value))
		requireStatus(t, usual.Call(t.Context(), etcdtest.Put, put, &etcdpb.Empty{}), codes.InvalidArgument, "request is too large")
		var previous []byte
		raised.HTTP2 = true
		for _, raised.JSON = range []bool{true, false} {
			resp := &etcdpb.PutResponse{}
			require.NoError(t, raised.Call(t.Context(), etcdtest.Put, put, resp))
			require.True(t, bytes.Equal(previous, resp.PrevKv.GetValue()))
			event := must(watch()).Events[0]
			require.True(t, bytes.Equal(put.Value, event.Kv.Value) && bytes.Equal(previous, event.PrevKv.GetValue()))
			previous = put.Value
		}
		all := &etcdpb.RangeResponse{}
		require.NoError(t, usual.Call(t.Context(), etcdtest.Range, everything(), all))
		require.True(t, bytes.Equal(put.Value, all.Kvs[0].Value))
		require.EqualValues(t, 2, all.Kvs[0].Version)
	})
}

// Goal: no other limit stands in the way of the largest transaction.
func TestLargestEtcdTransactionIsApplied(t *testing.T) {
	testsize.Require(t, testsize.Full)
	inVirtualTime(t, func(t *testing.T) {
		c, _ := storeCluster(t, 1, withHighestLimits)
		a := c.etcdClient(1, "a", nil)
		txn := wideTxn(keyspace.MaxTxnOps)
		resp := &etcdpb.TxnResponse{}
		require.NoError(t, a.Call(t.Context(), etcdtest.Txn, txn, resp))
		require.True(t, resp.Succeeded)
		require.Equal(t, keyspace.MaxTxnOps, len(resp.Responses))
		tooMany := &etcdpb.TxnRequest{Compare: append(txn.Compare, txn.Compare[0])}
		requireStatus(t, a.Call(t.Context(), etcdtest.Txn, tooMany, resp), codes.InvalidArgument, "too many operations")
	})
}

// Goal: nothing is applied that a replica of an older release would reject.
func TestRaisedEtcdLimitsNeedTheirFeatureLevel(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 1, func(cfg *Config) {
			withHighestLimits(cfg)
			cfg.Tuning.MaxLevel = feature.LevelKeyspaces
		})
		a := c.etcdClient(1, "a", nil)
		large := &etcdpb.PutRequest{Key: []byte("k"), Value: make([]byte, keyspace.PortableCommand)}
		resp := &etcdpb.TxnResponse{}
		requireStatus(t, a.Call(t.Context(), etcdtest.Put, large, resp), codes.FailedPrecondition, "needs feature level 9")
		requireStatus(t, a.Call(t.Context(), etcdtest.Txn, wideTxn(129), resp), codes.FailedPrecondition, "needs feature level 9")
		require.NoError(t, a.Call(t.Context(), etcdtest.Txn, wideTxn(128), resp))
		require.EqualValues(t, 2, resp.Header.Revision)
	})
}
