package server

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/osio"
	"github.com/holdfastdb/holdfast/kv/storage"
)

const (
	// firstScrubAfter leaves the disk to the replay of the log. A pass that has failed is repeated
	// after scrubRetry, since the node may have deleted the file in question.
	firstScrubAfter = 10 * time.Second
	scrubEvery      = 24 * time.Hour
	scrubRetry      = 10 * time.Minute
	// A pass rests for scrubPause after each scrubStep bytes, so it reads at most 16 MiB per
	// second.
	scrubStep  = 1 << 20
	scrubPause = time.Second / 16
)

// scrubber verifies the node's files in the background, so that damage is repaired before a second
// replica has some too.
type scrubber struct {
	server *Server
	engine *storage.Pebble
	// status is replaced, and never changed.
	status atomic.Pointer[kvpb.ScrubStatus]
	// wake asks for a pass.
	wake chan struct{}
	// ended is closed when no further pass will run.
	ended <-chan struct{}

	mu sync.Mutex
	// nextPass is closed when the pass that has not begun yet has ended.
	nextPass chan struct{}
}

// startScrubbing runs the passes until endScrub is called. It must be called before the loop runs.
func (s *Server) startScrubbing() {
	ctx, cancel := context.WithCancel(context.Background())
	c := &scrubber{
		server: s, engine: s.engine.(*storage.Pebble),
		wake: make(chan struct{}, 1), ended: ctx.Done(), nextPass: make(chan struct{}),
	}
	c.status.Store(&kvpb.ScrubStatus{})
	s.node.SetScrub(c.status.Load())
	s.scrubber = c
	s.registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "holdfast_scrub_last_success_timestamp_seconds",
		Help: "When the node last verified the checksums of all its data, or 0 if it has not since it started.",
	}, func() float64 { return float64(c.status.Load().Finished) }))
	s.endScrub = cancel
	s.running.Go(func() { c.run(ctx) })
	s.running.Go(func() { s.repair(ctx) })
}

// run makes passes until ctx ends.
func (c *scrubber) run(ctx context.Context) {
	due := time.NewTimer(firstScrubAfter)
	defer due.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.wake:
		case <-due.C:
		}
		c.mu.Lock()
		done := c.nextPass
		c.nextPass = make(chan struct{})
		c.mu.Unlock()

		failure := c.pass(ctx)
		if ctx.Err() != nil {
			return
		}
		close(done)
		if failure != nil {
			due.Reset(scrubRetry)
		} else {
			due.Reset(scrubEvery)
		}
	}
}

// pass verifies the log and the engine, and publishes the result.
func (c *scrubber) pass(ctx context.Context) error {
	s := c.server
	began := time.Now()
	files := &pacedFS{FS: s.cfg.FS, ctx: ctx}
	err := s.wal.Scrub(files)
	if err == nil {
		err = c.engine.Scrub(files)
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	status := proto.CloneOf(c.status.Load())
	switch {
	case datadir.IsDamage(err):
		status.Damage = validUTF8(err.Error())
		s.log.Error("the stored data is damaged", "error", err)
	case err != nil:
		status.Error = validUTF8(err.Error())
	default:
		took := time.Since(began)
		status = &kvpb.ScrubStatus{Finished: time.Now().Unix(), DurationMs: uint64(took.Milliseconds()), Bytes: files.read}
		s.log.Info("verified the stored data", "bytes", files.read, "took", took.Round(time.Millisecond))
	}
	c.status.Store(status)
	s.loop.Post(func() {
		s.node.SetScrub(status)
		if datadir.IsDamage(err) {
			s.node.NoteDamage(err)
		}
	})
	return err
}

// Scrub implements grpcio.Scrubber.
func (b *backend) Scrub(ctx context.Context) (*kvpb.ScrubStatus, error) {
	c := b.server.scrubber
	c.mu.Lock()
	done := c.nextPass
	c.mu.Unlock()
	sleep.Wake(c.wake)
	select {
	case <-done:
		return c.status.Load(), nil
	case <-c.ended:
		return nil, context.Canceled
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// pacedFS reads files from the disk instead of the page cache, at the rate of a scrub. It is for
// one goroutine.
type pacedFS struct {
	env.FS
	ctx context.Context
	// read counts the bytes that were read, and rested those that a pause has made up for.
	read, rested uint64
}

// Open implements env.FS.
func (p *pacedFS) Open(name string) (env.File, error) {
	f, err := p.FS.Open(name)
	if err != nil {
		return nil, err
	}
	osio.DropCache(f)
	return pacedFile{f, p}, nil
}

type pacedFile struct {
	env.File
	files *pacedFS
}

// ReadAt implements env.File.
func (f pacedFile) ReadAt(b []byte, offset int64) (int, error) {
	p := f.files
	steps := (p.read - p.rested) / scrubStep
	p.rested += steps * scrubStep
	if !sleep.For(p.ctx, time.Duration(steps)*scrubPause) {
		return 0, p.ctx.Err()
	}
	n, err := f.File.ReadAt(b, offset)
	p.read += uint64(n)
	return n, err
}
