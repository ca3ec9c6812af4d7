package cluster

import (
	"fmt"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
)

// KeyspaceRow is a keyspace in the console.
type KeyspaceRow struct {
	Name      string  `json:"name"`
	State     Reading `json:"state"`
	Keys      string  `json:"keys"`
	Leases    string  `json:"leases"`
	Size      string  `json:"size"`
	History   string  `json:"history"`
	Quota     string  `json:"quota"`
	Partition uint64  `json:"partition"`
	// ServedBy is empty if no responding node has a port for it.
	ServedBy string `json:"served_by"`
}

var keyspaceLevels = map[string]Level{keyspaceOK: LevelOK, keyspaceNearlyFull: LevelWarning, keyspaceFull: LevelBad, keyspaceClosed: LevelBad}

func (s *keyspaceSurvey) rows() []KeyspaceRow {
	rows := []KeyspaceRow{}
	for _, k := range s.all {
		row := KeyspaceRow{
			Name: k.Name, State: Reading{k.State, keyspaceLevels[k.State]}, Keys: style.Count(k.Keys), Leases: style.Count(k.Leases),
			Size: style.Size(k.Bytes), History: style.Size(k.HistoryBytes), Quota: "none", Partition: k.Partition,
		}
		if k.Quota > 0 {
			row.Quota = fmt.Sprintf("%s (%d%% used)", style.Size(k.Quota), k.Bytes*100/k.Quota)
		}
		if len(k.ServedBy) > 0 {
			row.ServedBy = k.nodes()
		}
		rows = append(rows, row)
	}
	return rows
}

// allPartitions is an argument of keyspaceSurvey.contents.
const allPartitions = 0

// contents adds up the keyspaces of a partition.
func (s *keyspaceSurvey) contents(partition uint64) (keys, bytes uint64) {
	for _, k := range s.all {
		if partition == allPartitions || k.Partition == partition {
			keys += uint64(k.Keys)
			bytes += uint64(k.Bytes)
		}
	}
	return keys, bytes
}
