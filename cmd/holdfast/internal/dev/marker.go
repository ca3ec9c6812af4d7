package dev

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/internal/bounded"
	"github.com/holdfastdb/holdfast/internal/plural"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/osio"
)

const (
	markerFile     = "dev.json"
	maxMarkerBytes = 1 << 20
)

// marker records which nodes the directory of a dev cluster holds.
type marker struct {
	// Nodes is the initial number of nodes.
	Nodes int `json:"nodes"`
	// Formed is set once all initial nodes have run. From then on, none of them may start without
	// data (DEV-3).
	Formed bool `json:"formed"`
	// Partitions is the number of partitions, 0 in an unsharded cluster.
	Partitions int `json:"partitions,omitempty"`
	// Joined lists the nodes that joined later, and Removed the nodes that were removed. Joining is
	// the node that may not have data yet.
	Joined  []env.NodeID `json:"joined,omitempty"`
	Joining env.NodeID   `json:"joining,omitempty"`
	Removed []env.NodeID `json:"removed,omitempty"`
}

// inService are the nodes that should run.
func (m *marker) inService() []env.NodeID {
	var ids []env.NodeID
	for i := range m.Nodes {
		ids = append(ids, env.NodeID(i+1))
	}
	ids = append(ids, m.Joined...)
	return slices.DeleteFunc(ids, func(id env.NodeID) bool { return slices.Contains(m.Removed, id) })
}

// next returns the id of the next node to join: a new id, or the id of a node whose join did not
// finish.
func (m *marker) next() env.NodeID {
	if m.Joining != 0 {
		return m.Joining
	}
	return env.NodeID(m.Nodes + len(m.Joined) + 1)
}

// openMarker returns the marker of a directory, or a new marker if it has none.
func openMarker(dir string, shape Shape) (marker, error) {
	m, err := readMarker(dir)
	switch {
	case err != nil:
		return m, err
	case m.Nodes == 0:
		return marker{Nodes: shape.Nodes, Partitions: shape.Partitions}, nil
	case m.Nodes != shape.Nodes:
		return m, exit.Usagef(fmt.Sprintf("use --nodes %d, or another directory with --data, or --ephemeral", m.Nodes),
			"%s holds a cluster that was created with %d nodes, not %d", dir, m.Nodes, shape.Nodes)
	case m.Partitions != shape.Partitions && !shape.AnyPartitions:
		return m, exit.Usagef("omit --partitions, which cannot be changed; or use another directory with --data, or --ephemeral",
			"%s holds a cluster with %s, not %s", dir, divided(m.Partitions), divided(shape.Partitions))
	}
	return m, nil
}

func divided(partitions int) string {
	if partitions == 0 {
		return "no partitions (unsharded)"
	}
	return plural.Of(partitions, "partition")
}

func readMarker(dir string) (marker, error) {
	var m marker
	path := filepath.Join(dir, markerFile)
	data, err := bounded.ReadFile(path, maxMarkerBytes)
	if errors.Is(err, os.ErrNotExist) {
		return m, nil
	}
	if err == nil {
		err = json.Unmarshal(data, &m)
	}
	if err != nil {
		return m, exit.With(exit.Failure, fmt.Errorf("cannot read %s: %w", path, err), "use another directory with --data, or --ephemeral")
	}
	return m, nil
}

func writeMarker(dir string, m marker) error {
	data, err := json.Marshal(m)
	if err == nil {
		err = osio.MkdirAll(dir, 0o755)
	}
	if err == nil {
		err = osio.WriteFile(filepath.Join(dir, markerFile), append(data, '\n'), 0o644)
	}
	if err != nil {
		return exit.With(exit.Failure, fmt.Errorf("cannot write to the data directory %s: %w", dir, err), "use another directory with --data, or --ephemeral")
	}
	return nil
}
