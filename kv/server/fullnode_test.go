package server

import (
	"fmt"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/storage"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/memfs"
)

// caughtUp reports whether a node has applied all that any node knows to be committed.
func (d *smallDisks) caughtUp(id env.NodeID) bool {
	committed := map[uint64]uint64{}
	for other := range d.servers {
		for _, g := range d.status(other).Groups {
			committed[g.Group] = max(committed[g.Group], g.Commit)
		}
	}
	for _, g := range d.status(id).Groups {
		if g.Applied < committed[g.Group] {
			return false
		}
	}
	return true
}

// HEALTH-5, HEALTH-6. The clients use node 1, which is the full one.
func TestOneFullDiskIsOneFailedNode(t *testing.T) {
	testsize.Require(t, testsize.Full)
	for _, partitions := range []int{0, 4} {
		runInVirtualTime(t, fmt.Sprint(partitions, " partitions"), func(t *testing.T) {
			const size, reserve = 4 * smallDisk, smallDisk
			d := onSmallDisks(t, 1, partitions, size, size, size)
			defer d.coordinate()()
			capacity := d.disks[1].Used() + reserve*5/8
			d.disks[1].SetCapacity(capacity)
			for written := 0; written < reserve; written += 64 << 10 {
				require.True(t, d.write(writeAPIs[d.random.IntN(3)], 64<<10))
				require.Greater(t, capacity-d.disks[1].Used(), int64(reserve/4))
				time.Sleep(10 * time.Millisecond)
			}
			for _, api := range writeAPIs {
				require.True(t, d.write(api, 1), api)
			}
			require.True(t, d.anyFull())
			require.False(t, d.caughtUp(1))
			for id := range d.servers {
				var logBytes uint64
				for _, g := range d.status(id).Groups {
					logBytes += g.LogBytes
					require.NotEqualValues(t, 1, g.LeaderNode)
				}
				require.Less(t, logBytes, uint64(reserve/2), "the log of node %d", id)
			}

			d.disks[1].SetCapacity(size)
			d.withinAMinute("the node catches up", func() bool { return !d.anyFull() && d.caughtUp(1) })
			d.checkKeys()
		})
	}
}

// HEALTH-6. The small disk is full of data that the other nodes delete without it.
func TestAFullNodeCatchesUpAfterDeletions(t *testing.T) {
	testsize.Require(t, testsize.Full)
	inVirtualTime(t, func(t *testing.T) {
		d := onSmallDisks(t, 1, 4, 3*smallDisk, 3*smallDisk, smallDisk)
		for written := 0; written < smallDisk*5/4; written += 64 << 10 {
			require.True(t, d.write(writeAPIs[d.random.IntN(2)], 64<<10))
			time.Sleep(10 * time.Millisecond)
		}
		require.True(t, d.anyFull())
		d.deleteBelow("data/g")
		recovered := func() bool { return !d.anyFull() && d.caughtUp(3) }
		// Snapshots from before the deletions may have to time out first.
		for began := time.Now(); !recovered() && time.Since(began) < 5*time.Minute; {
			time.Sleep(time.Second)
		}
		d.withinAMinute("the node catches up", recovered)
	})
}

// HEALTH-6. The leader does not change, so only the follower can tell it that appends are lost.
func TestAFullFollowerIsOfferedASnapshot(t *testing.T) {
	testsize.Require(t, testsize.Full)
	inVirtualTime(t, func(t *testing.T) {
		const size, reserve = 4 * smallDisk, smallDisk
		d := onSmallDisks(t, 1, 0, size, size, size)
		follower := env.NodeID(d.status(1).Groups[0].LeaderNode%3 + 1)
		d.disks[follower].SetCapacity(d.disks[follower].Used() + reserve*7/16)
		time.Sleep(5 * time.Second)
		before := d.status(follower).Groups[0].Applied
		// The leader compacts these entries, but they all fit into its window for the follower.
		for range 30 {
			must(d.native.Put(t.Context(), []byte("overwritten"), d.value(200<<10)))
			time.Sleep(10 * time.Millisecond)
		}
		d.withinAMinute("the follower gets a snapshot", func() bool { return d.status(follower).Groups[0].Applied > before })
		require.True(t, d.anyFull())
	})
}

