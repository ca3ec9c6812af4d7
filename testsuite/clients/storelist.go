package clients

import (
	"context"
	"math/rand/v2"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
)

// list calls Store.List, which has no limit in bytes. after may be nil.
func (f storeFront) list(ctx context.Context, spec *client.ListSpec, after []byte) reply {
	out, got := callStore(ctx, f, storepb.StoreClient.List, &storepb.ListRequest{
		Prefix: spec.Prefix, Start: spec.From, End: spec.To, After: after, Limit: uint32(spec.Limit),
		Reverse: spec.Reverse, KeysOnly: spec.KeysOnly, CountOnly: spec.CountOnly,
	})
	if got.err != nil {
		return failure(history.Failed, got.err)
	}
	got.More, got.Count = out.More, int(out.Count)
	for _, e := range out.Entries {
		got.Pairs = append(got.Pairs, client.Pair{Key: e.Key, Value: e.Value, Version: e.Version})
	}
	return got
}

// scanKeys lists all keys with a prefix page by page, in either direction and on any nodes.
func (f storeFront) scanKeys(ctx context.Context, s *rand.Rand, op *client.Op) reply {
	const smallPages = 4
	spec, all := client.ListSpec{Prefix: op.Prefix, Limit: op.Limit, Reverse: s.IntN(2) == 0}, reply{outcome: history.OK}
	var after []byte
	for pages := 1; ; pages++ {
		page := f.list(ctx, &spec, after)
		if page.err != nil {
			return page
		}
		all.Pairs = append(all.Pairs, page.Pairs...)
		if !page.More {
			return all
		}
		if len(page.Pairs) == 0 || spec.Limit > 0 && len(page.Pairs) > spec.Limit {
			f.run.violate(OracleScans, "page", "client %d: a list with a limit of %d is cut short after %d keys", f.number, spec.Limit, len(page.Pairs))
			return failure(history.Failed, errNotRead)
		}
		if pages == smallPages {
			spec.Limit = 0
		}
		f, after = f.anyStore(s), page.Pairs[len(page.Pairs)-1].Key
	}
}
