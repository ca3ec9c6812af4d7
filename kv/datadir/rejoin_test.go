package datadir

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/osio"
	"github.com/holdfastdb/holdfast/kv/wal"
	"github.com/holdfastdb/holdfast/netsim"
)

// DDIR-3: data that is set aside leaves a directory that may be empty, and that knows over all
// starts that the node has to rejoin, until it did. Method: one life of a directory on real files.
func TestSetAsideUntilRejoined(t *testing.T) {
	path := filepath.Join(t.TempDir(), "data")
	makeReady(t, path)
	opts := Options{FS: osio.RealFS(), Path: path, Identity: nodeOne}
	d := mustOpen(t, opts)
	require.Nil(t, d.mark)
	require.True(t, d.mustHaveLog())
	require.NoError(t, d.SetAside("frame 7 is rotten"))
	require.FileExists(t, filepath.Join(path, "damaged-1", "wal", "file"))
	require.FileExists(t, filepath.Join(path, "damaged-1", "engine", "file"))
	require.NoError(t, d.Close())

	for round := range 3 {
		d = mustOpen(t, opts)
		require.NotNil(t, d.mark)
		require.Equal(t, "frame 7 is rotten", d.mark.Reason)
		require.Empty(t, d.InitialMembers(), "it does not begin the cluster a second time")
		require.False(t, d.mustHaveLog())
		if round == 0 {
			populate(t, d)
		}
		require.NoError(t, d.MarkReady())
		if round < 2 {
			require.NoError(t, d.Close())
		}
	}
	require.NoError(t, d.rejoined())
	require.Nil(t, d.mark)
	require.NoError(t, d.Close())
	d = mustOpen(t, opts)
	require.Nil(t, d.mark)
	require.True(t, d.mustHaveLog())
	require.Empty(t, d.InitialMembers())
	require.NoError(t, d.Close())
}

// DDIR-2, DDIR-3: wherever SetAside is cut off by a power loss, and the starts after it by others,
// the next start either finds everything as it was, or nothing in place, everything in one damaged
// directory, and the mark: never an empty directory that could be taken for a member's. Method: the
// simulated disk dies at the nth operation, for all n, and loses some of what was not synced.
func TestInterruptedSetAside(t *testing.T) {
	before, after := 0, 0
	for seed := range uint64(6) {
		for n, dead := 0, true; dead; n++ {
			disk := netsim.NewDisk(seed, netsim.DiskConfig{})
			opts := Options{FS: disk, Path: "/data", Identity: nodeOne, Create: true}
			d := mustOpen(t, opts)
			populate(t, d)
			require.NoError(t, d.MarkReady())
			disk.CrashAfterOps(n)
			dead = d.SetAside("cut off") != nil
			disk.PowerLoss()
			opts.Create = false
			for again := range int(seed % 4) {
				disk.CrashAfterOps((n + 5*again) % 17)
				_, _ = Open(opts)
				disk.PowerLoss()
			}
			disk.CrashAfterOps(-1)
			d, err := Open(opts)
			require.NoError(t, err, "operation %d", n)
			if d.mark != nil {
				after++
				requireSetAside(t, disk, d)
				continue
			}
			before++
			require.Equal(t, stateReady, d.state)
			require.True(t, dead)
		}
	}
	require.Greater(t, before, 6)
	require.Greater(t, after, 60)
}

// requireSetAside checks that nothing is in place and everything in one damaged directory. A crash
// may leave a second name of the same directory there.
func requireSetAside(t *testing.T, fs env.FS, d *Dir) {
	t.Helper()
	require.Equal(t, stateCreating, d.state)
	names, err := fs.List(d.path)
	require.NoError(t, err)
	require.Subset(t, []string{LockFile, IdentityFile, IdentityFile + env.TempSuffix, MarkFile, MarkFile + env.TempSuffix, "damaged-1"}, names)
	names, err = fs.List("/data/damaged-1")
	require.NoError(t, err)
	for _, sub := range []string{WALDir, EngineDir} {
		require.Contains(t, names, sub)
		data, err := env.ReadFile(fs, "/data/damaged-1/"+sub+"/file")
		require.NoError(t, err)
		require.Equal(t, "x", string(data))
	}
}

