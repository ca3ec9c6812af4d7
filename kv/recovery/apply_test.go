package recovery

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/race"
	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/node/control"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/storage"
	"github.com/holdfastdb/holdfast/kv/wal"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/confchange"
)

const (
	oldDir = "/data/old"
	newDir = "/data/new"
	// lastEntry ends the log of each group, applied is up to where the engine has it.
	lastEntry, applied = 30, 17
)

// voters1to3 is the first configuration of all groups.
func voters1to3(epoch uint64) confchange.Config {
	c := confchange.Initial([]uint64{1, 2, 3})
	c.Epoch = epoch
	return c
}

// stoppedNode makes the data directory of node 1, with partitions 1 and 2 and the metadata group.
// Each entry of partition N writes its index to key N.
func stoppedNode(t *testing.T, files env.FS) {
	d, err := datadir.Open(datadir.Options{FS: files, Path: oldDir, Create: true, Identity: datadir.Identity{
		Cluster: 7, ClusterName: "old", Node: 1, InitialMembers: []env.NodeID{1, 2, 3}, Sharded: true, Level: 1,
	}})
	require.NoError(t, err)
	log, _, err := wal.Open(wal.Options{FS: files, Dir: d.WALPath(), SegmentBytes: 4 << 10, Cluster: 7, Node: 1, Store: 100})
	require.NoError(t, err)
	engine, err := storage.OpenPebble(d.EnginePath(), files, storage.PebbleOptions{})
	require.NoError(t, err)
	for _, g := range []raft.GroupID{1, 2, placement.MetaGroup} {
		m, err := machine.Open(g, 1, engine, machine.DefaultLimits())
		require.NoError(t, err)
		entries := []raft.Entry{{Index: 1, Term: 1, Kind: raft.EntryConfig, Data: voters1to3(1).Append(nil)}}
		for i := uint64(2); i <= lastEntry; i++ {
			entries = append(entries, raft.Entry{Index: i, Term: 2, Data: machine.AppendCommand(nil, &machine.Command{
				Kind: machine.CmdApply, Time: int64(i), Ops: []kvop.Op{{Kind: kvop.Put, Key: fmt.Append(nil, g), Value: fmt.Append(nil, i)}},
			})})
		}
		b := wal.NewBatch()
		b.Add(g, 1, &raft.Persist{State: raft.HardState{Term: 3, Vote: 2, Commit: applied}, Entries: entries})
		require.NoError(t, log.Commit(b))
		_, err = m.Apply(entries[:applied], nil)
		require.NoError(t, err)
	}
	b := engine.NewBatch()
	control.WriteTable(b, oldTable(5))
	require.NoError(t, engine.Apply(b))
	require.NoError(t, datadir.SetSecure(files, oldDir, true))
	require.NoError(t, d.MarkReady())
	require.NoError(t, errors.Join(engine.Flush(), engine.Close(), log.Close(), d.Close()))
}

// inspectOld describes the stopped node as the command does.
func inspectOld(t *testing.T, files env.FS) *Inspection {
	f := Found{Runs: datadir.Runs{Address: "host:1"}}
	var err error
	f.Owner, err = datadir.ReadIdentity(files, oldDir)
	require.NoError(t, err)
	log, found, err := wal.OpenReader(files, files.PathJoin(oldDir, datadir.WALDir))
	require.NoError(t, err)
	engine, err := storage.ReadPebble(files.PathJoin(oldDir, datadir.EngineDir), files)
	require.NoError(t, err)
	f.Log = found
	f.States, err = machine.Verify(engine)
	require.NoError(t, err)
	f.Table, err = control.ReadTable(engine)
	require.NoError(t, err)
	require.NoError(t, engine.Close())
	x, err := Inspect(&f, log)
	require.NoError(t, err)
	return x
}

// planOfTwo continues with partition 1 on node 1 and all others on node 2. Node 1 has the records.
func planOfTwo(t *testing.T, files env.FS) *Plan {
	one := inspectOld(t, files)
	two := sharded(2, nil)
	for g := range uint64(3) {
		two.Replicas = append(two.Replicas, copyOf(g+2, 2, 5, 1, voters1to3(1).Append(nil)))
	}
	two.Replicas[0].ID++ // no majority
	o := options()
	p, err := Decide([]Inspection{*one, two}, o)
	require.NoError(t, err)
	require.EqualValues(t, 1, p.Groups[0].Node)
	require.EqualValues(t, 2, p.Groups[1].Node)
	require.EqualValues(t, 1, p.Metadata)
	return p
}

