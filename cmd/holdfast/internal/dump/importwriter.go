package dump

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/batches"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/outcome"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/pairfile"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/client"
)

const (
	// importKeys and importBytes bound the keys that are written at once.
	importKeys  = 1000
	importBytes = 4 << 20
	// importLeased is the number of leased keys, which need a request each, that are written at
	// once.
	importLeased = 64
)

// importWriter writes pairs to the cluster in batches.
type importWriter struct {
	client   *client.Client
	conn     *connect.Options
	streams  *style.Streams
	progress *counter
	name     string
	// keepTTL makes a pair without a TTL keep the TTL of the key that it replaces.
	keepTTL bool
	// keys counts the keys that were written, and existing the leased keys that were left alone.
	keys, existing int
	// newest is the highest version seen in the input. The versions of the cluster have been raised
	// above raised, unless the cluster has rejected that.
	newest, raised uint64
	cannotRaise    bool
	// batch has the pairs to write next. Their keys, which are distinct, are also in seen.
	batch []pairfile.Pair
	seen  map[string]bool
	size  int
}

// add appends a pair to the batch. If a key occurs more than once, its last value wins.
func (w *importWriter) add(ctx context.Context, p pairfile.Pair) error {
	size := len(p.Key) + len(p.Value)
	if w.seen[string(p.Key)] || len(w.batch) == batches.Size(ctx, importKeys) || w.size+size > importBytes {
		if err := w.flush(ctx); err != nil {
			return err
		}
	}
	if w.seen == nil {
		w.seen = map[string]bool{}
	}
	w.seen[string(p.Key)] = true
	w.batch, w.size, w.newest = append(w.batch, p), w.size+size, max(w.newest, p.Version)
	return nil
}

// flush writes the batch.
func (w *importWriter) flush(ctx context.Context) error {
	if err := w.raiseVersions(ctx); err != nil {
		return err
	}
	var plain, leased []pairfile.Pair
	for _, p := range w.batch {
		if p.Lease == pairfile.HoldfastLease {
			leased = append(leased, p)
		} else {
			plain = append(plain, p)
		}
	}
	if err := w.put(ctx, plain); err != nil {
		return err
	}
	for some := range slices.Chunk(leased, batches.Size(ctx, importLeased)) {
		if err := w.putIfAbsent(ctx, some); err != nil {
			return err
		}
	}
	w.batch, w.size = w.batch[:0], 0
	clear(w.seen)
	return nil
}

// raiseVersions keeps versions and fencing tokens from going backwards when the input comes from
// another cluster. Users who may not do that can still import their keys.
func (w *importWriter) raiseVersions(ctx context.Context) error {
	if w.newest == w.raised || w.cannotRaise {
		return nil
	}
	err := w.client.RaiseVersions(ctx, w.newest)
	reason := "the cluster is below feature level 7: run `holdfast cluster upgrade`, and repeat the import"
	switch {
	case err == nil:
		w.raised = w.newest
		return nil
	case errors.Is(err, client.ErrAccessDenied):
		reason = "that requires permission to write all keys"
	case !errors.Is(err, client.ErrInvalid):
		return w.explain(err, fmt.Sprintf("raise the versions of the cluster to import %s (%d keys were written)", w.name, w.keys))
	}
	w.cannotRaise = true
	w.streams.Talk("warning: if %s comes from another cluster, versions and fencing tokens may go backwards; they were not raised, because %s", w.name, reason)
	return nil
}

func (w *importWriter) put(ctx context.Context, pairs []pairfile.Pair) error {
	if len(pairs) == 0 {
		return nil
	}
	puts := make([]client.Item, len(pairs))
	for i, p := range pairs {
		puts[i] = client.Item{Kind: client.KindPut, Key: p.Key, Value: p.Value, TTL: p.TTL, KeepTTL: w.keepTTL && p.TTL == 0}
	}
	results, err := w.client.MultiPut(ctx, puts)
	if err != nil {
		failed := slices.IndexFunc(results, func(r client.ItemResult) bool { return r.Err != nil })
		return w.failure(err, pairs[max(failed, 0)].Line)
	}
	for range pairs {
		w.count()
	}
	return nil
}

// putIfAbsent writes keys that had a lease. An existing key is left alone: its owner may still be
// renewing the lease, and replacing the key would make it expire nevertheless.
func (w *importWriter) putIfAbsent(ctx context.Context, pairs []pairfile.Pair) error {
	results, errs := make([]client.Result, len(pairs)), make([]error, len(pairs))
	var requests sync.WaitGroup
	for i, p := range pairs {
		requests.Go(func() {
			results[i], errs[i] = w.client.Batch(ctx, []client.Item{{Kind: client.KindPutIfAbsent, Key: p.Key, Value: p.Value, TTL: p.TTL}})
		})
	}
	requests.Wait()
	for i, p := range pairs {
		switch err := outcome.BatchError(&results[i], errs[i]); {
		case err != nil:
			return w.failure(err, p.Line)
		case !results[i].ConditionFailed:
			w.count()
		default:
			w.existing++
		}
	}
	return nil
}

func (w *importWriter) count() {
	w.keys++
	w.progress.show(w.keys)
}

// failure explains why the pair on a line was not written.
func (w *importWriter) failure(err error, line int) error {
	return w.explain(err, fmt.Sprintf("import %s from line %d on (%d keys were written)", w.name, line, w.keys))
}

func (w *importWriter) explain(err error, what string) error {
	err = w.conn.Explain(err, what)
	if e, is := errors.AsType[*exit.Error](err); is && e.Code != exit.Denied {
		return exit.With(e.Code, e.Err, "repeat the import, which is idempotent; "+outcome.ReachableHint)
	}
	return err
}
