package datadir

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/testos"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/osio"
	"github.com/holdfastdb/holdfast/kv/wal"
	"github.com/holdfastdb/holdfast/netsim"
)

var nodeOne = Identity{Cluster: 0xfeedfacecafebeef, ClusterName: "test", Node: 1, InitialMembers: members(3, 1, 2)}

func members(ids ...env.NodeID) []env.NodeID { return ids }

func mustOpen(t require.TestingT, opts Options) *Dir {
	d, err := Open(opts)
	require.NoError(t, err)
	return d
}

// populate makes a log, and in both directories a file, which stands in for the engine.
func populate(t require.TestingT, d *Dir) {
	l, _, err := openLog(d)
	require.NoError(t, err)
	require.NoError(t, l.Close())
	for _, sub := range []string{d.WALPath(), d.EnginePath()} {
		require.NoError(t, d.files.MkdirAll(sub, 0o700))
		require.NoError(t, env.ReplaceFile(d.files, d.files.PathJoin(sub, "file"), []byte("x")))
	}
	require.NoError(t, d.files.SyncDir(d.path))
}

// openLog opens the log as a start does.
func openLog(d *Dir) (*wal.Log, *wal.Recovery, error) {
	return wal.Open(wal.Options{
		FS: d.files, Dir: d.WALPath(), SegmentBytes: 1 << 10, Cluster: 1, Node: d.id.Node, Store: 5, MustExist: d.mustHaveLog(),
	})
}

// makeReady creates a complete data directory and closes it.
func makeReady(t *testing.T, path string) {
	t.Helper()
	d := mustOpen(t, Options{FS: osio.RealFS(), Path: path, Identity: nodeOne, Create: true})
	populate(t, d)
	require.NoError(t, d.MarkReady())
	require.NoError(t, d.Close())
}

const firstSegment = "wal-0000000000000001.log"

func forgetNewest(t *testing.T, walPath string) {
	notes, err := filepath.Glob(filepath.Join(walPath, "newest-*"))
	require.NoError(t, err)
	require.Len(t, notes, 1)
	require.NoError(t, os.Remove(notes[0]))
}

// losses are ways to lose a log and keep its directory. As long as there is the log's note of its
// newest segment, a missing one is damage (kv/wal).
var losses = map[string]func(t *testing.T, walPath string){
	"log emptied": func(t *testing.T, p string) {
		require.NoError(t, os.RemoveAll(p))
		require.NoError(t, os.Mkdir(p, 0o700))
	},
	"segments deleted": func(t *testing.T, p string) {
		forgetNewest(t, p)
		require.NoError(t, os.Remove(filepath.Join(p, firstSegment)))
	},
	"segment cut to nothing": func(t *testing.T, p string) {
		forgetNewest(t, p)
		require.NoError(t, os.Truncate(filepath.Join(p, firstSegment), 0))
	},
	"segment zeroed": func(t *testing.T, p string) {
		forgetNewest(t, p)
		require.NoError(t, os.WriteFile(filepath.Join(p, firstSegment), make([]byte, 1<<10), 0o600))
	},
	"only lost+found": func(t *testing.T, p string) {
		require.NoError(t, os.RemoveAll(p))
		require.NoError(t, os.MkdirAll(filepath.Join(p, "lost+found"), 0o700))
	},
}

