package server

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/internal/race"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/health"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/kv/storage"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/memfs"
)

// smallDisk has a reserve of 4 MiB.
const smallDisk = 16 << 20

// smallDisks is a cluster on disks that fill up quickly. Its clients use node 1.
type smallDisks struct {
	*cluster
	*testing.T
	random *rand.Rand
	disks  map[env.NodeID]*memfs.Disk
	native *client.Client
	store  storeClient
	resp   *redisClient
	// big is the keyspace that is filled.
	big, small etcdtest.Client
	// accepted has the outcome of the write of each key.
	accepted map[string]bool
}

func onSmallDisks(t *testing.T, seed uint64, partitions int, sizes ...int64) *smallDisks {
	d := &smallDisks{T: t, random: rand.New(rand.NewPCG(seed, 1)), disks: map[env.NodeID]*memfs.Disk{}, accepted: map[string]bool{}}
	for i, size := range sizes {
		disk := memfs.NewDisk(seed)
		disk.SetCapacity(size)
		d.disks[env.NodeID(i+1)] = disk
	}
	c, stores := storeCluster(t, len(sizes), func(cfg *Config) {
		withKeyspaces(cfg)
		cfg.Partitions = partitions
		cfg.RedisAddress = "127.0.0.1:0"
		cfg.FS = storage.Files(d.disks[cfg.Node].Mount())
		cfg.Tuning.NoWriteStalls = true
	})
	d.cluster = c
	d.store = stores[1]
	d.native = c.client(client.Config{RequestTimeout: time.Minute})
	d.reconnect()
	return d
}

// reconnect finds the ports that change with each start.
func (d *smallDisks) reconnect() {
	time.Sleep(3 * time.Second) // The leaders settle, so that no outcome is unknown.
	d.resp = d.redis(1)
	d.big = d.etcdClient(1, "a", nil)
	d.small = d.etcdClient(1, "b", nil)
}

// value returns bytes that do not compress, without the spaces at which redisClient splits.
func (d *smallDisks) value(size int) []byte {
	value := make([]byte, size)
	for i := range value {
		value[i] = byte(d.random.Uint32()) | 1
	}
	return value
}

var writeAPIs = []string{"etcd", "client", "transaction", "kv", "store", "redis"}

// write puts a new key. It must either succeed, or get the API's error for a full disk.
func (d *smallDisks) write(api string, size int) (accepted bool) {
	ctx := d.Context()
	key := fmt.Appendf(nil, "data/%016x/%s", d.random.Uint64(), api)
	value := d.value(size)
	var err error
	var noSpace bool
	switch api {
	case "etcd":
		err = d.big.Call(ctx, etcdtest.Put, &etcdpb.PutRequest{Key: key, Value: value}, &etcdpb.PutResponse{})
		noSpace = status.Code(err) == codes.ResourceExhausted
	case "client":
		_, err = d.native.Put(ctx, key, value)
		noSpace = errors.Is(err, client.ErrNoSpace)
	case "transaction": // The put is often in a participant, while the coordinator partition only deletes.
		_, err = d.native.Batch(ctx, []client.Item{{Kind: client.KindDelete, Key: d.value(8)}, {Kind: client.KindPut, Key: key, Value: value}})
		noSpace = errors.Is(err, client.ErrNoSpace)
	case "kv":
		_, err = d.clients[1].Put(ctx, &kvpb.PutRequest{Key: key, Value: value})
		noSpace = status.Code(err) == codes.FailedPrecondition
	case "store":
		_, err = d.store.Put(ctx, &storepb.PutRequest{Key: key, Value: value})
		noSpace = status.Code(err) == codes.FailedPrecondition && err.(*storeError).notApplied
	case "redis":
		if reply := d.resp.do(fmt.Sprintf("SET %s %s", key, value))[0]; reply != "OK" {
			err = errors.New(reply)
			noSpace = strings.HasPrefix(reply, "-OOM ")
		}
	}
	if api == "kv" && (status.Code(err) == codes.Unavailable || status.Code(err) == codes.ResourceExhausted) {
		return d.write(api, size) // This service leaves it to its caller to wait for a new leader.
	}
	require.True(d, err == nil || noSpace, "%s: %v", api, err)
	d.accepted[string(key)] = err == nil
	return err == nil
}

// fill writes until the cluster finds no more room, even after trimming its logs.
func (d *smallDisks) fill() {
	for rejections := 0; rejections <= 8; {
		// The last step is a rejection, since a compaction may make room during any pause.
		if rejections > 0 {
			time.Sleep(time.Second)
		}
		api := writeAPIs[d.random.IntN(2)*d.random.IntN(len(writeAPIs))] // mostly etcd
		if d.write(api, 1+d.random.IntN(48<<10)) {
			rejections = 0
			continue
		}
		rejections++
	}
}

