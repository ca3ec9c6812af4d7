package inprocess

import (
	"bufio"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/health"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/kv/server"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// OracleSpace requires that full disks and quotas reject the writes that docs/disk-space.md and
// docs/etcd.md list, and no others.
const OracleSpace = "space"

const (
	// roomyDisk is far from any shortage, and diskReserve is the least that a node accepts.
	roomyDisk   = 4 << 30
	diskReserve = 16 << 20
	// These keep their distance from the thresholds, because a node adds what its compactions will
	// free, and subtracts what its memtables will take.
	lowSpace      = diskReserve * 7 / 8
	criticalSpace = diskReserve * 3 / 8
	// A node needs a second to believe that more than half of its reserve is gone.
	shortageSettles = 2 * time.Second
	// Only bulk writes have keys with bulkPrefix.
	bulkPrefix = "full/bulk/"
)

// fullDisks lets another program take most of the free space of a healed cluster.
type fullDisks struct{ *operated }

func newFullDisks(r *Run) *Activity {
	d := fullDisks{newOperated(r, "full disks")}
	if d.operated == nil {
		return nil
	}
	d.leaveFree(roomyDisk)
	r.Cluster.Configure = append(r.Cluster.Configure, func(_ *Node, cfg *server.Config) { cfg.DiskReserve = diskReserve })
	return d.finale(d.play)
}

func (d fullDisks) leaveFree(bytes uint64) {
	for _, n := range d.run.Cluster.Nodes {
		n.Disk.ReportUsage(bytes, roomyDisk)
	}
}

func (d fullDisks) play(ctx context.Context) error {
	if err := d.fillSome(ctx); err != nil {
		return err
	}
	critical := d.random.IntN(2) == 0
	allowed := health.SmallGrowth
	d.leaveFree(lowSpace)
	if critical {
		allowed = health.NoGrowth
		d.leaveFree(criticalSpace)
	}
	d.mayRestart()
	sleep.For(ctx, shortageSettles)
	if err := d.requireWrites(ctx, allowed); err != nil {
		return err
	}
	if err := d.requireAlarm(ctx, critical); err != nil {
		return err
	}
	if err := d.requireNoBulkKeys(ctx); err != nil {
		return err
	}
	d.leaveFree(roomyDisk)
	for _, w := range d.writes() {
		if err := persist(ctx, w.attempt); err != nil {
			return fmt.Errorf("the disks have room again, but %s fails: %w", w.name, err)
		}
	}
	return d.requireAlarm(ctx, false)
}

// fillSome fills one or two disks. It requires that they stop the puts to the partitions that have
// no majority without them, and to no others, whichever partition coordinates them. Other nodes
// learn of the shortage and of moved replicas by messages, so each result only has to be right
// eventually.
func (d fullDisks) fillSome(ctx context.Context) error {
	const transactions = 12
	var full []uint64
	for range 2 {
		n := d.anyNode()
		n.Disk.ReportUsage(plan.Pick[uint64](d.random, lowSpace, criticalSpace), roomyDisk)
		full = append(full, uint64(n.Number))
	}
	for i := range transactions {
		key := fmt.Sprint("full/one/", i)
		erase := client.Item{Kind: client.KindDelete, Key: fmt.Append(nil, "full/absent/", i)}
		// The partition with the most writes coordinates the transaction.
		write := d.batch(erase, erase, client.Item{Kind: client.KindPut, Key: []byte(key)})
		err := persist(ctx, func(ctx context.Context) error {
			fits, err := write.fits(ctx)
			if voters := d.votersOf(key); err == nil && fits != d.canGrow(voters, full) {
				return fmt.Errorf("the nodes %v are full, and a put to a partition with the voters %v was accepted: %t", full, voters, fits)
			}
			return err
		})
		if err != nil {
			return err
		}
		d.run.Count("writes beside one full disk checked", 1)
	}
	return nil
}

// canGrow reports whether a running majority of the voters has room, or no running voter is full.
func (d fullDisks) canGrow(voters, full []uint64) bool {
	var running, roomy int
	for _, id := range voters {
		if d.run.Cluster.Node(int(id)).Server() == nil {
			continue
		}
		running++
		if !slices.Contains(full, id) {
			roomy++
		}
	}
	return roomy > len(voters)/2 || roomy == running
}

// spaceWrite is a write with the class that the manual gives it.
type spaceWrite struct {
	name   string
	growth health.Growth
	attempt
}

// writes returns writes of all APIs in a random order.
func (d fullDisks) writes() []spaceWrite {
	bulk := fmt.Append(nil, bulkPrefix, d.random.Uint32())
	other := fmt.Append(nil, "full/other/", d.random.Uint32())
	put := client.Item{Kind: client.KindPut, Key: bulk, Value: []byte("1")}
	erase := client.Item{Kind: client.KindDelete, Key: other}
	const aboveLock, aboveSmallRequest = 5 << 10, 65 << 10
	all := []spaceWrite{
		{"a put", health.BulkGrowth, d.batch(put)},
		{"a deletion and a put", health.BulkGrowth, d.batch(erase, put)},
		{"a put and a deletion", health.BulkGrowth, d.batch(put, erase)},
		{"two deletions", health.NoGrowth, d.batch(erase, client.Item{Kind: client.KindDelete, Key: []byte("full/absent")})},
		{"a range delete", health.NoGrowth, func(ctx context.Context) error {
			return errorOf(d.native.DeleteRange(ctx, client.ListSpec{Prefix: other}))
		}},
		{"a lock", health.SmallGrowth, d.lock},
		{"a put of Store", health.BulkGrowth, d.storePut(bulk)},
		{"INCR", health.BulkGrowth, d.redis("INCR %s/counter", bulk)},
		{"SET with a TTL", health.BulkGrowth, d.redis("SET %s 1 PX 900000", bulk)},
		{"SET NX", health.BulkGrowth, d.redis("SET %s 1 NX", bulk)},
		{"SET NX with a TTL", health.SmallGrowth, d.redis("SET %s 1 NX PX 900000", other)},
		{"PEXPIRE", health.NoGrowth, d.redis("PEXPIRE %s 900000", other)},
		{"a put to a keyspace", health.SmallGrowth, d.etcdWrite(etcdtest.Put, &etcdpb.PutRequest{Key: other})},
		{"a new lease of a keyspace", health.SmallGrowth, d.etcdWrite(etcdtest.Grant, &etcdpb.LeaseGrantRequest{TTL: lastingTTL})},
		{"a deletion in a keyspace", health.NoGrowth, d.etcdWrite(etcdtest.DeleteRange, &etcdpb.DeleteRangeRequest{Key: other})},
		{"a renewal in a keyspace", health.NoGrowth, d.etcdWrite(etcdtest.KeepAlive, &etcdpb.LeaseRequest{ID: 1})},
		{"the put before a compaction", health.NoGrowth, d.etcdWrite(etcdtest.Put, &etcdpb.PutRequest{Key: []byte("compact_rev_key"), Value: []byte("7")})},
	}
	if d.run.Plan.Limits[limit.ValueBytes] == 0 { // Otherwise this value is invalid.
		large := d.redis("SET %s %s NX PX 900000", bulk, strings.Repeat("1", aboveLock))
		all = append(all, spaceWrite{"a large SET NX with a TTL", health.BulkGrowth, large})
	}
	if d.run.Variant.Tuning.MaxHeld == 0 { // Otherwise a node has less memory than this request.
		large := &etcdpb.PutRequest{Key: bulk, Value: make([]byte, aboveSmallRequest)}
		all = append(all, spaceWrite{"a large put to a keyspace", health.BulkGrowth, d.etcdWrite(etcdtest.Put, large)})
	}
	d.random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all
}

func (d fullDisks) requireWrites(ctx context.Context, allowed health.Growth) error {
	for _, w := range d.writes() {
		fits, err := w.fits(ctx)
		if err != nil {
			return fmt.Errorf("%s on full disks: %w", w.name, err)
		}
		if fits != (w.growth <= allowed) {
			d.run.Report(verdict.Violationf(OracleSpace, "disks", "%s was accepted: %t, while small writes were allowed: %t", w.name, fits, allowed == health.SmallGrowth))
		}
		d.run.Count("writes on full disks checked", 1)
	}
	return nil
}

func (d fullDisks) requireNoBulkKeys(ctx context.Context) error {
	pairs, err := scanAll(ctx, d.run.Operator, bulkPrefix)
	if err != nil {
		return err
	}
	listed := &etcdpb.RangeResponse{}
	err = d.insist(ctx, etcdtest.Range, &etcdpb.RangeRequest{Key: []byte(bulkPrefix), RangeEnd: []byte(endOf(bulkPrefix)), KeysOnly: true}, listed)
	if len(pairs)+len(listed.Kvs) > 0 {
		d.run.Report(verdict.Violationf(OracleSpace, "applied", "rejected writes have created %v and %v", slices.Sorted(maps.Keys(pairs)), listed.Kvs))
	}
	return err
}

func (d fullDisks) batch(items ...client.Item) attempt {
	return func(ctx context.Context) error { return errorOf(d.native.Batch(ctx, items)) }
}

func (d fullDisks) lock(ctx context.Context) error {
	lock, err := d.native.TryLock(ctx, fmt.Sprint("full/", d.random.Uint32()), client.LockOptions{})
	if err != nil {
		return err
	}
	return lock.Unlock(ctx)
}

func (d fullDisks) storePut(key []byte) attempt {
	return func(ctx context.Context) error {
		conn, err := d.run.Operator.DialGRPC(d.anyNode())
		if err != nil {
			return err
		}
		defer conn.Close()
		var trailer metadata.MD
		_, err = storepb.NewStoreClient(conn).Put(ctx, &storepb.PutRequest{Key: key}, grpc.Trailer(&trailer))
		if status.Code(err) == codes.FailedPrecondition && notApplied(trailer) {
			return client.ErrNoSpace
		}
		return err
	}
}

func (d fullDisks) redis(format string, args ...any) attempt {
	return func(ctx context.Context) error {
		n := d.anyNode()
		conn, err := d.run.Operator.Dial(ctx, n.RedisAddress())
		if err != nil {
			return err
		}
		defer conn.Close()
		dialog := &redisDialog{node: n, conn: conn, in: bufio.NewReader(conn)}
		reply := dialog.send(strings.Fields(fmt.Sprintf(format, args...))...)
		switch text := replyText(reply); {
		case text == "-OOM":
			return client.ErrNoSpace
		case dialog.ended, strings.HasPrefix(text, "-"):
			return fmt.Errorf("the reply is %v", reply)
		}
		return nil
	}
}