var now = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

func paths(files env.FS) Paths {
	return Paths{FS: files, From: oldDir, To: newDir, ClusterID: 8, Now: now}
}

// Goal: an inspection contains everything that a plan needs, also of entries that the engine lacks.
func TestInspection(t *testing.T) {
	files := storage.Files(vfs.NewMem())
	stoppedNode(t, files)
	x := inspectOld(t, files)
	require.Equal(t, []any{uint64(1), "old", uint64(100), true}, []any{x.Node, x.Cluster, x.Store, x.Sharded})
	require.Len(t, x.Replicas, 3)
	r := x.Replicas[1]
	require.EqualValues(t, lastEntry, r.LastWrite.UnixNano())
	r.LastWrite = r.LastWrite.Local()
	require.Equal(t, []uint64{2, 1, lastEntry, 2, applied, applied}, []uint64{r.Group, r.ID, r.Index, r.Term, r.Commit, r.Applied})
	require.Equal(t, []uint64{1, 2, 3}, r.Voters)
}

// requireNew checks the new directory: partition 1 with all entries, a single voter and the ids of
// the new cluster, the records, and nothing else.
func requireNew(t *testing.T, files env.FS, p *Plan) {
	t.Helper()
	owner, err := datadir.ReadIdentity(files, newDir)
	require.NoError(t, err)
	require.True(t, owner.Ready())
	require.Equal(t, datadir.Identity{Cluster: 8, ClusterName: "new", Node: 1, Sharded: true, Level: feature.MaxLevel}, owner.Identity)
	closed, err := datadir.WasSecure(files, newDir)
	require.NoError(t, err)
	require.True(t, closed)
	_, log, err := wal.OpenReader(files, files.PathJoin(newDir, datadir.WALDir))
	require.NoError(t, err)
	require.Equal(t, []uint64{8, 1, p.Nodes[0].Store}, []uint64{log.Cluster, uint64(log.Node), log.Store})
	require.Len(t, log.Groups, 2)
	engine, err := storage.OpenPebble(files.PathJoin(newDir, datadir.EngineDir), files, storage.PebbleOptions{})
	require.NoError(t, err)
	defer func() { require.NoError(t, engine.Close()) }()
	reports, err := machine.Verify(engine)
	require.NoError(t, err)
	require.Len(t, reports, 2)
	for i, g := range log.Groups {
		require.Empty(t, reports[i].Problems)
		require.Equal(t, g.Group, reports[i].Group)
		require.Equal(t, []uint64{reports[i].Index, reports[i].Term}, []uint64{g.Restored.SnapIndex, g.Restored.SnapTerm})
		config, err := confchange.Decode(g.Restored.SnapConfig)
		require.NoError(t, err)
		require.Equal(t, []confchange.Member{{ID: uint64(g.Replica), Voter: true, Store: log.Store}}, config.Members)
		m, err := machine.Open(g.Group, g.Replica, engine, machine.DefaultLimits())
		require.NoError(t, err)
		require.Equal(t, p.ID, m.ClusterID())
		if g.Group == placement.MetaGroup {
			pairs, _, err := m.Scan(nil, nil, 1000, 1<<20)
			require.NoError(t, err)
			var records []placement.Pair
			for _, x := range pairs {
				records = append(records, placement.Pair{Key: x.Key, Value: x.Value, Version: x.Version})
			}
			s, err := placement.Decode(records, reports[i].Index)
			require.NoError(t, err)
			table, err := control.ReadTable(engine)
			require.NoError(t, err)
			require.Greater(t, s.Version, table.Version, "nodes would keep their copy")
			continue
		}
		require.EqualValues(t, lastEntry, g.Restored.SnapIndex)
		require.EqualValues(t, 3, g.Restored.HardState.Term)
		value, err := m.Get([]byte("1"))
		require.NoError(t, err)
		require.Equal(t, fmt.Sprint(lastEntry), string(value.Value))
		require.EqualValues(t, lastEntry, value.Version)
		results, err := m.Apply([]raft.Entry{{Index: lastEntry + 1, Term: 4, Data: machine.AppendCommand(nil, &machine.Command{
			Kind: machine.CmdApply, Ops: []kvop.Op{{Kind: kvop.Put, Key: []byte("1")}},
		})}}, nil)
		require.NoError(t, err)
		require.EqualValues(t, now.UnixMicro()+1, results[0].Ops[0].Version, "RECO-7")
	}
}

