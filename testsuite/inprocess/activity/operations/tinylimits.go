package operations

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/kv/server"
	"github.com/holdfastdb/holdfast/testsuite/clients"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog/keydialog"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/activity/etcdapi"
)

// checkTinyLimits restarts the only node of a cluster with limits that no workload could live with,
// and makes the calls that reach them.
func checkTinyLimits(ctx context.Context, n *inprocess.Node, from *inprocess.Client) error {
	c := n.Cluster
	n.Stop()
	c.ServeKeyspace(rivalKeyspace)
	c.ServeKeyspace(etcdapi.CrowdedKeyspace)
	var late atomic.Bool
	c.Configure = append(c.Configure, func(_ *inprocess.Node, cfg *server.Config) {
		cfg.Tuning.Etcd.Memory = tinyMemory
		cfg.Tuning.Etcd.Page = 1
		cfg.Tuning.OwnClient = func(own *client.Config) {
			own.MaxItems = tinyStep
			inprocess.DelayOwnClient(ownClientDelay, &late)(own)
		}
	})
	if err := n.Start(); err != nil {
		return err
	}
	if err := checkShares(ctx, n, from); err != nil {
		return err
	}
	for _, step := range []func(context.Context, *inprocess.Node, *inprocess.Client) error{overtakeRange, interruptRangeDeletes, interruptRepeatedLocks} {
		if err := inprocess.Persist(ctx, func(ctx context.Context) error { return step(ctx, n, from) }); err != nil {
			return err
		}
	}
	return stopDuringWrite(ctx, n, from, &late)
}

const (
	// rivalKeyspace competes for memory with the keyspace of the crowd, which may have been
	// restored.
	rivalKeyspace = "chaos"
	// tinyMemory is enough for about 20 of the watches of fillWithWatches.
	tinyMemory = 512 << 10
	// tinyStep is the number of keys in a step of a range delete. Such a step takes about half of
	// ownClientDelay.
	tinyStep       = 4
	ownClientDelay = 4 * time.Millisecond
)

// checkShares lets two keyspaces take all the memory that they can get, in turns (GATE-6). The
// second must get its reserved share, and the order must be all that matters.
func checkShares(ctx context.Context, n *inprocess.Node, from *inprocess.Client) error {
	ports := inprocess.EtcdEndpoints{inprocess.DialEtcd(n.KeyspaceAddress(rivalKeyspace), from.Dial), inprocess.DialEtcd(n.KeyspaceAddress(etcdapi.CrowdedKeyspace), from.Dial)}
	defer ports.Close()
	for i := range ports {
		if err := ports[i:i+1].Insist(ctx, etcdtest.Range, &etcdpb.RangeRequest{Key: []byte("a")}, &etcdpb.Empty{}); err != nil {
			return fmt.Errorf("reading a keyspace after a restart: %w", err)
		}
	}
	for range 2 {
		holding, release := context.WithCancel(ctx)
		first := fillWithWatches(holding, ports[0])
		second := fillWithWatches(holding, ports[1])
		release()
		// The first gets three quarters, and the second one. Each may exceed that by one watch.
		if ctx.Err() == nil && (first < 2*second || first > 4*second || first == 0) {
			n.Violate(inprocess.OracleLeaks, "shares", "had room for %d large watches of one keyspace, and then for %d of another", first, second)
		}
		inprocess.AwaitRelease(ctx, inprocess.NewProber(n.Cluster.Run), n)
		slices.Reverse(ports)
	}
	n.Cluster.Run.Count("shares of keyspaces filled", 1)
	return nil
}

// fillWithWatches opens streams with a large watch until one is refused, and returns their number.
func fillWithWatches(ctx context.Context, port etcdtest.Client) (opened int) {
	const keyBytes = 4000
	req := &etcdpb.WatchCreateRequest{Key: bytes.Repeat([]byte("x"), keyBytes), RangeEnd: bytes.Repeat([]byte("y"), keyBytes)}
	for ; opened < tinyMemory/keyBytes; opened++ {
		next, err := port.Open(ctx, etcdtest.Watch, &etcdpb.WatchRequest{CreateRequest: req})
		if err != nil || next(&etcdpb.WatchResponse{}) != nil {
			break
		}
	}
	return opened
}

// overtakeRange rewrites and compacts the keys of a range between its pages. The crowd rarely
// achieves that, since two writes usually take longer than all its pages.
func overtakeRange(ctx context.Context, n *inprocess.Node, from *inprocess.Client) error {
	const prefix, keys = "paged/", 16
	port := inprocess.DialEtcd(n.EtcdAddress(), from.Dial)
	defer port.Close()
	txn, written := &etcdpb.TxnRequest{}, &etcdpb.TxnResponse{}
	for i := range keys {
		txn.Success = append(txn.Success, &etcdpb.RequestOp{RequestPut: &etcdpb.PutRequest{Key: fmt.Append(nil, prefix, i)}})
	}
	if err := port.Call(ctx, etcdtest.Txn, txn, written); err != nil {
		return err
	}
	var overtaking sync.WaitGroup
	defer overtaking.Wait()
	overtaking.Go(func() {
		if sleep.For(ctx, ownClientDelay) && port.Call(ctx, etcdtest.Txn, txn, written) == nil {
			// The range must succeed whether or not this does.
			_ = port.Call(ctx, etcdtest.Compact, &etcdpb.CompactionRequest{Revision: written.Header.Revision}, &etcdpb.Empty{})
		}
	})
	got := &etcdpb.RangeResponse{}
	err := port.Call(ctx, etcdtest.Range, &etcdpb.RangeRequest{Key: []byte(prefix), RangeEnd: []byte(dialog.PrefixEnd(prefix))}, got)
	torn := slices.ContainsFunc(got.Kvs, func(kv *etcdpb.KeyValue) bool { return kv.ModRevision != got.Kvs[0].ModRevision })
	if etcdapi.IsCompacted(err) || err == nil && (torn || len(got.Kvs) != keys) {
		n.Violate(etcdapi.Oracle, "range", "responded to a range of %d keys that are only written together with {%v} and: %v", keys, got, err)
	}
	return err
}

