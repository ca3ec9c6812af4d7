package backup

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/kv/backup"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/kv/server/servertest"
)

// A move completes through full backups and deleted files, with values, deletions and
// TTLs.
func TestAMoveSurvivesFullAndDeletedBackups(t *testing.T) {
	t.Parallel()
	endpoints := startCluster(t, 1, 2)
	b, m, cl := newBench(t, t.TempDir()), newModel(1), servertest.Dial(t, endpoints...)
	o := restoreOptions{connection: connection{connect.Options{Endpoints: endpoints, Timeout: hang}}}
	// The backup of an empty cluster does not use the new cluster up.
	wrong := newBench(t, t.TempDir())
	wrong.create(newModel(2), createOptions{})
	require.NoError(t, wrong.s.restore(t.Context(), &o, wrong.dir))

	round := func(create createOptions, local ...string) {
		t.Helper()
		b.create(m, create)
		require.NoError(t, b.s.restore(t.Context(), &o, b.dir))
		o.update = true
		want, got := values(m.state()), map[string]string{}
		for _, key := range local {
			want[key] = "local"
		}
		for p, err := range cl.Scan(t.Context(), nil) {
			require.NoError(t, err)
			got[string(p.Key)] = string(p.Value)
			is, err := cl.TTL(t.Context(), p.Key)
			require.NoError(t, err)
			require.InDelta(t, m.keys[len(p.Key)%3][string(p.Key)].TTL, is.TTL, float64(hang), "%s", p.Key)
		}
		require.Equal(t, want, got)
	}
	for _, key := range []string{"stays", "early", "late", "session", "leased"} {
		m.put(key, "0")
	}
	m.expire("session", time.Hour, false)
	m.expire("leased", time.Hour, true)
	round(createOptions{})
	_, err := cl.Put(t.Context(), []byte("mine"), []byte("local"))
	require.NoError(t, err)

	m.put("passing", "1")
	m.put("pruned", "1")
	m.expire("leased", 5*time.Hour, true)
	round(createOptions{}, "mine")
	m.erase("passing")
	m.erase("early")
	m.put("session", "0") // it does not expire any more
	round(createOptions{full: true}, "mine")
	require.NotContains(t, b.talk.String(), "warning")

	m.erase("pruned")
	m.erase("late")
	m.put("new", "3")
	m.expire("new", 2*time.Hour, false)
	round(createOptions{full: true, keep: 1})
	require.Contains(t, b.talk.String(), "keys that only this cluster has are deleted")
	stays, err := cl.Get(t.Context(), []byte("stays"))
	require.NoError(t, err)
	require.Equal(t, uint64(1), stays.Version, "an unchanged key is not written")
}

func TestSurplusIsTheSameInAnyNumberOfPasses(t *testing.T) {
	saved := func(yield func(backup.Entry, error) bool) {
		for i := 0; i < 100 && yield(backup.Entry{Key: fmt.Append(nil, i)}, nil); i++ {
		}
	}
	current := func(yield func(client.Pair, error) bool) {
		for i := 102; i > 50 && yield(client.Pair{Key: fmt.Append(nil, i)}, nil); i-- {
		}
	}
	for _, passes := range []int{1, 7} {
		var got []string
		for e, err := range surplus(saved, current, passes) {
			require.NoError(t, err)
			require.True(t, e.Deleted())
			got = append(got, string(e.Key))
		}
		require.ElementsMatch(t, []string{"100", "101", "102"}, got)
	}
}

// An update attaches new keys to their lease, so a revocation deletes them together with the keys
// of the first restore. It brings back no lock.
func TestAnUpdateKeepsKeysInTheirLease(t *testing.T) {
	t.Parallel()
	ctx, b, from, to := t.Context(), newBench(t, t.TempDir()), startCluster(t, 1, 2), startCluster(t, 1, 3)
	storeOf := func(endpoints []string) storepb.StoreClient {
		_, err := servertest.Dial(t, endpoints...).DeleteRange(ctx, client.ListSpec{Prefix: []byte("none")}) // waits for the cluster
		require.NoError(t, err)
		conn, err := dial.Node(endpoints[0], nil)
		require.NoError(t, err)
		t.Cleanup(func() { _ = conn.Close() })
		return storepb.NewStoreClient(conn)
	}
	source := storeOf(from)
	granted, err := source.GrantLease(ctx, &storepb.GrantLeaseRequest{TtlMs: uint64(time.Hour.Milliseconds())})
	require.NoError(t, err)
	create := createOptions{connection: connection{connect.Options{Endpoints: from, Timeout: hang}}, rate: "0"}
	restore := restoreOptions{connection: connection{connect.Options{Endpoints: to, Timeout: hang}}}
	for round := range 2 {
		for i := range 8 {
			_, err := source.Put(ctx, &storepb.PutRequest{Key: fmt.Appendf(nil, "%d/%d", round, i), Lease: granted.Lease})
			require.NoError(t, err)
		}
		_, err := source.Lock(ctx, &storepb.LockRequest{Name: fmt.Sprint("job", round), Lease: granted.Lease})
		require.NoError(t, err)
		require.NoError(t, b.s.create(ctx, &create, b.dir))
		restore.update = round > 0
		require.NoError(t, b.s.restore(ctx, &restore, b.dir))
	}

	target := storeOf(to)
	count := func() uint64 {
		listed, err := target.List(ctx, &storepb.ListRequest{CountOnly: true})
		require.NoError(t, err)
		return listed.Count
	}
	require.EqualValues(t, 16, count())
	_, err = target.RevokeLease(ctx, &storepb.RevokeLeaseRequest{Lease: granted.Lease})
	require.NoError(t, err)
	require.Zero(t, count())
}
