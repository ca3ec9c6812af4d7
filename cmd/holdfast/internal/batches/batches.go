package batches

import "context"

type sizeKey struct{}

// WithSize returns a context in which every batch has at most size items.
func WithSize(ctx context.Context, size int) context.Context {
	return context.WithValue(ctx, sizeKey{}, size)
}

// Size returns the number of items in a batch, which is usual unless WithSize has set another.
func Size(ctx context.Context, usual int) int {
	if size, isSet := ctx.Value(sizeKey{}).(int); isSet {
		return size
	}
	return usual
}