// DDIR-8, DDIR-9: each directory that must not be used is rejected with its own reason and a next
// step, and is left as it was.
func TestDirRefusals(t *testing.T) {
	testos.RequireServers(t)
	write := func(name, content string) func(*testing.T, string) {
		return func(t *testing.T, path string) {
			require.NoError(t, os.MkdirAll(path, 0o700))
			require.NoError(t, os.WriteFile(filepath.Join(path, name), []byte(content), 0o600))
		}
	}
	remove := func(sub string) func(*testing.T, string) {
		return func(t *testing.T, path string) {
			makeReady(t, path)
			require.NoError(t, os.RemoveAll(filepath.Join(path, sub)))
		}
	}
	node2, cluster2 := nodeOne, nodeOne
	node2.Node = 2
	cluster2.Cluster++
	type refusal struct {
		name    string
		prepare func(*testing.T, string)
		id      Identity
		create  bool
		want    error
	}
	cases := []refusal{
		{"missing directory of a known member", func(*testing.T, string) {}, nodeOne, false, ErrEmpty},
		{"empty directory of a known member", func(t *testing.T, p string) { require.NoError(t, os.Mkdir(p, 0o700)) }, nodeOne, false, ErrEmpty},
		{"somebody else's files", write("thesis.tex", "x"), nodeOne, true, ErrForeign},
		{"another node", makeReady, node2, true, ErrOtherNode},
		{"another cluster", makeReady, cluster2, true, ErrOtherCluster},
		{"identity of a node that is not a member", write(IdentityFile,
			`{"format":1,"cluster":"feedfacecafebeef","node":1,"members":[2,3],"state":"ready"}`), nodeOne, true, ErrBadIdentity},
		{"newer format", write(IdentityFile, `{"format":5,"shape":"unheard of"}`), nodeOne, true, ErrNewerFormat},
		{"damaged identity", write(IdentityFile, `{"format":1,"clus`), nodeOne, true, ErrBadIdentity},
		{"identity without node", write(IdentityFile, `{"format":1,"cluster":"feedfacecafebeef","state":"ready"}`), nodeOne, true, ErrBadIdentity},
		{"log lost", remove(WALDir), nodeOne, true, ErrDataMissing},
		{"engine lost", remove(EngineDir), nodeOne, true, ErrDataMissing},
	}
	for name, lose := range losses {
		cases = append(cases, refusal{name, func(t *testing.T, path string) {
			makeReady(t, path)
			lose(t, filepath.Join(path, WALDir))
		}, nodeOne, true, ErrDataMissing})
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "data")
			c.prepare(t, path)
			before := listing(t, path)
			_, err := Open(Options{FS: osio.RealFS(), Path: path, Identity: c.id, Create: c.create})
			require.ErrorIs(t, err, c.want)
			de, ok := errors.AsType[*Error](err)
			require.True(t, ok)
			require.NotEmpty(t, de.Next)
			require.Contains(t, err.Error(), path)
			require.Equal(t, before, listing(t, path))
			// Rejected again: looking must not have changed anything, nor left the lock.
			_, err = Open(Options{FS: osio.RealFS(), Path: path, Identity: c.id, Create: c.create})
			require.ErrorIs(t, err, c.want)
		})
	}
}

// listing is the tree below path with the content of its files, without LOCK.
func listing(t *testing.T, path string) map[string]string {
	names := make(map[string]string)
	require.NoError(t, filepath.WalkDir(path, func(p string, entry os.DirEntry, err error) error {
		if errors.Is(err, os.ErrNotExist) && p == path {
			return nil
		}
		if err != nil || filepath.Base(p) == LockFile {
			return err
		}
		var data []byte
		if !entry.IsDir() {
			data, err = os.ReadFile(p)
		}
		names[p] = string(data)
		return err
	}))
	return names
}

// DDIR-8: whatever members the directory is opened with, the initial members are those it was
// created with, and the lists that the caller has are left as they are. A node that joined has
// none.
func TestInitialMembersAreFixedAtCreation(t *testing.T) {
	path := filepath.Join(t.TempDir(), "data")
	makeReady(t, path)
	for _, given := range [][]env.NodeID{members(5, 1, 2, 3, 4), members(2, 1), nil} {
		id := nodeOne
		id.InitialMembers = slices.Clone(given)
		d := mustOpen(t, Options{FS: osio.RealFS(), Path: path, Identity: id})
		require.Equal(t, members(1, 2, 3), d.InitialMembers())
		require.Equal(t, given, id.InitialMembers)
		require.NoError(t, d.Close())
	}
	id := nodeOne
	id.Node = 7
	require.Panics(t, func() { _, _ = Open(Options{FS: osio.RealFS(), Path: path, Identity: id}) }, "the node is not an initial member")

	joined := Options{FS: osio.RealFS(), Path: filepath.Join(t.TempDir(), "data"), Identity: nodeOne, Create: true}
	joined.Identity.InitialMembers = nil
	d := mustOpen(t, joined)
	populate(t, d)
	require.NoError(t, d.MarkReady())
	require.NoError(t, d.Close())
	d = mustOpen(t, Options{FS: osio.RealFS(), Path: joined.Path, Identity: nodeOne})
	require.Empty(t, d.InitialMembers())
	require.NoError(t, d.Close())
}

// DDIR-8: an IDENTITY of format 1 is accepted and brought up to date once the node's data is open
// and not before. Its members are the initial members; where it is from before they were recorded,
// those that it is opened with the first time are. Method: the texts the earlier programs wrote, in
// both states.
func TestOldIdentityIsBroughtUpToDate(t *testing.T) {
	for name, list := range map[string]string{"with members": "  \"members\": [1, 2, 4],\n", "without": ""} {
		for _, state := range []state{stateCreating, stateReady} {
			t.Run(name+" "+string(state), func(t *testing.T) {
				path := filepath.Join(t.TempDir(), "data")
				makeReady(t, path)
				file := filepath.Join(path, IdentityFile)
				old := fmt.Sprintf("{\n  \"format\": 1,\n  \"cluster\": \"feedfacecafebeef\",\n  \"cluster_name\": \"test\",\n"+
					"  \"node\": 1,\n%s  \"state\": %q\n}\n", list, state)
				require.NoError(t, os.WriteFile(file, []byte(old), 0o600))
				initial := members(1, 2, 3)
				if list != "" {
					initial = members(1, 2, 4)
				}

				d := mustOpen(t, Options{FS: osio.RealFS(), Path: path, Identity: nodeOne})
				got, err := os.ReadFile(file)
				require.NoError(t, err)
				require.Equal(t, old, string(got))
				require.Equal(t, initial, d.InitialMembers())
				require.NoError(t, d.MarkReady())
				require.NoError(t, d.Close())

				found, err := ReadIdentity(osio.RealFS(), path)
				require.NoError(t, err)
				require.Equal(t, Owner{
					Identity: Identity{Cluster: nodeOne.Cluster, ClusterName: "test", Node: 1, InitialMembers: initial}, state: stateReady, format: nodeOne.format(),
				}, found)
			})
		}
	}
}

