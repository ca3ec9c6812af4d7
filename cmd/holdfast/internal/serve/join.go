package serve

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/server"
)

// checkJoining checks --join, --rejoin and --new against each other and against this node's
// address.
func (o *options) checkJoining(members map[env.NodeID]string) error {
	for _, address := range o.join {
		if err := connect.CheckAddress(address); err != nil {
			return exit.Usagef("example: --join 127.0.0.1:7001,127.0.0.1:7002", "--join: %w", err)
		}
	}
	if len(o.join) == 0 && !o.rejoin {
		return nil
	}
	if o.fresh == freshYes {
		const next = "omit --new: it is for the initial nodes of a cluster"
		if o.waitForPeers {
			return exit.Usagef(next, "--new cannot be used for node %d: it joins the cluster, since it is not in --peers", o.id)
		}
		return exit.Usagef(next, "--new cannot be combined with --join or --rejoin")
	}
	if own := members[env.NodeID(o.id)]; unspecified(own) {
		return exit.Usagef("set the address that the others use with --advertise HOST:PORT", "%s is not a reachable address", own)
	}
	if o.rejoin && len(o.join) == 0 && len(members) == 1 && !hasData(o.data) {
		return exit.Usagef("set --peers to the other nodes, or --join to one of them", "--rejoin needs the address of another node")
	}
	return nil
}

const (
	// retryPause is the pause between two queries to nodes that are not up yet, and logInterval is
	// the pause between log lines about the wait.
	retryPause, logInterval = time.Second, time.Minute
)

// askCluster asks the nodes at --join for the members, and returns an error if this node has no
// data and cannot join (SERVE-3). With waitForPeers it waits for the cluster to form.
func (o *options) askCluster(ctx context.Context, cfg *server.Config) error {
	if len(o.join) == 0 {
		return nil
	}
	if hasData(o.data) {
		connect.Hurry()
	}
	var said time.Time
	for {
		none, err := o.askOnce(ctx, cfg)
		if err == nil || !none || !o.waitForPeers {
			return err
		}
		if time.Since(said) >= logInterval {
			said = time.Now()
			cfg.Logger.Warn("waiting for the nodes in --peers to form a cluster", "reason", err)
		}
		if !sleep.For(ctx, retryPause) {
			return err
		}
	}
}

// askOnce is askCluster without waiting. none is set if it failed because no member responded.
func (o *options) askOnce(ctx context.Context, cfg *server.Config) (none bool, err error) {
	var told []nodeReport
	var silent []string
	for _, t := range askAll(ctx, o.join) {
		if t.err != nil {
			silent = append(silent, fmt.Sprintf("%s: %v", t.endpoint, t.err))
			continue
		}
		told = append(told, t)
		maps.Copy(cfg.Members, o.addressesIn(t.status, t.endpoint))
	}
	if hasData(o.data) {
		return false, nil
	}
	if len(told) == 0 {
		return true, exit.With(exit.NotApplied, fmt.Errorf("node %d cannot join: no node responds at %s (%s)", o.id, o.through(), strings.Join(silent, "; ")),
			"restart it when a node of the cluster is up at one of these addresses")
	}
	return o.checkCluster(told)
}

// through returns the name of the flag that lists the nodes to join through.
func (o *options) through() string {
	if o.waitForPeers {
		return "--peers"
	}
	return "--join"
}

// addressesIn returns a node's own address and the addresses of the other nodes that it knows.
func (o *options) addressesIn(s *kvpb.NodeStatus, asked string) map[env.NodeID]string {
	found := map[env.NodeID]string{}
	if s.Node != 0 {
		found[env.NodeID(s.Node)] = asked
	}
	for _, m := range s.Members {
		if m.PeerAddress != "" {
			found[env.NodeID(m.Node)] = m.PeerAddress
		}
	}
	delete(found, env.NodeID(o.id))
	return found
}

// checkCluster returns an error if this node, which has no data, cannot join the cluster that
// responded. none is as in askOnce.
func (o *options) checkCluster(told []nodeReport) (none bool, err error) {
	working := false
	for i := range told {
		_, known := told[i].member(o.id)
		if next, why := o.obstacle(&told[i]); why != "" {
			return false, exit.With(exit.Failure, fmt.Errorf("node %d cannot join: %s", o.id, why), next)
		}
		working = working || known
	}
	if !working {
		return true, exit.With(exit.Failure, fmt.Errorf("node %d cannot join: none of the nodes at %s is a member of the cluster", o.id, o.through()),
			fmt.Sprintf("set %s to members of the running cluster", o.through()))
	}
	return false, nil
}

// obstacle returns why this node cannot join, according to one other node, and what to do about it.
func (o *options) obstacle(t *nodeReport) (next, why string) {
	s := t.status
	is, known := t.member(o.id)
	switch {
	case s.Cluster != server.ClusterID(o.cluster):
		return "correct --cluster or " + o.through(), fmt.Sprintf("node %d belongs to cluster %q, this node to cluster %q", s.Node, s.ClusterName, o.cluster)
	case s.Node == o.id:
		return "use another --id", fmt.Sprintf("the node that responds at %s is node %d itself", o.through(), o.id)
	case s.Sharded && o.partitions == 0:
		return "start it without --partitions 0", fmt.Sprintf("cluster %q is sharded", o.cluster)
	case !s.Sharded && o.partitions > 0:
		return "start it with --partitions 0", fmt.Sprintf("cluster %q is unsharded", o.cluster)
	case t.removed(o.id):
		return removedHint, fmt.Sprintf("node %d reports that node %d was removed from the cluster", s.Node, o.id)
	case is && !o.rejoin:
		return "check --data and that the disk is mounted; if its data is lost, start it with --rejoin. A new node needs another --id",
			fmt.Sprintf("its data directory %s is empty, but node %d reports that node %d is already a member", o.data, s.Node, o.id)
	case known && !is && o.rejoin:
		next = "start it without --rejoin"
		if !s.Sharded {
			next += ", and add it with `holdfast cluster add`"
		}
		return next, fmt.Sprintf("--rejoin is for a member that lost its data, but node %d reports that node %d is not a member", s.Node, o.id)
	}
	return "", ""
}
