package server

import (
	"maps"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/health"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/memfs"
)

// The tests in this file check HEALTH-7 and HEALTH-8.

// longEnough lets a damaged node ask the others several times.
const longEnough = 5 * discardPoll

func (d *smallDisks) badSector(id env.NodeID, dir string) {
	require.NotEmpty(d, d.disks[id].BadSector(d.servers[id].cfg.Dir+"/"+dir, isData, dir == datadir.WALDir))
}

// failTables makes all reads of a node's tables fail until mend is called.
func (d *smallDisks) failTables(id env.NodeID) (mend func()) {
	return d.disks[id].AddHook(func(op memfs.Op, name string) error {
		if op == memfs.OpRead && strings.HasSuffix(name, ".sst") {
			return syscall.EIO
		}
		return nil
	})
}

// keepsDamage requires that a node runs with damaged data, and returns its problem.
func (d *smallDisks) keepsDamage(id env.NodeID) string {
	status := d.status(id)
	require.Empty(d, status.Failure)
	problem := health.DiskDamaged.Find(status.Problems)
	require.NotNil(d, problem, "node %d", id)
	return problem.Message
}

// restartAll empties the caches, and waits for the first scrubs.
func (d *smallDisks) restartAll() {
	for id := range d.members {
		d.stop(id)
	}
	for id := range d.members {
		d.start(id, false)
	}
	d.reconnect()
	time.Sleep(firstScrubAfter)
}

// isRepaired requires that a node has given up its data, and gets it back after a restart.
func (d *smallDisks) isRepaired(id env.NodeID) {
	d.withinAMinute("the node gives up its data", func() bool { return strings.Contains(d.status(id).Failure, "gives up") })
	require.NoError(d, d.servers[id].Stop(d.Context()))
	d.start(id, false)
	d.withinAMinute("the node has its data again", func() bool { return len(d.status(id).Groups) == 1 && d.caughtUp(id) })
	require.Empty(d, d.scrub(id).Damage)
	d.reconnect()
	d.checkKeys()
}

func TestColdDamageIsFoundAndRepaired(t *testing.T) {
	kinds := map[string]func(*smallDisks, env.NodeID, string){"bit": (*smallDisks).flipBit, "sector": (*smallDisks).badSector}
	for kind, spoil := range kinds {
		for _, dir := range []string{datadir.EngineDir, datadir.WALDir} {
			runInVirtualTime(t, kind+"-"+dir, func(t *testing.T) {
				d := withColdData(t, 3)
				spoil(d, 3, dir)
				d.isRepaired(3)
			})
		}
	}
}

func TestDamageThatNobodyHasSeenKeepsAnotherNodeFromDiscarding(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		d := withColdData(t, 3)
		d.restartAll()
		leader := env.NodeID(d.status(1).Groups[0].LeaderNode)
		follower := leader%3 + 1
		d.flipBit(leader, datadir.EngineDir)
		d.flipBit(follower, datadir.WALDir)
		require.NotEmpty(t, d.scrub(follower).Damage)
		time.Sleep(longEnough)
		require.Contains(t, d.keepsDamage(follower), "is damaged too")
		require.Contains(t, d.keepsDamage(leader), "is damaged too")
		require.EqualValues(t, follower%3+1, d.status(1).Groups[0].LeaderNode, "the sound node leads")
		require.True(t, d.write("client", 1))
		d.checkKeys()
	})
}

func TestAReadThatMeetsDamageGoesElsewhere(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		d := withColdData(t, 3)
		d.restartAll()
		d.stop(3)
		time.Sleep(3 * time.Second)
		leader := env.NodeID(d.status(1).Groups[0].LeaderNode)
		d.flipBit(leader, datadir.EngineDir)
		d.checkKeys()
		time.Sleep(longEnough)
		require.Contains(t, d.keepsDamage(leader), "node 3 is down")
		require.True(t, d.write("client", 1))

		d.start(3, false)
		d.isRepaired(leader)
	})
}

func TestASingleNodeServesWhatItCanRead(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		d := withColdData(t, 1)
		d.restartAll()
		d.flipBit(1, datadir.EngineDir)
		failed := 0
		for key := range d.accepted {
			if _, err := d.native.Get(t.Context(), []byte(key)); err != nil {
				require.ErrorContains(t, err, "could not read its storage")
				failed++
			}
		}
		require.Equal(t, 1, failed)
		require.Contains(t, d.keepsDamage(1), "take a backup")
		require.True(t, d.write("client", 1))
	})
}

func TestANodeThatCannotLoadItsStateKeepsTheMajority(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		d := withColdData(t, 3)
		d.stop(2)
		d.stop(3)
		mend := d.failTables(2)
		d.start(2, false)
		require.True(t, d.write("client", 1))
		require.Zero(t, d.status(2).Groups[0].Applied)
		require.Contains(t, d.keepsDamage(2), "node 3 is down")

		mend()
		d.withinAMinute("the node applies entries again", func() bool { return d.status(2).Groups[0].Applied >= d.status(1).Groups[0].Commit })
	})
}

func TestANodeWithADamagedLogWaitsForTheOthers(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		d := withColdData(t, 3)
		d.badSector(2, datadir.WALDir)
		d.stop(2)
		d.stop(3)
		_, err := Start(d.config(2, false))
		require.ErrorIs(t, err, datadir.ErrKept)
		require.ErrorContains(t, err, "node 3 is down")

		d.start(3, false)
		time.Sleep(3 * time.Second)
		d.start(2, false)
		d.withinAMinute("the node has its data again", func() bool { return len(d.status(2).Groups) == 1 && d.caughtUp(2) })
	})
}

func TestAClusterOutlastsDisksThatAllFailForAWhile(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		d := withColdData(t, 3)
		d.restartAll()
		var mends []func()
		for id := range d.members {
			mends = append(mends, d.failTables(id))
		}
		time.AfterFunc(longEnough, func() {
			for _, mend := range mends {
				mend()
			}
		})
		// A key at the edge of the data can share a block with the state that a node reads when it
		// starts. That block is in the cache, so reading the key would not touch the disk.
		keys := slices.Sorted(maps.Keys(d.accepted))
		cold := keys[len(keys)/2]
		began := time.Now()
		_, _, err := d.native.Increment(t.Context(), []byte(cold), 1) // Every replica has to read the key.
		require.ErrorContains(t, err, "integer")
		require.GreaterOrEqual(t, time.Since(began), longEnough)
		for id := range d.members {
			d.keepsDamage(id)
		}
		for id := range d.members {
			require.Empty(t, d.scrub(id).Damage)
			require.Empty(t, d.status(id).Problems)
		}
		d.checkKeys()
	})
}

func TestAFollowerGetsASnapshotIfTheLogIsDamaged(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		d := withColdData(t, 3)
		d.stop(3)
		for range 3 * tailBytes / 2 >> 19 {
			require.True(t, d.write("client", 512<<10))
		}
		d.stop(2)
		d.stop(1)
		d.start(1, false) // Only the end of the log is in memory now.
		d.disks[1].AddHook(func(op memfs.Op, name string) error {
			if op == memfs.OpRead && strings.HasSuffix(name, ".log") {
				return syscall.EIO
			}
			return nil
		})
		d.start(3, false)
		require.True(t, d.write("client", 1))
		require.NotZero(t, d.status(3).Groups[0].SnapIndex)
		d.keepsDamage(1)
	})
}
