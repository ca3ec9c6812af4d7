package backup

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/internal/property"
	"github.com/holdfastdb/holdfast/kv/auth/users"
	"github.com/holdfastdb/holdfast/kv/backup"
	"github.com/holdfastdb/holdfast/kv/client"
)

// model is a cluster with three partitions in memory.
type model struct {
	id      backup.ID
	version uint64
	keys    [3]map[string]client.Pair
	// lose makes the next snapshots go away after a page.
	lose int
	// old makes backups lack TTLs and users, like those of older versions.
	old   bool
	users *users.List
}

func newModel(id backup.ID) *model {
	return &model{id: id, keys: [3]map[string]client.Pair{{}, {}, {}}}
}

func (m *model) put(key, value string) {
	m.version++
	m.keys[len(key)%3][key] = client.Pair{Key: []byte(key), Value: []byte(value), Version: m.version}
}

// expire sets what a key has left, without giving it a new version.
func (m *model) expire(key string, ttl time.Duration, leased bool) {
	p := m.keys[len(key)%3][key]
	p.TTL, p.Leased = ttl, leased
	m.keys[len(key)%3][key] = p
}

func (m *model) erase(key string) {
	m.version++
	delete(m.keys[len(key)%3], key)
}

// state is what a restore of the current state has.
func (m *model) state() map[string]string {
	all := map[string]string{}
	for _, keys := range m.keys {
		for key, p := range keys {
			all[key] = fmt.Sprintf("%s@%d", p.Value, p.Version)
		}
	}
	return all
}

func (m *model) take(context.Context) (snapshot, *backup.Header, error) {
	h := &backup.Header{ID: backup.ID(rand.Uint64() | 1), Time: time.Now().UTC(), Cluster: m.id, Partitions: 3, TTLs: !m.old}
	if !m.old {
		h.Users = &backup.Users{Encoded: users.Append(nil, m.users.Export())}
	}
	s := &modelSnapshot{lost: m.lose > 0}
	m.lose--
	for i := range m.keys {
		s.pairs[i] = slices.SortedFunc(maps.Values(m.keys[i]), func(a, b client.Pair) int { return bytes.Compare(a.Key, b.Key) })
		h.Parts = append(h.Parts, backup.Part{Partition: uint64(i + 1), Index: m.version, Newest: m.version})
	}
	return s, h, nil
}

type modelSnapshot struct {
	// pairs are sorted by key.
	pairs [3][]client.Pair
	lost  bool
}

func (s *modelSnapshot) Close() error { return nil }

func (s *modelSnapshot) Parts() []client.SnapshotPart {
	return []client.SnapshotPart{{Partition: 1}, {Partition: 2}, {Partition: 3}}
}

// Page has two pairs at most.
func (s *modelSnapshot) Page(_ context.Context, p client.SnapshotPage) (pairs []client.Pair, more bool, err error) {
	all := s.pairs[p.Partition-1]
	from, found := slices.BinarySearchFunc(all, p.From, func(x client.Pair, key []byte) int { return bytes.Compare(x.Key, key) })
	if found && p.From != nil {
		from++
	}
	for _, x := range all[from:] {
		if len(pairs) == 2 {
			if s.lost {
				return nil, false, client.ErrSnapshotGone
			}
			return pairs, true, nil
		}
		if x.Version <= p.Since {
			x.Value = nil
		}
		pairs = append(pairs, x)
	}
	return pairs, false, nil
}

// bench is a directory with backups of a model.
type bench struct {
	t    require.TestingT
	dir  string
	talk *bytes.Buffer
	s    *commands
}

func newBench(t require.TestingT, dir string) *bench {
	b := &bench{t: t, dir: dir, talk: &bytes.Buffer{}}
	format := style.JSON
	b.s = &commands{&style.Streams{Out: &bytes.Buffer{}, Err: b.talk}, &format}
	return b
}

func (b *bench) create(m *model, o createOptions) written {
	b.talk.Reset()
	w := &creation{take: m.take, say: b.s.streams.Talk, live: b.s.streams.Live()}
	done, err := b.s.createIn(context.Background(), w, &o, b.dir)
	require.NoError(b.t, err)
	return done
}

// read returns what a restore of a backup has.
func (b *bench) read(file string) map[string]string {
	from, err := openDirectory(b.dir, choice{at: filepath.Base(file)})
	require.NoError(b.t, err)
	all := map[string]string{}
	for e, err := range from.entries(context.Background(), false) {
		require.NoError(b.t, err)
		all[string(e.Key)] = fmt.Sprintf("%s@%d", e.Value, e.Version)
	}
	return all
}