// spy copies the files that a crash would leave, before each change of a directory.
type spy struct {
	env.FS
	mem     *vfs.MemFS
	mu      sync.Mutex // Pebble has goroutines
	crashes []*vfs.MemFS
}

func (s *spy) crash() {
	s.mu.Lock()
	defer s.mu.Unlock()
	seed := uint64(len(s.crashes))
	s.crashes = append(s.crashes, s.mem.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: int(seed%3) * 50, RNG: rand.New(rand.NewPCG(seed, 1))}))
}

func (s *spy) Create(name string) (env.File, error) { s.crash(); return s.FS.Create(name) }
func (s *spy) Rename(from, to string) error         { s.crash(); return s.FS.Rename(from, to) }
func (s *spy) SyncDir(dir string) error             { s.crash(); return s.FS.SyncDir(dir) }

// Goal: RECO-1, RECO-2, RECO-4: the new directory has the data and nothing of the old cluster's
// members, and a crash at any point leaves none or all of it, and the old one as it was. Method:
// take the files that a crash would leave, and repeat the call on them.
func TestApplySurvivesCrashes(t *testing.T) {
	t.Run("into a missing directory", func(t *testing.T) { applyWithCrashes(t, newDir, false) })
	t.Run("into a mount point", func(t *testing.T) { applyWithCrashes(t, newDir+"/"+datadir.IdentityFile, true) })
}

// applyWithCrashes requires that the new directory is complete if a crash leaves the path sign.
func applyWithCrashes(t *testing.T, sign string, mounted bool) {
	mem := vfs.NewCrashableMem()
	files := storage.Files(mem)
	stoppedNode(t, files)
	if mounted {
		require.NoError(t, env.MakeDir(files, newDir+"/lost+found", 0o700))
	}
	p := planOfTwo(t, files)
	before := inspectOld(t, files)
	s := &spy{FS: files, mem: mem}
	require.NoError(t, Apply(t.Context(), p, paths(s)))
	requireNew(t, files, p)
	require.ErrorIs(t, Apply(t.Context(), p, paths(files)), ErrDone)
	require.Equal(t, before, inspectOld(t, files))

	require.Greater(t, len(s.crashes), 20)
	if mounted { // only the last steps differ
		s.crashes = s.crashes[len(s.crashes)-10:]
	}
	done := 0
	for i, left := range s.crashes {
		// Each round involves the same goroutines, so the race detector gets only every eighth.
		if race.Enabled && (len(s.crashes)-1-i)%8 != 0 {
			continue
		}
		files := storage.Files(left)
		_, err := files.Stat(sign)
		exists := !errors.Is(err, fs.ErrNotExist)
		err = Apply(t.Context(), p, paths(files))
		if exists {
			require.ErrorIs(t, err, ErrDone)
			done++
		} else {
			require.NoError(t, err)
		}
		requireNew(t, files, p)
		if mounted || !exists { // a crash of vfs.MemFS may keep both names of a rename
			requireNoRemains(t, files)
		}
		require.Equal(t, before, inspectOld(t, files))
	}
	require.Less(t, done, 3)
}

func requireNoRemains(t *testing.T, files env.FS) {
	t.Helper()
	for _, partial := range []string{newDir + PartialSuffix, newDir + "/" + partialInside} {
		_, err := files.Stat(partial)
		require.ErrorIs(t, err, fs.ErrNotExist)
	}
}

// Goal: an interrupted Apply leaves no copy of the data, and does not disturb one that is running.
func TestAnInterruptedApplyLeavesNothing(t *testing.T) {
	files := storage.Files(vfs.NewMem())
	stoppedNode(t, files)
	p := planOfTwo(t, files)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	require.ErrorIs(t, Apply(ctx, p, paths(files)), context.Canceled)
	requireNoRemains(t, files)

	require.NoError(t, files.MkdirAll(newDir+PartialSuffix, 0o700))
	running, err := datadir.Lock(files, newDir+PartialSuffix)
	require.NoError(t, err)
	require.ErrorIs(t, Apply(t.Context(), p, paths(files)), datadir.ErrLocked)
	require.NoError(t, errors.Join(running.Close(), files.RemoveAll(newDir+PartialSuffix), files.MkdirAll(newDir, 0o700)))

	require.ErrorIs(t, Apply(ctx, p, paths(files)), context.Canceled)
	names, err := files.List(newDir)
	require.NoError(t, err)
	require.Empty(t, datadir.Foreign(names))
}