// interruptRangeDeletes lets range deletes of Store reach their deadline between any two steps. One
// that has deleted keys must not be reported as not applied.
func interruptRangeDeletes(ctx context.Context, n *inprocess.Node, from *inprocess.Client) error {
	const deletes, keys = 6, 12 * tinyStep
	c, err := from.DialUnlimited(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	conn, err := from.DialGRPC(n)
	if err != nil {
		return err
	}
	defer conn.Close()
	for range deletes {
		prefix := fmt.Sprintf("stepped/%x/", rand.Uint64())
		var items []client.Item
		for i := range keys {
			items = append(items, client.Item{Kind: client.KindPut, Key: fmt.Append(nil, prefix, i)})
		}
		if _, err := c.Batch(ctx, items); err != nil {
			return err
		}
		var trailer metadata.MD
		call, cancel := context.WithTimeout(ctx, 2*ownClientDelay+inprocess.UpTo(3*ownClientDelay))
		_, failure := storepb.NewStoreClient(conn).DeleteRange(call, &storepb.DeleteRangeRequest{Prefix: []byte(prefix), InSteps: true}, grpc.Trailer(&trailer))
		cancel()
		listed, err := c.List(ctx, client.ListSpec{Prefix: []byte(prefix), KeysOnly: true})
		if err != nil {
			return err
		}
		switch left := len(listed.Pairs); {
		case failure == nil && left > 0, left < keys && keydialog.NotApplied(trailer):
			n.Violate(clients.OracleRangeDeletes, "steps", "has %d of %d keys left after a range delete that returned: %v", left, keys, failure)
		case left > 0 && left < keys:
			n.Cluster.Run.Count("range deletes that failed halfway", 1)
		}
	}
	return nil
}

// interruptRepeatedLocks lets the holder of a lock repeat its call, and cancel it between any two
// steps. It must keep the lock (PLAIN-4).
func interruptRepeatedLocks(ctx context.Context, n *inprocess.Node, from *inprocess.Client) error {
	const calls = 24
	conn, err := from.DialGRPC(n)
	if err != nil {
		return err
	}
	defer conn.Close()
	store := storepb.NewStoreClient(conn)
	granted, err := store.GrantLease(ctx, &storepb.GrantLeaseRequest{TtlMs: uint64(time.Hour.Milliseconds())})
	if err != nil {
		return err
	}
	req := &storepb.LockRequest{Name: "repeated/" + granted.Lease, Lease: granted.Lease}
	first, err := store.Lock(ctx, req)
	if err != nil {
		return err
	}
	for range calls {
		call, cancel := context.WithCancel(ctx)
		time.AfterFunc(inprocess.UpTo(2*ownClientDelay), cancel)
		if _, err := store.Lock(call, req); err != nil {
			n.Cluster.Run.Count("repeated calls of Lock that were canceled", 1)
		}
		sleep.For(ctx, 4*ownClientDelay) // A node leaves a queue in the background.
	}
	holder, err := store.GetLock(ctx, &storepb.GetLockRequest{Name: req.Name})
	if err == nil && holder.FencingToken != first.FencingToken {
		n.Violate(clients.OracleStore, "repeated-lock", "granted a lock with {%v}, but after canceled repetitions its holder is {%v}", first, holder)
	}
	return err
}

// stopDuringWrite stops a node whose own client gets the result of a write too late. In a larger
// cluster such a node is usually cut off first, which ends the call in another way.
func stopDuringWrite(ctx context.Context, n *inprocess.Node, from *inprocess.Client, late *atomic.Bool) error {
	c, err := from.DialUnlimited(ctx)
	if err != nil {
		return err
	}
	conn, err := from.DialGRPC(n)
	if err != nil {
		return errors.Join(err, c.Close())
	}
	defer conn.Close()
	// The first put opens the session of the node's client.
	store, key := storepb.NewStoreClient(conn), []byte("stopped")
	_, _ = store.Put(ctx, &storepb.PutRequest{Key: key})
	late.Store(true)
	var trailer metadata.MD
	var failure error
	var writing sync.WaitGroup
	writing.Go(func() { _, failure = store.Put(ctx, &storepb.PutRequest{Key: key, Value: key}, grpc.Trailer(&trailer)) })
	sleep.For(ctx, 10*ownClientDelay)
	got, err := c.Get(ctx, key)
	err = errors.Join(err, c.Close())
	n.Stop()
	writing.Wait()
	if len(got.Value) > 0 && keydialog.NotApplied(trailer) {
		n.Violate(clients.OracleOutcomes, "stopped", "has applied a put, and then responded while it stopped: %v", failure)
	}
	if len(got.Value) > 0 && failure != nil {
		n.Cluster.Run.Count("applied writes that a stop interrupted", 1)
	}
	return err
}
