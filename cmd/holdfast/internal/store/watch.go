package store

import (
	"context"
	"iter"

	"github.com/holdfastdb/holdfast/kv/client"
)

// Watch implements Store.
func (r *remote) Watch(ctx context.Context, spec client.WatchSpec) iter.Seq2[*client.Changes, error] {
	return func(yield func(*client.Changes, error) bool) {
		for changes, err := range r.client.Watch(ctx, spec) {
			if !yield(changes, r.ended(err)) {
				return
			}
		}
	}
}
