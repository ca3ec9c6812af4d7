package operations

import (
	"errors"
	"fmt"
	"io"
	"path"
	"slices"

	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/node/control"
	"github.com/holdfastdb/holdfast/kv/storage"
	"github.com/holdfastdb/holdfast/kv/wal"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// OracleStoredData requires that the verification behind `holdfast check data` finds no problem in
// a disk that no fault has damaged, and that the log, the engine and other nodes agree.
const OracleStoredData = "stored-data"

// entryPosition is an entry of a group.
type entryPosition struct{ group, index uint64 }

// NewOfflineCheck verifies the data of two stopped nodes at the end of a run.
func NewOfflineCheck(r *inprocess.Run) *inprocess.Activity {
	return &inprocess.Activity{Check: func() {
		if r.HasProcesses() || r.Plan.Has(plan.HangDisk) {
			return
		}
		nodes := slices.DeleteFunc(slices.Clone(r.Cluster.Nodes), func(n *inprocess.Node) bool { return !n.HasRun() || n.IsDamaged() })
		s := r.Stream("offline-check")
		s.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
		hashes := map[entryPosition]uint64{}
		for _, n := range nodes[:min(2, len(nodes))] {
			mount := n.Disk.Mount()
			if err := verifyData(storage.Files(mount), n.Number, hashes); err != nil {
				n.Violate(OracleStoredData, "verify", "has data that does not pass verification: %v", err)
			} else if held := mount.Held(); held != 0 {
				n.Violate(OracleStoredData, "open-files", "has %d open files or locks after the verification", held)
			}
			r.Count("data directories verified", 1)
		}
	}}
}

// verifyData verifies a data directory. hashes has the state hashes of other nodes by applied
// index.
func verifyData(files env.FS, node int, hashes map[entryPosition]uint64) error {
	owner, err := datadir.ReadIdentity(files, inprocess.DataDir)
	if err != nil {
		return err
	}
	walDir, engineDir := path.Join(inprocess.DataDir, datadir.WALDir), path.Join(inprocess.DataDir, datadir.EngineDir)
	log, err := wal.Verify(files, walDir)
	if err != nil {
		return err
	}
	if uint64(owner.Node) != uint64(node) || log.Node != owner.Node || log.Cluster != owner.Cluster {
		return fmt.Errorf("the directory belongs to %+v, and its log to node %d of cluster %x", owner, log.Node, log.Cluster)
	}
	if err := errors.Join(wal.Dump(files, walDir, io.Discard), storage.VerifyPebble(engineDir, files)); err != nil {
		return err
	}
	engine, err := storage.ReadPebble(engineDir, files)
	if err != nil {
		return err
	}
	_, tableErr := control.VerifyTable(engine)
	reports, err := machine.Verify(engine)
	if err := errors.Join(tableErr, err, engine.Close()); err != nil {
		return err
	}
	for _, state := range reports {
		if len(state.Problems) > 0 {
			return fmt.Errorf("group %d: %q", state.Group, state.Problems)
		}
		i := slices.IndexFunc(log.Groups, func(g wal.GroupState) bool {
			return g.Group == state.Group && g.Replica == state.Owner && !g.Destroyed()
		})
		if i < 0 {
			continue // the next start deletes this state
		}
		// A crash may have come between the installation of a Raft snapshot and its mark in the
		// log.
		if l := &log.Groups[i].Restored; state.Index < l.SnapIndex || state.Index > max(l.LastIndex, state.Installed.Index) {
			return fmt.Errorf("group %d has the state of entry %d, but the log has the entries %d to %d", state.Group, state.Index, l.SnapIndex+1, l.LastIndex)
		}
		at := entryPosition{uint64(state.Group), state.Index}
		if other, known := hashes[at]; known && other != state.Hash {
			return fmt.Errorf("group %d has the hash %x at entry %d, but %x on another node", state.Group, state.Hash, state.Index, other)
		}
		hashes[at] = state.Hash
	}
	return nil
}
