package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/etcd/snapfile"
	"github.com/holdfastdb/holdfast/kv/node"
	"github.com/holdfastdb/holdfast/kv/osio"
	"github.com/holdfastdb/holdfast/kv/server/usage"
	"github.com/holdfastdb/holdfast/kv/storage"
	"github.com/holdfastdb/holdfast/kv/wal"
)

const (
	// minReserve leaves room for the largest requests.
	minReserve = 16 << 20
	// requestCopies is how often a value can be on the disk for one request: in the log, in the
	// engine, as a saved result, and in a compaction.
	requestCopies = 4
	// maxBallast is enough to replay the log and to flush a memtable.
	maxBallast = 64 << 20
	// Within nearReserve bytes of the reserve, the disk is measured every fastSpacePoll, so that
	// another program cannot get far in between. The node's own writes cause further measurements.
	nearReserve   = 1 << 30
	fastSpacePoll = 20 * time.Millisecond
	slowSpacePoll = 250 * time.Millisecond
)

// spaceWatch measures the free space of the disk for the node, and keeps the ballast.
type spaceWatch struct {
	// measurable is false for a file system without a disk.
	measurable bool
	// reserve is the disk reserve in bytes, or 0 if there is none.
	reserve uint64
	// anyShort is the last result of node.DiskSpace.AnyShort.
	anyShort atomic.Bool
	// unmeasured counts the bytes that were applied since the last measurement.
	unmeasured atomic.Uint64
	// wake asks for a measurement.
	wake   chan struct{}
	cancel context.CancelFunc
	// ballastDone is set once the ballast is complete, or has turned out to be impossible.
	ballastDone bool
	quota       hiddenQuota
}

// planSpace chooses the reserve, and makes room to start on a full disk. It precedes openData.
func (s *Server) planSpace() error {
	cfg := &s.cfg
	free, size, err := cfg.diskSpace()
	if err != nil || size == 0 {
		return nil // If the directory is unusable, openData explains why.
	}
	s.space.measurable = true
	s.space.wake = make(chan struct{}, 1)
	s.space.quota.ownSize = func() (uint64, error) { return usage.DirSize(cfg.FS, cfg.Dir) }
	if cfg.DiskReserve < 0 {
		return nil
	}
	hasRun, _ := datadir.HasIdentity(cfg.FS, cfg.Dir) // openData reports the error.
	reserve, err := s.chooseReserve(size, hasRun)
	if err != nil {
		return err
	}
	s.space.reserve = reserve

	// With its usual sizes, the log alone would fill a small disk.
	cfg.Tuning.SegmentBytes = cmp.Or(cfg.Tuning.SegmentBytes, min(int64(reserve/16), wal.DefaultSegmentBytes))
	if usual := node.DefaultConfig().CompactBytes; cfg.CompactBytes == 0 || cfg.CompactBytes == usual {
		cfg.CompactBytes = int(min(reserve/8, uint64(usual)))
	}

	if hasRun {
		s.makeRoomToStart(free)
	}
	return nil
}

// chooseReserve returns the reserve for a disk. ZFS reports the data of a dataset plus the free
// space of its pool as the size, which shrinks when other datasets grow. So the size never keeps a
// node that has run before from starting.
func (s *Server) chooseReserve(size uint64, hasRun bool) (uint64, error) {
	reserve := uint64(s.cfg.DiskReserve)
	needed := uint64(requestCopies * s.cfg.EtcdRequests.Bytes)
	switch {
	case reserve == 0:
		reserve = storage.DefaultReserve(size)
		if hasRun && needed > max(reserve, minReserve) && needed <= storage.AmpleReserve {
			reserve = needed
		}
	case reserve < minReserve, reserve > size/2 && !hasRun:
		return 0, fmt.Errorf("the disk reserve must be from %d MiB to half of the disk (%d MiB), got %d MiB", minReserve>>20, size/2>>20, reserve>>20)
	}
	if needed > max(reserve, minReserve) {
		return 0, fmt.Errorf("the disk reserve of %d MiB must be at least %d times --etcd-max-request-bytes: lower that, or raise --disk-reserve", reserve>>20, requestCopies)
	}
	if reserve > size/2 {
		s.log.Warn("the disk reserve is more than half of the disk: check --disk-reserve, unless the disk has shrunk", "reserve_bytes", reserve, "disk_bytes", size)
	}
	return reserve, nil
}

// makeRoomToStart deletes the ballast if the disk is full. A running node keeps it, since whatever
// is filling the disk would take that space too.
func (s *Server) makeRoomToStart(free uint64) {
	// A process that already uses the directory must keep its files. openData then explains that.
	lock, err := datadir.Lock(s.cfg.FS, s.cfg.Dir)
	if err == nil {
		defer lock.Close()
	} else if !datadir.IsFull(err) {
		return
	}
	full := free < 2*s.space.ballastBytes()
	if !full && !s.atQuota() {
		return
	}
	dropped, err := datadir.DropBallast(s.cfg.FS, s.cfg.Dir)
	if err != nil {
		s.log.Warn("the disk is full, and the ballast file cannot be deleted", "error", err)
	} else if dropped {
		s.log.Warn("the disk is full: deleted the ballast file in order to start", "free_bytes", free)
	}
	if !full {
		s.probeQuota(context.Background())
	}
}