// DDIR-8: one process at a time, also by another name of the directory; free again after Close.
func TestDirIsLocked(t *testing.T) {
	testos.RequireServers(t)
	path := filepath.Join(t.TempDir(), "data")
	makeReady(t, path)
	link := filepath.Join(t.TempDir(), "link")
	require.NoError(t, os.Symlink(path, link))
	d := mustOpen(t, Options{FS: osio.RealFS(), Path: path, Identity: nodeOne})
	for _, p := range []string{path, link, path + "/../data"} {
		_, err := Open(Options{FS: osio.RealFS(), Path: p, Identity: nodeOne})
		require.ErrorIs(t, err, ErrLocked)
	}
	require.NoError(t, d.Close())
	d = mustOpen(t, Options{FS: osio.RealFS(), Path: link, Identity: nodeOne})
	require.NoError(t, d.Close())
}

// SRV-2: a directory whose creation was interrupted before MarkReady has acknowledged nothing, so
// its creation can be resumed.
func TestInterruptedCreationContinues(t *testing.T) {
	path := filepath.Join(t.TempDir(), "a", "b", "data")
	opts := Options{FS: osio.RealFS(), Path: path, Identity: nodeOne, Create: true}
	d := mustOpen(t, opts)
	require.NoError(t, d.Close())
	opts.Create = false
	d = mustOpen(t, opts)
	require.Panics(t, func() { _ = d.MarkReady() }, "ready without a log")
	populate(t, d)
	require.NoError(t, d.MarkReady())
	require.NoError(t, d.MarkReady())
	require.NoError(t, d.Close())
}

// DDIR-6: a crash that loses all unsynced data keeps a directory that was opened, its parents and
// its state. Method: the simulated disk, crashed after each step.
func TestIdentitySurvivesCrash(t *testing.T) {
	disk := netsim.NewDisk(1, netsim.DiskConfig{Keep: []float64{0}})
	crash := func() *netsim.Disk {
		c := disk.Clone()
		c.PowerLoss()
		return c
	}
	opts := Options{FS: disk, Path: "/a/b/data", Identity: nodeOne, Create: true}
	d := mustOpen(t, opts)
	opts.Create = false

	opened := opts
	opened.FS = crash()
	d2, err := Open(opened)
	require.NoError(t, err, "an opened directory must be known after a crash")
	require.Equal(t, stateCreating, d2.state)

	populate(t, d)
	require.NoError(t, d.MarkReady())
	opened.FS = crash()
	d2 = mustOpen(t, opened)
	require.Equal(t, stateReady, d2.state)

	// The same crash, and then the log is gone.
	lost := crash()
	require.NoError(t, lost.RemoveAll("/a/b/data/wal"))
	opened.FS = lost
	_, err = Open(opened)
	require.ErrorIs(t, err, ErrDataMissing)
}

// An error of the file system is passed on with the path and what to check.
func TestDirFileSystemError(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(file, nil, 0o600))
	_, err := Open(Options{FS: osio.RealFS(), Path: filepath.Join(file, "data"), Identity: nodeOne, Create: true})
	de, ok := errors.AsType[*Error](err)
	require.True(t, ok, "%v", err)
	require.NotEmpty(t, de.Next)
}

// Goal: a disk error comes with advice on what to do about it. Method: each error, wrapped as it is
// in practice, and one error that is not a disk error.
func TestAdvice(t *testing.T) {
	for err, want := range map[error]string{
		syscall.ENOSPC: "free some space", syscall.EDQUOT: "free some space", syscall.EROFS: "mount it writable", syscall.EIO: "--rejoin",
		syscall.EMFILE: "ulimit -n", syscall.EACCES: "owns the data directory",
	} {
		require.Contains(t, Advice(fmt.Errorf("wal: %w", &os.PathError{Op: "write", Path: "x", Err: err})), want)
	}
	require.Empty(t, Advice(nil))
	require.Empty(t, Advice(io.EOF))
}
