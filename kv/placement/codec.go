package placement

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/raft/canon"
)

// The first byte of every encoded record and message is recordVersion, or levelVersion for the
// record of a cluster above the first feature level, and for its table. An older program rejects
// levelVersion.
const (
	recordVersion = 1
	levelVersion  = 2
)

var (
	errVersion = errors.New("unknown format version: written by a newer build")
	errFlags   = errors.New("unknown flags")
	errOrder   = errors.New("the entries are not ascending")
	errForm    = errors.New("not the canonical encoding")
)

// The encodings are a byte for the version, then unsigned varints in their shortest form; strings
// and lists are preceded by their length. So everything has exactly one encoding.

// AppendCluster appends the record's value: version, partitions, replicas, virtual nodes, seed,
// name; with levelVersion the feature level and a byte of flags (1: key tags, 2: recovered) follow,
// and the id of a recovered cluster.
func AppendCluster(dst []byte, c *Cluster) []byte {
	dst = append(dst, c.encoding())
	return appendCluster(dst, c)
}

// encoding is the version of the record.
func (c *Cluster) encoding() byte {
	if c.Level > feature.LevelFirst {
		return levelVersion
	}
	return recordVersion
}

func appendCluster(dst []byte, c *Cluster) []byte {
	for _, v := range [...]uint64{uint64(c.Partitions), uint64(c.Replicas), uint64(c.VirtualNodes), c.Seed} {
		dst = binary.AppendUvarint(dst, v)
	}
	dst = canon.AppendString(dst, c.Name)
	if c.encoding() == recordVersion {
		return dst
	}
	flags := byte(0)
	if c.KeyTags {
		flags = flagKeyTags
	}
	if c.Recovered == 0 {
		return append(binary.AppendUvarint(dst, c.Level), flags)
	}
	dst = append(binary.AppendUvarint(dst, c.Level), flags|flagRecovered)
	return binary.AppendUvarint(dst, c.Recovered)
}

const (
	flagKeyTags   = 1
	flagRecovered = 2
)

// forcedState is written as the state of a node whose drain is forced.
const forcedState = uint64(Removed) + 1

// AppendNode appends the record's value: version, id, state, store, weight, address, zone.
func AppendNode(dst []byte, n *Node) []byte {
	dst = append(dst, recordVersion)
	return appendNode(dst, n)
}

func appendNode(dst []byte, n *Node) []byte {
	state := uint64(n.State)
	if n.Forced {
		state = forcedState
	}
	for _, v := range [...]uint64{n.ID, state, n.Store, uint64(n.Weight)} {
		dst = binary.AppendUvarint(dst, v)
	}
	return canon.AppendString(canon.AppendString(dst, n.Address), n.Zone)
}

// AppendPartition appends the record's value: version, group, epoch, target nodes, initial replicas
// (node and store each).
func AppendPartition(dst []byte, p *Partition) []byte {
	dst = append(dst, recordVersion)
	dst = binary.AppendUvarint(dst, p.Group)
	dst = binary.AppendUvarint(dst, p.Epoch)
	dst = appendNodes(dst, p.Replicas)
	dst = binary.AppendUvarint(dst, uint64(len(p.Initial)))
	for _, r := range p.Initial {
		dst = binary.AppendUvarint(dst, r.Node)
		dst = binary.AppendUvarint(dst, r.Store)
	}
	return dst
}

func appendNodes(dst []byte, nodes []uint64) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(nodes)))
	for _, n := range nodes {
		dst = binary.AppendUvarint(dst, n)
	}
	return dst
}

// DecodeCluster decodes exactly one valid record.
func DecodeCluster(b []byte) (Cluster, error) {
	r := newClusterReader(b)
	c := r.cluster()
	if err := r.done(); err != nil {
		return Cluster{}, err
	}
	if err := c.check(); err != nil {
		return Cluster{}, err
	}
	return c, nil
}

// DecodeNode decodes exactly one valid record.
func DecodeNode(b []byte) (Node, error) {
	r := newReader(b)
	n := r.node()
	if err := r.done(); err != nil {
		return Node{}, err
	}
	if err := n.check(); err != nil {
		return Node{}, err
	}
	return n, nil
}

// DecodePartition decodes exactly one valid record.
func DecodePartition(b []byte) (Partition, error) {
	r := newReader(b)
	p := Partition{Group: r.Upto(MetaGroup), Epoch: r.Number(), Replicas: r.nodes()}
	for range r.Upto(MaxReplicas) {
		p.Initial = append(p.Initial, Replica{Node: r.Upto(maxNode), Store: r.Number()})
	}
	if err := r.done(); err != nil {
		return Partition{}, err
	}
	if err := p.check(); err != nil {
		return Partition{}, err
	}
	return p, nil
}

// reader reads the values of records and messages.
type reader struct {
	canon.Reader
	version byte
}

// newReader returns a reader that is positioned after the version byte.
func newReader(b []byte) *reader {
	r := newClusterReader(b)
	if r.Err() == nil && r.version != recordVersion {
		r.Fail(fmt.Errorf("%w: %d, this build knows %d", errVersion, r.version, recordVersion))
	}
	return r
}

// newClusterReader is for encodings that contain the cluster record.
func newClusterReader(b []byte) *reader {
	r := &reader{Reader: canon.NewReader(b)}
	r.version = r.Byte()
	if r.Err() == nil && r.version != recordVersion && r.version != levelVersion {
		r.Fail(fmt.Errorf("%w: %d, this build knows versions up to %d", errVersion, r.version, levelVersion))
	}
	return r
}

// done returns the first error, also for trailing bytes.
func (r *reader) done() error {
	if err := r.Done(); err != nil {
		return fmt.Errorf("placement: codec: %w", err)
	}
	return nil
}

func (r *reader) nodes() (nodes []uint64) {
	for range r.Upto(MaxReplicas) {
		nodes = append(nodes, r.Upto(maxNode))
	}
	return nodes
}

func (r *reader) cluster() Cluster {
	c := Cluster{
		Level:      feature.LevelFirst,
		Partitions: int(r.Upto(MaxPartitions)), Replicas: int(r.Upto(MaxReplicas)),
		VirtualNodes: int(r.Upto(1 << 16)), Seed: r.Number(), Name: r.Text(MaxName),
	}
	if r.version == recordVersion {
		return c
	}
	if c.Level = r.Upto(feature.MaxLevel); r.Err() == nil && c.Level <= feature.LevelFirst {
		r.Fail(errForm)
	}
	flags := r.Byte()
	if r.Err() == nil && flags&^(flagKeyTags|flagRecovered) != 0 {
		r.Fail(errFlags)
	}
	c.KeyTags = flags&flagKeyTags != 0
	if flags&flagRecovered != 0 {
		if c.Recovered = r.Number(); r.Err() == nil && c.Recovered == 0 {
			r.Fail(errForm)
		}
	}
	return c
}

func (r *reader) node() Node {
	n := Node{ID: r.Upto(maxNode)}
	state := r.Upto(forcedState)
	n.State = NodeState(state)
	if state == forcedState {
		n.State, n.Forced = Draining, true
	}
	n.Store, n.Weight = r.Number(), uint32(r.Upto(1<<16))
	n.Address, n.Zone = r.Text(MaxAddress), r.Text(MaxZone)
	return n
}
