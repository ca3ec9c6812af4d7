package clients

import (
	"context"
	"math/rand/v2"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/kv/limit"
)

// rangeDelete is one way to delete a range. Its reply has the number of keys in Count.
type rangeDelete struct {
	// inSteps is set if the call need not be atomic.
	inSteps bool
	do      func(context.Context, client.ListSpec) reply
}

// drawRangeDelete picks the Go client or Store. Below feature level 8, every call may work in
// steps.
func (a *actor) drawRangeDelete(s *rand.Rand) rangeDelete {
	_, limited := a.run.plan.Limits[limit.DeletedKeys]
	asked := s.IntN(4) == 0 || limited && s.IntN(2) == 0
	d := rangeDelete{inSteps: asked || !a.run.upgraded()}
	if f, isStore := a.pick(s).(storeFront); isStore {
		d.do = func(ctx context.Context, r client.ListSpec) reply {
			return a.counted("Store.DeleteRange", func() reply {
				out, got := callStore(ctx, f, storepb.StoreClient.DeleteRange, &storepb.DeleteRangeRequest{
					Prefix: r.Prefix, Start: r.From, End: r.To, InSteps: asked,
				})
				got.Count = int(out.GetDeleted())
				return got
			})
		}
		return d
	}
	d.do = func(ctx context.Context, r client.ListSpec) reply {
		return a.counted("Client.DeleteRange", func() reply {
			call := a.client().DeleteRange
			if asked {
				call = a.client().DeleteRangeInSteps
			}
			deleted, err := call(ctx, r)
			if err != nil && d.inSteps {
				return failure(history.Unknown, err)
			}
			return a.goReply(client.Result{Count: deleted}, err)
		})
	}
	return d
}
