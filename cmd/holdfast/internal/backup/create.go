package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/internal/plural"
	"github.com/holdfastdb/holdfast/kv/backup"
	"github.com/holdfastdb/holdfast/kv/client"
)

// maxTries bounds the snapshots that one backup takes, if nodes restart meanwhile.
const maxTries = 5

// output is where a backup is written; *backup.Pending is one.
type output interface {
	io.Writer
	// Restart discards what was written, if that is possible.
	Restart() error
}

// creation writes one backup.
type creation struct {
	// take takes a snapshot of the cluster.
	take func(context.Context) (snapshot, *backup.Header, error)
	// dir is the directory that receives the backup, or nil for a file or a stream. full forces a
	// full backup even if an incremental backup is possible.
	dir  *backup.Directory
	full bool
	pace *pace
	say  func(format string, args ...any)
	live *style.Live
}

// result is a backup that was written.
type result struct {
	Header *backup.Header
	Totals backup.Totals
}

// write writes a backup of the current state. It restarts if the nodes lose the cluster snapshot.
func (c *creation) write(ctx context.Context, out output) (result, error) {
	for try := 1; ; try++ {
		r, err := c.try(ctx, out)
		if !errors.Is(err, client.ErrSnapshotGone) || try == maxTries || ctx.Err() != nil {
			return r, err
		}
		if again := out.Restart(); again != nil {
			return r, errors.Join(err, again)
		}
		c.say("restarting the backup: %v", err)
	}
}

func (c *creation) try(ctx context.Context, out output) (r result, err error) {
	s, h, err := c.take(ctx)
	if err != nil {
		return r, err
	}
	defer s.Close()
	defer c.live.End()
	if c.dir != nil {
		c.dir.Order(h)
	}
	if h.Cluster != 0 {
		h.ID = h.DerivedID()
	}
	if c.dir != nil {
		if r, done, err := c.continueSeries(ctx, s, h, out); done {
			return r, err
		}
	}
	totals, err := backup.Write(out, h, c.scan(s, h, nil).entries(ctx))
	return result{h, totals}, err
}

// continueSeries writes an incremental backup if it can. Otherwise done is false, and h has been
// prepared for a full backup.
func (c *creation) continueSeries(ctx context.Context, s snapshot, h *backup.Header, out output) (r result, done bool, err error) {
	previous, _ := c.dir.Previous(h)
	chain, why := c.dir.Parent(h)
	if chain != nil && !c.full {
		next := *h
		next.Parent = previous.Header.ID
		r, err := c.writeIncremental(ctx, s, &next, chain, out)
		unusable, is := errors.AsType[backup.ChainError](err)
		if !is || ctx.Err() != nil {
			return r, true, err
		}
		if err := out.Restart(); err != nil {
			return r, true, err
		}
		previous, why = nil, unusable.Error()
	}
	if previous != nil {
		h.Previous = previous.Header.ID
	}
	if why != "" && !c.full {
		c.say("making a full backup: %s", why)
	}
	return r, false, nil
}

// scan reads the snapshot and shows the progress.
func (c *creation) scan(s snapshot, h, since *backup.Header) *scan {
	var mu sync.Mutex
	var keys, bytes, done int
	began, of := time.Now(), len(s.Parts())
	return &scan{snapshot: s, since: since, ttls: h.TTLs, pace: c.pace, read: func(k, b, p int) {
		mu.Lock()
		defer mu.Unlock()
		keys, bytes, done = keys+k, bytes+b, done+p
		took := time.Since(began)
		if took < time.Second {
			return // perhaps it is all
		}
		rate := float64(bytes) / took.Seconds()
		c.live.Show("", fmt.Sprintf("read %s keys, %s (%s/s), %d of %s", style.Count(int64(keys)), style.Size(int64(bytes)),
			style.Size(int64(rate)), done, plural.Of(of, "partition")))
	}}
}

// writeIncremental writes the changes since the last backup of a chain.
func (c *creation) writeIncremental(ctx context.Context, s snapshot, h *backup.Header, chain []*backup.File, out io.Writer) (result, error) {
	old, err := backup.Open(cancelableFS{files, ctx}, chain)
	if err != nil {
		return result{}, backup.ChainError{Cause: err}
	}
	defer old.Close()
	totals, err := backup.Write(out, h, backup.Changes(old, h, c.scan(s, h, old.Header).entries(ctx)))
	return result{h, totals}, err
}
