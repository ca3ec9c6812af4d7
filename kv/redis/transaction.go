package redis

import (
	"context"
	"errors"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/grpcio/access"
)

const (
	// maxQueued and maxQueuedBytes bound the commands between MULTI and EXEC.
	maxQueued      = 1024
	maxQueuedBytes = 8 << 20
)

// transaction is what a connection has watched, and the commands since MULTI.
type transaction struct {
	open bool
	// broken: a command was refused, so EXEC must be.
	broken bool
	queue  []queued
	// size is the memory of the queue.
	size int64

	// watched are the conditions of EXEC. unsure: a WATCH has failed.
	watched []client.Item
	unsure  bool
}

// queued is a command between MULTI and EXEC, with its reply if it does not need the store.
type queued struct {
	plan  *plan
	keys  [][]byte
	reply []byte
}

// control executes MULTI and DISCARD, and EXEC without MULTI. It returns the size of the
// commands that are forgotten.
func (c *conn) control(cmd *command, r *reply) (size int64) {
	switch {
	case cmd == commands["exec"]:
		r.fail("ERR EXEC without MULTI")
	case cmd == commands["multi"] && c.txn.open:
		r.fail("ERR MULTI calls can not be nested")
	case cmd == commands["multi"]:
		c.txn.open, c.txn.broken = true, false
		r.ok()
	case c.txn.open: // DISCARD
		size = c.txn.size
		c.txn = transaction{}
		r.ok()
	default:
		r.fail("ERR DISCARD without MULTI")
	}
	return size
}

// queue keeps a command for EXEC. It returns the size that is not kept.
func (c *conn) queue(cmd *command, args [][]byte, size int64, r *reply) int64 {
	switch {
	case cmd.outside:
		c.txn.broken = true
		r.fail("ERR Command not allowed inside a transaction")
		return size
	case len(c.txn.queue) == maxQueued || c.txn.size+size > maxQueuedBytes:
		c.txn.broken = true
		r.fail("ERR the transaction is too large: the limits are 1024 commands and 8 MiB")
		return size
	}
	q := queued{}
	own := c.reply()
	if cmd.local != nil {
		cmd.local(c, args, &own)
	} else {
		var wrong string
		if q.plan, wrong = cmd.plan(args); wrong != "" {
			own.fail(wrong)
		} else if wrong = c.forbidden(q.plan.allowed); wrong != "" {
			c.txn.broken = true
			r.fail(wrong)
			return size
		}
		q.keys = cmd.keys(args)
	}
	q.reply = own.data
	c.txn.queue = append(c.txn.queue, q)
	c.txn.size += size
	r.text("QUEUED")
	return 0
}

// watch notes the versions of keys.
func (c *conn) watch(args [][]byte, r *reply) {
	keys := args[1:]
	if len(c.txn.watched)+len(keys) > maxAtomic {
		c.txn.unsure = true
		r.fail("ERR too many keys: at most 128 can be watched")
		return
	}
	if wrong := c.forbidden(func(p *access.Permit) error { return p.Watch(keys, nil) }); wrong != "" {
		c.txn.unsure = true
		r.fail(wrong)
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), c.server.cfg.Timeout)
	defer cancel()
	c.work.settle()
	now, err := c.server.store.MultiGet(ctx, keys)
	if err != nil {
		c.txn.unsure = true
		r.outcome(err)
		return
	}
	for i, key := range keys {
		it := client.Item{Kind: client.KindRequireAbsent, Key: key}
		if now[i].Found {
			it.Kind, it.ExpectVersion = client.KindRequireVersion, now[i].Version
		}
		c.txn.watched = append(c.txn.watched, it)
	}
	r.ok()
}

// unwatch forgets what was watched. After MULTI that has no effect, as in Redis.
func (c *conn) unwatch(_ [][]byte, r *reply) {
	if !c.txn.open {
		c.txn = transaction{}
	}
	r.ok()
}

