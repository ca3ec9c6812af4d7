package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/kv/grpcio"
)

// maxGrace bounds how long Stop waits for clients to receive their responses.
const maxGrace = 5 * time.Second

// maxHandOver bounds how long Stop waits for other nodes to take over the leadership. The node
// gives up much earlier, unless disks or links are slow.
const maxHandOver = 4 * time.Second

// leadershipHolder is a node that can give up its leadership. HandOver is called on the loop. It
// calls done there when the node no longer leads any group, or cannot transfer the remaining ones.
type leadershipHolder interface {
	HandOver(done func())
}

// Stop stops the node gracefully. It transfers its leaderships, so that the other nodes need not
// wait for an election timeout. It then rejects new requests, completes the pending ones with their
// true outcome, waits for its jobs, flushes the engine and closes everything. If ctx ends first,
// Stop returns its error and the shutdown continues in the background. After an earlier Stop or
// Kill, it waits for that call to finish.
func (s *Server) Stop(ctx context.Context) error {
	go s.ending.Do(func() {
		s.endErr = s.shutDown(ctx)
		close(s.ended)
	})
	select {
	case <-s.ended:
		return s.endErr
	case <-ctx.Done():
		return fmt.Errorf("node %d did not stop in time: %w", s.cfg.Node, ctx.Err())
	}
}

// Kill stops the node as a crash would: pending requests get no response, and nothing is flushed.
// It returns when the files are closed. Closing the log does not make any more of it durable.
func (s *Server) Kill() {
	s.ending.Do(func() {
		s.service.Close()
		s.health.End()
		s.conns.EndSilent()
		s.grpc.Stop()
		s.endErr = s.release()
		close(s.ended)
	})
	<-s.ended
}

func (s *Server) shutDown(ctx context.Context) error {
	s.health.Shutdown()
	s.probes.end("the node is stopping")
	s.service.Stop(ctx) // its calls still need this node
	handOver(ctx, s.loop, s.node, cmp.Or(s.cfg.handOverTimeout, maxHandOver))
	var failure error
	// An error means that ctx has ended. The following steps then stop everything abruptly.
	_ = s.loop.Call(ctx, func() {
		failure = s.node.Failed()
		s.node.Stop()
	})
	s.endScrub()
	s.kv.Stop()
	s.health.End()
	s.conns.EndSilent()
	s.peers.Close()
	s.stopGRPC(ctx)
	if failure == nil {
		_ = s.loop.Drain(ctx) // jobs hold snapshots of the engine, which must be closed before it is
	}
	s.loop.Close()
	if failure != nil {
		err := s.dir.Failed(failure)
		_ = s.release() // what cannot be closed fails for the same reason
		return err
	}
	err := s.engine.Flush()
	if err != nil {
		err = fmt.Errorf("flushing the storage engine: %w (no data is lost: the log has it)", err)
	}
	return errors.Join(err, s.release())
}

// handOver waits until the node has transferred its leadership, or until the timeout.
func handOver(ctx context.Context, loop grpcio.Loop, node leadershipHolder, timeout time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	done := make(chan struct{})
	if !loop.Post(func() { node.HandOver(sync.OnceFunc(func() { close(done) })) }) {
		return
	}
	select {
	case <-done:
	case <-ctx.Done():
	}
}

// stopGRPC gives calls some time to end on their own.
func (s *Server) stopGRPC(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, maxGrace)
	defer cancel()
	graceful := make(chan struct{})
	go func() {
		s.grpc.GracefulStop()
		close(graceful)
	}()
	select {
	case <-graceful:
	case <-ctx.Done():
		s.grpc.Stop()
		<-graceful
	}
}

// release closes everything that is open, in reverse order. It also cleans up after a failed Start.
func (s *Server) release() error {
	var errs []error
	add := func(what string, err error) {
		if err != nil {
			errs = append(errs, fmt.Errorf("closing %s: %w", what, err))
		}
	}
	if s.peers != nil {
		s.peers.Close()
	}
	if s.loop != nil {
		s.loop.Close()
	}
	if s.kv != nil {
		s.service.Close()
		s.kv.Close()
	}
	if s.metrics != nil {
		s.metrics.close()
	}
	if s.listener != nil {
		_ = s.listener.Close() // closed already if gRPC served on it
	}
	s.closeRedisListener()
	s.closeEtcdListeners()
	if s.book != nil {
		s.book.end()
	}
	if s.endRefresh != nil {
		s.endRefresh()
	}
	if s.endRecent != nil {
		s.endRecent()
	}
	if s.endScrub != nil {
		s.endScrub()
	}
	s.space.stop()
	s.running.Wait()
	if s.engine != nil {
		add("the storage engine", s.engine.Close())
	}
	if s.wal != nil {
		add("the log", s.wal.Close())
	}
	if s.dir != nil {
		add("the data directory", s.dir.Close())
	}
	return errors.Join(errs...)
}