// flood writes from many clients at once, until each has been rejected.
func (d *smallDisks) flood() {
	var writers sync.WaitGroup
	var outcomes []map[string]bool
	for i := range 64 {
		w := *d
		w.random = rand.New(rand.NewPCG(d.random.Uint64(), 2))
		w.accepted = map[string]bool{}
		outcomes = append(outcomes, w.accepted)
		writers.Go(func() {
			api := []string{"etcd", "client", "transaction", "store"}[i%4]
			for w.write(api, 1+w.random.IntN(96<<10)) {
			}
		})
	}
	writers.Wait()
	for _, accepted := range outcomes {
		maps.Copy(d.accepted, accepted)
	}
}

// checkKeys requires that exactly the accepted writes have taken effect.
func (d *smallDisks) checkKeys() {
	found := map[string]bool{}
	for pair, err := range d.native.Scan(d.Context(), []byte("data/")) {
		require.NoError(d, err)
		found[string(pair.Key)] = true
	}
	req := everything()
	req.KeysOnly = true
	var listed etcdpb.RangeResponse
	require.NoError(d, d.big.Call(d.Context(), etcdtest.Range, req, &listed))
	for _, kv := range listed.Kvs {
		found[string(kv.Key)] = true
	}
	for key, accepted := range d.accepted {
		require.Equal(d, accepted, found[key], key)
	}
}

// deleteBelow deletes the data before a key, and compacts the keyspace as Kubernetes does.
func (d *smallDisks) deleteBelow(end string) {
	ctx := d.Context()
	for key, accepted := range d.accepted {
		if !accepted || key >= end {
			continue
		}
		d.accepted[key] = false
		switch {
		case strings.HasSuffix(key, "/redis"):
			require.Equal(d, []string{"1"}, d.resp.do("DEL "+key))
		case strings.HasSuffix(key, "/client"):
			_, err := d.native.DeleteRange(ctx, client.ListSpec{Prefix: []byte(key)})
			require.NoError(d, err)
		case !strings.HasSuffix(key, "/etcd"):
			_, err := d.native.Delete(ctx, []byte(key))
			require.NoError(d, err)
		}
	}
	var resp etcdpb.TxnResponse
	for _, op := range []*etcdpb.RequestOp{
		{RequestDeleteRange: &etcdpb.DeleteRangeRequest{Key: []byte("data/"), RangeEnd: []byte(end)}},
		{RequestPut: putRequest("compact_rev_key", "12345")},
	} {
		require.NoError(d, d.big.Call(ctx, etcdtest.Txn, &etcdpb.TxnRequest{
			Compare: []*etcdpb.Compare{{Key: []byte("missing")}},
			Success: []*etcdpb.RequestOp{op}, Failure: []*etcdpb.RequestOp{{RequestRange: everything()}},
		}, &resp))
	}
	require.NoError(d, d.big.Call(ctx, etcdtest.Compact, &etcdpb.CompactionRequest{Revision: resp.Header.Revision}, &etcdpb.Empty{}))
}

// coordinate keeps doing what Patroni and the users of locks do, none of which may fail.
func (d *smallDisks) coordinate() (stop func()) {
	ctx := d.Context()
	done := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() {
		for {
			var lease etcdpb.LeaseResponse
			assert.NoError(d, d.small.Call(ctx, etcdtest.Grant, &etcdpb.LeaseGrantRequest{TTL: 5}, &lease))
			assert.NoError(d, d.small.Call(ctx, etcdtest.Put, &etcdpb.PutRequest{Key: []byte("leader"), Lease: lease.ID}, &etcdpb.PutResponse{}))
			if lock, err := d.native.TryLock(ctx, "lock", client.LockOptions{}); assert.NoError(d, err) {
				_, err := d.native.TryLock(ctx, "lock", client.LockOptions{})
				assert.ErrorIs(d, err, client.ErrLocked)
				assert.NoError(d, lock.Unlock(ctx))
			}
			select {
			case <-done:
				return
			case <-time.After(time.Second):
			}
		}
	})
	return sync.OnceFunc(func() {
		close(done)
		running.Wait()
	})
}

// anyFull reports whether a node reports a full disk. No node may have failed.
func (d *smallDisks) anyFull() (full bool) {
	for id := range d.servers {
		st := d.status(id)
		require.Empty(d, st.Failure, "node %d", id)
		full = full || health.DiskFull.Find(st.Problems) != nil
	}
	return full
}