// HEALTH-5. With growth, the full node would soon be needed and unable to go on.
func TestAFullNodeAndAStoppedOneOnlyStopGrowth(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		d := onSmallDisks(t, 1, 4, smallDisk, smallDisk, smallDisk)
		d.disks[3].SetCapacity(d.disks[3].Used() + smallDisk*3/32)
		time.Sleep(5 * time.Second)
		require.True(t, d.write("client", 1))
		d.kill(2)
		time.Sleep(5 * time.Second)
		require.False(t, d.write("client", 1))
		d.checkKeys()
		d.deleteBelow("data/g")
	})
}

func TestANodeAtAHiddenQuotaStartsAgain(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		d := onSmallDisks(t, 1, 0, 4*smallDisk)
		disk := d.disks[1]
		require.True(t, d.write("client", 1))
		d.kill(1)
		disk.ReportUsage(3*smallDisk, 4*smallDisk)
		disk.SetCapacity(disk.Used())
		d.start(1, false)
		d.reconnect()
		require.True(t, d.anyFull())
		require.False(t, d.write("client", 1))
		d.deleteBelow("data/g")

		// A restart without the ballast must find the quota too.
		d.kill(1)
		d.start(1, false)
		d.reconnect()
		require.True(t, d.anyFull())

		disk.SetCapacity(4 * smallDisk)
		d.withinAMinute("writes resume", func() bool { return d.write("client", 1) })
		d.withinAMinute("the ballast is back", func() bool {
			info, err := disk.Mount().Stat(d.servers[1].cfg.Dir + "/" + datadir.BallastFile)
			return err == nil && info.Size() == smallDisk/4
		})
	})
}

// The probes fill the quota, and the file system loses space that does not count against it.
func TestANodeBelowAHiddenQuotaKeepsServing(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		d := onSmallDisks(t, 1, 0, 4*smallDisk)
		disk, probe := d.disks[1], d.servers[1].cfg.Dir+"/PROBE"
		require.True(t, d.write("client", 1))
		d.kill(1)
		disk.ReportUsage(3*smallDisk, 4*smallDisk)
		disk.SetCapacity(disk.Used())
		d.start(1, false)
		d.reconnect()
		disk.SetCapacity(disk.Used() + smallDisk + smallDisk/3)
		d.withinAMinute("writes resume", func() bool { return d.write("client", 1) })

		// The log's writes fail for as long as the file of a probe takes to go away.
		var filled atomic.Bool
		var failed atomic.Int64
		disk.AddHook(func(op memfs.Op, name string) error {
			switch {
			case op == memfs.OpRemove && name == probe:
				filled.Store(true)
				time.Sleep(time.Second)
				filled.Store(false)
			case op == memfs.OpWrite && filled.Load():
				failed.Add(1)
				return syscall.EDQUOT
			}
			return nil
		})
		disk.ReportUsage(2*smallDisk, 4*smallDisk)
		for range 60 {
			time.Sleep(time.Second / 2)
			require.True(t, d.write("client", 1))
		}
		require.Positive(t, failed.Load(), "no write has met a probe")
	})
}

// On ZFS, the size of a disk shrinks when other datasets fill the pool.
func TestANodeStartsWithItsReserveOnADiskThatHasShrunk(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		const reserve = 100 << 20
		disk := memfs.NewDisk(1)
		disk.ReportUsage(4*reserve, 4*reserve)
		c, _ := storeCluster(t, 1, func(cfg *Config) {
			cfg.FS = storage.Files(disk.Mount())
			cfg.DiskReserve = reserve
		})
		c.kill(1)
		disk.ReportUsage(reserve*3/4, reserve)
		c.start(1, false)
		time.Sleep(time.Second)
		require.Equal(t, "full", c.status(1).Problems[0].State)
	})
}
