package redis

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/kv/client"
)

// maxUncheckedGets is the number of values that always fit into a reply.
const maxUncheckedGets = maxRead / maxValue

// demand describes what the execution of the transaction needs. A batch that writes is answered
// after it took effect, so its reply is reserved in advance. All other transactions are charged as
// they run.
func (t *transaction) demand() demand {
	var d demand
	for i := range t.queue {
		if p := t.queue[i].plan; p != nil {
			own := p.demand()
			d.reads, d.writes = d.reads+own.reads, d.writes || own.writes
		}
	}
	if d.writes && t.batch() != nil {
		d.reserve = min(d.reads, maxUncheckedGets) * maxValue
	}
	return d
}

// keysRead returns the distinct keys that the commands read.
func (t *transaction) keysRead() (keys [][]byte) {
	seen := map[string]bool{}
	for i := range t.queue {
		if p := t.queue[i].plan; p != nil {
			for _, key := range p.keysRead() {
				if !seen[string(key)] {
					seen[string(key)] = true
					keys = append(keys, key)
				}
			}
		}
	}
	return keys
}

// creates returns the size of the values that the commands may create beyond their arguments.
func (t *transaction) creates() (size int) {
	largest := map[string]int{}
	for i := range t.queue {
		if p := t.queue[i].plan; p != nil && p.creates > 0 {
			key := string(p.reads[0])
			size += max(p.creates-largest[key], 0)
			largest[key] = max(largest[key], p.creates)
		}
	}
	return size
}

// batch returns the transaction as one batch of the store, or nil if it has to read before it
// writes. A batch is preferable, because no other client can force it to be retried.
func (t *transaction) batch() (items []client.Item) {
	if len(t.watched) > 0 {
		return nil
	}
	for i := range t.queue {
		if p := t.queue[i].plan; p != nil {
			if !p.batchable || len(items)+len(p.items) > maxAtomic {
				return nil
			}
			items = append(items, p.items...)
		}
	}
	return items
}

// replyFits reports whether the values that a batch returns will stay within maxRead. It only has
// to read them if the batch both writes and has many gets. If another client enlarges the values
// before the batch runs, the store's own limit on results applies.
func replyFits(ctx context.Context, store *client.Client, items []client.Item) (bool, error) {
	var gets, distinct [][]byte
	sizes := map[string]int{}
	for i := range items {
		if key := items[i].Key; items[i].Kind == client.KindGet {
			gets = append(gets, key)
			if _, seen := sizes[string(key)]; !seen {
				sizes[string(key)], distinct = 0, append(distinct, key)
			}
		}
	}
	if len(gets) <= maxUncheckedGets || len(gets) == len(items) {
		return true, nil
	}
	results, err := store.MultiGet(ctx, distinct)
	if err != nil {
		return false, err
	}
	for i, key := range distinct {
		sizes[string(key)] = len(results[i].Value)
	}
	total := 0
	for i := range items {
		if it := &items[i]; it.Kind == client.KindGet {
			total += sizes[string(it.Key)]
		} else {
			sizes[string(it.Key)] = max(sizes[string(it.Key)], len(it.Value))
		}
	}
	return total <= maxRead, nil
}

// begin appends the reply of a command that has no plan, and selects the protocol version for the
// reply of one that has.
func (q *queued) begin(all *reply) {
	all.data, all.version = append(all.data, q.reply.data...), q.reply.version
}

// errNotABatch means that a transaction was not executed as a batch, and that nothing was changed.
var errNotABatch = errors.New("the transaction cannot be executed as a batch")

