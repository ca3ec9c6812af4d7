package keyspace_test

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/keyspace"
)

// export reads all keyspaces in pages of a given size.
func (r *modelRun) export(limit, maxBytes int) (all []keyspace.Exported) {
	r.endBatch()
	var after []byte
	for more := true; more; {
		page, next, err := keyspace.Export(r.engine, []byte(modelPrefix), r.set.Names(), after, limit, maxBytes)
		require.NoError(r.t, err)
		require.LessOrEqual(r.t, len(page), limit)
		for _, e := range page {
			require.Positive(r.t, bytes.Compare(e.Key, after))
			all, after = append(all, e), e.Key
		}
		more = next
	}
	return all
}

// command applies a command that the models do not know of.
func (r *modelRun) command(name string, c *etcdpb.Command) *etcdpb.Reply {
	return r.decode(r.set.Apply([]byte(name), r.encode(c), r.now, r.batch))
}

func (r *modelRun) load(name string, id uint64, step etcdpb.Load_Step, records ...*etcdpb.Record) etcdpb.Failure {
	return r.command(name, &etcdpb.Command{Load: &etcdpb.Load{Id: id, Step: step, Records: records}}).Failure
}

// Goal: loading an export gives the same keyspaces, whatever the pages and batches, and however
// often steps are repeated. Method: export the results of random requests.
func TestExportsAreLoadedAsTheyWere(t *testing.T) {
	keys := 0
	for seed := range uint64(30) {
		from, to := newModelRun(t, seed), newModelRun(t, seed)
		from.changesSettings = seed%2 == 0
		for range 200 {
			from.step()
		}
		want := from.export(1000, 1<<20)
		require.Equal(t, want, from.export(1+from.IntN(3), 1+from.IntN(40)))
		for _, until := range []int{from.IntN(len(want) + 1), len(want)} {
			for _, e := range want[:until] {
				record, name := &etcdpb.Record{}, keyspace.NameOf(e.Key)
				require.NoError(t, proto.Unmarshal(e.Value, record))
				require.Equal(t, record.Kv != nil, keyspace.IsKey(e.Key))
				if record.Kv != nil {
					keys++
				}
				require.Zero(t, to.load(name, 7, etcdpb.Load_BEGIN))
				require.Zero(t, to.load(name, 7, etcdpb.Load_ADD, record))
				if to.IntN(to.batchSize) == 0 {
					to.endBatch()
				}
			}
		}
		require.Empty(t, to.set.Names(), "unfinished loads stay out of backups")
		for _, name := range from.set.Names() {
			require.Zero(t, to.load(name, 7, etcdpb.Load_FINISH))
		}
		require.Equal(t, want, to.export(1000, 1<<20), "seed %d", seed)
	}
	require.Greater(t, keys, 100)
}

func loadedKey(key string, lease int64) *etcdpb.Record {
	return &etcdpb.Record{Kv: &etcdpb.KeyValue{Key: []byte(key), CreateRevision: 2, ModRevision: 5, Version: 2, Lease: lease}}
}

func TestLoadsRejectMistakes(t *testing.T) {
	r := newModelRun(t, 0)
	require.Equal(t, etcdpb.Failure_OTHER_LOAD, r.load("a", 1, etcdpb.Load_ADD, loadedKey("k", 0)))
	require.Equal(t, etcdpb.Failure_MALFORMED, r.load("a", 0, etcdpb.Load_BEGIN))
	require.Zero(t, r.load("a", 1, etcdpb.Load_BEGIN))
	require.Zero(t, r.load("a", 1, etcdpb.Load_ADD, loadedKey("of the first load", 0)))
	require.Zero(t, r.load("a", 2, etcdpb.Load_BEGIN))
	require.Equal(t, etcdpb.Failure_OTHER_LOAD, r.load("a", 1, etcdpb.Load_FINISH))
	require.Equal(t, etcdpb.Failure_LEASE_NOT_FOUND, r.load("a", 2, etcdpb.Load_ADD, loadedKey("undone", 0), loadedKey("k", 9)))
	require.Equal(t, etcdpb.Failure_MALFORMED, r.load("a", 2, etcdpb.Load_ADD, loadedKey("undone", 0), loadedKey("", 0)))
	require.Zero(t, r.load("a", 2, etcdpb.Load_ADD, loadedKey("k", 0)))
	require.Zero(t, r.load("a", 2, etcdpb.Load_FINISH))
	require.Equal(t, etcdpb.Failure_NOT_EMPTY, r.load("a", 3, etcdpb.Load_BEGIN))
	require.Equal(t, []keyspace.Exported{
		{Key: []byte("a\x00\x01"), Value: r.encode(&etcdpb.Record{Revision: 5})},
		{Key: []byte("a\x00\x03k"), Value: r.encode(loadedKey("k", 0))},
	}, r.export(10, 1<<20))
}

