package redis

import (
	"context"
	"slices"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
)

// maxAtomic is the maximum number of writes in a transaction of the store. Below feature level 8,
// the store rejects more than kvop.PortableOps as invalid.
const maxAtomic = kvop.MaxWrites

// plan describes what a command does with the store. At most one of items and change is set.
type plan struct {
	// items are executed as one atomic batch. The only conditional kind of item is PutIfAbsent.
	items []client.Item
	// render builds the reply from the results of the items.
	render func(*reply, *results)
	// batchable is set if the items have no conditions, so that they can be part of a larger batch.
	batchable bool
	// manyGets is set if the items are several gets, which may name a key more than once.
	manyGets bool
	// returnsValue is set if the items write, and the reply may contain the key's previous value.
	returnsValue bool
	// returnsAll is set if the items are gets, and the reply contains all their values.
	returnsAll bool

	// change implements a read-modify-write command: it reads keys, writes to the transaction, and
	// builds the reply. It may be called several times, and only returns errors of the transaction.
	change func(*client.Tx, *reply) error
	// reads are the keys that change reads. It writes no others, unless keyspace is set.
	reads [][]byte
	// creates is the size of a value that change may create regardless of the size of its
	// arguments.
	creates int
	// readOnly is set if change writes nothing.
	readOnly bool
	// keyspace is set if the command uses keys that it does not name. It must run after all earlier
	// commands of its connection, and before all later ones (REDIS-3).
	keyspace bool
	// permit, if set, checks the permissions in place of those that items and reads imply.
	permit func(*auth.Permit) error

	// direct, if set, executes the command outside a transaction, in place of items or change. It
	// may work in steps, and then outlasts the deadline of the context.
	direct func(context.Context, *meter, *reply) error
}

// demand describes what the execution of a command needs.
type demand struct {
	// reads is the number of keys whose values it reads.
	reads int
	// writes is set if it may have effects.
	writes bool
	// reserve is the memory that must be reserved before it starts.
	reserve int
}

// createdCopies is the number of copies in memory of a value that a transaction creates: as the
// result of the command, in the transaction, and in the request.
const createdCopies = 3

func (p *plan) demand() demand {
	d := demand{reads: len(p.reads), writes: p.change != nil && !p.readOnly, reserve: createdCopies * p.creates}
	for i := range p.items {
		if p.items[i].Kind == client.KindGet {
			d.reads++
		} else {
			d.writes = true
		}
	}
	if p.returnsValue {
		d.reserve += maxValue
	}
	return d
}

// results are the results of a plan's items.
type results struct {
	items []client.ItemResult
	// conditionFailed is set if a condition did not hold, or if a value could not be incremented.
	conditionFailed bool
}

// run executes the plan of a single command.
func (p *plan) run(ctx context.Context, store *client.Client, m *meter, r *reply) {
	switch {
	case p.direct != nil:
		if err := p.direct(ctx, m, r); err != nil {
			r.outcome(m.explain(err))
		}
	case p.change != nil:
		began := len(r.data)
		err := m.conn.server.combiner.transactOn(ctx, p.reads, m, func(tx *client.Tx) error {
			r.data = r.data[:began]
			return p.change(tx, r)
		})
		if err != nil {
			r.data = r.data[:began]
			r.outcome(err)
		}
	case len(p.items) == 0:
		p.render(r, &results{})
	case p.isSingle():
		res, err := store.Do(ctx, p.single())
		p.renderSingle(r, &res, err)
	default:
		res, err := store.Batch(ctx, p.items)
		if err != nil {
			r.outcome(err)
			return
		}
		p.render(r, &results{items: res.Items, conditionFailed: res.ConditionFailed})
	}
}

// isSingle reports whether the plan is a single operation.
func (p *plan) isSingle() bool { return len(p.items) == 1 }

func (p *plan) single() client.Op {
	it := &p.items[0]
	return client.Op{
		Kind: it.Kind, Key: it.Key, Value: it.Value, Delta: it.Delta,
		TTL: it.TTL, KeepTTL: it.KeepTTL, ReadTTL: it.ReadTTL, ExpireIf: it.ExpireIf,
	}
}

func (p *plan) renderSingle(r *reply, res *client.Result, err error) {
	if err != nil {
		r.outcome(err)
		return
	}
	p.render(r, &results{items: []client.ItemResult{res.ItemResult}, conditionFailed: res.ConditionFailed})
}

