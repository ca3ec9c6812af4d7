package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
)

// IdentityFile is the name of the file that identifies the directory's owner.
const IdentityFile = "IDENTITY"

// IdentityFormat is the newest version of the data directory that this program writes and reads.
// Format 1 fixed the members of the cluster; format 2 is for an unsharded cluster, and format 3 for
// a sharded cluster. Format 4 has a field for that distinction, and a feature level.
const IdentityFormat = 4

// Identity specifies which member of which cluster a data directory belongs to.
type Identity struct {
	Cluster     uint64
	ClusterName string
	Node        env.NodeID
	// InitialMembers are the ids of the cluster's initial members, in any order, or empty for a
	// node that joined later. A directory keeps the initial members that it was created with,
	// whatever it is opened with later (Dir.InitialMembers). The first entry of its log is built
	// from them, and peers with different initial members are rejected.
	InitialMembers []env.NodeID
	// Sharded is set if the cluster has partitions. Group numbers have a different meaning in an
	// unsharded cluster, so a directory can never switch between the two.
	Sharded bool
	// Level is the highest feature level that the data may have (Dir.Accept); 0 counts as 1. A
	// directory is opened with the highest level that the program supports, and a new directory
	// records that level.
	Level uint64
}

// format returns the format of a directory with this identity. It is the lowest format that can
// represent the identity, so that the program that wrote a directory can still open it until the
// cluster's level is raised.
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
	// stateCreating: the log and the engine may not exist yet, and the node has not voted or
	// acknowledged anything.
	stateCreating state = "creating"
	// stateReady: the log and the engine exist, and must exist from now on.
	stateReady state = "ready"
)

// Owner is the content of IDENTITY.
type Owner struct {
	Identity
	state state
	// format is the version it was written with.
	format int
}

// Ready reports whether the log and the engine must exist.
func (o *Owner) Ready() bool { return o.state == stateReady }

// identityJSON is the content of IDENTITY. The cluster id is hexadecimal text, as many JSON readers
// cannot hold 64-bit numbers. Members are the initial members, sorted. The earliest programs with
// format 1 did not write them.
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

// ReadIdentity returns the owner of a directory. Errors: ErrBadIdentity, ErrNewerFormat and file
// system errors, including fs.ErrNotExist for a directory without an owner.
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
	id := Identity{ClusterName: raw.ClusterName, Node: raw.Node, InitialMembers: raw.Members, Sharded: raw.Format == 3}
	if raw.Format >= 4 {
		id.Sharded, id.Level = raw.Sharded, raw.Level
	}
	_, err = fmt.Sscanf(raw.Cluster, "%016x", &id.Cluster)
	if err != nil || len(raw.Cluster) != 16 || raw.Format < 1 || raw.Format >= 4 && id.Level < 2 || id.Node < 1 ||
		raw.State != stateCreating && raw.State != stateReady ||
		len(id.InitialMembers) > 0 && (!slices.IsSorted(id.InitialMembers) || !slices.Contains(id.InitialMembers, id.Node)) {
		return o, fmt.Errorf("%w: invalid content: format %d, cluster %q, node %d, members %v, state %q",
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
		Members:     id.InitialMembers,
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

// HasIdentity reports whether a directory belongs to a node already.
func HasIdentity(files env.FS, dir string) (bool, error) {
	_, err := files.Stat(files.PathJoin(dir, IdentityFile))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// refusal returns why a directory that has the identity found may not be opened as id, or nil if it
// may.
func (id *Identity) refusal(path string, found *Identity) error {
	with := map[bool]string{true: "with partitions", false: "without partitions"}
	level, known := max(found.Level, 1), max(id.Level, 1)
	switch {
	case found.Cluster != id.Cluster:
		return &Error{
			Dir: path, Reason: ErrOtherCluster,
			Detail: fmt.Sprintf("it belongs to node %d of cluster %q, id %016x; this is node %d of cluster %q, id %016x",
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
			Dir: path, Reason: ErrOtherKind, Detail: fmt.Sprintf("it belongs to a cluster %s, but this node is in a cluster %s", with[found.Sharded], with[id.Sharded]),
			Next: "a cluster cannot change its kind: start the node with --partitions 0 if it has none, and without that flag if it has",
		}
	}
	return nil
}

// The advice for a directory whose IDENTITY was written by a newer program, and for a directory
// that has lost its IDENTITY.
const (
	newerNext        = "start it with the newer version of holdfast that wrote it"
	identityLostNext = "move the directory aside and start this node with an empty one and --rejoin: the other nodes, if they are a majority, " +
		"replace its replicas; or restore IDENTITY from a backup of this directory"
)

// InitialMembers returns the cluster's initial members in ascending order, as recorded when the
// directory was created. The result is empty if the node joined later or ever had to rejoin. The
// recorded members take precedence over those passed to Open.
func (d *Dir) InitialMembers() []env.NodeID { return slices.Clone(d.id.InitialMembers) }

// Level is the highest feature level that the data in the directory may have. Programs that do not
// support it reject the directory.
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
