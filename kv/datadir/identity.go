package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
)

// IdentityFile is the name of the file that says whose directory it is.
const IdentityFile = "IDENTITY"

// IdentityFormat is the newest version of the data directory that this program writes and reads.
// Format 1 fixed the members of the cluster; format 2 is that of an unsharded cluster, format 3 of
// one with partitions. Format 4 says by itself which of the two it is, and has a feature level.
const IdentityFormat = 4

// Identity says which member of which cluster a data directory belongs to.
type Identity struct {
	Cluster     uint64
	ClusterName string
	Node        env.NodeID
	// Founders are the ids of the nodes that the cluster began with, in any order; none for a
	// node that joined later. A directory remembers those it was created with, whatever it is
	// opened with later (Dir.Founders): the first entry of its log is made of
	// them when it begins, and nodes with other founders are refused (grpcio.Peers.SetFounders).
	Founders []env.NodeID
	// Sharded says that the cluster has partitions. The same group number means something else
	// where it has not, so that a directory is only ever used in one way.
	Sharded bool
	// Level is the highest feature level that the data may have (Dir.Accept); 0 counts as 1. A
	// directory is opened with the highest one that the program supports, and a new one gets that.
	Level uint64
}

// format is the version of a directory with this identity. It is the lowest one that can say all,
// so that the program that wrote a directory can still open it until the cluster's level is raised.
func (id *Identity) format() int {
	switch {
	case id.Level > 1:
		return IdentityFormat
	case id.Sharded:
		return 3
	}
	return 2
}

// state is how far the creation of a data directory got.
type state string

const (
	// stateCreating: the log and the engine may not be there yet; nothing has
	// been promised to anyone.
	stateCreating state = "creating"
	// stateReady: the log and the engine are there, and must be from now on.
	stateReady state = "ready"
)

// Owner is what IDENTITY says.
type Owner struct {
	Identity
	state state
	// format is the version it was written with.
	format int
}

// Ready says that the log and the engine must be there.
func (o *Owner) Ready() bool { return o.state == stateReady }

// identityJSON is the content of IDENTITY. The cluster id is hexadecimal text,
// as many JSON readers cannot hold 64-bit numbers. Members are the founders, sorted; the
// first programs of format 1 did not write them.
type identityJSON struct {
	Format      int          `json:"format"`
	Cluster     string       `json:"cluster"`
	ClusterName string       `json:"cluster_name"`
	Node        env.NodeID   `json:"node"`
	Members     []env.NodeID `json:"members,omitempty"`
	State       state        `json:"state"`
	Sharded     bool         `json:"sharded,omitempty"`
	Level       uint64       `json:"level,omitempty"`
}

// ReadIdentity tells whose directory it is. Errors: ErrBadIdentity, ErrNewerFormat, those of the
// file system, among them fs.ErrNotExist for a directory that is nobody's.
func ReadIdentity(files env.FS, dir string) (o Owner, err error) {
	data, err := readSmallFile(files, files.PathJoin(dir, IdentityFile))
	if err != nil {
		return o, err
	}
	var raw identityJSON
	if err := json.Unmarshal(data, &raw); err != nil {
		return o, fmt.Errorf("%w: %v", ErrBadIdentity, err)
	}
	if raw.Format > IdentityFormat {
		return o, fmt.Errorf("%w: it has format %d, this program knows up to %d", ErrNewerFormat, raw.Format, IdentityFormat)
	}
	id := Identity{ClusterName: raw.ClusterName, Node: raw.Node, Founders: raw.Members, Sharded: raw.Format == 3}
	if raw.Format >= 4 {
		id.Sharded, id.Level = raw.Sharded, raw.Level
	}
	_, err = fmt.Sscanf(raw.Cluster, "%016x", &id.Cluster)
	if err != nil || len(raw.Cluster) != 16 || raw.Format < 1 || raw.Format >= 4 && id.Level < 2 || id.Node < 1 ||
		raw.State != stateCreating && raw.State != stateReady ||
		len(id.Founders) > 0 && (!slices.IsSorted(id.Founders) || !slices.Contains(id.Founders, id.Node)) {
		return o, fmt.Errorf("%w: it makes no sense: format %d, cluster %q, node %d, members %v, state %q",
			ErrBadIdentity, raw.Format, raw.Cluster, raw.Node, raw.Members, raw.State)
	}
	return Owner{Identity: id, state: raw.State, format: raw.Format}, nil
}