// runBatch executes the transaction as one batch, and returns its reply.
func (t *transaction) runBatch(ctx context.Context, store *client.Client, m *meter, all reply) (reply, error) {
	items := t.batch()
	if items == nil {
		return all, errNotABatch
	}
	if fits, err := replyFits(ctx, store, items); err != nil {
		return all, err
	} else if !fits {
		return all, errNotABatch
	}
	res, err := store.Batch(ctx, items)
	switch {
	case err == nil && res.ConditionFailed, isInvalid(err):
		return all, errNotABatch
	case err != nil:
		return all, err
	}
	all.array(len(t.queue))
	for _, q := range t.queue {
		q.begin(&all)
		if q.plan != nil {
			q.plan.render(&all, &results{items: res.Items[:len(q.plan.items)]})
			res.Items = res.Items[len(q.plan.items):]
		}
		if m.call.readOnly && len(all.data) > maxReply {
			return all, errReplyTooLarge
		}
	}
	return all, nil
}

// maxTxnKeys bounds the keys that a transaction reads. That includes most keys that it changes.
const maxTxnKeys = 1024 + maxAtomic

var errTooManyKeys = fmt.Errorf("the transaction has too many keys: it may change %d, and read 1024 others", maxAtomic)

// prefetch reads keys in as few round trips as possible, with their TTLs if a command needs one.
func (t *transaction) prefetch(tx *client.Tx, keys [][]byte) (err error) {
	withTTL := slices.ContainsFunc(t.queue, func(q queued) bool {
		return q.plan != nil && slices.ContainsFunc(q.plan.items, func(it client.Item) bool {
			return it.ReadTTL || it.Kind == client.KindExpire
		})
	})
	for part := range slices.Chunk(keys, stepKeys) {
		if withTTL {
			err = tx.PrefetchWithTTL(part)
		} else {
			_, err = tx.MultiGet(part)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// runTxn executes the transaction as a transaction of the Go client, and returns its reply. The
// reply is complete before the commit, so a transaction whose reply is too large has no effect.
func (t *transaction) runTxn(ctx context.Context, c *combiner, m *meter, empty reply) (all reply, err error) {
	keysRead := t.keysRead()
	switch {
	case len(keysRead) > maxTxnKeys:
		return empty, errTooManyKeys
	case t.creates() > maxTxnValues:
		return empty, errTxnTooLarge
	}
	shared := keysRead
	if len(t.watched) > 0 || t.anyKeys { // its failure or its size would hold up other commands
		shared = nil
	}
	err = c.transactOn(ctx, shared, m, func(tx *client.Tx) error {
		all = empty
		all.array(len(t.queue))
		for _, it := range t.watched {
			if err := tx.Require(it); err != nil {
				return err
			}
		}
		if err := t.prefetch(tx, keysRead); err != nil {
			return err
		}
		for i := range t.queue {
			q := &t.queue[i]
			q.begin(&all)
			if q.plan != nil {
				if err := q.plan.runInTxn(tx, &all); err != nil {
					return err
				}
			}
			if err := m.chargeReply(&all); err != nil {
				return err
			}
			if err := m.raise(&m.values, createdCopies*tx.Usage().Bytes); err != nil {
				return err
			}
		}
		return nil
	})
	return all, err
}

// run executes the transaction, and writes all replies as one. It reports whether the transaction
// has committed.
func (t *transaction) run(ctx context.Context, s *Server, m *meter, r *reply) bool {
	all, err := t.runBatch(m.limitTxn(ctx), s.store, m, *r)
	if err = m.explain(err); errors.Is(err, errNotABatch) {
		all, err = t.runTxn(ctx, &s.combiner, m, *r)
	}
	switch {
	case err == nil:
		*r = all
	case errors.Is(err, client.ErrConditionFailed):
		r.data = r.version.AppendNullArray(r.data)
	case isInvalid(err), errors.Is(err, errReplyTooLarge), errors.Is(err, errTxnTooLarge), errors.Is(err, errTooManyKeys):
		// The user may not have asked for a transaction: redis-py sends pipelines as transactions.
		r.outcome(err)
		r.data = append(r.data[:len(r.data)-2], "; what need not be atomic can be sent without MULTI, by redis-py with transaction=False\r\n"...)
	default:
		r.outcome(err)
	}
	return err == nil
}
