package inprocess

import "time"

// The free space that disks report.
const (
	// RoomyDisk is far from any shortage, and DiskReserve is the least that a node accepts.
	RoomyDisk   = 4 << 30
	DiskReserve = 16 << 20
	// These keep their distance from the thresholds, because a node adds what its compactions will
	// free, and subtracts what its memtables will take.
	LowSpace      = DiskReserve * 7 / 8
	CriticalSpace = DiskReserve * 3 / 8
	// A node needs a second to believe that more than half of its reserve is gone.
	ShortageSettles = 2 * time.Second
)

// LeaveFree sets the free space of all disks.
func (c *Cluster) LeaveFree(bytes uint64) {
	for _, n := range c.Nodes {
		n.Disk.ReportUsage(bytes, RoomyDisk)
	}
}