func (d *smallDisks) withinAMinute(what string, holds func() bool) {
	for began := time.Now(); !holds(); time.Sleep(time.Second) {
		if time.Since(began) < time.Minute {
			continue
		}
		for id := range d.servers {
			d.Logf("%d KiB used: %v", d.disks[id].Used()>>10, d.status(id))
		}
		require.FailNow(d, "not within a minute: "+what)
	}
	time.Sleep(time.Second) // The other nodes learn of it.
}

// restartWithoutSpace crashes a node, and starts it on a disk that another program has filled.
func (d *smallDisks) restartWithoutSpace(id env.NodeID) {
	d.kill(id) // This comes first, or the node would acknowledge entries that its disk never gets.
	d.disks[id].Crash()
	d.disks[id].SetCapacity(d.disks[id].Used())
	d.start(id, false)
}

// HEALTH-5, STO-7, STO-8.
func TestFullDisksOnlyStopGrowth(t *testing.T) {
	testsize.Require(t, testsize.Full)
	seeds := testsize.Pick[uint64](0, 2, 24)
	if race.Enabled { // A seed then takes more than a minute.
		seeds = testsize.Pick[uint64](0, 0, 2)
	}
	for seed := range seeds {
		runInVirtualTime(t, fmt.Sprint("seed ", seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			sizes := []int64{smallDisk, smallDisk, smallDisk}
			oneLarge := seed%2 == 1
			if oneLarge {
				sizes[random.IntN(len(sizes))] = 4 * smallDisk
			}
			d := onSmallDisks(t, seed, []int{4, 4, 0}[seed%3], sizes...)
			stop := d.coordinate()
			defer stop()
			must(d.native.Put(t.Context(), []byte("large"), d.value(8<<10)))
			if seed%4 < 2 {
				d.flood()
			}
			d.fill()
			require.True(t, d.anyFull())
			for range 4 {
				for _, api := range writeAPIs {
					require.False(t, d.write(api, 1), api)
				}
			}
			replies := d.resp.do("SET mutex 1 NX PX 5000", "SET other 1", "DEL missing", "PEXPIRE mutex 5000", "EXPIRE large 60")
			require.Regexp(t, "^OK -OOM .* 0 1 -OOM ", strings.Join(replies, " "))
			d.checkKeys()

			// What remains is scattered over all tables, and is larger than the free space.
			d.deleteBelow("data/5")
			d.withinAMinute("writes resume", func() bool { return !d.anyFull() })
			for _, api := range writeAPIs {
				require.True(t, d.write(api, 1), api)
			}
			d.fill()
			stop()

			if !oneLarge {
				for _, id := range sortedIDs(d.members) {
					d.restartWithoutSpace(id)
				}
				d.reconnect()
				require.False(t, d.write("client", 1))
			}
			d.checkKeys()
			d.deleteBelow("data/g")
			for id, disk := range d.disks {
				// The ballast and a segment of the log stay.
				limit := sizes[id-1]/16 + sizes[id-1]/64 + 1<<20
				d.withinAMinute("an idle node returns the space", func() bool { return !d.anyFull() && disk.Used() < limit })
			}
			require.True(t, d.write("client", 1))
		})
	}
}

// HEALTH-5. A node must not reject writes for the space of a log that it can shorten.
func TestANodeNearItsReserveShortensItsLog(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		d := onSmallDisks(t, 1, 0, smallDisk)
		for range 30 {
			require.True(t, d.write("client", 30<<10))
		}
		time.Sleep(time.Minute)
		disk := d.disks[1]
		const reserve = smallDisk / 4
		before := disk.Used()
		disk.SetCapacity(before + reserve + reserve/16)
		for range 50 {
			time.Sleep(100 * time.Millisecond)
			require.False(t, d.anyFull())
		}
		require.Less(t, disk.Used(), before-reserve/16)
	})
}

// HEALTH-5. The writes take less time than passes between two polls of the disk.
func TestABurstLeavesHalfOfTheReserve(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		const reserve = smallDisk / 4
		d := onSmallDisks(t, 1, 4, smallDisk)
		// The disk is roomy for a moment, so that the next poll is far away.
		d.disks[1].SetCapacity(2 * nearReserve)
		time.Sleep(fastSpacePoll + time.Millisecond)
		capacity := d.disks[1].Used() + reserve + reserve/4
		d.disks[1].SetCapacity(capacity)
		for written := 0; d.write("client", 32<<10); written += 32 << 10 {
			require.Less(t, written, reserve/2)
		}
		time.Sleep(3 * time.Second)
		require.Greater(t, capacity-d.disks[1].Used(), int64(reserve/2))
	})
}

