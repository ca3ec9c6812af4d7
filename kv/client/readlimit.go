package client

import "context"

type readLimitKey struct{}

// WithReadLimit returns a context that limits the memory of reads that are assembled from several
// responses: MultiGet, List, batches of Gets that span partitions, and the reads of Txn. As each
// response arrives, admit is called with the total size of the values that the read has received.
// If it returns false, the values are dropped and the read fails with ErrOverloaded.
//
// admit runs on the client's event loop while the caller waits, so it must not block.
func WithReadLimit(ctx context.Context, admit func(bytes int) bool) context.Context {
	return context.WithValue(ctx, readLimitKey{}, admit)
}

func readLimitOf(ctx context.Context) func(bytes int) bool {
	admit, _ := ctx.Value(readLimitKey{}).(func(bytes int) bool)
	return admit
}