// Goal: RECO-6, data and directories that the plan does not fit are rejected, and nothing is made.
func TestApplyRefusals(t *testing.T) {
	write := func(t *testing.T, files env.FS, path string) {
		require.NoError(t, files.MkdirAll(files.PathDir(path), 0o700))
		require.NoError(t, env.ReplaceFile(files, path, []byte("x")))
	}
	for because, spoil := range map[string]func(*testing.T, env.FS, *Plan){
		"the log of partition 1 ends with entry 30 of term 2, not 31 of term 2": func(_ *testing.T, _ env.FS, p *Plan) { p.Groups[0].Index++ },
		"it has a different log":                       func(_ *testing.T, _ env.FS, p *Plan) { p.Nodes[0].OldStore++ },
		"the plan does not use the data of node 1":     func(_ *testing.T, _ env.FS, p *Plan) { p.Nodes[0].ID, p.Groups[0].Node, p.Metadata = 7, 7, 7 },
		`the plan is for cluster "other"`:              func(_ *testing.T, _ env.FS, p *Plan) { p.From = "other" },
		"this program does not know such a plan":       func(_ *testing.T, _ env.FS, p *Plan) { p.Level++ },
		"the plan is incomplete":                       func(_ *testing.T, _ env.FS, p *Plan) { p.Groups[1].Node = 77 },
		"it contains wal":                              func(t *testing.T, files env.FS, _ *Plan) { write(t, files, newDir+"/wal/1.log") },
		"is not a directory":                           func(t *testing.T, files env.FS, _ *Plan) { write(t, files, newDir) },
		"/data/new exists":                             func(t *testing.T, files env.FS, _ *Plan) { write(t, files, newDir+"/thesis.tex") },
		"has other files than those of an interrupted": func(t *testing.T, files env.FS, _ *Plan) { write(t, files, newDir+PartialSuffix+"/thesis.tex") },
		"the data directory is in use": func(t *testing.T, files env.FS, _ *Plan) {
			lock, err := datadir.Lock(files, oldDir)
			require.NoError(t, err)
			t.Cleanup(func() { require.NoError(t, lock.Close()) })
		},
	} {
		t.Run(because, func(t *testing.T) {
			files := storage.Files(vfs.NewMem())
			stoppedNode(t, files)
			p := planOfTwo(t, files)
			spoil(t, files, p)
			require.ErrorContains(t, Apply(t.Context(), p, paths(files)), because)
			if info, err := files.Stat(newDir); err == nil && !info.IsDir() {
				return // a file in the place of the directory cannot contain an identity
			}
			_, err := files.Stat(newDir + "/" + datadir.IdentityFile)
			require.ErrorIs(t, err, fs.ErrNotExist)
		})
	}
}

// Goal: the end of a replica is found in all states that a crash can leave. Method: a log of
// entries 11 to 20, of term 3 from 15 on, with different positions of the state machine.
func TestEndOfAReplica(t *testing.T) {
	log := raft.Restored{
		SnapIndex: 10, SnapTerm: 2, SnapConfig: []byte("at 10"), LastIndex: 20, Runs: []raft.TermRun{{First: 11, Term: 2}, {First: 15, Term: 3}},
	}
	changed := log
	changed.Configs = []raft.ConfigEntry{{Index: 12, Data: []byte("at 12")}, {Index: 19, Data: []byte("at 19")}}
	end := func(log raft.Restored, applied, term uint64, installed raft.Mark) raft.Mark {
		return endOf(&log, applied, term, installed)
	}
	require.Equal(t, raft.Mark{Index: 20, Term: 3, Config: []byte("at 10")}, end(log, 10, 2, raft.Mark{}))
	require.Equal(t, raft.Mark{Index: 20, Term: 3, Config: []byte("at 19")}, end(changed, 10, 2, raft.Mark{}))
	require.Equal(t, raft.Mark{Index: 20, Term: 3, Config: []byte("at 19")}, end(changed, 17, 3, raft.Mark{Index: 16, Term: 3}))
	// A snapshot was installed, but not recorded in the log before the crash, so the log may
	// contradict it.
	for _, installed := range []raft.Mark{{Index: 30, Term: 4, Config: []byte("at 30")}, {Index: 18, Term: 4, Config: []byte("at 18")}} {
		require.Equal(t, installed, end(changed, installed.Index, 4, installed))
	}
	require.Equal(t, raft.Mark{Config: nil}, end(raft.Restored{}, 0, 0, raft.Mark{}))
}