func valueBytes(results []client.ItemResult) (size int) {
	for i := range results {
		size += len(results[i].Value)
	}
	return size
}

// keysRead returns the keys whose values the plan needs in a transaction.
func (p *plan) keysRead() [][]byte {
	keys := p.reads
	for i := range p.items {
		if p.items[i].Kind != client.KindPut {
			keys = append(keys, p.items[i].Key)
		}
	}
	return keys
}

// runInTxn executes the plan as part of a transaction.
func (p *plan) runInTxn(tx *client.Tx, r *reply) error {
	if p.change != nil {
		return p.change(tx, r)
	}
	if err := p.prefetch(tx); err != nil {
		return err
	}
	if p.manyGets {
		return p.readInTxn(tx, r)
	}
	a := results{items: make([]client.ItemResult, len(p.items))}
	for i := range p.items { // conditions apply to the state before the command
		it, now := &p.items[i], &a.items[i]
		if it.Kind != client.KindPutIfAbsent {
			continue
		}
		if err := read(tx, it, now); err != nil {
			return err
		}
		a.conditionFailed = a.conditionFailed || now.Found
	}
	if !a.conditionFailed {
		for i := range p.items {
			if err := step(tx, &p.items[i], &a, i); err != nil {
				return err
			}
		}
	}
	p.render(r, &a)
	return nil
}

// prefetch reads the keys of a plan with several items in one round trip, instead of one each.
func (p *plan) prefetch(tx *client.Tx) error {
	if len(p.items) <= 2 {
		return nil
	}
	var distinct [][]byte
	seen := map[string]bool{}
	for _, key := range p.keysRead() {
		if !seen[string(key)] {
			seen[string(key)], distinct = true, append(distinct, key)
		}
	}
	for keys := range slices.Chunk(distinct, stepKeys) {
		if _, err := tx.MultiGet(keys); err != nil {
			return err
		}
	}
	return nil
}

// readInTxn executes a plan of gets as part of a transaction. A command may name the same large
// key a thousand times, so each value is copied only once, and the size of the reply is checked
// before the reply is built (REDIS-8).
func (p *plan) readInTxn(tx *client.Tx, r *reply) error {
	a := results{items: make([]client.ItemResult, len(p.items))}
	first := make(map[string]int, len(p.items))
	for i := range p.items {
		it := &p.items[i]
		if earlier, seen := first[string(it.Key)]; seen {
			a.items[i] = a.items[earlier]
			continue
		}
		first[string(it.Key)] = i
		if err := read(tx, it, &a.items[i]); err != nil {
			return err
		}
	}
	if p.returnsAll && len(r.data)+valueBytes(a.items) > maxReply {
		return errReplyTooLarge
	}
	p.render(r, &a)
	return nil
}

// step executes one item in a transaction.
func step(tx *client.Tx, it *client.Item, a *results, i int) error {
	now := &a.items[i]
	switch it.Kind {
	case client.KindPut, client.KindPutIfAbsent:
		putInTxn(tx, it)
		return nil
	default:
	}
	if err := read(tx, it, now); err != nil {
		return err
	}
	switch it.Kind {
	case client.KindDelete:
		if now.Found {
			tx.Delete(it.Key)
		}
	case client.KindIncrement:
		sum, ok := machine.Sum(&machine.OpResult{Found: now.Found, Value: now.Value}, it.Delta)
		if !ok {
			a.conditionFailed = true
			return nil
		}
		now.Found, now.Value = true, sum
		tx.PutKeepTTL(it.Key, sum)
	case client.KindExpire:
		now.Applied = now.Found && kvop.ExpireIf(it.ExpireIf).Holds(now.TTL, it.TTL) && (now.TTL != 0 || it.TTL != 0)
		if now.Applied {
			tx.PutWithTTL(it.Key, now.Value, it.TTL)
		}
	default:
	}
	return nil
}

func putInTxn(tx *client.Tx, it *client.Item) {
	if it.KeepTTL {
		tx.PutKeepTTL(it.Key, it.Value)
	} else {
		tx.PutWithTTL(it.Key, it.Value, it.TTL)
	}
}

// read reads the value of an item's key, and its TTL if the item needs that.
func read(tx *client.Tx, it *client.Item, into *client.ItemResult) (err error) {
	if it.ReadTTL || it.Kind == client.KindExpire {
		if into.TTL, err = tx.TTL(it.Key); err != nil {
			return err
		}
	}
	into.Value, err = tx.Get(it.Key)
	into.Found = into.Value != nil
	return err
}
