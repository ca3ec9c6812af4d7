package node

import (
	"errors"
	"fmt"

	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/replica"
)

// This file has the node's part in a repair (HEALTH-7). The shell verifies files, and asks the
// other nodes for their statuses.

// IsDamage reports whether an error means that the node's data is damaged.
func IsDamage(err error) bool { return replica.IsDamage(err) }

// ErrDiscarded is wrapped by the error with which Discard stops a node.
var ErrDiscarded = errors.New("the other nodes have verified their copies, so this node gives up its damaged data")

// Damage returns the damage that the node has last found in its data, or nil.
func (n *Node) Damage() error { return n.health.monitor.Damage() }

// NoteDamage records damage that the shell has found.
func (n *Node) NoteDamage(err error) { n.health.monitor.SetDamage(err) }

// SetScrub records what the shell has learned by verifying the node's files. s must not change
// afterwards. A pass without findings shows that earlier damage is gone, unless a replica is still
// halted: the disk has recovered, or the damaged file is no longer needed.
func (n *Node) SetScrub(s *kvpb.ScrubStatus) {
	n.scrub = s
	if s.Finished == 0 || s.Damage != "" || s.Error != "" {
		return
	}
	var halted error
	for r := range n.Replicas() {
		if err := r.Halted(); err != nil {
			halted = err
		}
	}
	n.health.monitor.SetDamage(halted)
	if halted == nil {
		n.keptBecause = ""
	}
}

// KeepData records why the node may not give up its damaged data yet, for its status.
func (n *Node) KeepData(because string) { n.keptBecause = because }

// Discard stops a damaged node, so that its next start sets its data aside. The shell calls it once
// health.WhyKeep has no objection.
func (n *Node) Discard() {
	if damage := n.Damage(); damage != nil {
		n.Fail(fmt.Errorf("%w: %w", ErrDiscarded, damage))
	}
}
