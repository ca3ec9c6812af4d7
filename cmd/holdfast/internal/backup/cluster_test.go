package backup

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/backup"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/server"
	"github.com/holdfastdb/holdfast/kv/server/servertest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// hang only ends tests that hang.
const hang = 10 * time.Minute

// startCluster starts a new cluster with real files and returns the addresses of its nodes.
func startCluster(t testing.TB, nodes, partitions int) []string {
	t.Helper()
	return startClosed(t, nodes, partitions, func(env.NodeID) string { return "" })
}

// startClosed starts a cluster whose nodes have certificates.
func startClosed(t testing.TB, nodes, partitions int, tlsDir func(env.NodeID) string) []string {
	t.Helper()
	return servertest.Start(t, nodes, func(cfg *server.Config) { cfg.Partitions, cfg.TLSDir = partitions, tlsDir(cfg.Node) }).Endpoints()
}

// stateOf returns all keys with values and versions.
func stateOf(t testing.TB, s *client.Snapshot) map[string]string {
	t.Helper()
	all := map[string]string{}
	for p, err := range s.Scan(t.Context(), nil, false) {
		require.NoError(t, err)
		all[string(p.Key)] = fmt.Sprintf("%s@%d", p.Value, p.Version)
	}
	return all
}

// requireSame compares two states, and names one key that differs.
func requireSame(t testing.TB, want, got map[string]string) {
	t.Helper()
	for key, value := range got {
		require.Equal(t, want[key], value, key)
	}
	require.Len(t, slices.Collect(maps.Keys(got)), len(want))
}

// keepWriting changes keys until the test ends or stop is called. It begins by adding one.
func keepWriting(t testing.TB, cl *client.Client) (stop func()) {
	t.Helper()
	_, err := cl.Put(t.Context(), []byte("w"), nil)
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	var writing sync.WaitGroup
	for w := range 4 {
		writing.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				key := fmt.Appendf(nil, "w%d-%d", w, i*7%50)
				if i%3 == 2 {
					_, _ = cl.Delete(ctx, key)
				} else {
					_, _ = cl.Put(ctx, key, fmt.Append(nil, i))
				}
			}
		})
	}
	return func() {
		cancel()
		writing.Wait()
	}
}

// Goal: backups of a cluster in use have exactly the state of their moment, and so have clusters
// into which they are restored. Method: compare each with what the same snapshot shows to clients.
func TestBackupsOfAClusterInUse(t *testing.T) {
	testsize.Require(t, testsize.Full)
	t.Parallel()
	endpoints := startCluster(t, 3, 5)
	cl := servertest.Dial(t, endpoints...)
	for i := range 3000 {
		if i%500 == 0 {
			var items []client.Item
			for j := range 500 {
				items = append(items, client.Item{Kind: client.KindPut, Key: fmt.Appendf(nil, "k%04d", i+j), Value: make([]byte, j)})
			}
			_, err := cl.Do(t.Context(), client.Op{Kind: client.KindMultiPut, Items: items})
			require.NoError(t, err)
		}
	}
	stop := keepWriting(t, cl)
	defer stop()
	b, states := newBench(t, t.TempDir()), map[string]map[string]string{}
	for i := range 3 {
		var state map[string]string
		o := createOptions{connection: connection{connect.Options{Endpoints: endpoints, Timeout: hang}}}
		take := snapshotter(cl, &o)
		w := &creation{say: b.s.streams.Talk, live: b.s.streams.Live(), take: func(ctx context.Context) (snapshot, *backup.Header, error) {
			s, h, err := take(ctx)
			require.NoError(t, err)
			state = stateOf(t, s.(*client.Snapshot))
			return s, h, nil
		}}
		done, err := b.s.createIn(t.Context(), w, &o, b.dir)
		require.NoError(t, err)
		require.Equal(t, i == 0, done.Full, b.talk)
		require.Equal(t, "test", done.Cluster)
		require.Greater(t, len(state), 3000)
		states[done.File] = state
	}
	stop()
	partitions := []int{0, 2, 9}
	for _, file := range slices.Sorted(maps.Keys(states)) {
		requireSame(t, states[file], b.read(file))
		other := startCluster(t, 1, partitions[0])
		partitions = partitions[1:]
		o := restoreOptions{connection: connection{connect.Options{Endpoints: other, Timeout: hang}}, at: filepath.Base(file)}
		require.NoError(t, b.s.restore(t.Context(), &o, b.dir))
		now, err := servertest.Dial(t, other...).Snapshot(t.Context())
		require.NoError(t, err)
		requireSame(t, states[file], stateOf(t, now))
		require.NoError(t, now.Close())
	}
}

// Goal: a cluster that was restored can follow the old one. Method: update it twice, once after an
// interruption, and compare the values.
func TestUpdatesBringARestoredClusterUpToDate(t *testing.T) {
	t.Parallel()
	b, m := newBench(t, t.TempDir()), newModel(1)
	for i := range 3000 {
		m.put(fmt.Sprint(i), "old")
	}
	b.create(m, createOptions{})
	endpoints := startCluster(t, 1, 4)
	cl := servertest.Dial(t, endpoints...)
	o := restoreOptions{connection: connection{connect.Options{Endpoints: endpoints, Timeout: hang}}, update: true}
	err := b.s.restore(t.Context(), &o, b.dir)
	require.Equal(t, exit.Denied, exit.Code(err))
	require.ErrorContains(t, err, "the cluster has no keys")
	o.update = false
	require.NoError(t, b.s.restore(t.Context(), &o, b.dir))
	o.update = true
	for round := range 3 {
		for i := range 1200 {
			if i%3 == round {
				m.erase(fmt.Sprint(i))
			} else {
				m.put(fmt.Sprint(i), fmt.Sprint(round))
			}
		}
		b.create(m, createOptions{})
		if round == 1 {
			_, err := cl.Put(t.Context(), []byte("1"), []byte("of an interrupted update"))
			require.NoError(t, err)
		}
		if round > 0 {
			require.NoError(t, b.s.restore(t.Context(), &o, b.dir))
			now, err := cl.Snapshot(t.Context())
			require.NoError(t, err)
			requireSame(t, values(m.state()), values(stateOf(t, now)))
			require.NoError(t, now.Close())
		}
	}
	other := newBench(t, t.TempDir())
	other.create(newModel(2), createOptions{})
	err = other.s.restore(t.Context(), &o, other.dir)
	require.Equal(t, exit.Denied, exit.Code(err))
	require.ErrorContains(t, err, "was not restored from an earlier one")
}

