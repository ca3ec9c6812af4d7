package cluster

import (
	"errors"
	"io/fs"
	"sync"

	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/node/control"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/storage/memory"
	"github.com/holdfastdb/holdfast/kv/wal"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/raft"
)

// Machine returns an empty state machine of a group, with the limits of the nodes.
func (c *Cluster) Machine(group raft.GroupID) (*machine.Machine, error) {
	engine, err := memory.Open(netsim.NewDisk(0, netsim.DiskConfig{}), "engine", memory.Options{})
	if err != nil {
		return nil, err
	}
	return machine.Open(group, 1, engine, NodeLimits(c.plan).Limits)
}

// Holding is the state of a log at an index.
type Holding uint8

const (
	// Absent: the log has no entry there.
	Absent Holding = iota
	// Present: the log has an entry, whose term is known.
	Present
	// Compacted: a snapshot or the applied state covers the index; its term is unknown.
	Compacted
)

// Image is what a node would have after a power loss at the time the image was taken.
type Image struct {
	replica  raft.ReplicaID
	restored raft.Restored
	// state opens the state machine.
	state func() (*machine.Machine, error)
}

// Replica is the replica that the log is of, 0 if there is none.
func (i *Image) Replica() raft.ReplicaID { return i.replica }

// Holds returns what the node holds at index: the entry, with its term, or the state after it. It
// opens the state machine only for an index that the log does not have.
func (i *Image) Holds(index uint64) (term uint64, holding Holding, err error) {
	if index > i.restored.SnapIndex && index <= i.restored.LastIndex {
		return i.termAt(index), Present, nil
	}
	m, err := i.state()
	if err != nil {
		return 0, Absent, err
	}
	applied, _ := m.Applied()
	if installed, _ := m.Installed(); index <= i.restored.SnapIndex && index <= applied || index <= installed.Index {
		return 0, Compacted, nil
	}
	return 0, Absent, nil
}

func (i *Image) termAt(index uint64) uint64 {
	term := uint64(0)
	for _, run := range i.restored.Runs {
		if run.First > index {
			break
		}
		term = run.Term
	}
	return term
}

// DurableImage reads a group's log and state from the bytes that would survive a power loss now, as
// a start would. The image is only valid until the node's next operation on its disk.
func (c *Cluster) DurableImage(number int, group raft.GroupID) (*Image, error) {
	disk := c.procs[number-1].Disk().DurableView()
	found, err := wal.Verify(disk, disk.PathJoin(dataDir, datadir.WALDir))
	if errors.Is(err, fs.ErrNotExist) {
		return new(Image), nil
	}
	if err != nil {
		return nil, err
	}
	img := new(Image)
	for i := range found.Groups {
		if g := &found.Groups[i]; g.Group == group {
			img.replica, img.restored = g.Replica, g.Restored
		}
	}
	img.state = sync.OnceValues(func() (*machine.Machine, error) {
		engine, err := memory.Open(disk, disk.PathJoin(dataDir, datadir.EngineDir), memory.Options{})
		if err != nil {
			return nil, err
		}
		return machine.Open(group, img.replica, engine, NodeLimits(c.plan).Limits)
	})
	return img, nil
}

// DurableTable returns the partition table that a node would have after a power loss now, or nil if
// it would have none.
func (c *Cluster) DurableTable(number int) (*placement.State, error) {
	disk := c.procs[number-1].Disk().DurableView()
	engine, err := memory.Open(disk, disk.PathJoin(dataDir, datadir.EngineDir), memory.Options{})
	if err != nil {
		return nil, err
	}
	return control.ReadTable(engine)
}