// DDIR-9, DDIR-3: Rejoin opens what is rejected otherwise, an empty directory and one whose log or
// engine is gone, and marks it; a complete one it leaves alone. What was left of a broken one is
// set aside.
func TestRejoinAfterLoss(t *testing.T) {
	open := func(path string) *Dir {
		opts := Options{FS: osio.RealFS(), Path: path, Identity: nodeOne, Rejoin: true}
		d := mustOpen(t, opts)
		t.Cleanup(func() { require.NoError(t, d.Close()) })
		return d
	}
	complete := filepath.Join(t.TempDir(), "data")
	makeReady(t, complete)
	require.Nil(t, open(complete).mark)

	lost := open(filepath.Join(t.TempDir(), "data"))
	require.NotNil(t, lost.mark)
	require.Contains(t, lost.mark.Reason, "empty")

	requireLost := func(path, why string) {
		d := open(path)
		require.NotNil(t, d.mark)
		require.Contains(t, d.mark.Reason, why)
		require.NoDirExists(t, d.WALPath())
		require.NoDirExists(t, d.EnginePath())
		require.Empty(t, d.InitialMembers())
		require.False(t, d.mustHaveLog())
		_, recovery, err := openLog(d)
		require.NoError(t, err)
		require.True(t, recovery.Fresh)
	}
	for _, sub := range []string{WALDir, EngineDir} {
		path := filepath.Join(t.TempDir(), "data")
		makeReady(t, path)
		require.NoError(t, osio.RealFS().RemoveAll(filepath.Join(path, sub)))
		requireLost(path, sub+" is missing")
	}
	for _, lose := range losses {
		path := filepath.Join(t.TempDir(), "data")
		makeReady(t, path)
		lose(t, filepath.Join(path, WALDir))
		requireLost(path, "wal ")
	}
}

// DDIR-9: a log that gets lost while the directory is open is not replaced by a new one. Method:
// lose it after Open, open the log, twice; the directory stays as it was.
func TestLostLogIsNotReplaced(t *testing.T) {
	for name, lose := range losses {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "data")
			makeReady(t, path)
			d := mustOpen(t, Options{FS: osio.RealFS(), Path: path, Identity: nodeOne})
			lose(t, d.WALPath())
			before := listing(t, path)
			for range 2 {
				_, _, err := openLog(d)
				require.ErrorIs(t, err, wal.ErrMissing)
				require.Equal(t, before, listing(t, path))
			}
			require.NoError(t, d.Close())
		})
	}
}

// DDIR-3: a node that lost its disk, and was first started as a new one by mistake, rejoins all the
// same, at every start, whatever the mistake left behind. Method: stop the creation before and
// after there is data; then Rejoin, then starts without it.
func TestRejoinAfterAnUnfinishedCreation(t *testing.T) {
	for _, data := range []bool{false, true} {
		opts := Options{FS: osio.RealFS(), Path: filepath.Join(t.TempDir(), "data"), Identity: nodeOne, Create: true}
		d := mustOpen(t, opts)
		if data {
			populate(t, d)
		}
		require.NoError(t, d.Close())
		opts.Create = false
		for _, rejoin := range []bool{true, true, false} {
			opts.Rejoin = rejoin
			d = mustOpen(t, opts)
			require.NotNil(t, d.mark)
			require.Contains(t, d.mark.Reason, "not finished")
			require.Empty(t, d.InitialMembers())
			require.NoDirExists(t, d.WALPath())
			require.NoDirExists(t, filepath.Join(opts.Path, "damaged-2"), "it is set aside once")
			require.NoError(t, d.Close())
		}
	}
}

// DDIR-3: a node whose mark got lost after its data did begins no cluster: it has no initial
// members, at this start or a later one. Method: mark a directory in each way, also as programs did
// that kept the initial members; delete the mark.
func TestLostMarkIsHarmless(t *testing.T) {
	reopen := func(path string, rejoin bool, then func(d *Dir)) {
		d := mustOpen(t, Options{FS: osio.RealFS(), Path: path, Identity: nodeOne, Rejoin: rejoin})
		then(d)
		require.NoError(t, d.Close())
	}
	ways := map[string]func(path string){
		"set aside": func(path string) {
			makeReady(t, path)
			reopen(path, false, func(d *Dir) { require.NoError(t, d.SetAside("rotten")) })
		},
		"begun at the stop": func(path string) {
			makeReady(t, path)
			require.NoError(t, WriteMark(osio.RealFS(), path, Mark{Number: 1, Reason: "rotten", Moving: true}))
			reopen(path, false, func(*Dir) {})
		},
		"lost disk": func(path string) { reopen(path, true, func(*Dir) {}) },
		"kept by an earlier program": func(path string) {
			require.NoError(t, os.Mkdir(path, 0o700))
			require.NoError(t, WriteMark(osio.RealFS(), path, Mark{Reason: "rotten"}))
			require.NoError(t, writeIdentity(osio.RealFS(), path, Identity{Cluster: nodeOne.Cluster, Node: 1, InitialMembers: members(1, 2, 3)}, stateCreating))
			reopen(path, false, func(*Dir) {})
		},
	}
	for name, mark := range ways {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "data")
			mark(path)
			require.NoError(t, os.Remove(filepath.Join(path, MarkFile)))
			for range 2 {
				reopen(path, false, func(d *Dir) {
					require.Nil(t, d.mark)
					require.Empty(t, d.InitialMembers())
					populate(t, d)
					require.NoError(t, d.MarkReady())
				})
			}
		})
	}
}
