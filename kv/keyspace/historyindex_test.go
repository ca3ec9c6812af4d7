package keyspace

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

func (f *frozenCopy) Get(key []byte) ([]byte, bool, error) {
	f.reads++
	return f.Snapshot.Get(key)
}

// catchUp reads the changes of some keys from a revision on, and returns their keys and revisions.
func (c *counter) catchUp(f *frozenCopy, index *HistoryIndex, from, to int, revision int64, pageSize uint32) (events []string) {
	f.set.UseIndex(index)
	f.reads = 0
	for next := (&etcdpb.Position{Revision: revision}); next.Revision <= f.revision; {
		changes := &etcdpb.ChangesRequest{From: next, Key: []byte(numbered(from)), RangeEnd: []byte(numbered(to))}
		query, err := proto.Marshal(&etcdpb.Query{Changes: changes, PageSize: pageSize})
		require.NoError(c, err)
		encoded, _, err := f.set.QueryFrom(f, []byte("k"), query, Now{})
		require.NoError(c, err)
		reply := &etcdpb.Reply{}
		require.NoError(c, proto.Unmarshal(encoded, reply))
		require.Zero(c, reply.Failure)
		for _, e := range reply.Events {
			events = append(events, fmt.Sprint(e.Type, string(e.Kv.Key), " ", e.Kv.ModRevision))
		}
		next = reply.Next
	}
	return events
}

// ETCD-15, for watches of different keys that have changed throughout the history.
func TestWatchesShareOneScanOfTheHistory(t *testing.T) {
	const keys, revisions = 100, 30
	c := newCounter(t, 0)
	for range revisions {
		c.change(0, keys, true)
	}
	index := &HistoryIndex{MaxBytes: 1 << 20}
	for key := range 10 {
		f := c.freeze()
		require.Len(t, c.catchUp(f, index, key, key+1, 2, 500), revisions)
		if key > 0 {
			require.Less(t, f.reads, 2*keys+2*revisions)
		}
	}
}

// Goal: an index changes no result, and stays within its limit. Method: random watches on copies of
// different ages share an index, while the keyspace is written to and sometimes starts over.
func TestHistoryIndexChangesNoResult(t *testing.T) {
	for seed := range uint64(10) {
		random := rand.New(rand.NewPCG(seed, 0))
		index := &HistoryIndex{MaxBytes: 4 << 10 << seed}
		span := func(most int) (from, to int) {
			from = random.IntN(100)
			return from, from + 1 + random.IntN(1+random.IntN(most))
		}
		for range 2 {
			c := newCounter(t, 0)
			var copies []*frozenCopy
			for range 60 {
				from, to := span(40)
				c.change(from, to, random.IntN(4) > 0)
				copies = append(copies, c.freeze())
				f := copies[len(copies)-1-random.IntN(min(len(copies), 5))]
				from, to = span(30)
				revision := 1 + random.Int64N(f.revision)
				want := c.catchUp(f, nil, from, to, revision, 0)
				require.Equal(t, want, c.catchUp(f, index, from, to, revision, random.Uint32N(50)), "seed %d", seed)
				require.LessOrEqual(t, index.bytes, index.MaxBytes)
			}
		}
		require.NotEmpty(t, index.blocks)
	}
}
