package backup

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/batches"
	"github.com/holdfastdb/holdfast/kv/backup"
	"github.com/holdfastdb/holdfast/kv/client"
)

// snapshot is a point-in-time view of a cluster. *client.Snapshot implements it.
type snapshot interface {
	Parts() []client.SnapshotPart
	Page(context.Context, client.SnapshotPage) (pairs []client.Pair, more bool, err error)
	Close() error
}

// readAhead is how many partitions are read at the same time, and pagesAhead how many pages of each
// may wait to be written.
const readAhead, pagesAhead = 4, 4

// scan reads all keys of a snapshot, in the order of a backup.
type scan struct {
	snapshot snapshot
	// since, if set, leaves out the values of keys that have not changed since that backup.
	since *backup.Header
	// ttls is set if all nodes report TTLs. Otherwise none are returned.
	ttls bool
	pace *pace
	// read, if set, is called with the numbers of keys and bytes in each page, and with whether the
	// page completes a partition.
	read func(keys, bytes, partitions int)
}

type page struct {
	pairs []client.Pair
	err   error
}

// partitions returns the partitions as a backup numbers them, where keyspaces have their own.
func (s *scan) partitions() []uint64 {
	var keys, keyspaces []uint64
	for _, p := range s.snapshot.Parts() {
		keys = append(keys, p.Partition)
		if p.HasKeyspaces {
			keyspaces = append(keyspaces, p.Partition|backup.KeyspaceBit)
		}
	}
	return append(keys, keyspaces...)
}

// entries returns all keys. It stops after an error.
func (s *scan) entries(ctx context.Context) iter.Seq2[backup.Entry, error] {
	return func(yield func(backup.Entry, error) bool) {
		ctx, cancel := context.WithCancel(ctx)
		var reading sync.WaitGroup
		defer reading.Wait()
		defer cancel()
		parts := s.partitions()
		pages := make([]chan page, len(parts))
		begin := func(i int) {
			if i < len(parts) {
				pages[i] = make(chan page, pagesAhead)
				reading.Go(func() { s.partition(ctx, parts[i], pages[i]) })
			}
		}
		for i := range readAhead {
			begin(i)
		}
		for i := range parts {
			for p := range pages[i] {
				if p.err != nil {
					yield(backup.Entry{}, p.err)
					return
				}
				for _, x := range p.pairs {
					e := backup.Entry{Partition: parts[i], Key: x.Key, Value: x.Value, Version: x.Version}
					if s.ttls {
						e.TTL, e.Leased, e.Lease = x.TTL, x.Leased, x.Lease
					}
					if !yield(e, nil) {
						return
					}
				}
			}
			if err := ctx.Err(); err != nil {
				yield(backup.Entry{}, err)
				return
			}
			begin(i + readAhead)
		}
	}
}

// partition sends the pages of a partition, and closes the channel after the last one or an error.
func (s *scan) partition(ctx context.Context, partition uint64, pages chan<- page) {
	defer close(pages)
	next := client.SnapshotPage{Partition: partition &^ backup.KeyspaceBit, Keyspaces: partition&backup.KeyspaceBit != 0, Limit: batches.Size(ctx, 0)}
	if s.since != nil {
		next.Since = s.since.Part(partition).Newest
	}
	completes := next.Keyspaces || !slices.Contains(s.partitions(), partition|backup.KeyspaceBit)
	for more := true; more; {
		var p page
		begin := time.Now()
		p.pairs, more, p.err = s.snapshot.Page(ctx, next)
		size := 0
		for _, x := range p.pairs {
			size += len(x.Key) + len(x.Value)
			next.From = x.Key
		}
		if p.err == nil {
			p.err = s.pace.spend(ctx, len(p.pairs), size, time.Since(begin))
		}
		if p.err != nil {
			more, p.err = false, lost(ctx, p.err)
		} else if s.read != nil {
			done := 0
			if !more && completes {
				done = 1
			}
			s.read(len(p.pairs), size, done)
		}
		select {
		case pages <- p:
		case <-ctx.Done():
			return
		}
	}
}

// lost classifies the error of reading a page. A node that no longer responds has lost its part of
// the snapshot, but the other nodes can provide a new snapshot.
func lost(ctx context.Context, err error) error {
	if ctx.Err() != nil || errors.Is(err, client.ErrAccessDenied) || errors.Is(err, client.ErrSnapshotGone) {
		return err
	}
	return fmt.Errorf("%w: %w", client.ErrSnapshotGone, err)
}
