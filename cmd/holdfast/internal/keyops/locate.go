package keyops

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/hashing"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/node"
)

// Location says where a key is stored, or would be, in the form of the JSON output.
type Location struct {
	Key style.Blob `json:"key"`
	// Tag is the part of the key that is hashed, if that is not all of it.
	Tag style.Blob `json:"tag,omitempty"`
	// Hash is hexadecimal. It is empty in an unsharded cluster, where both numbers are 0.
	Hash       string   `json:"hash,omitempty"`
	Partition  uint64   `json:"partition"`
	Partitions uint32   `json:"partitions"`
	Nodes      []Holder `json:"nodes"`
	// Leader is 0 if none is known.
	Leader uint64 `json:"leader"`
	// Confirmed is set if the leader has reported Nodes and Leader just now. Otherwise they are from
	// the routing table, which may be behind.
	Confirmed bool `json:"confirmed"`
}

// Holder is a node that has a replica of a partition.
type Holder struct {
	Node    uint64 `json:"node"`
	Address string `json:"address"`
	// Learner is set for a replica that does not vote, such as one that is still being copied.
	Learner bool `json:"learner,omitempty"`
	// Silent is set if the node did not respond, although others did.
	Silent bool `json:"silent,omitempty"`
}

// Locate finds the partition of a key, and asks its nodes which of them leads it.
func Locate(ctx context.Context, conn *connect.Options, key []byte) (l Location, err error) {
	err = conn.WithCluster(ctx, "locate "+style.Bytes(key), func(c *connect.Cluster) error {
		l = locateInTable(c.Table, key)
		addresses := slices.Clone(conn.Endpoints)
		for _, n := range l.Nodes {
			addresses = append(addresses, n.Address)
		}
		slices.Sort(addresses)
		l.confirm(nodestatus.QueryAll(ctx, slices.Compact(addresses)))
		return nil
	})
	slices.SortFunc(l.Nodes, func(a, b Holder) int { return cmp.Compare(a.Node, b.Node) })
	return l, err
}

func locateInTable(t *kvpb.RoutingTable, key []byte) Location {
	l := Location{Key: key, Partitions: t.GetPartitions(), Nodes: []Holder{}}
	if l.Partitions == 0 {
		return l
	}
	hashed := key
	if tag, hasTag := hashing.Tag(key); hasTag && t.KeyTags {
		hashed, l.Tag = tag, tag
	}
	l.Hash = fmt.Sprintf("%016x", hashing.Hash(t.Seed, hashed))
	l.Partition = uint64(hashing.Partition(t.Seed, int(t.Partitions), hashed))
	for _, place := range t.Places {
		if place.Partition != l.Partition {
			continue
		}
		l.Leader = place.Leader
		for _, n := range t.Nodes {
			if slices.Contains(place.Replicas, n.Node) {
				l.Nodes = append(l.Nodes, Holder{Node: n.Node, Address: n.Address})
			}
		}
	}
	return l
}

// confirm replaces what the routing table says with what the nodes report.
func (l *Location) confirm(reports []nodestatus.Report) {
	responded := map[uint64]bool{}
	for _, r := range reports {
		if r.Status != nil {
			responded[r.Status.Node] = true
		}
	}
	if len(responded) == 0 { // The client lacks the permission for statuses.
		return
	}
	leader, group := nodestatus.Leader(reports, cmp.Or(l.Partition, uint64(node.TheGroup)))
	l.Leader, l.Confirmed = leader.GetNode(), leader != nil
	if l.Confirmed {
		l.Nodes = holdersOf(leader, group)
	}
	for i := range l.Nodes {
		l.Nodes[i].Silent = !responded[l.Nodes[i].Node]
	}
}

func holdersOf(leader *kvpb.NodeStatus, group *kvpb.GroupStatus) (holders []Holder) {
	addresses := map[uint64]string{}
	for _, m := range leader.Members {
		addresses[m.Node] = m.ClientAddress
	}
	for _, m := range group.Configuration {
		holders = append(holders, Holder{Node: m.Node, Address: addresses[m.Node], Learner: m.Role == kvpb.MemberRole_LEARNER})
	}
	return holders
}

// Text describes the location in a few lines.
func (l Location) Text() string {
	hash, partition := "none", "none: the cluster is unsharded"
	if l.Partitions > 0 {
		hash, partition = l.Hash, fmt.Sprintf("%d of %d", l.Partition, l.Partitions)
	}
	if l.Tag != nil {
		hash += fmt.Sprintf(" (of the tag %s)", style.Line(l.Tag))
	}
	var nodes []string
	for _, n := range l.Nodes {
		nodes = append(nodes, n.text())
	}
	leader := fmt.Sprint("node ", l.Leader)
	switch {
	case l.Leader == 0:
		leader = "none at the moment"
	case !l.Confirmed:
		leader += " (last known)"
	}
	return fmt.Sprintf("hash       %s\npartition  %s\nnodes      %s\nleader     %s", hash, partition, cmp.Or(strings.Join(nodes, ", "), "unknown"), leader)
}

func (h Holder) text() string {
	switch {
	case h.Silent:
		return fmt.Sprintf("%d (no response)", h.Node)
	case h.Learner:
		return fmt.Sprintf("%d (learner)", h.Node)
	}
	return fmt.Sprint(h.Node)
}
