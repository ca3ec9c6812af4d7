package live

import (
	"context"
	"math"
	"path/filepath"
	"time"

	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/osio"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/storage/memory"
	"github.com/holdfastdb/holdfast/kv/wal"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/clients"
)

// committedLogs reads the committed entries from the logs of the running nodes, and executes them
// again, since a log has no results. It returns nil if no node has the whole log of some
// partition, as after a compaction, or if a node does not respond.
func (h *Holdfast) committedLogs() *clients.Logs {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	var committed map[raft.GroupID]uint64
	// holders has, for each group, the nodes that have applied what was committed at first.
	var holders map[raft.GroupID][]uint64
	err := await(ctx, "the committed entries to be applied", func() (bool, error) {
		groups := map[uint64][]*kvpb.GroupStatus{}
		for _, id := range h.Up() {
			status, err := h.Status(ctx, id)
			if err != nil {
				return false, err
			}
			groups[id] = status.Groups
		}
		if committed == nil {
			committed = highestCommits(groups)
		}
		holders = map[raft.GroupID][]uint64{}
		for id := range groups {
			for _, g := range groups[id] {
				if group := raft.GroupID(g.Group); committed[group] > 0 && g.Applied >= committed[group] {
					holders[group] = append(holders[group], id)
				}
			}
		}
		return len(holders) == len(committed), nil
	})
	if err != nil {
		return nil
	}
	logs := clients.NewLogs(machine.DefaultLimits())
	for group, last := range committed {
		var entries []raft.Entry
		for i := 0; entries == nil && i < len(holders[group]); i++ {
			entries = readLog(h.Data(holders[group][i]), group, last)
		}
		if entries == nil {
			return nil
		}
		replay(group, entries, logs)
	}
	return logs
}

// highestCommits returns the highest commit index that any node reports for each partition.
func highestCommits(groups map[uint64][]*kvpb.GroupStatus) map[raft.GroupID]uint64 {
	committed := map[raft.GroupID]uint64{}
	for id := range groups {
		for _, g := range groups[id] {
			if group := raft.GroupID(g.Group); group != placement.MetaGroup && g.Commit > committed[group] {
				committed[group] = g.Commit
			}
		}
	}
	return committed
}

// readLog returns the entries of a group up to index last. It returns nil if some are compacted, or
// if the node changes its files meanwhile.
func readLog(dataDir string, group raft.GroupID, last uint64) []raft.Entry {
	reader, _, err := wal.OpenReader(osio.ReadFS(), filepath.Join(dataDir, datadir.WALDir))
	if err != nil {
		return nil
	}
	entries, err := reader.ReadEntries(group, 1, last, math.MaxInt)
	if err != nil || uint64(len(entries)) != last {
		return nil
	}
	return entries
}

// replay applies the entries of a group to a new state machine in memory.
func replay(group raft.GroupID, entries []raft.Entry, observer machine.Observer) {
	engine, err := memory.Open(netsim.NewDisk(0, netsim.DiskConfig{}), "engine", memory.Options{})
	if err != nil {
		panic("live: opening an engine in memory: " + err.Error())
	}
	m, err := machine.Open(group, 1, engine, machine.DefaultLimits())
	if err == nil {
		m.Observe(observer)
		_, err = m.Apply(entries, nil)
	}
	if err != nil {
		panic("live: executing the committed entries: " + err.Error())
	}
}
