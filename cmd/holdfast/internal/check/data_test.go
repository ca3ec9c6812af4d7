package check

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/osio"
	"github.com/holdfastdb/holdfast/kv/server"
	"github.com/holdfastdb/holdfast/kv/server/servertest"
	"github.com/holdfastdb/holdfast/raft"
)

// CHECK-1: the directory of a real node passes after several runs, and is rejected while the node
// runs.
func TestDataOfARealNodePasses(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "d")
	c := servertest.New(t, 1, func(cfg *server.Config) { cfg.ClusterName, cfg.Dir = "c", dir })
	for range 3 {
		c.Start(1)
		code, _, talk := checkData(t, dir)
		require.Equal(t, exit.Failure, code)
		require.Contains(t, talk, "the data directory is in use: ")
		require.Contains(t, talk, "stop the node first")
		c.Stop(1)
	}
	code, out, _ := checkData(t, dir)
	require.Zero(t, code, out)
	require.Contains(t, out, `pass: node 1 of cluster "c" in `)
}

// CHECK-3, CHECK-1: an intact directory passes, its contents are reported and nothing is changed.
// The dump has every record.
func TestIntactDataPasses(t *testing.T) {
	dir := newNode(t)
	before := contents(t, dir)
	code, out, _ := checkData(t, dir)
	require.Zero(t, code, out)
	require.Contains(t, out, `pass: node 1 of cluster "mine" in `)
	require.Contains(t, out, "30 records")
	require.Contains(t, out, "partition 1: replica 1.0, state of entry 30 (term 2, hash ")
	require.Contains(t, out, "), 30 keys, 0 sessions, ")
	require.Contains(t, out, "partition 1: log of replica 1.0, entries 1 to 30, term 2\n")
	require.Empty(t, oraclesOf(t, dir))
	_, out, _ = checkData(t, dir, "--dump")
	require.Contains(t, out, ": segment 1 of node 1, cluster ")
	require.Contains(t, out, " entries 30-30\n")
	require.Equal(t, before, contents(t, dir))
	_, out, _ = checkData(t, dir, "json")
	v, err := verdict.Decode(strings.NewReader(out))
	require.NoError(t, err)
	require.Equal(t, verdict.Pass, v.Outcome)
	require.Equal(t, int64(30), v.Evidence.Count("engine.keys"))
	require.Greater(t, v.Evidence.Count("log.segments"), int64(2))
}

// An unclean end passes: entries that are not applied or flushed, and an interrupted write.
func TestUncleanShutdownIsNotDamage(t *testing.T) {
	path := filepath.Join(t.TempDir(), "data")
	openNode(t, path, 1).write(10, true).close()
	d := openNode(t, path, 1).write(5, true).write(3, false)
	require.NoError(t, d.engine.Close()) // what was not flushed is lost
	require.NoError(t, d.dir.Close())    // and the log has no mark that it was closed
	code, out, _ := checkData(t, path)
	require.Zero(t, code, out)
	require.Contains(t, out, "state of entry 10 ")
	require.Contains(t, out, "entries 1 to 18,")
}