// Goal: ETCD-4, ETCD-7; the end of a restore raises all revisions and starts the TTLs of its own
// loads, however long they took.
func TestRaiseFinishesTheLoadsOfARestore(t *testing.T) {
	r := newModelRun(t, 0)
	wall := uint64(time.Date(2056, 1, 1, 0, 0, 0, 0, time.UTC).UnixMicro())
	summary := func(name string) *etcdpb.Summary {
		require.NoError(t, r.set.Advance(r.now, 100, r.batch))
		r.endBatch()
		encoded, _, err := r.set.Query([]byte(name), r.encode(&etcdpb.Query{Summary: true}), r.now)
		return r.decode(encoded, err).Summaries[0]
	}
	for id, name := range []string{"restored", "imported"} {
		require.Zero(t, r.load(name, uint64(id+1), etcdpb.Load_BEGIN))
		require.Zero(t, r.load(name, uint64(id+1), etcdpb.Load_ADD, &etcdpb.Record{Lease: &etcdpb.LeaseGrantRequest{ID: 9, TTL: 10}}, loadedKey("k", 9)))
	}
	r.now.Lease += time.Hour
	require.NoError(t, r.set.Raise(wall, 1, r.now, r.batch))
	for _, name := range []string{"restored", "imported", "unknown"} {
		s := summary(name)
		require.Equal(t, []any{r.set.Floor(5, wall), s.Revision, name == "imported"}, []any{s.Revision, s.Compacted, s.Loading}, name)
		require.Len(t, fmt.Sprint(s.Revision), 13)
	}
	r.now.Lease += 10 * time.Second
	require.EqualValues(t, 1, summary("restored").Keys)
	r.now.Lease += time.Second
	require.Zero(t, summary("restored").Keys)
	require.EqualValues(t, 1, summary("imported").Keys)
	require.Equal(t, []string{"restored"}, r.set.Names())
}

// Goal: ETCD-3; a watch at a loaded revision sees its deletions once, and compaction removes them.
func TestLoadedDeletionsAreWatchedAndSwept(t *testing.T) {
	r := newModelRun(t, 0)
	deleted := func(key string, revision int64) *etcdpb.Record {
		return &etcdpb.Record{Deleted: &etcdpb.KeyValue{Key: []byte(key), ModRevision: revision}}
	}
	require.Zero(t, r.load("a", 1, etcdpb.Load_BEGIN))
	for range 2 {
		require.Zero(t, r.load("a", 1, etcdpb.Load_ADD, loadedKey("k", 0), deleted("gone", 5), deleted("again", 5), deleted("k", 5), deleted("earlier", 4)))
	}
	require.Zero(t, r.load("a", 1, etcdpb.Load_FINISH))
	settle := func() {
		for range 3 {
			r.now.Lease += time.Minute
			require.NoError(t, r.set.Advance(r.now, 100, r.batch))
			r.endBatch()
		}
	}
	settle()
	for key, events := range map[string]int{"": 3, "gone": 1, "earlier": 0} {
		changes := &etcdpb.ChangesRequest{Key: []byte(key), From: &etcdpb.Position{Revision: 5}}
		encoded, _, err := r.set.Query([]byte("a"), r.encode(&etcdpb.Query{Changes: changes}), r.now)
		require.Len(t, r.decode(encoded, err).Events, events, key)
	}
	r.command("a", &etcdpb.Command{Op: &etcdpb.RequestOp{RequestPut: &etcdpb.PutRequest{Key: []byte("again")}}})
	again := &etcdpb.ChangesRequest{Key: []byte("again"), From: &etcdpb.Position{Revision: 5}}
	require.Len(t, r.query(r.spaces[0], &etcdpb.Query{Changes: again}).Events, 2, "the key was deleted, and is put again")
	r.command("a", &etcdpb.Command{Compact: &etcdpb.CompactionRequest{Revision: 6}})
	settle()
	require.Zero(t, r.set.Summaries()[0].HistoryBytes)
	require.EqualValues(t, 2, r.set.Summaries()[0].Keys)
	require.NoError(t, r.engine.Scan([]byte{0}, []byte{0xff}, func(key, value []byte) bool {
		require.NotContains(t, string(key)+string(value), "gone")
		return true
	}))
}
