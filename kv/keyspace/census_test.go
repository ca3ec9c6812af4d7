package keyspace

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/storage/memory"
	"github.com/holdfastdb/holdfast/netsim"
)

// counter counts the keys of a keyspace that is larger than those of the model, in blocks of 4.
type counter struct {
	*bench
	engine env.Engine
	// keys has the existing keys of each revision.
	keys []map[string]bool
}

func newCounter(t *testing.T, countBytes int) *counter {
	engine, err := memory.Open(netsim.NewDisk(1, netsim.DiskConfig{}), "engine", memory.Options{})
	require.NoError(t, err)
	c := &counter{bench: &bench{TB: t}, engine: engine, keys: []map[string]bool{nil, {}}}
	c.set, err = Open(engine, []byte{0x20})
	require.NoError(t, err)
	c.set.Upgraded = true
	c.set.CountBytes = countBytes
	return c
}

func numbered(i int) string { return fmt.Sprintf("%04d", i) }

func (c *counter) revision() int64 { return int64(len(c.keys) - 1) }

// change puts or deletes the keys from one number up to another, in one revision.
func (c *counter) change(from, to int, put bool) {
	keys := maps.Clone(c.keys[c.revision()])
	txn := &etcdpb.TxnRequest{}
	for i := from; i < to; i++ {
		key := []byte(numbered(i))
		op := &etcdpb.RequestOp{RequestPut: &etcdpb.PutRequest{Key: key}}
		keys[string(key)] = true
		if !put {
			op = &etcdpb.RequestOp{RequestDeleteRange: &etcdpb.DeleteRangeRequest{Key: key}}
			delete(keys, string(key))
		}
		txn.Success = append(txn.Success, op)
	}
	batch := c.engine.NewBatch()
	reply := c.applyTo("k", &etcdpb.Command{Op: &etcdpb.RequestOp{RequestTxn: txn}}, batch)
	require.Zero(c, reply.Failure)
	require.NoError(c, c.engine.Apply(batch))
	c.set.EndBatch()
	if reply.Revision > c.revision() {
		c.keys = append(c.keys, keys)
	}
}

// frozenCopy is a frozen set with its snapshot. It counts the records that are read.
type frozenCopy struct {
	env.Snapshot
	set      *Set
	revision int64
	reads    int
}

func (f *frozenCopy) Scan(lo, hi []byte, fn func(key, value []byte) bool) error {
	f.reads++
	return f.Snapshot.Scan(lo, hi, func(key, value []byte) bool {
		f.reads++
		return fn(key, value)
	})
}

func (c *counter) freeze() *frozenCopy {
	snapshot, err := c.engine.Snapshot()
	require.NoError(c, err)
	return &frozenCopy{Snapshot: snapshot, set: c.set.Freeze([]byte("k"), 4), revision: c.revision()}
}

// check counts a range in pages, and returns the number of records that this has read.
func (c *counter) check(f *frozenCopy, from, to int, revision int64, pageSize uint32) (reads int) {
	var got, want int64
	for i := from; i < to; i++ {
		if c.keys[revision][numbered(i)] {
			want++
		}
	}
	f.reads = 0
	for next := []byte(numbered(from)); len(next) > 0; {
		page := &etcdpb.RangeRequest{Key: next, RangeEnd: []byte(numbered(to)), Revision: revision, CountOnly: true}
		query, err := proto.Marshal(&etcdpb.Query{Page: page, PageSize: pageSize})
		require.NoError(c, err)
		encoded, _, err := f.set.QueryFrom(f, []byte("k"), query, c.now)
		require.NoError(c, err)
		reply, _, err := DecodePage(encoded)
		require.NoError(c, err)
		got += reply.Op.ResponseRange.Count
		next = reply.NextKey
	}
	require.Equal(c, want, got, "keys from %d to %d at revision %d of %d", from, to, revision, f.revision)
	require.LessOrEqual(c, c.set.MeasureCounts(), c.set.CountBytes)
	return f.reads
}

// Goal: counts are exact while blocks split, merge and are forgotten (ETCD-12). Method: create and
// delete runs of keys, and count random ranges at any revision, in copies that were frozen at
// different times.
func TestCountsAreExact(t *testing.T) {
	const keys = 400
	for seed := range testsize.Pick[uint64](12, 100, 1000) {
		r := rand.New(rand.NewPCG(seed, 0))
		c := newCounter(t, [...]int{1, 4 << 10, 32 << 10, 1 << 20}[seed%4])
		copies := []*frozenCopy{c.freeze(), c.freeze(), c.freeze()}
		for range 150 {
			from := r.IntN(keys)
			c.change(from, min(from+1+r.IntN(1<<r.IntN(7)), keys), r.IntN(3) > 0)
			copies[r.IntN(len(copies))] = c.freeze()

			f := copies[r.IntN(len(copies))]
			revision := max(f.revision-r.Int64N(1<<r.IntN(8)), 1)
			from = r.IntN(2) * r.IntN(keys)
			c.check(f, from, keys-r.IntN(2)*r.IntN(keys), revision, r.Uint32N(2)*r.Uint32N(50))
		}
	}
}

// ETCD-12: a count reads little once the keys have been counted, whatever has happened to them
// since.
func TestCountsDoNotReadKeysAgain(t *testing.T) {
	const keys, few = 2000, 50
	c := newCounter(t, 4<<20)
	c.change(0, keys, true)
	filled := c.revision()
	require.Greater(t, c.check(c.freeze(), 0, 9999, filled, 0), keys)
	require.Less(t, c.check(c.freeze(), 701, 1903, filled, 0), few)

	c.change(0, keys, true)
	c.change(100, 1500, false)
	require.Less(t, c.check(c.freeze(), 1, 9999, c.revision(), 0), few, "after updates and deletions")

	// The first count after a block has grown notices that, and the second one splits the block.
	c.change(keys, 2*keys, true)
	for range 2 {
		c.check(c.freeze(), 0, 9999, c.revision(), 0)
	}
	require.Less(t, c.check(c.freeze(), 3001, 9999, c.revision(), 0), few, "after many creations")
	require.Less(t, c.check(c.freeze(), 1703, 9999, c.revision()-1, 0), few, "at an old revision")
}

// ETCD-12: the pages of a list share their counts even if the churn does not reach their revision.
func TestCountsAreKeptForOldRevisions(t *testing.T) {
	c := newCounter(t, 64<<10)
	c.change(0, 1000, true)
	old := c.revision()
	c.change(1000, 3000, true)
	c.check(c.freeze(), 0, 1000, old, 0)
	c.check(c.freeze(), 0, 9999, c.revision(), 0)
	require.Less(t, c.check(c.freeze(), 333, 1000, old, 0), 100)
}
