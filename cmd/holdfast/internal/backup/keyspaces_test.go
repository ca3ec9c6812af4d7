package backup

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/keyspaces"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/backup"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/keyspace"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/server/servertest"
)

// site is a real cluster with keyspaces.
type site struct {
	t *testing.T
	connection
	client *client.Client
}

func newSite(t *testing.T, endpoints ...string) *site {
	return &site{t, connection{connect.Options{Endpoints: endpoints, Timeout: hang}}, servertest.Dial(t, endpoints...)}
}

func (s *site) keyspace(name string) testnode.Keyspace {
	return testnode.Keyspace{T: s.t, Client: s.client, Name: name}
}

func (s *site) backUp(b *bench) written {
	w := &creation{take: snapshotter(s.client, &createOptions{connection: s.connection}), say: b.s.streams.Talk, live: b.s.streams.Live()}
	done, err := b.s.createIn(s.t.Context(), w, &createOptions{}, b.dir)
	require.NoError(s.t, err)
	require.NoError(s.t, backup.Verify(files, done.File))
	return done
}

func (s *site) restore(b *bench, o restoreOptions) (r restored) {
	var out bytes.Buffer
	b.s.streams.Out, o.connection = &out, s.connection
	require.NoError(s.t, b.s.restore(s.t.Context(), &o, b.dir))
	require.NoError(s.t, json.Unmarshal(out.Bytes(), &r))
	return r
}

// fill gives an empty keyspace many keys.
func (s *site) fill(name string, keys int) {
	l := keyspaces.Loader{Client: s.client, Name: name}
	for i := range int64(keys) {
		kv := &etcdpb.KeyValue{Key: fmt.Append(nil, "k", i), Value: fmt.Append(nil, i), CreateRevision: 2, ModRevision: 2 + i/3, Version: 1 + i%5}
		require.NoError(s.t, l.Add(s.t.Context(), &etcdpb.Record{Kv: kv}))
	}
	_, err := l.Finish(s.t.Context())
	require.NoError(s.t, err)
}

func deleteKey(k testnode.Keyspace, key string) {
	k.Must(&etcdpb.Command{Op: &etcdpb.RequestOp{RequestDeleteRange: &etcdpb.DeleteRangeRequest{Key: []byte(key)}}})
}

// Goal: ETCD-7; full and incremental backups bring keyspaces into clusters with other partitions.
func TestKeyspacesAreBackedUpAndRestored(t *testing.T) {
	t.Parallel()
	b, old := newBench(t, t.TempDir()), newSite(t, startCluster(t, 1, 3)...)
	names := []string{"a", "a.b", "big", "dropped", "leases-only"}
	contents := func(s *site) map[string]string {
		all := map[string]string{}
		for _, name := range names {
			for key, value := range s.keyspace(name).Contents() {
				all[name+" "+key] = value
			}
		}
		return all
	}
	a := old.keyspace("a")
	old.fill("big", 5000)
	a.Grant(7, 3600)
	a.Limit(1<<30, time.Hour)
	a.Grant(-8, 7200)
	for _, key := range []string{"same", "changed", "changed", "deleted", "lock/{x}/8000000000000001"} {
		a.Put(key, "1", 0)
	}
	a.Put("leased", "", 7)
	a.Put("revoked", "", -8)
	old.keyspace("a.b").Put(strings.Repeat("k", keyspace.MaxKey), strings.Repeat("v", keyspace.MaxRequest-2*keyspace.MaxKey), 0)
	old.keyspace("a.b").Put("z", "after a page that ends with the longest key", 0)
	old.keyspace("dropped").Put("k", "v", 0)
	_, err := old.client.Put(t.Context(), []byte("a\x00\x03same"), []byte("native"))
	require.NoError(t, err)
	first, firstContents := old.backUp(b), contents(old)
	require.EqualValues(t, 5010, first.Keys)

	a.Put("changed", "2", 0)
	a.Put("new", "2", 7)
	deleteKey(a, "deleted")
	a.Must(&etcdpb.Command{Revoke: &etcdpb.LeaseRequest{ID: -8}})
	old.keyspace("dropped").Must(&etcdpb.Command{Drop: true})
	old.keyspace("leases-only").Grant(1, 3600)
	second := old.backUp(b)
	require.Equal(t, []any{false, uint64(2), uint64(3)}, []any{second.Full, second.Keys, second.Deleted})
	require.Less(t, second.Bytes, uint64(2000))

	for partitions, want := range map[int]struct {
		file           string
		contents       map[string]string
		keyspaces, all int
	}{0: {first.File, firstContents, 4, 5009}, 5: {second.File, contents(old), 5, 5007}} {
		s := newSite(t, startCluster(t, 1, partitions)...)
		s.keyspace("a").Must(&etcdpb.Command{Announce: &etcdpb.Member{ID: 1}}) // as a listener does
		r := s.restore(b, restoreOptions{at: filepath.Base(want.file)})
		require.Equal(t, []int{1, want.keyspaces, want.all}, []int{r.Keys, r.Keyspaces, r.KeyspaceKeys})
		requireSame(t, want.contents, contents(s))
		for _, name := range append(names, "unknown") {
			s.keyspace(name).RequireRaised(old.keyspace(name).Summary().Revision)
		}
		revision := s.keyspace("a").Summary().Revision
		require.Equal(t, revision+1, s.keyspace("a").Put("changed", "3", 7))
		native, err := s.client.ScanPage(t.Context(), []byte("big"), nil, 0)
		require.NoError(t, err)
		require.Empty(t, native.Pairs)
	}
}

