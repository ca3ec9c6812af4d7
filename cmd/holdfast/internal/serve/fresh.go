package serve

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/server"
)

// The values of --new.
const (
	freshAuto = "auto"
	freshYes  = "yes"
	freshNo   = "no"
)

// freshValue is --new. Tools that rewrite a YAML file may replace yes and no by true and false.
type freshValue string

// Set implements pflag.Value.
func (v *freshValue) Set(text string) error {
	switch yes, ok := config.Bool(text); {
	case !ok:
		*v = freshValue(text)
	case yes:
		*v = freshYes
	default:
		*v = freshNo
	}
	return nil
}

// String implements pflag.Value.
func (v *freshValue) String() string { return string(*v) }

// Type implements pflag.Value.
func (v *freshValue) Type() string { return "string" }

// mayBeEmpty reports whether the data directory is allowed to be empty (SERVE-2). If it is empty,
// the other members are consulted. If the cluster was created without this node, the node joins it
// (cfg.Join).
func (o *options) mayBeEmpty(ctx context.Context, cfg *server.Config) (bool, error) {
	switch o.fresh {
	case freshYes:
		return true, nil
	case freshNo:
		return false, nil
	}
	if o.rejoin || len(o.join) > 0 || hasData(o.data) {
		return false, nil
	}
	if len(o.peers) == 0 {
		return false, exit.With(exit.Failure,
			fmt.Errorf("the data directory %s of node %d is empty, and neither --peers nor --join names its cluster", o.data, o.id),
			"check --data and that the disk is mounted. To create a cluster, set --peers to its initial nodes; to join a running one, use --join, "+
				"with --rejoin if this member lost its data; --new creates a cluster of this node alone")
	}
	var others []string
	for id, address := range cfg.Members {
		if id != cfg.Node {
			others = append(others, address)
		}
	}
	reports, err := askMembers(ctx, others)
	if err != nil {
		return false, exit.With(exit.Failure, fmt.Errorf("the data directory %s of node %d is empty, and it may have been part of the cluster before: %w", o.data, o.id, err),
			fmt.Sprintf("restart it when that node responds. Only if node %d never ran before, start it once with --new", o.id))
	}
	complete := complete(reports, cfg.Node)
	for i := range reports {
		t := &reports[i]
		if t.status == nil || t.status.Cluster != server.ClusterID(o.cluster) {
			continue
		}
		if evidence, next := evidenceIn(t, cfg.Node, complete); evidence != "" {
			return false, exit.With(exit.Failure, fmt.Errorf("the data directory %s of node %d is empty, but the cluster is running and %s", o.data, o.id, evidence), next)
		}
		cfg.Join = cfg.Join || t.without(uint64(cfg.Node))
	}
	if cfg.Join {
		cfg.Logger.Info("the cluster was created without this node; joining it")
	}
	return true, nil
}

// without reports whether a sharded cluster was created without a node.
func (t *nodeReport) without(id uint64) bool {
	is, known := t.member(id)
	g := t.metadata()
	return t.status.Sharded && known && !is && (g == nil || memberOf(g, id) == nil)
}

// lostDataHint is the advice for a node whose data may be lost.
const lostDataHint = "check --data and that the disk is mounted. If the data is lost, start the node with --rejoin, which restores its replicas from the " +
	"other nodes. Only if it never ran before, start it once with --new"

// evidenceIn returns a member's evidence against starting with an empty directory, and what to do:
// either the node was part of the cluster, or it is not a member. The result is empty if there is
// no such evidence. complete is as in partOf.
func evidenceIn(t *nodeReport, self env.NodeID, complete bool) (evidence, next string) {
	const part = "this node may have been part of it: "
	groups := t.status.Groups
	is, known := t.member(uint64(self))
	switch {
	case t.status.Sharded && t.removed(uint64(self)):
		return fmt.Sprintf("node %d reports that this node was removed from it", t.status.Node), removedHint
	case t.status.Sharded && t.record(uint64(self)) != nil:
		return part + fmt.Sprintf("node %d knows it with another data directory", t.status.Node), lostDataHint
	case t.status.Sharded:
		// The metadata group may have initial members that the table does not list yet. Any other
		// node that is not in the table is new, because replicas of partitions are created only on
		// nodes in the table.
		g := t.metadata()
		groups, known = nil, false
		if g != nil && memberOf(g, uint64(self)) != nil {
			groups = []*kvpb.GroupStatus{g}
		}
	}
	if known && !is {
		next = "start it with --join instead of --peers, and add it with `holdfast cluster add`"
		return fmt.Sprintf("node %d reports that this node is not a member", t.status.Node), next
	}
	for _, g := range groups {
		if why := partOf(g, t.status.Node, self, complete && t.status.Sharded); why != "" {
			return part + why, lostDataHint
		}
	}
	return "", ""
}

// removedHint is the advice for a node that was removed.
const removedHint = "IDs cannot be reused: start it with another --id, and --join"

// hasData reports whether a directory has any entries. A directory that cannot be read counts as
// having data, so that opening it reports the error.
func hasData(dir string) bool {
	names, err := os.ReadDir(dir)
	if errors.Is(err, os.ErrNotExist) {
		return false
	}
	for _, n := range names {
		if n.Name() != "lost+found" {
			return true
		}
	}
	return err != nil
}