// Goal: each backup of a chain has exactly the state of its moment. Method: random writes between
// random backups, compared with a model.
func TestEachBackupHasTheStateOfItsMoment(t *testing.T) {
	t.Parallel()
	property.Check(t, func(t *rapid.T) {
		dir, err := os.MkdirTemp("", "backup")
		require.NoError(t, err)
		defer os.RemoveAll(dir)
		b, m, states := newBench(t, dir), newModel(1), map[string]map[string]string{}
		for i := range rapid.IntRange(1, 5).Draw(t, "backups") {
			for range rapid.IntRange(0, 20).Draw(t, "writes") {
				key := strings.Repeat("k", rapid.IntRange(1, 4).Draw(t, "length")) + fmt.Sprint(rapid.IntRange(0, 4).Draw(t, "key"))
				if rapid.Bool().Draw(t, "erase") {
					m.erase(key)
				} else {
					m.put(key, fmt.Sprint(i))
				}
			}
			m.lose = rapid.IntRange(0, 1).Draw(t, "lost snapshots")
			done := b.create(m, createOptions{full: rapid.IntRange(0, 5).Draw(t, "full") == 0})
			require.Len(t, states, i)
			states[done.File] = m.state()
		}
		for file, state := range states {
			require.Equal(t, state, b.read(file))
		}
	})
}

// BAK-3: what cannot be continued is followed by a full backup, and the command says why.
func TestBackupsAreFullIfTheyCannotContinue(t *testing.T) {
	b, m := newBench(t, t.TempDir()), newModel(1)
	m.put("a", "1")
	m.put("b", "1")
	first := b.create(m, createOptions{})
	require.True(t, first.Full)
	require.Empty(t, b.talk.String())
	m.put("a", "2")
	second := b.create(m, createOptions{})
	require.Equal(t, []any{false, uint64(1), first.ID}, []any{second.Full, second.Keys, second.Parent})

	other := newModel(2)
	other.put("a", "3")
	require.True(t, b.create(other, createOptions{}).Full)
	require.Contains(t, b.talk.String(), "is of another cluster")

	again := newModel(2)
	require.True(t, b.create(again, createOptions{}).Full)
	require.Contains(t, b.talk.String(), "older state")

	again.put("b", "1")
	again.put("c", "1")
	fork := newModel(2)
	b.create(again, createOptions{})
	fork.version = 2
	fork.keys[1]["b"] = client.Pair{Key: []byte("b"), Version: 2}
	require.True(t, b.create(fork, createOptions{}).Full)
	require.Contains(t, b.talk.String(), "has diverged")

	fork.put("d", "long")
	last := b.create(fork, createOptions{})
	require.False(t, last.Full)
	data, err := os.ReadFile(last.File)
	require.NoError(t, err)
	data[bytes.Index(data, []byte("long"))] ^= 1
	require.NoError(t, os.WriteFile(last.File, data, 0o600))
	require.True(t, b.create(fork, createOptions{}).Full)
	require.Contains(t, b.talk.String(), "wrong checksum")
}

// BAK-1, BAK-5: unfinished files are ignored, and only backups are replaced.
func TestFilesOfCrashesAndOthersAreLeftAlone(t *testing.T) {
	dir := t.TempDir()
	b, m := newBench(t, dir), newModel(1)
	m.put("a", "1")
	whole := b.create(m, createOptions{})
	data, err := os.ReadFile(whole.File)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "unfinished.tmp"), data[:50], 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "copied"+backup.Suffix), data[:len(data)-1], 0o600))
	require.False(t, b.create(m, createOptions{}).Full)
	require.Contains(t, b.talk.String(), "copied.backup: it is cut off")
	require.NoFileExists(t, filepath.Join(dir, "unfinished.tmp"))

	notes := filepath.Join(dir, "notes")
	require.NoError(t, os.WriteFile(notes, []byte("mine"), 0o600))
	for _, place := range []string{notes, os.DevNull} {
		b.dir = place
		w := &creation{take: m.take, say: b.s.streams.Talk, live: b.s.streams.Live()}
		_, err = b.s.createIn(t.Context(), w, &createOptions{}, place)
		require.Equal(t, exit.Usage, exit.Code(err), err)
	}
	b.dir = filepath.Join(dir, "one")
	for range 2 {
		require.True(t, b.create(m, createOptions{}).Full)
	}
	names, err := filepath.Glob(filepath.Join(dir, "one*"))
	require.NoError(t, err)
	require.Equal(t, []string{b.dir}, names)
}