// diskSpace measures the disk of the data directory, which need not exist yet.
func (c *Config) diskSpace() (free, size uint64, err error) {
	for dir := c.Dir; ; dir = c.FS.PathDir(dir) {
		free, size, err = storage.DiskSpace(c.FS, dir)
		if !errors.Is(err, fs.ErrNotExist) || dir == c.FS.PathDir(dir) {
			return free, size, err
		}
	}
}

func (w *spaceWatch) ballastBytes() uint64 { return min(w.reserve/4, maxBallast) }

func (w *spaceWatch) measureNow() { sleep.Wake(w.wake) }

// applied is storage.PebbleOptions.OnApply.
func (w *spaceWatch) applied(bytes int) {
	if w.reserve > 0 && w.unmeasured.Add(uint64(bytes)) >= w.reserve/node.UnmeasuredShare {
		w.measureNow()
	}
}

// await waits until the next measurement is due, and reports whether ctx is still active.
func (w *spaceWatch) await(ctx context.Context, pause time.Duration) bool {
	select {
	case <-w.wake:
	case <-time.After(pause):
	case <-ctx.Done():
	}
	w.unmeasured.Store(0)
	return ctx.Err() == nil
}

// watchSpace measures the disk until spaceWatch.stop. It must be called before the loop runs, so
// that the first measurement precedes all requests.
func (s *Server) watchSpace() {
	engine, ok := s.engine.(*storage.Pebble)
	if !ok || !s.space.measurable {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	s.space.cancel = cancel
	measure := func() (m node.DiskMeasurement, err error) {
		m.Reserve = s.space.reserve
		m.Deleted = engine.Deleted()
		m.Free, m.Engine, err = engine.Space()
		return m, err
	}
	report := func(m node.DiskMeasurement) {
		disk := s.node.DiskSpace()
		disk.Measured(m)
		engine.SetShort(disk.Short())
		s.space.anyShort.Store(disk.AnyShort())
	}
	if m, err := measure(); err == nil {
		s.loop.Post(func() { report(m) })
	}
	s.running.Go(func() { s.watchQuota(ctx) })
	s.running.Go(func() {
		for pause := fastSpacePoll; s.space.await(ctx, pause); {
			pause = slowSpacePoll
			m, err := measure()
			if err != nil || s.loop.Call(ctx, func() { report(m) }) != nil {
				continue // The node keeps its last judgment.
			}
			near := m.Free < m.Reserve+nearReserve
			if near {
				pause = fastSpacePoll
			}
			// Nodes that have hardly any data on a roomy disk, as in tests, are spared the ballast.
			if _, segment := s.wal.Segments(); near || segment > 1 {
				s.growBallast(ctx, m.Free)
			}
		}
	})
}

// growBallast writes a piece of the ballast, unless that would bring the node close to a shortage.
func (s *Server) growBallast(ctx context.Context, free uint64) {
	w := &s.space
	if w.ballastDone || w.reserve == 0 || free < w.reserve+w.reserve/4 || w.quota.isFound() {
		return
	}
	complete, err := datadir.GrowBallast(s.cfg.FS, s.cfg.Dir, int64(w.ballastBytes()))
	if datadir.IsFull(err) {
		// The ballast has taken the rest of a quota, which the node needs more.
		if _, err = datadir.DropBallast(s.cfg.FS, s.cfg.Dir); err == nil {
			s.probeQuota(ctx)
			return
		}
	}
	if err != nil {
		s.log.Warn("cannot write the ballast file: this node may be unable to start if its disk fills up", "error", err)
	}
	w.ballastDone = complete || err != nil
}

// keyspaceLacksSpace is etcd.Config.NoSpace.
func (s *Server) keyspaceLacksSpace(ctx context.Context, name []byte, bytes int64) bool {
	if !s.space.anyShort.Load() {
		return false
	}
	var stopped bool
	err := s.loop.Call(ctx, func() { stopped = s.node.DiskSpace().StopsKeyspace(s.groupOfKeyspace(name), bytes) })
	return err == nil && stopped
}

// scratch returns the place where the node builds snapshot files for etcd's clients.
func (s *Server) scratch() snapfile.Scratch {
	// Even without a reserve, a temporary file must not fill the disk.
	scratch := snapfile.Scratch{Reserve: cmp.Or(s.space.reserve, minReserve)}
	if s.cfg.FS == osio.RealFS() { // bbolt needs a real file
		scratch.Dir = s.cfg.Dir
	}
	if s.space.measurable {
		scratch.Free = func() (uint64, error) {
			free, _, err := s.cfg.diskSpace()
			return free, err
		}
	}
	return scratch
}

func (w *spaceWatch) stop() {
	if w.cancel != nil {
		w.cancel()
	}
}
