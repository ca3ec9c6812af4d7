package keyspace_test

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/checker/etcdmodel"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/keyspace"
	"github.com/holdfastdb/holdfast/kv/storage/memory"
	"github.com/holdfastdb/holdfast/kv/storage/rowcache"
	"github.com/holdfastdb/holdfast/netsim"
)

// Goal: keyspaces behave like the model, wherever batches end and whenever they are reopened, and
// sweeps leave no garbage (ETCD-1 to ETCD-4, ETCD-9 to ETCD-11). Method: random requests to two
// keyspaces, one of whose names begins with the other. Some runs upgrade them, and some change
// their settings or replace their contents (ETCD-16).
func TestKeyspacesFollowTheModel(t *testing.T) {
	for seed := range testsize.Pick[uint64](20, 200, 200) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := newOldModelRun(t, seed)
			upgradeAt := r.IntN(2) * r.IntN(500)
			r.changesSettings = seed%3 != 0
			for i := range 400 {
				if i == upgradeAt {
					r.upgrade()
				}
				if i == upgradeAt+20 && seed%4 != 0 {
					r.level = feature.LevelReplacement
					r.set.Level = r.level
				}
				if r.level != 0 && r.IntN(8) == 0 {
					r.stepReplacement(r.spaces[0])
				}
				if r.IntN(50) == 0 {
					r.audit(r.spaces[0])
				}
				r.step()
				if k := r.spaces[r.IntN(2)]; r.IntN(r.batchSize) == 0 {
					r.checkQuery(k, k.Query())
					r.checkQuery(k, k.Count())
					r.checkChanges(k)
					r.checkContents(k)
				}
			}
			r.advance(keyspace.AbandonAfter, 1)
			for _, k := range r.spaces {
				r.checkIdle(k)
				r.checkSwept(k)
			}
		})
	}
}

// modelRun gives the same requests to a Set and to the models of its keyspaces.
type modelRun struct {
	*rand.Rand
	t      *testing.T
	engine env.Engine
	batch  env.Batch
	set    *keyspace.Set
	now    keyspace.Now
	spaces []modelSpace
	// batchSize is the mean number of commands in a batch.
	batchSize int
	// widths draws the transactions that get many operations.
	widths *rand.Rand
	// The set gets these whenever it is opened.
	cache      env.RowCache
	countBytes int

	upgraded, changesSettings bool
	// level is the feature level, or 0 below feature.LevelReplacement.
	level uint64
	// replacement is the unfinished one of the first keyspace, or nil. began is by keyspace.
	replacement *modelReplacement
	began       map[string]int64
}

type modelSpace struct {
	etcdmodel.Generator
	name []byte
}

const modelPrefix = "k"

func newModelRun(t *testing.T, seed uint64) *modelRun {
	r := newOldModelRun(t, seed)
	r.upgrade()
	return r
}

// newOldModelRun starts at feature level 8.
func newOldModelRun(t *testing.T, seed uint64) *modelRun {
	engine, err := memory.Open(netsim.NewDisk(1, netsim.DiskConfig{}), "engine", memory.Options{})
	require.NoError(t, err)
	r := &modelRun{
		Rand: rand.New(rand.NewPCG(seed, 0)), t: t, engine: engine, batch: engine.NewBatch(),
		now: keyspace.Now{Margin: 20 * time.Millisecond}, batchSize: 1 << (seed % 5), widths: rand.New(rand.NewPCG(seed, 1)),
		cache: rowcache.New(make([]byte, 8<<10)), countBytes: [...]int{0, 2000, 8000, 1 << 20}[seed%4], began: map[string]int64{},
	}
	for _, name := range []string{"a", "ab"} {
		r.spaces = append(r.spaces, modelSpace{etcdmodel.Generator{Rand: r.Rand, Model: etcdmodel.NewOld(r.now.Margin)}, []byte(name)})
	}
	r.endBatch()
	return r
}

func (r *modelRun) endBatch() {
	require.NoError(r.t, r.engine.Apply(r.batch))
	r.batch = r.engine.NewBatch()
	if r.set != nil && r.IntN(10) != 0 {
		r.set.EndBatch()
		return
	}
	var err error
	r.set, err = keyspace.Open(r.engine, []byte(modelPrefix))
	require.NoError(r.t, err)
	r.set.Upgraded = r.upgraded
	r.set.Level = r.level
	r.set.CountBytes = r.countBytes
	r.set.UseCache(r.cache)
}

func (r *modelRun) upgrade() {
	r.upgraded = true
	require.NoError(r.t, r.set.Upgrade(r.batch))
	for _, k := range r.spaces {
		k.Model.Upgrade()
	}
}

