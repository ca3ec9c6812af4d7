package inprocess_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/secure"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
)

// maintenanceTasks are what an operator may have to do while a cluster is overloaded.
var maintenanceTasks = map[string]func(*loadTrial, context.Context) error{
	"backup":          (*loadTrial).backUp,
	"join":            (*loadTrial).join,
	"restore":         (*loadTrial).restore,
	"rolling restart": (*loadTrial).restartAll,
}

// overloadWithMaintenance requires that a task finishes although the overload lasts.
func (l *loadTrial) overloadWithMaintenance() error {
	l.offerFor(l.timeout, 300)
	if err := l.maintain(l.task, 300); err != nil {
		return err
	}
	return l.requireRecovery()
}

// maintain offers a percentage of the capacity until a task has ended.
func (l *loadTrial) maintain(task string, percent int) error {
	ctx, cancel := context.WithTimeout(context.Background(), 90*time.Second)
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- maintenanceTasks[task](l, ctx) }()
	for len(done) == 0 {
		l.offerFor(time.Second, percent)
	}
	if err := <-done; err != nil {
		return fmt.Errorf("%s: %w", task, err)
	}
	return nil
}

// dialForBackups returns a client with the timeout of the commands backup and restore.
func dialForBackups(ctx context.Context, operator *inprocess.Client) (*client.Client, error) {
	cfg := operator.Config()
	cfg.RequestTimeout = time.Minute
	return client.Dial(ctx, cfg)
}

// backUp reads a snapshot of all partitions.
func (l *loadTrial) backUp(ctx context.Context) error {
	c, err := dialForBackups(ctx, l.run.Operator)
	if err != nil {
		return err
	}
	defer c.Close()
	if l.interruptedBackup {
		if err := l.abandonSnapshot(ctx); err != nil {
			return err
		}
	}
	keys, err := countInSnapshot(ctx, c)
	if err == nil && keys == 0 {
		return errors.New("the snapshot is empty")
	}
	return err
}

// abandonSnapshot asks for an endless pause of one partition, and never ends it.
func (l *loadTrial) abandonSnapshot(ctx context.Context) error {
	conn, err := l.run.Operator.DialGRPC(l.run.Cluster.Leader(1))
	if err != nil {
		return err
	}
	defer conn.Close()
	take := &kvpb.Request{Kind: kvpb.RequestKind_SNAPSHOT_TAKE, Partition: 1, Snapshot: 1, SnapshotPauseMs: math.MaxUint32}
	resp, err := kvpb.NewKVClient(conn).Do(ctx, take)
	if err == nil && resp.Code != kvpb.Code_OK {
		return fmt.Errorf("pausing partition 1: %s", resp.Message)
	}
	return err
}

func countInSnapshot(ctx context.Context, c *client.Client) (keys int, err error) {
	snapshot, err := c.Snapshot(ctx)
	if err != nil {
		return 0, err
	}
	defer snapshot.Close()
	for _, err := range snapshot.Scan(ctx, nil, false) {
		if err != nil {
			return 0, err
		}
		keys++
	}
	return keys, nil
}

// join starts another node, and waits until it votes in all the partitions that it should have.
func (l *loadTrial) join(ctx context.Context) error {
	n := l.run.Cluster.Node(l.nodes + 1)
	if err := n.Start(); err != nil {
		return err
	}
	o := inprocess.NewOperator(l.run)
	defer o.Close()
	joined := o.Insist(ctx, func(ctx context.Context, _ *inprocess.Node, c kvpb.ClusterClient) bool {
		var votes uint32
		for _, g := range n.Status().GetGroups() {
			if g.Group <= uint64(l.partitions) && slices.Contains(g.Voters, uint64(n.Number)) {
				votes++
			}
		}
		resp, err := c.Placement(ctx, &kvpb.PlacementRequest{})
		return err == nil && slices.ContainsFunc(resp.Nodes, func(p *kvpb.PlacedNode) bool {
			return p.Node == uint64(n.Number) && votes >= max(p.Wanted, 1)
		})
	})
	if !joined {
		return fmt.Errorf("%v has not got its replicas:\n%s", n, l.run.Cluster.Describe())
	}
	return nil
}

// restore overloads a second cluster, by restoring more than its links carry during one attempt.
func (l *loadTrial) restore(ctx context.Context) error {
	cluster := l.run.NewCluster("restored", l.run.Plan)
	for _, n := range cluster.Nodes {
		if err := n.Start(); err != nil {
			return err
		}
		defer n.Stop()
	}
	c, err := dialForBackups(ctx, cluster.NewClient(secure.Operator, "operator"))
	if err != nil {
		return err
	}
	defer c.Close()
	pairs := make([]client.RestoredPair, 15*l.valuesPerSecond)
	for i := range pairs {
		pairs[i] = client.RestoredPair{Key: fmt.Append(nil, i), Value: l.value, Version: 1}
	}
	restore, err := c.Restore(ctx, 1, 1)
	if err != nil {
		return err
	}
	if err := restore.Put(ctx, pairs); err != nil {
		return err
	}
	if err := restore.Finish(ctx); err != nil {
		return err
	}
	keys, err := countInSnapshot(ctx, c)
	if err == nil && keys != len(pairs) {
		return fmt.Errorf("the cluster has %d of %d keys", keys, len(pairs))
	}
	return err
}

// restartAll restarts one node after the other, as an upgrade does.
func (l *loadTrial) restartAll(context.Context) error {
	for _, n := range l.run.Cluster.Nodes {
		n.Stop()
		if err := n.Start(); err != nil {
			return err
		}
		time.Sleep(2 * time.Second)
	}
	return nil
}
