package etcd

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/etcd/snapfile"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/service"
)

const (
	// maxSnapshots bounds the snapshot files of a keyspace on one node. Further calls wait.
	maxSnapshots = 2
	// snapshotStall is how long a node keeps the file for a client that reads nothing.
	snapshotStall = time.Minute
	// snapshotPoll is how often the disk is measured while a file is sent.
	snapshotPoll = 250 * time.Millisecond
)

var errSnapshotStalled = etcdError(codes.DeadlineExceeded, "the client has not read the snapshot for %v", snapshotStall)

// snapshot sends the keyspace as etcd's snapshot file (GATE-7).
func (c *call) snapshot(ctx context.Context, s messages) error {
	if err := s.RecvMsg(&etcdpb.Empty{}); err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if _, err := c.readPart(ctx, &etcdpb.Query{}, c.allKeys(auth.Read)); err != nil {
		return err
	}
	ctx, stream := c.cfg.Service.OpenStream(ctx, c.from, service.StreamOptions{SurvivesCutOff: true})
	defer stream.Close()
	if !c.snapshots.acquire(ctx) {
		return snapshotError(ctx, ctx.Err())
	}
	file, err := c.buildSnapshot(ctx)
	if err != nil {
		c.snapshots.release()
		return snapshotError(ctx, err)
	}
	out := &snapshotSender{call: c, to: s, file: file}
	// Sending blocks while the client does not read, so another goroutine owns the file.
	go func() {
		stream.Cancel(out.supervise(ctx))
		file.Close()
		c.snapshots.release()
	}()
	if err := file.Send(ctx, out); err != nil {
		return snapshotError(ctx, err)
	}
	c.cfg.Logger.Info("sent a snapshot", "keyspace", string(c.name), "revision", file.Revision, "keys", file.Keys, "bytes", file.Size)
	if c.realm.HasRules() {
		c.cfg.Logger.Warn("the snapshot has no users or permissions: an etcd that is restored from it serves all keys to every client", "keyspace", string(c.name))
	}
	return nil
}

// buildSnapshot builds one file at a time on this node, which bounds the memory.
func (sp *space) buildSnapshot(ctx context.Context) (*snapfile.Snapshot, error) {
	if !sp.building.acquire(ctx) {
		return nil, ctx.Err()
	}
	defer sp.building.release()
	own, err := sp.cfg.Service.Client()
	if err != nil {
		return nil, err
	}
	return Export(ctx, own, string(sp.name), sp.cfg.Scratch, nil)
}

// snapshotError returns the error that ends a Snapshot call after err.
func snapshotError(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); cause != nil {
		err = cause
	}
	_, isStatus := status.FromError(err)
	switch {
	case errors.Is(err, snapfile.ErrNoSpace):
		return etcdError(codes.ResourceExhausted, "%v: use another node, or run `holdfast export --keyspace` on another machine", err)
	case ctx.Err() != nil:
		return streamError(ctx, err)
	case errors.Is(err, ErrLoading):
		return failureError(etcdpb.Failure_LOADING)
	case isStatus && !errors.Is(err, client.ErrSnapshotGone):
		return err
	}
	return etcdError(codes.Unavailable, "cannot take the snapshot: %v", err)
}

// snapshotSender sends each write as one response.
type snapshotSender struct {
	*call
	to   messages
	file *snapfile.Snapshot
	sent atomic.Int64
}

func (s *snapshotSender) Write(chunk []byte) (int, error) {
	if denied := s.from.Caller.Authorize(s.allKeys(auth.Read)); denied != nil {
		return 0, statusOf(denied)
	}
	remaining := max(s.file.Size-s.sent.Add(int64(len(chunk))), 0)
	err := s.to.SendMsg(&etcdpb.SnapshotResponse{
		Header: s.header(s.file.Revision), RemainingBytes: uint64(remaining), Blob: slices.Clone(chunk), Version: version,
	})
	if err != nil {
		return 0, err
	}
	return len(chunk), nil
}

// supervise returns when the file has to be deleted, with the reason.
func (s *snapshotSender) supervise(ctx context.Context) error {
	var sent int64
	movedAt := time.Now()
	for sleep.For(ctx, snapshotPoll) {
		if err := s.cfg.Scratch.CheckRoom(0); errors.Is(err, snapfile.ErrNoSpace) {
			return err
		}
		if now := s.sent.Load(); now != sent {
			sent = now
			movedAt = time.Now()
		} else if time.Since(movedAt) >= snapshotStall {
			return errSnapshotStalled
		}
	}
	return ctx.Err()
}

// semaphore has as many slots as its capacity.
type semaphore chan struct{}

// acquire waits for a slot. It returns false if ctx ends first.
func (s semaphore) acquire(ctx context.Context) bool {
	select {
	case s <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

func (s semaphore) release() { <-s }