// values is a state without versions.
func values(state map[string]string) map[string]string {
	for key, value := range state {
		state[key], _, _ = strings.Cut(value, "@")
	}
	return state
}

// Goal: BAK-4; an interrupted restore is continued by the same command, a finished one changes
// nothing, and what cannot be restored is rejected before anything is written.
func TestRestoresContinue(t *testing.T) {
	testsize.Require(t, testsize.Full)
	t.Parallel()
	b, m := newBench(t, t.TempDir()), newModel(1)
	for i := range 3000 {
		m.put(strings.Repeat("k", i%3)+fmt.Sprint(i), fmt.Sprint(i))
	}
	first := b.create(m, createOptions{})
	m.erase("kk2")
	second := b.create(m, createOptions{})
	endpoints := startCluster(t, 3, 4)
	cl := servertest.Dial(t, endpoints...)
	o := restoreOptions{connection: connection{connect.Options{Endpoints: endpoints, Timeout: hang}}}

	data, err := os.ReadFile(first.File)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(first.File, data[:len(data)-1], 0o600))
	require.ErrorContains(t, b.s.restore(t.Context(), &o, b.dir), "nothing was written")
	require.ErrorContains(t, b.s.restore(t.Context(), &o, second.File), "missing or incomplete")
	bad := slices.Clone(data)
	bad[bytes.Index(data, []byte("2999"))] ^= 1
	require.NoError(t, os.WriteFile(first.File, bad, 0o600))
	require.ErrorContains(t, b.s.restore(t.Context(), &o, b.dir), "a record with a wrong checksum")
	require.NoError(t, os.WriteFile(first.File, data, 0o600))
	empty, err := cl.Snapshot(t.Context())
	require.NoError(t, err, "the cluster is not blocked")
	require.Empty(t, stateOf(t, empty))
	require.NoError(t, empty.Close())

	to, err := cl.Restore(t.Context(), uint64(second.ID), m.version)
	require.NoError(t, err)
	require.NoError(t, to.Put(t.Context(), []client.RestoredPair{{Key: []byte("0"), Value: []byte("0"), Version: 1}}))
	require.Contains(t, exit.Text(b.s.restore(t.Context(), &o, first.File)), "continue it with `holdfast backup restore "+second.File)
	for _, before := range []bool{false, true} {
		var out bytes.Buffer
		b.s.streams.Out = &out
		require.NoError(t, b.s.restore(t.Context(), &o, b.dir))
		var r restored
		require.NoError(t, json.Unmarshal(out.Bytes(), &r))
		require.Equal(t, []any{before, 2999}, []any{r.Before, r.Keys})
	}
	now, err := cl.Snapshot(t.Context())
	require.NoError(t, err)
	requireSame(t, m.state(), stateOf(t, now))
	require.NoError(t, now.Close())
	written, err := cl.Put(t.Context(), []byte("new"), nil)
	require.NoError(t, err)
	require.Greater(t, written.Version, m.version+1<<40)
	for _, full := range []bool{true, false} {
		w := &creation{take: snapshotter(cl, &createOptions{connection: o.connection}), say: b.s.streams.Talk, live: b.s.streams.Live()}
		next, err := b.s.createIn(t.Context(), w, &createOptions{}, b.dir)
		require.NoError(t, err)
		require.Equal(t, full, next.Full, "the restored cluster is another one")
	}

	b.s.streams.In = bytes.NewReader(data)
	err = b.s.restore(t.Context(), &o, "-")
	require.Equal(t, exit.Denied, exit.Code(err), err)
	require.ErrorContains(t, err, "restore the backup of")
}

// A secure cluster is backed up with a user's certificate, and restored with the certificate of an
// operator.
func TestBackupsOfASecureCluster(t *testing.T) {
	t.Parallel()
	k := newKeyring(t)
	from, to := k.start(2), k.start(3)
	b := newBench(t, filepath.Join(t.TempDir(), "new")+"/")
	err := b.s.create(t.Context(), &createOptions{connection: k.as(from, "viewer-v"), rate: "0"}, b.dir)
	require.Equal(t, exit.Denied, exit.Code(err), err)
	require.ErrorContains(t, err, "use the certificate of a user")
	require.NoError(t, b.s.create(t.Context(), &createOptions{connection: k.as(from, "user-backup"), rate: "1GiB"}, b.dir))
	d, err := backup.ReadDirectory(files, b.dir)
	require.NoError(t, err)
	require.Equal(t, "test", d.Files[0].Header.ClusterName)
	require.Equal(t, exit.Denied, exit.Code(b.s.restore(t.Context(), &restoreOptions{connection: k.as(to, "user-backup")}, b.dir)))
	require.NoError(t, b.s.restore(t.Context(), &restoreOptions{connection: k.as(to, "operator")}, b.dir))
}
