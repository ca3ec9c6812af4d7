package workload

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"
	"sync"
	"time"
)

// settler makes the final reads at the level durable, where a node may still be catching up. It is
// safe for concurrent use.
type settler struct {
	// settle is Options.Settle.
	settle time.Duration

	mu sync.Mutex
	// complete has the keys of which some client has made a complete final read.
	complete map[string]bool
	// unsettled has the IDs of incomplete final reads that could not be repeated for long enough.
	unsettled []int
}

func newSettler(o *Options) *settler { return &settler{settle: o.Settle, complete: map[string]bool{}} }

// finalRead reads a key. lack is the number of writes that its result lacks.
type finalRead func(key string) (e Entry, lack int, err error)

// incomplete is the last read of a key that still lacks writes.
type incomplete struct {
	key  string
	read Entry
	lack int
}

// readAll reads keys, and repeats the incomplete reads for as long as they make progress (LOAD-8).
func (f *settler) readAll(ctx context.Context, keys iter.Seq[string], read finalRead) (err error) {
	var pending []incomplete
	defer func() {
		if err != nil {
			f.abandon(pending)
		}
	}()
	for key := range keys {
		e, lack, err := read(key)
		if err != nil {
			return err
		}
		pending = append(pending, incomplete{key, e, lack})
	}
	pending = f.dropComplete(pending)
	for progressed, b := time.Now(), (backoff{}); len(pending) > 0; pending = f.dropComplete(pending) {
		patience := f.patience(pending)
		if !b.wait(ctx) {
			return fmt.Errorf("%s was still incomplete when the time for final reads ended, and had last made progress less than %v before: raise ready",
				request(&pending[0].read.Op), patience)
		}
		began := time.Now()
		for i := range pending {
			p := &pending[i]
			e, lack, err := read(p.key)
			if err != nil {
				return err
			}
			if lack < p.lack {
				progressed = time.Now()
			}
			p.read = e
			p.lack = min(p.lack, lack)
		}
		if began.Sub(progressed) >= patience {
			break
		}
	}
	return nil
}

func (f *settler) dropComplete(reads []incomplete) []incomplete {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.DeleteFunc(reads, func(r incomplete) bool {
		if r.lack == 0 {
			f.complete[r.key] = true
		}
		return r.lack == 0
	})
}

// patience returns how long reads may remain incomplete without progress. If another client has
// read all of a key, its writes are not gone, and a replica may be copying them out of sight.
func (f *settler) patience(pending []incomplete) time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	if slices.ContainsFunc(pending, func(r incomplete) bool { return f.complete[r.key] }) {
		return cmp.Or(f.settle, CatchUp)
	}
	return cmp.Or(f.settle, DefaultSettle)
}

func (f *settler) abandon(reads []incomplete) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, r := range reads {
		if r.lack > 0 {
			f.unsettled = append(f.unsettled, r.read.ID)
		}
	}
}

// counted returns the entries that a check uses. Of the final reads of a key by a client, only the
// last one counts, and only if it was given its time. All clients must have finished.
func (f *settler) counted(run *Run) []Entry {
	type reader struct {
		client int
		key    string
	}
	last := map[reader]int{}
	for i := range run.Entries {
		if e := &run.Entries[i]; e.Final {
			last[reader{e.Client, e.Op.Key}] = e.ID
		}
	}
	return slices.DeleteFunc(slices.Clone(run.Entries), func(e Entry) bool {
		return e.Final && (last[reader{e.Client, e.Op.Key}] != e.ID || slices.Contains(f.unsettled, e.ID))
	})
}

// newLoss returns a loss for the final reads of this settler.
func (f *settler) newLoss(stale bool) loss {
	return loss{stale: stale, waited: cmp.Or(f.settle, CatchUp), keys: map[string]bool{}}
}