// summary does not end the batch, because it reads no records.
func (r *modelRun) summary(k modelSpace) *etcdpb.Summary {
	encoded, _, err := r.set.Query(k.name, r.encode(&etcdpb.Query{Summary: true}), r.now)
	reply := r.decode(encoded, err)
	require.Equal(r.t, r.began[string(k.name)], reply.Began)
	summary := reply.Summaries[0]
	require.Equal(r.t, r.replacement != nil && bytes.Equal(k.name, r.spaces[0].name), summary.Replacing)
	summary.Replacing = false
	summary.ReplacementBytes = 0
	return summary
}

func (r *modelRun) audit(k modelSpace) {
	require.NoError(r.t, k.Model.Audit(func(q *etcdpb.Query) *etcdpb.Reply { return r.query(k, q) }))
}

// checkIdle waits until all background work is done.
func (r *modelRun) checkIdle(k modelSpace) {
	for rounds := 0; r.set.Due() < r.now.Lease+time.Hour; rounds++ {
		require.Less(r.t, rounds, 1000, "the sweeps do not end")
		r.advance(time.Second, 4)
	}
	require.NoError(r.t, k.Model.CheckIdle(r.summary(k)))
	r.audit(k)
}

func (r *modelRun) encode(m proto.Message) []byte {
	encoded, err := proto.Marshal(m)
	require.NoError(r.t, err)
	return encoded
}

func (r *modelRun) decode(encoded []byte, err error) *etcdpb.Reply {
	require.NoError(r.t, err)
	reply := &etcdpb.Reply{}
	require.NoError(r.t, proto.Unmarshal(encoded, reply))
	return reply
}

func (r *modelRun) requireEqual(request, want, got proto.Message) {
	r.t.Helper()
	if !proto.Equal(want, got) {
		r.t.Fatalf("request: %v\nwant: %v\ngot:  %v", request, want, got)
	}
}

// step applies a command, or advances the time.
func (r *modelRun) step() {
	if k := r.spaces[r.IntN(4)/3]; r.changesSettings && r.IntN(30) == 0 {
		r.apply(k, k.Settings())
	} else if r.IntN(8) != 0 {
		c := k.Command()
		if txn := c.Op.GetRequestTxn(); txn != nil && r.widths.IntN(100) == 0 {
			etcdmodel.Generator{Rand: r.widths}.Widen(txn)
		}
		r.apply(k, c)
	} else {
		r.advance(time.Duration(r.Int64N(int64(time.Second))), 1<<r.IntN(6))
	}
}

func (r *modelRun) apply(k modelSpace, c *etcdpb.Command) {
	r.requireEqual(c, k.Model.Apply(c), r.decode(r.set.Apply(k.name, r.encode(c), r.now, r.batch)))
	if c.Drop && r.level != 0 {
		r.beganAnew(k)
	}
	require.NoError(r.t, k.Model.Follow(r.summary(k)))
}

func (r *modelRun) advance(elapsed time.Duration, budget int) {
	r.now.Lease += elapsed
	require.NoError(r.t, r.set.Advance(r.now, budget, r.batch))
	if r.replacement != nil && r.now.Lease-r.replacement.lastStep >= keyspace.AbandonAfter {
		r.replacement = nil
	}
	for _, k := range r.spaces {
		k.Model.Advance(r.now.Lease, budget)
		require.NoError(r.t, k.Model.Follow(r.summary(k)))
	}
}

func (r *modelRun) query(k modelSpace, q *etcdpb.Query) *etcdpb.Reply {
	r.endBatch()
	encoded, _, err := r.set.Query(k.name, r.encode(q), r.now)
	return r.decode(encoded, err)
}

// queryFrozen returns the encoded reply of a frozen copy, which is queried after a further step.
func (r *modelRun) queryFrozen(k modelSpace, q *etcdpb.Query) []byte {
	r.endBatch()
	snapshot, err := r.engine.Snapshot()
	require.NoError(r.t, err)
	frozen, now := r.set.Freeze(k.name, 1+r.IntN(2)), r.now
	r.step()
	encoded, _, err := frozen.QueryFrom(snapshot, k.name, r.encode(q), now)
	require.NoError(r.t, errors.Join(err, snapshot.Close()))
	require.LessOrEqual(r.t, r.set.MeasureCounts(), r.countBytes)
	return encoded
}

// checkQuery checks a query. The keyspace changes between the pages of a range.
func (r *modelRun) checkQuery(k modelSpace, q *etcdpb.Query) {
	if q.Page == nil {
		want := k.Model.Query(q)
		r.requireEqual(q, want, r.query(k, q))
		r.requireEqual(q, want, r.decode(r.queryFrozen(k, q), nil))
		return
	}
	var want *etcdpb.Reply
	read := keyspace.NewRangeRead(q.Page)
	for !read.Done() {
		if !read.Begun() {
			want = k.Model.Query(q)
		}
		page := &etcdpb.Query{PageSize: q.PageSize}
		page.Page, _ = read.Next()
		expected := k.Model.Query(page)
		reply, keys, err := keyspace.DecodePage(r.queryFrozen(k, page))
		require.NoError(r.t, err)
		if reply.Failure != 0 || expected.Failure != 0 {
			r.requireEqual(page, expected, reply)
		}
		failure, err := read.Add(reply, keys, 1)
		require.NoError(r.t, err)
		if failure != 0 {
			return
		}
	}
	got, err := read.Response().Decode()
	require.NoError(r.t, err)
	r.requireEqual(q, want.Op.GetResponseRange(), got)
}

