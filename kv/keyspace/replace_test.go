package keyspace_test

import (
	"bytes"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/keyspace"
)

// modelReplacement is a replacement of which the first records have been sent.
type modelReplacement struct {
	id       uint64
	records  []*etcdpb.Record
	sent     int
	lastStep time.Duration
}

// stepReplacement begins, continues, cancels or finishes a replacement. Until it finishes, the
// model knows nothing of it.
func (r *modelRun) stepReplacement(k modelSpace) {
	name := string(k.name)
	next := r.replacement
	switch summary := r.summary(k); {
	case next == nil || r.IntN(20) == 0:
		if summary.Keys == 0 {
			return // It would be loaded in place.
		}
		source := r.spaces[r.IntN(2)].Model
		next = &modelReplacement{id: r.Uint64() | 1, records: source.Records(source.Revision() + 1 + r.Int64N(20))}
		r.replacement = next
		require.Zero(r.t, r.load(name, next.id, etcdpb.Load_REPLACE))
	case r.IntN(20) == 0:
		require.Zero(r.t, r.load(name, next.id, etcdpb.Load_CANCEL))
		require.Equal(r.t, etcdpb.Failure_OTHER_LOAD, r.load(name, next.id, etcdpb.Load_FINISH))
		r.replacement = nil
	case next.sent < len(next.records):
		until := next.sent + 1 + r.IntN(len(next.records)-next.sent)
		require.Zero(r.t, r.load(name, next.id, etcdpb.Load_ADD, next.records[r.IntN(next.sent+1):until]...))
		next.sent = until
	default:
		require.Zero(r.t, r.load(name, next.id, etcdpb.Load_FINISH))
		k.Model.Replace(next.records)
		r.beganAnew(k)
	}
	next.lastStep = r.now.Lease
	require.NoError(r.t, k.Model.Follow(r.summary(k)))
}

func (r *modelRun) beganAnew(k modelSpace) {
	r.began[string(k.name)] = k.Model.Revision()
	if bytes.Equal(k.name, r.spaces[0].name) {
		r.replacement = nil
	}
}

// Goal: ETCD-16; backups have the contents that clients see, on either side, and the list of the
// nodes outlives a replacement.
func TestReplacementsAreExportedOnceFinished(t *testing.T) {
	r := newModelRun(t, 0)
	r.level = feature.LevelReplacement
	r.set.Level = r.level
	exportedKeys := func() (keys []string) {
		for _, e := range r.export(1, 1<<20) {
			if keyspace.IsKey(e.Key) {
				keys = append(keys, string(e.Key))
			}
		}
		return keys
	}
	r.command("a", &etcdpb.Command{Announce: &etcdpb.Member{ID: 7}})
	require.Zero(t, r.load("a", 1, etcdpb.Load_REPLACE))
	require.Equal(t, []string{"a"}, r.set.Loading(), "an empty keyspace is closed")
	previous := []string(nil)
	for _, key := range []string{"x", "y", "z"} {
		require.Zero(t, r.load("a", 2, etcdpb.Load_REPLACE))
		require.Zero(t, r.load("a", 2, etcdpb.Load_ADD, loadedKey(key, 0)))
		require.Equal(t, previous, exportedKeys())
		require.Zero(t, r.load("a", 2, etcdpb.Load_FINISH))
		previous = []string{"a\x00\x03" + key}
		require.Equal(t, previous, exportedKeys())
		require.Len(t, r.query(r.spaces[0], &etcdpb.Query{Members: true}).Members, 1)
	}
}

// Goal: ETCD-7, for any order of restores. Method: each cluster starts from the backup of any
// earlier one, and then makes 90,000 revisions a second.
func TestFloorsFollowTheClock(t *testing.T) {
	r := newModelRun(t, 0)
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	backups := []int64{1000}
	highest := backups[0]
	for range 1000 {
		floor := keyspace.Floor(backups[r.IntN(len(backups))], uint64(now.UnixMicro()))
		require.Greater(t, floor, highest)
		seconds := 1 + r.Int64N(1<<r.IntN(18))
		now = now.Add(time.Duration(seconds) * time.Second)
		highest = floor + 90_000*seconds
		backups = append(backups, floor, highest)
	}
	require.Less(t, keyspace.Floor(1, uint64(time.Date(2057, 1, 1, 0, 0, 0, 0, time.UTC).UnixMicro())), int64(1e14))
	require.Greater(t, keyspace.Floor(highest, 0), highest+1e8, "a clock that is not set")
}
