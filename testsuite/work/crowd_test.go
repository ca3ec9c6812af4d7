package work_test

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
)

// Goal: a call that concerns one of many waiting clients costs no work for the others. Method: many
// clients watch a key of their own or queue for one lock, and are then served one at a time.
// The locks of etcd's API are left out: finding their oldest key takes a read of the whole queue.
func TestCrowdsGrowLinearly(t *testing.T) {
	testsize.Require(t, testsize.Full)
	requireLinear(t, 1, map[string]func(*run){
		"etcd watches of keys": inCrowd(watchInEtcd(false)), "etcd watches of ranges": inCrowd(watchInEtcd(true)),
		"Store watches of keys": inCrowd(watchInStore(false)), "Store watches of prefixes": inCrowd(watchInStore(true)), "Store lock": inCrowd(lockInStore),
	})
}

// member is one client of a crowd.
type member struct {
	*caller
	etcd  etcdtest.Client
	store storepb.StoreClient
	// number counts from 1. turn is closed when the member may go on.
	number int
	turn   chan struct{}
}

// inCrowd starts one member after the other, and then gives each its turn.
func inCrowd(play func(context.Context, *member) error) func(*run) {
	const membersPerConn = 64
	return onNode(func(c *caller) {
		var playing sync.WaitGroup
		var members []*member
		next := member{caller: c}
		for i := range c.n / 2 {
			if i%membersPerConn == 0 {
				conn, err := dial.Node(grpcAddress, c.dial)
				require.NoError(c.t, err)
				defer conn.Close()
				next.store = storepb.NewStoreClient(conn)
				next.etcd, err = etcdtest.Dial(etcdAddress, c.dial)
				require.NoError(c.t, err)
				defer next.etcd.Close()
			}
			m := new(next)
			m.number, m.turn, members = i+1, make(chan struct{}), append(members, m)
			playing.Go(func() {
				ctx, cancel := context.WithTimeout(c.ctx, time.Minute)
				defer cancel()
				assert.NoError(c.t, play(ctx, m), "member %d", m.number)
			})
			synctest.Wait()
		}
		for _, m := range members {
			close(m.turn)
			synctest.Wait()
		}
		playing.Wait()
	})
}

func watchInEtcd(isRange bool) func(context.Context, *member) error {
	return func(ctx context.Context, m *member) error {
		own := key("w", m.number)
		create := &etcdpb.WatchCreateRequest{Key: own}
		if isRange {
			create.RangeEnd = key("w", m.number+1)
		}
		next, err := m.etcd.Open(ctx, etcdtest.Watch, &etcdpb.WatchRequest{CreateRequest: create})
		if err == nil {
			err = next(&etcdpb.WatchResponse{})
		}
		<-m.turn
		if err != nil {
			return err
		}
		if err := m.etcd.Call(ctx, etcdtest.Put, &etcdpb.PutRequest{Key: own}, &etcdpb.PutResponse{}); err != nil {
			return err
		}
		return next(&etcdpb.WatchResponse{})
	}
}

func watchInStore(isPrefix bool) func(context.Context, *member) error {
	return func(ctx context.Context, m *member) error {
		own := key("w", m.number)
		req := &storepb.WatchRequest{Keys: [][]byte{own}}
		if isPrefix {
			req = &storepb.WatchRequest{Prefix: own}
		}
		stream, err := m.store.Watch(ctx, req)
		if err == nil {
			_, err = stream.Recv()
		}
		<-m.turn
		if err == nil {
			_, err = m.store.Put(ctx, &storepb.PutRequest{Key: own})
		}
		for resp := new(storepb.WatchResponse); err == nil && len(resp.Events) == 0; {
			resp, err = stream.Recv()
		}
		return err
	}
}

func lockInStore(ctx context.Context, m *member) error {
	hour := uint64(time.Hour.Milliseconds())
	granted, err := m.store.GrantLease(ctx, &storepb.GrantLeaseRequest{TtlMs: hour})
	if err != nil {
		return err
	}
	if _, err := m.store.Lock(ctx, &storepb.LockRequest{Name: "lock", Lease: granted.Lease, WaitMs: hour}); err != nil {
		return err
	}
	<-m.turn
	_, err = m.store.Unlock(ctx, &storepb.UnlockRequest{Name: "lock", Lease: granted.Lease})
	return err
}