func writeIdentity(files env.FS, dir string, id Identity, state state) error {
	raw := identityJSON{
		Format:      id.format(),
		Cluster:     fmt.Sprintf("%016x", id.Cluster),
		ClusterName: id.ClusterName,
		Node:        id.Node,
		Members:     id.Founders,
		State:       state,
	}
	if raw.Format >= 4 {
		raw.Sharded, raw.Level = id.Sharded, id.Level
	}
	data, err := json.MarshalIndent(raw, "", "  ")
	if err != nil {
		return err
	}
	return env.ReplaceFile(files, files.PathJoin(dir, IdentityFile), append(data, '\n'))
}

// HasIdentity tells whether a directory belongs to a node already.
func HasIdentity(files env.FS, dir string) (bool, error) {
	_, err := files.Stat(files.PathJoin(dir, IdentityFile))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// refusal is why a directory with the identity found may not be opened as another one; nil if it
// may.
func (id *Identity) refusal(path string, found *Identity) error {
	with := map[bool]string{true: "with partitions", false: "without partitions"}
	level, known := max(found.Level, 1), max(id.Level, 1)
	switch {
	case found.Cluster != id.Cluster:
		return &Error{
			Dir: path, Reason: ErrOtherCluster,
			Detail: fmt.Sprintf("it is of node %d of cluster %q, id %016x; this is node %d of cluster %q, id %016x",
				found.Node, found.ClusterName, found.Cluster, id.Node, id.ClusterName, id.Cluster),
			Next: "check the data directory and the cluster's name",
		}
	case found.Node != id.Node:
		return &Error{
			Dir: path, Reason: ErrOtherNode, Detail: fmt.Sprintf("it is of node %d, this is node %d", found.Node, id.Node),
			Next: "check the data directory and the node's id",
		}
	case level > known:
		return &Error{
			Dir: path, Reason: ErrNewerFormat, Detail: fmt.Sprintf("feature level %d, this program supports levels up to %d", level, known),
			Next: newerNext,
		}
	case found.Sharded != id.Sharded:
		return &Error{
			Dir: path, Reason: ErrOtherKind, Detail: fmt.Sprintf("it is of a cluster %s, this node is of one %s", with[found.Sharded], with[id.Sharded]),
			Next: "a cluster stays what it was made as: start the node with --partitions 0 if it has none, and without that flag if it has",
		}
	}
	return nil
}

// What to do about a directory whose IDENTITY is from a newer program, and about one without it.
const (
	newerNext        = "start it with the newer version of holdfast that wrote it"
	identityLostNext = "move the directory aside and start this node with an empty one and --rejoin: the other nodes, if they are a majority, " +
		"replace its replicas; or restore IDENTITY from a backup of this directory"
)

// Founders are the nodes that the cluster began with, ascending, as the directory was told when
// it was created; none if the node joined later, or ever had to rejoin. They count, not those
// that it is opened with.
func (d *Dir) Founders() []env.NodeID { return slices.Clone(d.id.Founders) }

// Level is the highest feature level that the data in the directory may have. Programs that do not
// support it refuse the directory.
func (d *Dir) Level() uint64 { return max(d.id.Level, 1) }

// Accept raises the level, durably. It may be called from any goroutine, but from one at a time,
// after MarkReady.
func (d *Dir) Accept(level uint64) error {
	if level <= d.Level() {
		return nil
	}
	next := d.id
	next.Level = level
	return d.identify(next, d.state)
}

// identify writes IDENTITY.
func (d *Dir) identify(id Identity, state state) error {
	if err := writeIdentity(d.files, d.path, id, state); err != nil {
		return ioError(d.path, "write IDENTITY in", err)
	}
	d.id, d.state, d.outdated = id, state, false
	return nil
}
