package redis

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/service"
)

const (
	// listPageKeys is the number of keys that KEYS and FLUSHDB list at a time.
	listPageKeys = 10_000
	// maxKeysReply bounds the reply of KEYS outside a transaction.
	maxKeysReply = 64 << 20
	// maxAtomicFlush is the number of keys that one transaction can flush. The range that it lists
	// is one more operation.
	maxAtomicFlush = maxAtomic - 1
)

var (
	errKeysReplyTooLarge = errors.New("the matching keys have more than 64 MiB: use SCAN, or a narrower pattern")
	errFlushTooLarge     = fmt.Errorf("a transaction or script can flush at most %d keys: send the command on its own", maxAtomicFlush)
)

func init() {
	register(map[string]*command{
		"keys": {arity: 2, plan: planKeys}, "dbsize": {arity: 1, plan: planDBSize},
		"flushdb": {arity: -1, plan: planFlush, writes: true}, "flushall": {arity: -1, plan: planFlush, writes: true},
	})
}

// readsPrefix returns the beginning of a plan that reads all keys with a prefix.
func readsPrefix(prefix []byte) *plan {
	return &plan{keyspace: true, readOnly: true, permit: func(p *auth.Permit) error { return p.CheckPrefix(prefix) }}
}

// keyList collects the keys that match a pattern. It omits the store's own records, because cache
// libraries delete whatever they have listed.
type keyList struct {
	pattern []byte
	encoded reply
	count   int
}

func (l *keyList) add(pairs []client.Pair) {
	for i := range pairs {
		if key := redisKey(pairs[i].Key); !kvop.IsReserved(key) && matchesKey(l.pattern, key) {
			l.encoded.bulk(key)
			l.count++
		}
	}
}

// addInTxn adds all keys that a transaction sees.
func (l *keyList) addInTxn(tx *client.Tx) error {
	res, err := tx.List(client.ListSpec{Prefix: literalPrefix(l.pattern), KeysOnly: true})
	l.add(res.Pairs)
	if err == nil && len(l.encoded.data) > maxReply {
		return errReplyTooLarge
	}
	return err
}

func (l *keyList) appendTo(r *reply) {
	r.data = slices.Grow(r.data, len(l.encoded.data)+bulkOverhead)
	r.array(l.count)
	r.data = append(r.data, l.encoded.data...)
}

// eachPage lists the keys with a prefix in ascending order. Only the first page is a consistent
// snapshot: with more pages there is none anyway.
func (s *steps) eachPage(prefix []byte, f func([]client.Pair) error) error {
	spec := client.ListSpec{Prefix: prefix, KeysOnly: true, Limit: listPageKeys, MaxBytes: stepBytes}
	for {
		res, err := s.list(spec)
		if err != nil {
			return err
		}
		if err := f(res.Pairs); err != nil || !res.More {
			return err
		}
		spec.From, spec.Relaxed = client.After(res.Pairs[len(res.Pairs)-1].Key), true
	}
}

func planKeys(a [][]byte) (*plan, string) {
	pattern := a[1]
	if len(pattern) > maxPattern {
		return nil, errPattern
	}
	p := readsPrefix(literalPrefix(pattern))
	p.change = func(tx *client.Tx, r *reply) error {
		keys := keyList{pattern: pattern}
		err := keys.addInTxn(tx)
		if err == nil {
			keys.appendTo(r)
		}
		return err
	}
	p.direct = func(_ context.Context, m *meter, r *reply) error {
		keys := keyList{pattern: pattern}
		err := newSteps(m).eachPage(literalPrefix(pattern), func(page []client.Pair) error {
			keys.add(page)
			if len(keys.encoded.data) > maxKeysReply {
				return errKeysReplyTooLarge
			}
			return m.raise(&m.reply, 2*len(keys.encoded.data)) // appendTo copies them
		})
		if err == nil {
			keys.appendTo(r)
		}
		return err
	}
	return p, ""
}

func planDBSize([][]byte) (*plan, string) {
	p, all := readsPrefix(nil), client.ListSpec{CountOnly: true}
	p.change = func(tx *client.Tx, r *reply) error {
		res, err := tx.List(all)
		if err == nil {
			r.number(int64(res.Count))
		}
		return err
	}
	p.direct = func(_ context.Context, m *meter, r *reply) error {
		res, err := newSteps(m).list(all)
		if err == nil {
			r.number(int64(res.Count))
		}
		return err
	}
	return p, ""
}

// planFlush plans FLUSHDB and FLUSHALL. ASYNC changes nothing: in Redis, too, the keys are gone
// when the command replies.
func planFlush(a [][]byte) (*plan, string) {
	if len(a) > 2 || len(a) == 2 && !isSyncOrAsync(a[1]) {
		return nil, errSyntax
	}
	return &plan{
		keyspace: true, permit: func(p *auth.Permit) error { return service.CheckRangeDelete(p, kvop.Range{}) },
		change: func(tx *client.Tx, r *reply) error {
			err := flushInTxn(tx)
			if err == nil {
				r.ok()
			}
			return err
		},
		direct: func(ctx context.Context, m *meter, r *reply) error {
			err := flush(ctx, m)
			if err == nil {
				r.ok()
			}
			return err
		},
	}, ""
}

func flushInTxn(tx *client.Tx) error {
	res, err := tx.List(client.ListSpec{KeysOnly: true, Limit: maxAtomicFlush})
	switch {
	case err != nil:
		return err
	case res.More:
		return errFlushTooLarge
	}
	for _, it := range client.DeleteItems(res.Pairs) {
		tx.Delete(it.Key)
	}
	return nil
}

// flush deletes all keys, atomically if they are not too many. Redis has no way to ask for steps,
// and its clients expect that a database of any size can be flushed.
func flush(ctx context.Context, m *meter) error {
	s := newSteps(m)
	res, err := s.server.store.Do(ctx, client.Op{Kind: core.DeleteRange, List: &client.ListSpec{}})
	if isInvalid(err) { // The cluster is below feature level 8.
		err = s.server.store.Txn(ctx, flushInTxn)
	}
	if !res.ConditionFailed && !errors.Is(err, errFlushTooLarge) && !isInvalid(err) {
		return err
	}
	return s.eachPage(nil, func(page []client.Pair) error {
		_, err := s.write(client.DeleteItems(page))
		return err
	})
}