// Goal: the leases of a restored keyspace expire, and take their keys with them.
func TestRestoredLeasesOfKeyspacesExpire(t *testing.T) {
	testsize.Require(t, testsize.Full)
	t.Parallel()
	b, old := newBench(t, t.TempDir()), newSite(t, startCluster(t, 1, 0)...)
	// On a busy machine the lease may expire before the backup.
	for id, saved := int64(1), false; !saved; id++ {
		k := old.keyspace("a")
		k.Grant(id, 2*id)
		k.Do(&etcdpb.Command{Op: &etcdpb.RequestOp{RequestPut: &etcdpb.PutRequest{Key: []byte("leased"), Lease: id}}})
		old.backUp(b)
		saved = k.Summary().Keys == 1
	}
	s := newSite(t, startCluster(t, 1, 2)...)
	require.Equal(t, 1, s.restore(b, restoreOptions{}).KeyspaceKeys)
	for k := s.keyspace("a"); k.Summary().Leases > 0; {
		time.Sleep(20 * time.Millisecond)
	}
	require.Empty(t, s.keyspace("a").Contents())
}

// Goal: a restore that was interrupted within a keyspace is resumed, and one into a cluster that
// cannot take the keyspaces writes nothing.
func TestRestoresOfKeyspacesContinue(t *testing.T) {
	testsize.Require(t, testsize.Full)
	t.Parallel()
	b, old := newBench(t, t.TempDir()), newSite(t, startCluster(t, 1, 2)...)
	old.fill("a", 9000)
	old.keyspace("a").Grant(1, 3600)
	old.keyspace("a").Put("k1", "leased", 1)
	old.backUp(b)

	tooOld := testnode.Stub(t, &kvpb.NodeStatus{Level: 7, MaxLevel: 7}, nil)
	err := b.s.restore(t.Context(), &restoreOptions{connection: newSite(t, tooOld).connection}, b.dir)
	require.Equal(t, exit.Denied, exit.Code(err), err)
	require.ErrorContains(t, err, "1 keyspace of etcd's API, which requires feature level 8, and the cluster has level 7 (nothing was written)")

	s := newSite(t, startCluster(t, 3, 3)...)
	r := &restoration{streams: b.s.streams, result: restored{Keyspaces: 1}}
	r.from, err = b.s.open(t.Context(), b.dir, choice{})
	require.NoError(t, err)
	h, steps := r.from.header(), 0
	to, err := s.client.Restore(t.Context(), uint64(h.ID), h.Newest())
	require.NoError(t, err)
	err = r.loadKeyspaces(t.Context(), keyspaces.Loader{ID: uint64(h.ID), Restore: func(ctx context.Context, name, command []byte) ([]byte, error) {
		steps++
		if steps > 2 {
			return nil, context.Canceled
		}
		return to.Keyspace(ctx, name, command)
	}}, nil)
	require.ErrorIs(t, err, context.Canceled)
	require.Equal(t, 9000, s.restore(b, restoreOptions{}).KeyspaceKeys)
	requireSame(t, old.keyspace("a").Contents(), s.keyspace("a").Contents())
	require.EqualValues(t, 9000, s.keyspace("a").Summary().Keys)

	used := newSite(t, startCluster(t, 1, 2)...)
	used.keyspace("other").Put("k", "v", 0)
	require.Equal(t, exit.Denied, exit.Code(b.s.restore(t.Context(), &restoreOptions{connection: used.connection}, b.dir)))
	require.Empty(t, used.keyspace("a").Contents())
}

