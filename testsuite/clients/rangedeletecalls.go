package clients

import (
	"context"
	"math/rand/v2"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/client"
)

// rangeDelete is one way to delete a range. Its reply has the number of keys in Count.
type rangeDelete struct {
	// inSteps is set if the call need not be atomic.
	inSteps bool
	do      func(context.Context, client.ListSpec) reply
}

func (a *actor) drawRangeDelete(s *rand.Rand) rangeDelete {
	return rangeDelete{inSteps: true, do: func(ctx context.Context, r client.ListSpec) reply {
		return a.counted("Client.DeleteRange", func() reply {
			deleted, err := a.client().DeleteRange(ctx, r)
			if err != nil {
				return failure(history.Unknown, err)
			}
			return reply{Result: client.Result{Count: deleted}, outcome: history.OK}
		})
	}}
}
