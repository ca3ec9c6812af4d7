package server

import (
	"context"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/health"
	"github.com/holdfastdb/holdfast/kv/storage"
)

const (
	// startProbeBytes is more than any one write of a node, so it does not fit into what a failed
	// write has left of a quota.
	startProbeBytes = 8 << 20
	// The pause between two probes is at least minProbePause, and probeRest times as long as a
	// probe takes, since each of them may write more than the reserve.
	minProbePause = 10 * time.Second
	probeRest     = 20
	// The node's files are measured again when statfs has changed by resizeBytes.
	resizeBytes = 1 << 20
)

// hiddenQuota shares the result of the last probe among goroutines.
type hiddenQuota struct {
	// ownSize returns the size of the node's files.
	ownSize func() (uint64, error)

	mu     sync.Mutex
	probed health.Quota
	// sized is the state of the disk when ownSize was last called.
	sized health.DiskState
	// probing is set while the probe takes space itself. last is the result of correct before that.
	probing bool
	last    uint64
}

// correct returns how much of the reported free space can be written.
func (q *hiddenQuota) correct(reported uint64) uint64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.probing && q.probed.Found {
		return q.last
	}
	if change := max(reported, q.sized.Reported) - min(reported, q.sized.Reported); q.probed.Found && change >= resizeBytes {
		q.resize(reported)
	}
	q.last = q.probed.Writable(health.DiskState{Reported: reported, Own: q.sized.Own})
	return q.last
}

// resize measures the node's files. It keeps their last size if that fails.
func (q *hiddenQuota) resize(reported uint64) {
	q.sized.Reported = reported
	if own, err := q.ownSize(); err == nil {
		q.sized.Own = own
	}
}

// mayBeProbe reports whether a write may have failed because a probe has filled the quota.
func (q *hiddenQuota) mayBeProbe(err error) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return datadir.IsFull(err) && (q.probing || q.probed.Found)
}

func (q *hiddenQuota) isFound() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.probed.Found
}

func (q *hiddenQuota) setProbing(probing bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.probing = probing
}

// record notes the result of a probe for wanted bytes, and reports whether it changes isFound.
func (q *hiddenQuota) record(room, wanted, reported uint64) (changed bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	before := q.probed
	q.resize(reported)
	q.probed = q.probed.Probed(room, wanted, q.sized)
	q.last = q.probed.Writable(q.sized)
	return q.probed.Found != before.Found
}

// dataFiles returns the file system for the log and the engine, whose writes outlast a probe.
func (s *Server) dataFiles() env.FS { return storage.WithRetries(s.cfg.FS, s.space.quota.mayBeProbe) }

// atQuota reports whether a write fails although statfs shows free space.
func (s *Server) atQuota() bool {
	wanted := int64(min(s.space.ballastBytes(), startProbeBytes))
	room, err := datadir.ProbeRoom(s.cfg.FS, s.cfg.Dir, wanted, func() bool { return false })
	return err == nil && room < wanted
}

// probeQuota measures the room below a quota by writing. It looks for enough to end a shortage with
// a new ballast, and trusts statfs again if it finds that.
func (s *Server) probeQuota(ctx context.Context) {
	w := &s.space
	w.quota.setProbing(true)
	defer w.quota.setProbing(false)
	wanted := w.reserve + w.reserve/4 + w.ballastBytes()
	room, err := datadir.ProbeRoom(s.cfg.FS, s.cfg.Dir, int64(wanted), func() bool { return ctx.Err() != nil })
	if err != nil || ctx.Err() != nil {
		return // The node keeps its last judgment.
	}
	reported, _, err := s.cfg.diskSpace()
	if err != nil || !w.quota.record(uint64(room), wanted, reported) {
		return
	}
	if w.quota.isFound() {
		s.log.Warn("writes fail although the disk has free space, as at a quota", "writable_bytes", room, "free_bytes", reported)
	} else {
		s.log.Info("no quota limits the writes any more")
	}
}

// watchQuota repeats the probe for as long as there is a quota, until ctx ends.
func (s *Server) watchQuota(ctx context.Context) {
	for pause := minProbePause; sleep.For(ctx, pause); {
		began := time.Now()
		if s.space.quota.isFound() {
			s.probeQuota(ctx)
		}
		pause = max(minProbePause, probeRest*time.Since(began))
	}
}

// diskSpace returns the bytes that the node can still write, and the size of its disk.
func (s *Server) diskSpace() (free, size uint64, err error) {
	free, size, err = s.cfg.diskSpace()
	return s.space.quota.correct(free), size, err
}