// damages are applied to an intact directory. Each returns the place that must be reported.
var damages = map[string]struct {
	damage func(t *testing.T, dir string) (place string)
	print  string
	next   string
}{
	"a bit in the middle of a segment": {func(t *testing.T, dir string) string {
		segment := files(t, dir, "wal/*.log")[1]
		flip(t, segment, 1500)
		return segment + " at offset "
	}, "log-intact/damaged", "moves the log and the engine to a directory damaged-N"},
	"a missing segment": {func(t *testing.T, dir string) string {
		segment := files(t, dir, "wal/*.log")[1]
		require.NoError(t, os.Remove(segment))
		return filepath.Dir(segment)
	}, "log-intact/damaged", "moves the log and the engine to a directory damaged-N"},
	"a bit in a block of a table": {func(t *testing.T, dir string) string {
		table := files(t, dir, "engine/*.sst")[0]
		flip(t, table, 300)
		return table
	}, "engine-intact/damaged", "moves the log and the engine to a directory damaged-N"},
	"a missing table": {func(t *testing.T, dir string) string {
		table := files(t, dir, "engine/*.sst")[0]
		require.NoError(t, os.Remove(table))
		return strings.TrimSuffix(filepath.Base(table), ".sst")
	}, "engine-intact/damaged", "moves the log and the engine to a directory damaged-N"},
	"no log": {func(t *testing.T, dir string) string {
		require.NoError(t, os.RemoveAll(filepath.Join(dir, "wal")))
		return filepath.Join(dir, "wal") + " is missing"
	}, "log-intact/gone", "rejects the directory until the files are restored"},
	"a missing newest segment": {func(t *testing.T, dir string) string {
		segments := files(t, dir, "wal/*.log")
		newest := segments[len(segments)-1]
		require.NoError(t, os.Remove(newest))
		return newest
	}, "log-intact/damaged", "moves the log and the engine to a directory damaged-N"},
	"a newest segment cut short": {func(t *testing.T, dir string) string {
		segments := files(t, dir, "wal/*.log")
		newest := segments[len(segments)-1]
		require.NoError(t, os.Truncate(newest, 1000))
		return newest + " at offset 1000: the file is cut short"
	}, "log-intact/damaged", "moves the log and the engine to a directory damaged-N"},
	"no segment": {func(t *testing.T, dir string) string {
		for _, segment := range files(t, dir, "wal/*.log") {
			require.NoError(t, os.Remove(segment))
		}
		return filepath.Join(dir, "wal")
	}, "log-intact/damaged", "moves the log and the engine to a directory damaged-N"},
	"a table cut short": {func(t *testing.T, dir string) string {
		table := files(t, dir, "engine/*.sst")[0]
		require.NoError(t, os.Truncate(table, 700))
		return table
	}, "engine-intact/damaged", "moves the log and the engine to a directory damaged-N"},
	"an empty log": {func(t *testing.T, dir string) string {
		for _, segment := range files(t, dir, "wal/*") {
			require.NoError(t, os.Remove(segment))
		}
		return filepath.Join(dir, "wal") + " is missing"
	}, "log-intact/gone", "rejects the directory"},
	"a log cut to nothing": {func(t *testing.T, dir string) string {
		onlyFirst(t, dir, nil)
		return filepath.Join(dir, "wal") + " is missing"
	}, "log-intact/gone", "or the node is started with --rejoin"},
	"a log of zeros": {func(t *testing.T, dir string) string {
		onlyFirst(t, dir, make([]byte, 4<<10))
		return filepath.Join(dir, "wal") + " is missing"
	}, "log-intact/gone", "or the node is started with --rejoin"},
	"a log's file system that is empty": {func(t *testing.T, dir string) string {
		require.NoError(t, os.Remove(onlyFirst(t, dir, nil)))
		require.NoError(t, os.Mkdir(filepath.Join(dir, "wal", "lost+found"), 0o700))
		return filepath.Join(dir, "wal") + " is missing"
	}, "log-intact/gone", "or the node is started with --rejoin"},
	"no engine": {func(t *testing.T, dir string) string {
		require.NoError(t, os.RemoveAll(filepath.Join(dir, "engine")))
		return filepath.Join(dir, "engine") + " is missing"
	}, "engine-intact/gone", "rejects the directory"},
	"IDENTITY cut off": {func(t *testing.T, dir string) string {
		require.NoError(t, os.Truncate(filepath.Join(dir, "IDENTITY"), 20))
		return filepath.Join(dir, "IDENTITY")
	}, "directory-intact/identity", "start the node with an empty one and --rejoin"},
	"IDENTITY without a node": {func(t *testing.T, dir string) string {
		path := filepath.Join(dir, "IDENTITY")
		require.NoError(t, os.WriteFile(path, []byte(`{"format":2,"cluster":"000000000000feed","state":"ready"}`), 0o600))
		return path
	}, "directory-intact/identity", "start the node with an empty one and --rejoin"},
	"PEERS": {func(t *testing.T, dir string) string {
		require.NoError(t, datadir.WritePeers(osio.RealFS(), dir, map[env.NodeID]string{1: "a:1"}))
		flip(t, filepath.Join(dir, "PEERS"), 18)
		return filepath.Join(dir, "PEERS")
	}, "directory-intact/peers", "the next start logs a warning"},
	"REJOIN": {func(t *testing.T, dir string) string {
		require.NoError(t, datadir.WriteMark(osio.RealFS(), dir, datadir.Mark{Reason: "x"}))
		flip(t, filepath.Join(dir, "REJOIN"), 25)
		return filepath.Join(dir, "REJOIN")
	}, "directory-intact/mark", "moves the log and the engine to a directory damaged-N"},
}