// --keep deletes old backups, and none that a kept one needs.
func TestKeepDeletesOldBackups(t *testing.T) {
	b, m := newBench(t, t.TempDir()), newModel(1)
	var files []written
	for i := range 6 {
		m.put("a", fmt.Sprint(i))
		files = append(files, b.create(m, createOptions{full: i%2 == 0})) // full and increment in turn
	}
	m.put("b", "1")
	last := b.create(m, createOptions{keep: 2})
	require.Equal(t, []string{filepath.Base(files[1].File), filepath.Base(files[0].File)}, last.Removed)
	require.Equal(t, map[string]string{"a": "3@4"}, b.read(files[3].File))
	require.Equal(t, map[string]string{"a": "5@6", "b": "1@7"}, b.read(last.File))
}

// A check names the first damage and what can still be restored. A list shows both.
func TestChecksNameTheDamage(t *testing.T) {
	b, m := newBench(t, t.TempDir()), newModel(1)
	check := func(place string) (int, string) {
		var out bytes.Buffer
		b.s.streams.Out = &out
		err := b.s.check(t.Context(), place)
		return exit.Code(err), out.String()
	}
	*b.s.format = style.Text
	code, out := check(b.dir)
	require.Equal(t, exit.Undecided, code)
	require.Contains(t, out, "there is no backup")
	var files []written
	for i := range 3 {
		m.put("a", fmt.Sprint(i))
		files = append(files, b.create(m, createOptions{}))
	}
	code, out = check(b.dir)
	require.Equal(t, exit.OK, code, out)
	require.Contains(t, out, "3 backups, 3 keys")
	data, err := os.ReadFile(files[1].File)
	require.NoError(t, err)
	bad := slices.Clone(data)
	at := bytes.Index(bad, []byte("\x01a\x02\x011")) // key, version and value
	require.Positive(t, at)
	bad[at] = 2
	require.NoError(t, os.WriteFile(files[1].File, bad, 0o600))
	code, out = check(b.dir)
	require.Equal(t, exit.Violation, code)
	require.Contains(t, out, fmt.Sprintf("a record with a wrong checksum at byte %d", at-7))
	require.Contains(t, out, "it is based on "+filepath.Base(files[1].File)+", which is damaged")
	require.Contains(t, out, "can be restored: "+filepath.Base(files[0].File))
	code, _ = check(files[0].File)
	require.Equal(t, exit.OK, code)
	code, out = check(files[2].File)
	require.Equal(t, exit.Violation, code)
	require.Contains(t, out, "wrong checksum")

	require.NoError(t, os.WriteFile(files[1].File, data[:len(data)/2], 0o600))
	code, out = check(files[1].File)
	require.Equal(t, exit.Violation, code)
	require.Contains(t, out, "cut off")
	*b.s.format = style.JSON
	var list bytes.Buffer
	b.s.streams.Out = &list
	require.NoError(t, b.s.list(t.Context(), b.dir))
	var got []listed
	require.NoError(t, json.Unmarshal(list.Bytes(), &got))
	require.Len(t, got, 3)
	require.Empty(t, got[0].Error)
	require.Contains(t, got[1].Error, "missing or incomplete")
	require.Contains(t, got[2].Error, "cut off")
	code, _ = check(os.Args[0])
	require.Equal(t, exit.Failure, code)
}

// The metrics file is complete, readable for node_exporter, and has any cluster's name.
func TestMetricsOfABackup(t *testing.T) {
	path := filepath.Join(t.TempDir(), "holdfast.prom")
	for _, size := range []uint64{1, 3} {
		w := written{Cluster: "a\"b\n\xff", Bytes: size, Time: time.Unix(1000, 0)}
		require.NoError(t, writeMetrics(path, &w, 2*time.Second))
	}
	data, err := os.ReadFile(path)
	require.NoError(t, err)
	for _, line := range []string{"last_success_timestamp_seconds%s 1000", "last_size_bytes%s 3", "last_duration_seconds%s 2"} {
		require.Contains(t, string(data), "\nholdfast_backup_"+fmt.Sprintf(line, `{cluster="a\"b\n`+"\uFFFD"+`"}`)+"\n")
	}
	info, err := os.Stat(path)
	require.NoError(t, err)
	if runtime.GOOS != "windows" { // It has no such modes.
		require.Equal(t, os.FileMode(0o644), info.Mode())
	}
	entries, err := os.ReadDir(filepath.Dir(path))
	require.NoError(t, err)
	require.Len(t, entries, 1)
}