// HEALTH-6.
func TestANodeWithoutSpaceWaitsForRoom(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		d := onSmallDisks(t, 1, 4, smallDisk, smallDisk, smallDisk)
		d.disks[3].SetCapacity(d.disks[3].Used() + 200<<10)
		time.Sleep(time.Second)
		require.True(t, d.write("client", 1))
		for range 20 {
			etcdPut(t, d.small, &etcdpb.PutRequest{Key: []byte("key"), Value: d.value(40 << 10)})
		}
		time.Sleep(5 * time.Second)
		require.True(t, d.anyFull())

		d.kill(3)
		require.True(t, d.write("client", 1))
		d.disks[3].SetCapacity(smallDisk)
		d.start(3, false)
		d.kill(2)
		require.True(t, d.write("client", 1))
	})
}

func TestARetryGetsItsResultOnAFullDisk(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		d := onSmallDisks(t, 1, 0, smallDisk)
		session := must(d.clients[1].Do(t.Context(), &kvpb.Request{Kind: kvpb.RequestKind_OPEN_SESSION})).Session
		req := &kvpb.Request{Kind: kvpb.RequestKind_WRITE, Session: session, Seq: 1, Ops: []*kvpb.Op{{Kind: kvpb.OpKind_PUT, Key: []byte("k")}}}
		must(d.clients[1].Do(t.Context(), req))
		d.disks[1].SetCapacity(smallDisk / 4)
		d.withinAMinute("the disk is full", d.anyFull)
		require.False(t, d.write("client", 1))
		resp, err := d.clients[1].Do(t.Context(), req)
		require.NoError(t, err)
		require.True(t, resp.Duplicate)
	})
}

func TestARestoreContinuesWhenThereIsRoom(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		d := onSmallDisks(t, 1, 4, smallDisk)
		restore := must(d.native.Restore(t.Context(), 1, 1))
		pairs := []client.RestoredPair{{Key: []byte("k"), Value: []byte("v"), Version: 1}}
		d.disks[1].SetCapacity(smallDisk / 4)
		d.withinAMinute("the disk is full", d.anyFull)
		require.ErrorIs(t, restore.Put(t.Context(), pairs), client.ErrNoSpace)
		d.disks[1].SetCapacity(smallDisk)
		d.withinAMinute("writes resume", func() bool { return restore.Put(t.Context(), pairs) == nil })
		require.NoError(t, restore.Finish(t.Context()))
	})
}

func TestOverwritesOfOneKeyLeaveTheMarginToOthers(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		d := onSmallDisks(t, 1, 4, smallDisk)
		defer d.coordinate()()
		put := &etcdpb.PutRequest{Key: []byte("key"), Value: d.value(32 << 10)}
		for rejections := 0; rejections < 100; {
			if d.big.Call(t.Context(), etcdtest.Put, put, &etcdpb.PutResponse{}) != nil {
				rejections++
				time.Sleep(100 * time.Millisecond)
			}
		}
		require.True(t, d.anyFull())
	})
}

// Goal: a keyspace has the alarm exactly while it cannot grow. Method: one of four nodes has no
// replica, and each node is short of space in turn, together with the next one.
func TestTheAlarmFollowsTheDisksOfTheReplicas(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		d := onSmallDisks(t, 1, 4, smallDisk, smallDisk, smallDisk, smallDisk)
		hasAlarm := func(c etcdtest.Client) bool {
			resp := &etcdpb.AlarmResponse{}
			require.NoError(t, c.Call(t.Context(), etcdtest.Alarm, &etcdpb.AlarmRequest{}, resp))
			return len(resp.Alarms) > 0
		}
		require.True(t, d.write("etcd", 1<<20))
		time.Sleep(3 * time.Second) // The ballast and the files of the engine reach their sizes.
		alarms := 0
		for _, id := range sortedIDs(d.members) {
			pair := []*memfs.Disk{d.disks[id], d.disks[id%4+1]}
			for _, disk := range pair {
				disk.SetCapacity(disk.Used() + smallDisk*3/16)
			}
			d.withinAMinute("the disks are full", d.anyFull)
			refused := !d.write("etcd", 1)
			require.Equal(t, refused, hasAlarm(d.big))
			require.False(t, hasAlarm(d.small))
			if refused {
				alarms++
			}
			for _, disk := range pair {
				disk.SetCapacity(smallDisk)
			}
			d.withinAMinute("the disks have room", func() bool { return !d.anyFull() })
		}
		require.Equal(t, 2, alarms)
	})
}
