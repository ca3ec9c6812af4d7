package peer

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Protocol is the version of the protocol between nodes.
const Protocol = 2

const (
	// helloTimeout bounds the wait for the response to a Hello.
	helloTimeout = 5 * time.Second
	// reportInterval is the interval at which peers are told how far this node's log is durable.
	reportInterval = 5 * time.Second
)

// localNode is the identity of this node, which it presents in its Hellos and compares with the
// Hellos of other nodes.
type localNode struct {
	cfg *Config
	// created is when the transport was created.
	created time.Time
	// store is the ID of this node's log, or 0 while it is unknown.
	store atomic.Uint64
	// initialMembers is a hash of the nodes that bootstrapped the cluster, or 0 if they are unknown
	// because this node joined later.
	initialMembers atomic.Uint64
	// run is nil unless Transport.SetRun was called.
	run *localRun
}

// localRun describes the current run of this node. See Transport.SetRun.
type localRun struct {
	runs    datadir.Runs
	moved   bool
	durable func() uint64
}

// current returns the run in the form that a Hello has.
func (r *localRun) current() *kvpb.Run {
	c := &r.runs.Current
	return &kvpb.Run{History: c.History, Number: c.Number, Id: c.ID, Durable: c.Durable}
}

func (n *localNode) setInitialMembers(ids []env.NodeID) {
	if len(ids) == 0 {
		return
	}
	buf := make([]byte, 0, 8*len(ids))
	for _, id := range slices.Sorted(slices.Values(ids)) {
		buf = binary.BigEndian.AppendUint64(buf, uint64(id))
	}
	n.initialMembers.Store(max(xxhash.Sum64(buf), 1)) // 0 means unknown
}

// hello returns a Hello that describes this node. verifier.hello adds what is known about the
// recipient.
func (n *localNode) hello(to env.NodeID, channel env.Channel) *kvpb.Hello {
	h := &kvpb.Hello{
		Protocol: Protocol, Cluster: n.cfg.Cluster, From: uint64(n.cfg.Self), To: uint64(to),
		Address: n.cfg.Address, Store: n.store.Load(), Channel: uint32(channel), FoundersHash: n.initialMembers.Load(),
		Founding: n.cfg.Bootstrap,
	}
	if n.run != nil {
		h.Run, h.PastRuns, h.Durable = n.run.current(), n.run.runs.Past, n.run.durable()
	}
	return h
}

// checkHello returns an error if the sender of a Hello does not fit this node's cluster or has
// dialed the wrong node (PEER-3). The error is addressed to the sender. Unknown nodes pass: they
// may be joining, or this node may not have learned of them yet. Raft decides what their messages
// mean.
func (n *localNode) checkHello(h *kvpb.Hello) error {
	cfg, initialMembers := n.cfg, n.initialMembers.Load()
	switch {
	case h == nil:
		return errNoHello
	case h.Protocol != Protocol:
		return fmt.Errorf("node %d uses protocol %d, you use %d: run compatible versions", cfg.Self, Protocol, h.Protocol)
	case h.Cluster != cfg.Cluster:
		return fmt.Errorf("node %d belongs to cluster %016x, you belong to cluster %016x: check --cluster and the addresses of the members",
			cfg.Self, cfg.Cluster, h.Cluster)
	case h.To != uint64(cfg.Self):
		return fmt.Errorf("this is node %d, you asked for node %d: check the addresses of the members", cfg.Self, h.To)
	case h.From == uint64(cfg.Self):
		return fmt.Errorf("your id is %d, which is the id of this node: give each node its own id", h.From)
	case h.From == 0 || h.From > 1<<32-1:
		return fmt.Errorf("your id is %d: ids must be 1 to 4294967295", h.From)
	case h.FoundersHash != 0 && initialMembers != 0 && h.FoundersHash != initialMembers:
		// The nodes would start with different Raft configurations, and could elect two leaders.
		return fmt.Errorf("nodes %d and %d were started with different initial members: start all nodes of a new cluster with the same ids in --peers",
			h.From, cfg.Self)
	case h.Founding != nil && cfg.Bootstrap != nil && (h.Founding.Partitions == 0) != (cfg.Bootstrap.Partitions == 0):
		return fmt.Errorf("node %d was started with --partitions %d, node %d with --partitions %d: a cluster is either unsharded (0) or has partitions; "+
			"restart the misconfigured node with the setting of the others and a new data directory, and keep the old one",
			h.From, h.Founding.Partitions, cfg.Self, cfg.Bootstrap.Partitions)
	case h.Channel >= uint32(env.NumChannels):
		return fmt.Errorf("unknown channel %d", h.Channel)
	}
	return nil
}

var errNoHello = errors.New("the stream must begin with a Hello")

// bootstrapDiffers reports whether this node and the sender of a Hello are initial members that
// were started with different settings for the new cluster.
func (n *localNode) bootstrapDiffers(h *kvpb.Hello) bool {
	theirs, ours := h.Founding, n.cfg.Bootstrap
	if theirs == nil || ours == nil || h.FoundersHash == 0 || n.initialMembers.Load() == 0 {
		return false
	}
	return theirs.Partitions != ours.Partitions || theirs.Replicas != ours.Replicas
}

// hasMoved reports whether this node had another address in its previous run.
func (n *localNode) hasMoved() bool { return n.run != nil && n.run.moved }

// prefersHints reports whether only the addresses given by the operator may be tried for now. That
// is the case just after this node has moved, because its data may be a copy, in which case the
// addresses in it lead to the original cluster.
func (n *localNode) prefersHints() bool {
	return n.hasMoved() && time.Since(n.created) < n.cfg.movedPause
}

// reportTicker returns the ticks at which a stream reports how far this node's log is durable. Only
// the control stream does.
func (n *localNode) reportTicker(channel env.Channel) (due <-chan time.Time, stop func()) {
	if channel != env.ChannelControl || n.run == nil {
		return nil, func() {}
	}
	t := time.NewTicker(n.cfg.reportInterval)
	return t.C, t.Stop
}

// durableReport returns the Hello that carries such a report.
func (n *localNode) durableReport() *kvpb.Hello {
	return &kvpb.Hello{Store: n.store.Load(), Run: &kvpb.Run{Id: n.run.runs.Current.ID}, Durable: n.run.durable()}
}
