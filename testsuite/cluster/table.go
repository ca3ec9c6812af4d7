package cluster

import (
	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/node/control"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/storage/memory"
)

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