// checkChanges reads the history in pages. Below the compacted revision it may be gone, but it must
// not be wrong.
func (r *modelRun) checkChanges(k modelSpace) {
	w := k.Watch()
	w.Filters, w.StartRevision = nil, max(w.StartRevision-r.Int64N(2)*r.Int64N(20), 1)
	got := &etcdpb.Reply{Next: &etcdpb.Position{Revision: w.StartRevision}}
	for got.Next.Revision <= k.Model.Revision() {
		changes := &etcdpb.ChangesRequest{From: got.Next, Key: w.Key, RangeEnd: w.RangeEnd, PrevKv: w.PrevKv}
		reply := r.query(k, &etcdpb.Query{Changes: changes, PageSize: r.Uint32N(8)})
		if reply.Failure == etcdpb.Failure_COMPACTED && got.Next.Revision < k.Model.FirstWatchable() {
			return
		}
		require.Zero(r.t, reply.Failure)
		got.Events, got.Next = append(got.Events, reply.Events...), reply.Next
	}
	want := k.Model.Events(w, w.StartRevision, k.Model.Revision())
	require.True(r.t, k.Model.SameEvents(got.Events, want), "request: %v\nwant: %v\ngot:  %v", w, want, got.Events)
}

// checkSwept compacts the whole history, and then counts what is left.
func (r *modelRun) checkSwept(k modelSpace) {
	r.apply(k, &etcdpb.Command{Quota: proto.Int64(0), RetentionMs: proto.Int64(0)})
	// The changes at the compacted revision stay, so that revision only adds a key.
	r.apply(k, &etcdpb.Command{Op: &etcdpb.RequestOp{RequestPut: &etcdpb.PutRequest{Key: fmt.Append(nil, k.Model.Revision())}}})
	r.apply(k, &etcdpb.Command{Compact: &etcdpb.CompactionRequest{Revision: k.Model.Revision()}})
	r.checkIdle(k)
	if k.Model.FirstWatchable() < k.Model.Revision() { // a lease has expired meanwhile
		r.checkSwept(k)
		return
	}
	revision := k.Model.Revision()
	want := &etcdpb.Summary{Name: string(k.name), Revision: revision, Compacted: revision, Leases: int64(len(k.Model.Leases()))}
	// There is the state, two records for each lease and key, and one for each key of a lease.
	records := 1 + 2*want.Leases
	all := &etcdpb.Query{Page: &etcdpb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}}}
	kvs := k.Model.Query(all).Op.ResponseRange.Kvs
	for _, kv := range kvs {
		want.Keys, want.Bytes, records = want.Keys+1, want.Bytes+int64(len(kv.Key)+len(kv.Value)), records+2
		if kv.Lease != 0 {
			records++
		}
	}
	r.requireEqual(all, &etcdpb.RangeResponse{Kvs: kvs, Count: want.Keys}, r.query(k, all).Op.ResponseRange)
	r.requireEqual(nil, want, r.query(k, &etcdpb.Query{Summary: true}).Summaries[0])
	var found []string
	prefix := modelPrefix + string(k.name)
	require.NoError(r.t, r.engine.Scan([]byte(prefix+"\x00"), []byte(prefix+"\x02"), func(key, value []byte) bool {
		require.NoError(r.t, keyspace.CheckRecord(key[len(modelPrefix):], value))
		found = append(found, fmt.Sprintf("%q", key))
		return true
	}))
	require.Len(r.t, found, int(records))
}

// Goal: compaction keeps up with any rate of writes (ETCD-5). Method: each advance of the time has
// a budget of one record, and follows 20 overwrites and a compaction.
func TestSweepsOutpaceWrites(t *testing.T) {
	r := newModelRun(t, 0)
	k, history := r.spaces[0], []int64{}
	for range 100 {
		for range 20 {
			r.apply(k, &etcdpb.Command{Op: &etcdpb.RequestOp{RequestPut: &etcdpb.PutRequest{Key: []byte("a")}}})
		}
		r.apply(k, &etcdpb.Command{Compact: &etcdpb.CompactionRequest{Revision: k.Model.Revision()}})
		r.advance(time.Second, 1)
		history = append(history, r.query(k, &etcdpb.Query{Summary: true}).Summaries[0].HistoryBytes)
	}
	require.LessOrEqual(t, slices.Max(history[50:]), slices.Max(history[:50]))
}