// onlyFirst leaves only the first segment of the log, with the given content.
func onlyFirst(t *testing.T, dir string, data []byte) (path string) {
	for _, segment := range files(t, dir, "wal/*") {
		require.NoError(t, os.Remove(segment))
	}
	path = filepath.Join(dir, "wal", "wal-0000000000000001.log")
	require.NoError(t, os.WriteFile(path, data, 0o600))
	return path
}

// After a report that the log is gone, the next starts do what the report says. Two starts change
// nothing, and a start with Rejoin repairs all.
func TestMissingLogIsRejectedUntilRejoin(t *testing.T) {
	gone := 0
	for name, x := range damages {
		if x.print != "log-intact/gone" {
			continue
		}
		gone++
		t.Run(name, func(t *testing.T) {
			dir := newNode(t)
			x.damage(t, dir)
			before := contents(t, dir)
			opts := datadir.Options{FS: osio.RealFS(), Path: dir, Identity: datadir.Identity{Cluster: theCluster, ClusterName: "mine", Node: 1}}
			for range 2 {
				_, err := datadir.Open(opts)
				require.ErrorIs(t, err, datadir.ErrDataMissing)
				require.Equal(t, before, contents(t, dir))
			}
			opts.Rejoin = true
			d, err := datadir.Open(opts)
			require.NoError(t, err)
			require.NoError(t, d.Close())
			openNode(t, dir, 1).close()
			code, out, _ := checkData(t, dir)
			require.Zero(t, code, out)
			require.Contains(t, out, "note: the node is waiting for a new replica: ")
		})
	}
	require.Greater(t, gone, 4)
}

// For a log that cannot be read at all, only that is reported.
func TestUnreadableLogHasNoFacts(t *testing.T) {
	dir := newNode(t)
	flip(t, files(t, dir, "wal/*.log")[0], 20)
	code, out, _ := checkData(t, dir)
	require.Equal(t, exit.Violation, code, out)
	require.Contains(t, out, "the segment's header is damaged")
	require.NotContains(t, out, "0 segments")
}

// The report about a state without a log matches the next start: only an initial member of the
// cluster accepts it.
func TestStateWithoutALogOfItsGroup(t *testing.T) {
	build := func() string {
		dir, empty := newNode(t), filepath.Join(t.TempDir(), "empty")
		openNode(t, empty, 1).close()
		require.NoError(t, os.RemoveAll(filepath.Join(dir, "wal")))
		require.NoError(t, os.Rename(filepath.Join(empty, "wal"), filepath.Join(dir, "wal")))
		return dir
	}
	dir := build()
	_, out, _ := checkData(t, dir)
	require.Contains(t, out, "the log does not contain it; "+setsAside)
	require.NoError(t, datadir.WriteMark(osio.RealFS(), dir, datadir.Mark{Reason: "x"}))
	_, out, _ = checkData(t, dir)
	require.Contains(t, out, "the log does not contain it; the next start has no replica of this group: "+byHand)
	d, err := datadir.Open(datadir.Options{FS: osio.RealFS(), Path: dir, Identity: datadir.Identity{Cluster: theCluster, ClusterName: "mine", Node: 1}})
	require.NoError(t, err)
	require.NoError(t, d.Close())
	require.NoError(t, os.Remove(filepath.Join(dir, "REJOIN")))
	_, out, _ = checkData(t, dir)
	require.Contains(t, out, "the log does not contain it; the next start has no replica of this group: "+byHand)
}