// exec ends the transaction and begins its execution (REDIS-5). size is that of EXEC itself.
func (c *conn) exec(size int64) {
	t := c.txn
	c.txn = transaction{}
	k := &call{reply: c.reply(), size: size + t.size}
	var why string
	switch {
	case t.broken:
		why = "EXECABORT Transaction discarded because of previous errors."
	case t.unsure:
		why = "EXECABORT Transaction discarded because WATCH failed."
	default:
		why = c.forbidden(t.allowed)
	}
	if why != "" {
		r := k.reply
		r.fail(why)
		c.answer(r, k.size)
		return
	}
	var keys [][]byte
	for i := range t.watched {
		keys = append(keys, t.watched[i].Key)
	}
	for i := range t.queue {
		keys = append(keys, t.queue[i].keys...)
	}
	store := c.server.store
	c.work.add(k, keys, &unit{whole: func(ctx context.Context, r *reply) { t.run(ctx, store, r) }})
	c.add(k)
}

// needs are the keys that the commands read, once each.
func (t *transaction) needs() (keys [][]byte) {
	seen := map[string]bool{}
	for i := range t.queue {
		if p := t.queue[i].plan; p != nil {
			for _, key := range p.needs() {
				if !seen[string(key)] {
					seen[string(key)] = true
					keys = append(keys, key)
				}
			}
		}
	}
	return keys
}

// asBatch executes a transaction that needs to read nothing beforehand, so that no other client can
// make it begin again. It returns false, and has changed nothing, if that is impossible.
func (t *transaction) asBatch(ctx context.Context, store *client.Client, r *reply) bool {
	var items []client.Item
	for i := range t.queue {
		if p := t.queue[i].plan; p != nil {
			if !p.joins {
				return false
			}
			items = append(items, p.items...)
		}
	}
	if len(t.watched) > 0 || len(items) == 0 || len(items) > maxAtomic {
		return false
	}
	res, err := store.Batch(ctx, items)
	switch {
	case err == nil && res.ConditionFailed, isInvalid(err):
		return false
	case err != nil:
		r.outcome(err)
		return true
	}
	r.array(len(t.queue))
	for _, q := range t.queue {
		if r.data = append(r.data, q.reply...); q.plan != nil {
			q.plan.answer(r, &answer{items: res.Items[:len(q.plan.items)]})
			res.Items = res.Items[len(q.plan.items):]
		}
	}
	return true
}

// run executes the transaction, and writes all replies as one.
func (t *transaction) run(ctx context.Context, store *client.Client, r *reply) {
	if t.asBatch(ctx, store, r) {
		return
	}
	needs := t.needs()
	if len(needs) > maxAtomic {
		r.fail("ERR the transaction has too many keys: at most 128 are possible")
		return
	}
	var all reply
	err := store.Txn(ctx, func(tx *client.Tx) error {
		all = reply{version: r.version}
		all.array(len(t.queue))
		for _, it := range t.watched {
			if err := tx.Require(it); err != nil {
				return err
			}
		}
		if len(needs) > 0 { // all in one round
			if _, err := tx.MultiGet(needs); err != nil {
				return err
			}
		}
		for i := range t.queue {
			q := &t.queue[i]
			all.data = append(all.data, q.reply...)
			if q.plan == nil {
				continue
			}
			if err := q.plan.inside(tx, &all); err != nil {
				return err
			}
		}
		return nil
	})
	switch {
	case errors.Is(err, client.ErrConditionFailed):
		r.data = r.version.AppendNullArray(r.data)
	case isInvalid(err): // perhaps nobody asked for a transaction: redis-py sends pipelines as one
		r.outcome(err)
		r.data = append(r.data[:len(r.data)-2], "; what need not be atomic can be sent without MULTI, by redis-py with transaction=False\r\n"...)
	case err != nil:
		r.outcome(err)
	default:
		r.data = all.data
	}
}
