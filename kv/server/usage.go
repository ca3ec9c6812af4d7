package server

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/server/usage"
	"github.com/holdfastdb/holdfast/raft"
)

// startUsage starts measuring the node's keys and disk on demand, until ctx ends.
func (s *Server) startUsage(ctx context.Context) {
	s.usage = usage.New(usage.Sources{
		CountKeys: s.countKeys, ReadKeyspaces: s.readKeyspaces, DiskSpace: s.reportDiskSpace,
		DirSize: func() (uint64, error) { return usage.DirSize(s.cfg.FS, s.cfg.Dir) },
	})
	s.running.Go(func() { s.usage.Run(ctx) })
}

func (s *Server) countKeys(ctx context.Context, partition uint64) (machine.KeyCount, error) {
	snapshot, err := s.engine.Snapshot()
	if err != nil {
		return machine.KeyCount{}, err
	}
	count, err := machine.CountKeys(snapshot, raft.GroupID(partition), func() bool { return ctx.Err() != nil })
	return count, errors.Join(err, snapshot.Close())
}

func (s *Server) readKeyspaces(partition uint64) (machine.StoredKeyspaces, error) {
	snapshot, err := s.engine.Snapshot()
	if err != nil {
		return machine.StoredKeyspaces{}, err
	}
	stored, err := machine.ReadKeyspaces(snapshot, raft.GroupID(partition))
	return stored, errors.Join(err, snapshot.Close())
}

func (s *Server) reportDiskSpace() *kvpb.DiskUsage {
	disk := &kvpb.DiskUsage{Reserve: s.space.reserve}
	if free, size, err := s.diskSpace(); err == nil {
		disk.Free, disk.Size = free, size
	}
	return disk
}

// AddUsage implements grpcio.UsageReporter.
func (b *backend) AddUsage(ctx context.Context, req *kvpb.StatusRequest, status *kvpb.NodeStatus) {
	// The two waits overlap (USAGE-3). They set different fields.
	var adding sync.WaitGroup
	if req.GetKeyspaces() {
		adding.Go(func() { b.server.usage.AddKeyspaces(ctx, status) })
	}
	if req.GetUsage() {
		b.server.usage.Add(ctx, status)
	}
	adding.Wait()
}

// usageTimeout bounds how long KeyTotals waits for another node.
const usageTimeout = 2 * time.Second

// KeyTotals returns the key counts of the whole cluster. It asks all nodes, and returns as soon as
// each partition has a count from its leader, or after usageTimeout.
func (s *Server) KeyTotals(ctx context.Context) (usage.Totals, error) {
	var own *kvpb.NodeStatus
	partitions := 1
	err := s.loop.Call(ctx, func() {
		own = s.node.Status()
		if t := s.node.Table(); t != nil {
			partitions = max(t.Cluster.Partitions, 1)
		}
	})
	if err != nil {
		return usage.Totals{}, fmt.Errorf("count the keys: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, usageTimeout)
	defer cancel()
	responses, asked := make(chan *kvpb.NodeStatus, len(own.Members)), 0
	for _, m := range own.Members {
		if m.Node != own.Node {
			asked++
			go func() { responses <- s.askMember(ctx, m, &kvpb.StatusRequest{Usage: true}) }()
		}
	}
	s.usage.Add(ctx, own)
	statuses := []*kvpb.NodeStatus{own}
	for ; asked > 0 && usage.CountedByLeaders(statuses) < partitions; asked-- {
		statuses = append(statuses, <-responses)
	}
	return usage.Sum(statuses, partitions), nil
}

// askMember returns the status of another node, or nil.
func (s *Server) askMember(ctx context.Context, m *kvpb.Member, req *kvpb.StatusRequest) *kvpb.NodeStatus {
	conn, err := dial.Node(m.PeerAddress, s.secure.Open(s.cfg.Dial, m.Node, dial.DeadAfter), dial.Patient())
	if err != nil {
		return nil
	}
	defer conn.Close()
	status, err := kvpb.NewClusterClient(conn).Status(ctx, req)
	if err != nil || status.Node != m.Node || status.Cluster != ClusterID(s.cfg.ClusterName) {
		return nil
	}
	return status
}