// CHECK-4: each damage is found and reported with its place and what the next start does about it.
func TestDamageIsFoundAndExplained(t *testing.T) {
	for name, x := range damages {
		t.Run(name, func(t *testing.T) {
			dir := newNode(t)
			place := x.damage(t, dir)
			code, out, _ := checkData(t, dir)
			require.Equal(t, exit.Violation, code, out)
			require.Contains(t, out, "violation: ")
			require.Contains(t, out, place)
			require.Contains(t, out, x.next)
			require.Equal(t, []string{x.print}, oraclesOf(t, dir))
		})
	}
}

// An intact log of another node is found.
func TestForeignLogIsFound(t *testing.T) {
	dir, other := newNode(t), filepath.Join(t.TempDir(), "other")
	openNode(t, other, 2).write(30, true).close()
	require.NoError(t, os.RemoveAll(filepath.Join(dir, "wal")))
	require.NoError(t, os.Rename(filepath.Join(other, "wal"), filepath.Join(dir, "wal")))
	code, out, _ := checkData(t, dir)
	require.Equal(t, exit.Violation, code, out)
	require.Equal(t, []string{"log-intact/foreign"}, oraclesOf(t, dir))
	require.Contains(t, out, "was written by node 2 of cluster 000000000000feed, but IDENTITY names node 1 of cluster 000000000000feed")
	require.Contains(t, out, "rejects the directory")
}

// A log and an engine that contradict each other are found. An engine that is newer than the log's
// mark is fine.
func TestLogAndEngineMustAgree(t *testing.T) {
	mark := func(d *nodeDir, index uint64) {
		d.commit(&raft.Persist{State: raft.HardState{Term: 2, Vote: 1, Commit: d.last}, Mark: raft.Mark{Index: index, Term: 2, Config: []byte("c")}})
	}
	build := func(fill func(d *nodeDir)) string {
		path := filepath.Join(t.TempDir(), "data")
		d := openNode(t, path, 1)
		fill(d)
		d.close()
		return path
	}
	older := build(func(d *nodeDir) {
		mark(d.write(20, true).write(10, false), 25)
	})
	code, out, _ := checkData(t, older)
	require.Equal(t, exit.Violation, code, out)
	require.Equal(t, []string{"log-and-engine-agree/group"}, oraclesOf(t, older))
	require.Contains(t, out, "partition 1: the log begins after entry 25, but the storage engine has the state of entry 20: it lost data; "+setsAside)

	for _, at := range []uint64{15, 20} {
		fine := build(func(d *nodeDir) { mark(d.write(20, true).write(10, false), at) })
		code, out, _ = checkData(t, fine)
		require.Zero(t, code, out)
	}

	long, short := newNode(t), build(func(d *nodeDir) { d.write(12, true) })
	require.NoError(t, os.RemoveAll(filepath.Join(long, "wal")))
	require.NoError(t, os.Rename(filepath.Join(short, "wal"), filepath.Join(long, "wal")))
	code, out, _ = checkData(t, long)
	require.Equal(t, exit.Violation, code, out)
	require.Contains(t, out, "the storage engine has the state of entry 30, but the log ends at 12: it lost entries")

	unknown := newNode(t)
	empty := build(func(*nodeDir) {})
	require.NoError(t, os.RemoveAll(filepath.Join(unknown, "wal")))
	require.NoError(t, os.Rename(filepath.Join(empty, "wal"), filepath.Join(unknown, "wal")))
	code, out, _ = checkData(t, unknown)
	require.Equal(t, exit.Violation, code, out)
	require.Contains(t, out, "has applied entry 30, but the log does not contain it; "+setsAside)
}

