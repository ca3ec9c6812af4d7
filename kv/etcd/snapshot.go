package etcd

import (
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/etcd/snapfile"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/service"
)

const (
	// maxSnapshots bounds the snapshots of a keyspace that one node sends. Further calls wait.
	maxSnapshots = 2
	// snapshotStall is how long a node keeps a snapshot for a client that reads nothing.
	snapshotStall = time.Minute
	// snapshotPoll is how often the disk is measured while a snapshot with a temporary file waits.
	snapshotPoll = 250 * time.Millisecond
)

var errSnapshotStalled = etcdError(codes.DeadlineExceeded, "the client has not read the snapshot for %v", snapshotStall)

// snapshot sends the keyspace as etcd's snapshot file (GATE-7).
func (c *call) snapshot(ctx context.Context, s messages) error {
	if err := s.RecvMsg(&etcdpb.Empty{}); err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	want, err := c.askFreshness(ctx)
	if err != nil {
		return err
	}
	ctx, stream := c.cfg.Service.OpenStream(ctx, c.from, service.StreamOptions{SurvivesCutOff: true})
	defer stream.Close()

	// Sending blocks while the client does not read, so another goroutine owns the snapshot.
	out := &snapshotWriter{call: c, ctx: ctx, responses: make(chan *etcdpb.SnapshotResponse)}
	var failure error
	started := c.cfg.Service.Go(func() {
		defer close(out.responses)
		failure = out.run(want)
	})
	if !started {
		return errStopped
	}
	for resp := range out.responses {
		if err := s.SendMsg(resp); err != nil {
			return err
		}
	}
	if failure != nil {
		return snapshotError(ctx, failure)
	}
	log := c.cfg.Logger.With("keyspace", string(c.name), "revision", out.file.Revision, "keys", out.file.Keys, "bytes", out.file.Size)
	if want.stale {
		log.Warn("sent a snapshot of this node's replica, which may lack the latest writes, because no majority has responded")
	} else {
		log.Info("sent a snapshot")
	}
	if c.realm.HasRules() {
		c.cfg.Logger.Warn("the snapshot has no users or permissions: an etcd that is restored from it serves all keys to every client", "keyspace", string(c.name))
	}
	return nil
}

// snapshotError returns the error that ends a Snapshot call after err.
func snapshotError(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); cause != nil {
		err = cause
	}
	_, isStatus := status.FromError(err)
	switch {
	case errors.Is(err, snapfile.ErrNoSpace):
		return etcdError(codes.ResourceExhausted,
			"%v: use a node that has a replica of the keyspace, or run `holdfast export --keyspace` on another machine", err)
	case ctx.Err() != nil:
		return streamError(ctx, err)
	case errors.Is(err, ErrLoading):
		return failureError(etcdpb.Failure_LOADING)
	case isStatus && !errors.Is(err, client.ErrSnapshotGone):
		return err
	}
	return etcdError(codes.Unavailable, "cannot take the snapshot: %v", err)
}

// snapshotWriter turns a snapshot into responses, one for each write.
type snapshotWriter struct {
	*call
	ctx       context.Context
	responses chan *etcdpb.SnapshotResponse
	file      preparedSnapshot
	written   int64
}

// run prepares the snapshot, writes it, and releases it.
func (w *snapshotWriter) run(want freshness) (err error) {
	if w.snapshots.Acquire(w.ctx) != nil {
		return w.ctx.Err()
	}
	defer w.snapshots.Release()
	w.file, err = w.prepareSnapshot(w.ctx, want)
	if err != nil {
		return err
	}
	defer w.file.Close()
	// The replica may have values that were written after the client has lost its permissions.
	if err := w.cfg.Service.AwaitCurrency(w.ctx, w.from.Caller, auth.Frozen, requestTimeout); err != nil {
		return statusOf(err)
	}
	// A backup is not refused for a lack of memory. Other calls make room for it.
	held := w.newAccount()
	held.Add(int64(w.file.memory))
	defer held.Resize(0)
	w.file.ChunkBytes = w.cfg.Limits.SnapshotChunk
	return w.file.Send(w.ctx, w)
}

func (w *snapshotWriter) Write(chunk []byte) (int, error) {
	if denied := w.from.Caller.Authorize(w.allKeys(auth.Read)); denied != nil {
		return 0, statusOf(denied)
	}
	w.written += int64(len(chunk))
	resp := &etcdpb.SnapshotResponse{
		Header: w.header(w.file.Revision), RemainingBytes: uint64(max(w.file.Size-w.written, 0)), Blob: slices.Clone(chunk), Version: version,
	}
	for range snapshotStall / snapshotPoll {
		if w.file.UsesDisk {
			if err := w.cfg.Scratch.CheckRoom(0); errors.Is(err, snapfile.ErrNoSpace) {
				return 0, err
			}
		}
		select {
		case w.responses <- resp:
			return len(chunk), nil
		case <-w.ctx.Done():
			return 0, w.ctx.Err()
		case <-time.After(snapshotPoll):
		}
	}
	return 0, errSnapshotStalled
}
