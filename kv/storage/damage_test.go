package storage_test

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/race"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/storage"
)

func readAll(t *testing.T, fs vfs.FS, name string) []byte {
	f, err := fs.Open(name)
	require.NoError(t, err)
	b, err := io.ReadAll(f)
	require.NoError(t, err)
	require.NoError(t, f.Close())
	return b
}

func writeAll(t *testing.T, fs vfs.FS, name string, b []byte) {
	f, err := fs.Create(name, vfs.WriteCategoryUnspecified)
	require.NoError(t, err)
	_, err = f.Write(b)
	require.NoError(t, err)
	require.NoError(t, f.Sync())
	require.NoError(t, f.Close())
}

// readState opens the engine and reads all of it; damage may show in either.
func readState(mk maker, fs vfs.FS) (map[string]string, error) {
	e, err := mk.open(fs)
	if err != nil {
		return nil, err
	}
	defer e.Close()
	state := map[string]string{}
	err = e.Scan(nil, []byte{0xff}, func(k, v []byte) bool {
		state[string(k)] = string(v)
		return true
	})
	return state, err
}

// flipStep is the distance between flipped bytes that gives a file about n flips. Each flip opens
// an engine and involves the same goroutines, so the race detector gets only a tenth of them.
func flipStep(size, n int) int {
	if race.Enabled {
		n /= 10
	}
	return max(1, size/n)
}

// Goal: a flipped byte anywhere in the files never makes up a state (STO-4): in
// files with data it is an error or without effect, in Pebble's manifest at worst
// the loss of a suffix of the batches. Method: flip bytes all over all files, one at a time.
func TestAFlippedByteNeverMakesUpAState(t *testing.T) {
	testsize.Require(t, testsize.Full)
	eachEngine(t, func(t *testing.T, mk maker, fs *vfs.MemFS) {
		w := stopped(t, mk, fs)
		last := w.last()
		names, err := fs.List(dataDir)
		require.NoError(t, err)
		refused, shortened := map[string]int{}, 0
		for _, name := range names {
			path := fs.PathJoin(dataDir, name)
			original := readAll(t, fs, path)
			step := flipStep(len(original), 200)
			for at := 0; at < len(original); at += step {
				copied := crash(fs, 0)
				flipped := append([]byte(nil), original...)
				flipped[at] ^= 0x10
				writeAll(t, copied, path, flipped)
				state, err := readState(mk, copied)
				if err != nil {
					refused[kindOf(name)]++
					if kind := kindOf(name); kind == "sst" || kind == "checkpoint" && at != len("HFCKPT") {
						require.True(t, isCorrupt(err), "%s at %d: %v", name, at, err)
					}
					continue
				}
				if kindOf(name) == "MANIFEST" {
					if len(state) == 0 || state["zcount"] != last["zcount"] {
						shortened++
					}
					require.Contains(t, w.states, state, "%s at %d", name, at)
					continue
				}
				require.Equal(t, last, state, "%s at %d", name, at)
			}
		}
		t.Logf("refused: %v, lost a suffix: %d", refused, shortened)
		if mk.name == "pebble" {
			require.NotZero(t, refused["sst"])
			require.NotZero(t, refused["MANIFEST"])
		} else {
			require.NotZero(t, refused["checkpoint"])
		}
	})
}

// kindOf is the kind of a file by its name.
func kindOf(name string) string {
	if i := strings.LastIndexByte(name, '.'); i >= 0 && !strings.HasPrefix(name, "marker") {
		return name[i+1:]
	}
	kind, _, _ := strings.Cut(name, "-")
	return kind
}

// Goal: a file that is missing, empty, cut short, full of zeros or has a changed byte, of whatever
// kind, is damage or has no effect; in Pebble's manifest at worst a suffix of the batches is lost
// (STO-4). Method: do each to each file, open and read all, also for reading only.
func TestEveryDamagedFileCountsAsDamage(t *testing.T) {
	damages := map[string]func(b []byte) []byte{
		"missing":  func([]byte) []byte { return nil },
		"empty":    func([]byte) []byte { return []byte{} },
		"half":     func(b []byte) []byte { return b[:len(b)/2] },
		"less one": func(b []byte) []byte { return b[:max(0, len(b)-1)] },
		"zeros":    func(b []byte) []byte { return make([]byte, len(b)) },
		"changed":  changed,
	}
	eachEngine(t, func(t *testing.T, mk maker, fs *vfs.MemFS) {
		if mk.name != "pebble" {
			t.Skip("a memory engine has one file; without it, it is a new engine")
		}
		w := stopped(t, mk, fs)
		names, err := fs.List(dataDir)
		require.NoError(t, err)
		refused := map[string]int{}
		for _, name := range names {
			path := fs.PathJoin(dataDir, name)
			for what, damage := range damages {
				copied := crash(fs, 0)
				if content := damage(readAll(t, fs, path)); content != nil {
					writeAll(t, copied, path, content)
				} else {
					require.NoError(t, copied.Remove(path))
				}
				if err := storage.VerifyPebble(dataDir, storage.Files(copied)); err != nil {
					require.True(t, isCorrupt(err), "reading with %s %s: %v", name, what, err)
				}
				state, err := readState(mk, copied)
				if err != nil {
					refused[kindOf(name)]++
					require.True(t, isCorrupt(err), "%s %s: %v", name, what, err)
					continue
				}
				if kindOf(name) == "MANIFEST" {
					require.Contains(t, w.states, state, "%s %s", name, what)
					continue
				}
				require.Equal(t, w.last(), state, "%s %s", name, what)
			}
		}
		t.Logf("refused: %v", refused)
		require.Len(t, refused, 5, "tables, manifest, options and both markers")
	})
}

// changed has another letter in place of each from m to z: a text stays one.
func changed(b []byte) []byte {
	b = append([]byte(nil), b...)
	for i := range b {
		if b[i] >= 'm' && b[i] <= 'z' {
			b[i] ^= 1
		}
	}
	return b
}

// Goal: a table that is cut short under a running engine is damage. Method: cut it on a real disk
// between opening and reading.
func TestATableCutShortUnderARunningEngine(t *testing.T) {
	dir := t.TempDir()
	e := openPebble(t, vfs.Default, dir, storage.PebbleOptions{})
	value := make([]byte, 100_000)
	for i := range value {
		value[i] = byte(i * i >> 7)
	}
	apply(t, e, func(b env.Batch) {
		for _, k := range []string{"a", "b", "c"} {
			b.Set([]byte(k), value)
		}
	})
	require.NoError(t, e.Flush())
	require.NoError(t, e.Close())
	tables, err := filepath.Glob(filepath.Join(dir, "*.sst"))
	require.NoError(t, err)
	require.Len(t, tables, 1)
	e = openPebble(t, vfs.Default, dir, storage.PebbleOptions{})
	require.NoError(t, os.Truncate(tables[0], 1000))
	_, _, err = e.Get([]byte("c"))
	require.Error(t, err)
	require.True(t, isCorrupt(err), "%v", err)
	require.NoError(t, e.Close())
}