// An invalid record of the state machine is found, with its group, although its blocks are intact.
func TestDamagedRecordIsFound(t *testing.T) {
	dir := newNode(t)
	d := openNode(t, dir, 1)
	b := d.engine.NewBatch()
	key := append([]byte{0, 0, 0, 0, 0, 0, 0, 1, 0x10}, "key007"...)
	b.Set(key, []byte{0xff})
	require.NoError(t, d.engine.Apply(b))
	d.close()
	code, out, _ := checkData(t, dir)
	require.Equal(t, exit.Violation, code, out)
	require.Equal(t, []string{"records-intact/damaged"}, oraclesOf(t, dir))
	require.Contains(t, out, "partition 1 in "+filepath.Join(dir, "engine")+": ")
	require.Contains(t, out, "only if it reads the record; otherwise, "+byHand)
}

// A state of another replica of the node is no damage: the next start begins with an empty one.
func TestStateOfAnotherReplicaIsRecognized(t *testing.T) {
	dir := newNode(t)
	d := openNode(t, dir, 1)
	b := d.engine.NewBatch()
	b.Set([]byte{0, 0, 0, 0, 0, 0, 0, 1, 0x70}, []byte{1, 0x81, 0x80, 0x80, 0x80, 0x10, 0, 0, 0, 0})
	require.NoError(t, d.engine.Apply(b))
	d.close()
	code, out, _ := checkData(t, dir)
	require.Zero(t, code, out)
	require.Contains(t, out, "note: the state of partition 1 belongs to replica 1.1, the log to replica 1.0: the next start begins with an empty state")
}

// Data that was set aside and an interrupted move are reported, and a new directory is checked as
// far as it exists.
func TestDataThatWasSetAsideIsNamed(t *testing.T) {
	dir := newNode(t)
	require.NoError(t, datadir.WriteMark(osio.RealFS(), dir, datadir.Mark{Number: 1, Reason: "the log is damaged: here; keep the directory", Moving: true}))
	code, out, _ := checkData(t, dir)
	require.Equal(t, exit.Undecided, code, out)
	require.Contains(t, out, "note: the data is marked as damaged, and the next start moves it away: the log is damaged: here")
	openNode(t, dir, 1).close() // completes it
	code, out, _ = checkData(t, dir)
	require.Zero(t, code, out)
	require.Contains(t, out, "note: the node is waiting for a new replica: the log is damaged: here\n")
	require.Contains(t, out, "note: "+filepath.Join(dir, "damaged-1")+" has damaged data that was moved away (the log is damaged: here)")
	openNode(t, dir, 1).write(1, true).close()
	_, out, _ = checkData(t, dir)
	require.Contains(t, out, "note: the node has rejoined, and the next start removes the mark: the log is damaged: here\n")
}

// CHECK-2: something other than a node's data directory is an error. CHECK-1: a directory without
// data, or with files of a newer version, is inconclusive.
func TestOtherDirectoriesAreRejected(t *testing.T) {
	foreign := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(foreign, "thesis.tex"), nil, 0o600))
	for _, dir := range []string{foreign, filepath.Join(foreign, "thesis.tex"), filepath.Join(foreign, "none")} {
		code, out, talk := checkData(t, dir)
		require.Equal(t, exit.Failure, code, dir)
		require.Contains(t, talk, "use a node's data directory")
		require.Empty(t, out)
	}
	code, out, _ := checkData(t, t.TempDir())
	require.Equal(t, exit.Undecided, code)
	require.Contains(t, out, "inconclusive: ")
	require.Contains(t, out, "there is no data")
	newer := newNode(t)
	require.NoError(t, os.WriteFile(filepath.Join(newer, "IDENTITY"), []byte(`{"format":99}`), 0o600))
	code, out, _ = checkData(t, newer)
	require.Equal(t, exit.Undecided, code)
	require.Contains(t, out, "unknown: ")
	require.Contains(t, out, "has format 99")
}
