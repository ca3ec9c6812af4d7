package keys

import (
	"context"
	"errors"
	"fmt"
	"iter"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/outcome"
	"github.com/holdfastdb/holdfast/kv/client"
)

const (
	// listPairs and listBytes bound one List, which is held in memory.
	listPairs, listBytes = 100_000, 16 << 20
	// sortMemory is the memory of a sortedScan.
	sortMemory = 64 << 20
)

func (o *scanOptions) listSpec() client.ListSpec {
	return client.ListSpec{
		Prefix: []byte(o.prefix), From: []byte(o.from), To: []byte(o.to), Reverse: o.reverse, KeysOnly: o.keysOnly, CountOnly: o.count,
	}
}

// countKeys prints the number of keys.
func (s *commands) countKeys(ctx context.Context, cl *client.Client, conn *connect.Options, o scanOptions) error {
	res, err := cl.List(ctx, o.listSpec())
	if err != nil {
		return conn.Explain(err, "count the keys")
	}
	return s.streams.Result(*s.format, fmt.Sprint(res.Count), res.Count, struct {
		Count int `json:"count"`
	}{res.Count})
}

// scanSorted lists the keys in order.
func (s *commands) scanSorted(ctx context.Context, cl *client.Client, conn *connect.Options, o scanOptions) error {
	out := newPairList(s.streams, *s.format)
	out.keysOnly = o.keysOnly
	l := sortedList{client: cl, conn: conn, spec: o.listSpec(), pairs: listPairs, warn: func() {
		s.streams.Talk("these keys do not show one point in time: that needs a cluster snapshot here, and permission to read all keys")
	}}
	if o.limit > 0 {
		l.needed = o.limit + 1 // the last pair shows that there are more
	}
	for p, err := range l.all(ctx) {
		if err != nil {
			out.end(nil)
			return conn.Explain(err, fmt.Sprintf("continue the scan after %d keys", out.count))
		}
		if o.limit > 0 && out.count == o.limit {
			s.streams.Talk("more keys available; use a higher --limit, or 0 for all of them")
			break
		}
		out.add(p)
		if out.err != nil {
			break
		}
	}
	return out.end(nil)
}

// sortedList reads a range in order, with bounded memory.
type sortedList struct {
	client *client.Client
	conn   *connect.Options
	spec   client.ListSpec
	// needed is the number of pairs that the caller reads, or 0 for all. pairs bounds one List.
	needed, pairs int
	// warn is called before the first pair if the pairs do not show one point in time.
	warn func()
}

// all returns the pairs from a single List if they fit, and otherwise from a cluster snapshot. A
// user who may not take a snapshot gets several Lists, or plain scans if the nodes are too old for
// those. It stops after an error.
func (l *sortedList) all(ctx context.Context) iter.Seq2[client.Pair, error] {
	return func(yield func(client.Pair, error) bool) {
		spec := l.spec
		spec.Limit, spec.MaxBytes = l.pairs, listBytes
		if l.needed > 0 {
			spec.Limit = min(l.needed, l.pairs)
		}
		first, err := l.client.List(ctx, spec)
		var pairs iter.Seq2[client.Pair, error]
		switch {
		case errors.Is(err, client.ErrAccessDenied): // Old nodes list through a snapshot.
			plain := sortedScan{prefix: spec.Range().CommonPrefix(), backward: spec.Reverse, memory: sortMemory}
			pairs = l.withWarning(l.inRange(plain.all(ctx, l.client)))
		case err != nil:
			yield(client.Pair{}, err)
			return
		case !first.More || first.Count == l.needed:
			first.More = false
			pairs = l.pieces(ctx, spec, first)
		default:
			snapshot, err := l.client.Snapshot(ctx)
			if errors.Is(err, client.ErrAccessDenied) {
				pairs = l.withWarning(l.pieces(ctx, spec, first))
				break
			}
			if err != nil {
				yield(client.Pair{}, err)
				return
			}
			defer snapshot.Close()
			pairs = l.inRange(snapshot.Scan(ctx, spec.Range().CommonPrefix(), spec.Reverse))
		}
		pairs(yield)
	}
}

// pieces returns the pairs of a List, and those of further Lists until the end of the range.
func (l *sortedList) pieces(ctx context.Context, spec client.ListSpec, piece client.Result) iter.Seq2[client.Pair, error] {
	return func(yield func(client.Pair, error) bool) {
		for {
			for _, p := range piece.Pairs {
				if !yield(p, nil) {
					return
				}
			}
			if !piece.More {
				return
			}
			if last := piece.Pairs[piece.Count-1].Key; spec.Reverse {
				spec.To = last
			} else {
				spec.From = client.After(last)
			}
			var err error
			if piece, err = l.client.List(ctx, spec); err != nil {
				yield(client.Pair{}, err)
				return
			}
		}
	}
}

// inRange returns those of some sorted pairs that are in the range.
func (l *sortedList) inRange(pairs iter.Seq2[client.Pair, error]) iter.Seq2[client.Pair, error] {
	return func(yield func(client.Pair, error) bool) {
		keys, entered := l.spec.Range(), false
		for p, err := range pairs {
			if err == nil && !keys.Contains(p.Key) {
				if entered {
					return
				}
				continue
			}
			entered = true
			if !yield(p, outcome.ClassifyRead(err, l.conn.Timeout)) {
				return
			}
		}
	}
}

// withWarning calls warn before the first pair.
func (l *sortedList) withWarning(pairs iter.Seq2[client.Pair, error]) iter.Seq2[client.Pair, error] {
	return func(yield func(client.Pair, error) bool) {
		warned := false
		pairs(func(p client.Pair, err error) bool {
			if !warned && err == nil {
				l.warn()
			}
			warned = true
			return yield(p, err)
		})
	}
}