// Goal: an update replaces the keyspaces of the backup and no others, also after an interruption.
// Revisions rise, but repeated updates do not make them outrun the clock.
func TestUpdatesReplaceKeyspaces(t *testing.T) {
	t.Parallel()
	b, old, s := newBench(t, t.TempDir()), newSite(t, startCluster(t, 1, 2)...), newSite(t, startCluster(t, 1, 3)...)
	a := old.keyspace("a")
	a.Put("deleted", "0", 0)
	old.backUp(b)
	s.restore(b, restoreOptions{})
	s.keyspace("own").Put("k", "v", 0)
	deleteKey(a, "deleted")
	a.Grant(1, 3600)
	for round := range 3 {
		last := a.Put("k", fmt.Sprint(round), 1)
		old.keyspace("new").Put(fmt.Sprint(round), "", 0)
		old.backUp(b)
		before := s.keyspace("a").Put("written here", "", 0)
		if round == 1 {
			s.keyspace("a").Must(&etcdpb.Command{Load: &etcdpb.Load{Id: 1, Step: etcdpb.Load_REPLACE}})
		}
		r := s.restore(b, restoreOptions{update: true})
		require.Equal(t, []int{0, 2, round + 2}, []int{r.Keys, r.Keyspaces, r.KeyspaceKeys})
		for _, name := range []string{"a", "new"} {
			require.Equal(t, old.keyspace(name).Contents(), s.keyspace(name).Contents())
		}
		s.keyspace("a").RequireRaised(last)
		after := s.keyspace("a").Summary()
		require.Greater(t, after.Compacted, before)
		require.Less(t, after.Revision, before+1e9)
		require.Less(t, after.Revision, keyspace.Floor(0, uint64(time.Now().UnixMicro()))+1e6)
	}
	require.Len(t, s.keyspace("own").Contents(), 1)
}

// Goal: BAK-8; a backup without a closed keyspace is no success, and the last one with it stays.
func TestBackupsNameTheKeyspacesThatTheyLack(t *testing.T) {
	t.Parallel()
	b, s := newBench(t, t.TempDir()), newSite(t, startCluster(t, 1, 2)...)
	o := &createOptions{connection: s.connection, rate: "0", full: true, keep: 1, metrics: filepath.Join(t.TempDir(), "backup.prom")}
	kept := func() (lacks []string) {
		d, err := backup.ReadDirectory(files, b.dir)
		require.NoError(t, err)
		for _, f := range d.Files {
			lacks = append(lacks, strings.Join(f.Header.Lacks(), " and "))
		}
		return lacks
	}
	a := s.keyspace("a")
	a.Put("k", "v", 0)
	a.Must(&etcdpb.Command{Load: &etcdpb.Load{Id: 1, Step: etcdpb.Load_REPLACE}})
	good := s.backUp(b)
	require.EqualValues(t, 1, good.Keys, "a replacement closes nothing")

	a.Must(&etcdpb.Command{Drop: true})
	a.Must(&etcdpb.Command{Load: &etcdpb.Load{Id: 2, Step: etcdpb.Load_BEGIN}})
	for range 2 {
		err := b.s.create(t.Context(), o, b.dir)
		require.Equal(t, exit.Failure, exit.Code(err), err)
		require.ErrorContains(t, err, `without keyspace "a"`)
		require.Equal(t, []string{"", "keyspace a"}, kept())
	}
	require.NoFileExists(t, o.metrics)

	s.restore(b, restoreOptions{at: filepath.Base(good.File), keyspace: "a", as: "a"})
	require.NoError(t, b.s.create(t.Context(), o, b.dir))
	require.Equal(t, []string{""}, kept())
}

// Goal: ETCD-16; a replacement that breaks off leaves the keyspace as it was, and says so.
func TestFailedReplacementsKeepTheKeyspace(t *testing.T) {
	t.Parallel()
	s := newSite(t, startCluster(t, 1, 2)...)
	a := s.keyspace("a")
	a.Put("old", "v", 0)
	want := a.Contents()
	r := &restoration{restoreOptions: &restoreOptions{connection: s.connection}, streams: newBench(t, t.TempDir()).s.streams}
	r.result.countRecord("a", &etcdpb.Record{Revision: 2})
	require.NoError(t, r.checkKeyspaceRoom(t.Context(), true))
	r.result.storedSizes["a"] = 1 << 60
	var refusal error
	for attempt := 0; refusal == nil && attempt < 100; attempt++ { // A busy node may not report its disk in time.
		refusal = r.checkKeyspaceRoom(t.Context(), true)
	}
	require.ErrorContains(t, refusal, "above the disk reserve node 1 has")

	l := keyspaces.Loader{Client: s.client, Name: "a", Replace: true}
	require.NoError(t, l.Add(t.Context(), &etcdpb.Record{Kv: &etcdpb.KeyValue{Key: []byte("new"), CreateRevision: 2, ModRevision: 2, Version: 1}}))
	require.NoError(t, l.Flush(t.Context()))
	require.Equal(t, want, a.Contents())
	require.True(t, a.Summary().Replacing)

	interrupted, cancel := context.WithCancel(t.Context())
	cancel()
	state := l.Abandon(interrupted)
	require.NotContains(t, state, "serves no clients")
	for a.Summary().Replacing { // A busy machine may need more time than Abandon allows.
		l.Abandon(interrupted)
	}
	require.Equal(t, want, a.Contents())
}
