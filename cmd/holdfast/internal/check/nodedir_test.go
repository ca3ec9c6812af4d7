package check

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
	"github.com/holdfastdb/holdfast/internal/testos"
	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/osio"
	"github.com/holdfastdb/holdfast/kv/storage"
	"github.com/holdfastdb/holdfast/kv/wal"
	"github.com/holdfastdb/holdfast/raft"
)

const (
	theGroup   raft.GroupID   = 1
	theReplica raft.ReplicaID = 1
	theCluster                = 0xfeed
)

// nodeDir is a node's data directory with real files, which a test fills and closes.
type nodeDir struct {
	t      *testing.T
	path   string
	dir    *datadir.Dir
	log    *wal.Log
	engine *storage.Pebble
	m      *machine.Machine
	last   uint64
}

// openNode opens or creates the directory of a node, with segments of 4 KiB.
func openNode(t *testing.T, path string, node env.NodeID) *nodeDir {
	testos.RequireServers(t)
	d := &nodeDir{t: t, path: path}
	var err error
	d.dir, err = datadir.Open(datadir.Options{
		FS: osio.RealFS(), Path: path, Create: true,
		Identity: datadir.Identity{Cluster: theCluster, ClusterName: "mine", Node: node, InitialMembers: []env.NodeID{node}},
	})
	require.NoError(t, err)
	var found *wal.Recovery
	d.log, found, err = wal.Open(wal.Options{
		FS: osio.RealFS(), Dir: d.dir.WALPath(), SegmentBytes: 4 << 10, Cluster: theCluster, Node: node, Store: 9,
	})
	require.NoError(t, err)
	d.engine, err = storage.OpenPebble(d.dir.EnginePath(), osio.RealFS(), storage.PebbleOptions{})
	require.NoError(t, err)
	require.NoError(t, d.dir.MarkReady())
	d.m, err = machine.Open(theGroup, theReplica, d.engine, machine.DefaultLimits())
	require.NoError(t, err)
	if len(found.Groups) > 0 {
		d.last = found.Groups[0].Restored.LastIndex
	}
	return d
}

// write appends n entries of 512 bytes, and applies them if asked to.
func (d *nodeDir) write(n int, apply bool) *nodeDir {
	value := bytes.Repeat([]byte("v"), 400)
	for range n {
		d.last++
		e := raft.Entry{Index: d.last, Term: 2, Data: machine.AppendCommand(nil, &machine.Command{
			Kind: machine.CmdApply, Time: 1, Ops: []kvop.Op{{Kind: kvop.Put, Key: fmt.Appendf(nil, "key%03d", d.last), Value: value}},
		})}
		d.commit(&raft.Persist{State: raft.HardState{Term: 2, Vote: 1, Commit: d.last}, Entries: []raft.Entry{e}})
		if apply {
			_, err := d.m.Apply([]raft.Entry{e}, nil)
			require.NoError(d.t, err)
		}
	}
	return d
}

func (d *nodeDir) commit(p *raft.Persist) {
	b := wal.NewBatch()
	b.Add(theGroup, theReplica, p)
	require.NoError(d.t, d.log.Commit(b))
}

// close stops the node gracefully.
func (d *nodeDir) close() {
	require.NoError(d.t, d.engine.Flush())
	require.NoError(d.t, d.engine.Close())
	require.NoError(d.t, d.log.Close())
	require.NoError(d.t, d.dir.Close())
}

// newNode creates the directory of a stopped node with 30 applied entries in several segments.
func newNode(t *testing.T) string {
	path := filepath.Join(t.TempDir(), "data")
	openNode(t, path, 1).write(30, true).close()
	return path
}

// checkData runs the command and returns the exit code and both outputs.
func checkData(t *testing.T, dir string, args ...string) (code int, out, talk string) {
	t.Helper()
	format := style.Text
	if len(args) > 0 && args[0] == "json" {
		format, args = style.JSON, args[1:]
	}
	return testnode.Execute(t.Context(), "", append([]string{dir}, args...), func(s *style.Streams) *cobra.Command {
		return DataCommand(s, &format)
	})
}

// oraclesOf lists the fingerprints of the findings.
func oraclesOf(t *testing.T, dir string) (prints []string) {
	_, out, _ := checkData(t, dir, "json")
	v, err := verdict.Decode(strings.NewReader(out))
	require.NoError(t, err, out)
	for i := range v.Violations {
		prints = append(prints, v.Violations[i].Fingerprint)
	}
	return prints
}

// contents are the contents of all files below a directory.
func contents(t *testing.T, dir string) map[string]string {
	all := map[string]string{}
	require.NoError(t, filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		data, err := os.ReadFile(path)
		all[path] = string(data)
		return err
	}))
	return all
}

// files are the sorted files below a directory that match a pattern.
func files(t *testing.T, dir, pattern string) []string {
	found, err := filepath.Glob(filepath.Join(dir, pattern))
	require.NoError(t, err)
	require.NotEmpty(t, found, pattern)
	slices.Sort(found)
	return found
}

// flip changes a bit in the middle of a file.
func flip(t *testing.T, path string, at int) {
	data, err := os.ReadFile(path)
	require.NoError(t, err)
	data[at] ^= 0x10
	require.NoError(t, os.WriteFile(path, data, 0o600))
}
