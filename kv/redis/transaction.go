package redis

import (
	"context"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/resp"
)

const (
	// maxQueued and maxQueuedBytes bound the commands between MULTI and EXEC.
	maxQueued      = 1024
	maxQueuedBytes = 8 << 20
	// maxQueuedMemory also counts their plans, and the replies that are known before EXEC.
	maxQueuedMemory = 2 * maxQueuedBytes
)

// transaction holds the keys that a connection watches, and the commands that it has queued since
// MULTI.
type transaction struct {
	open bool
	// aborted is set if a command was rejected, so that EXEC must fail.
	aborted bool
	queue   []queued
	// anyKeys is set if a command may use keys that are not known in advance.
	anyKeys bool
	// bytes is the size of the queued commands. held is the memory of the queue and the watched
	// keys.
	bytes int
	held  int64

	// watched are the conditions of EXEC. watchFailed is set if a WATCH has failed.
	watched     []client.Item
	watchFailed bool
}

// queued is a command between MULTI and EXEC, with its reply if it does not need the store.
type queued struct {
	plan  *plan
	keys  [][]byte
	reply []byte
}

// control executes MULTI and DISCARD, and EXEC without MULTI.
func (c *conn) control(cmd *command, r *reply) {
	switch {
	case cmd == commands["exec"]:
		r.fail("ERR EXEC without MULTI")
	case cmd == commands["multi"] && c.txn.open:
		r.fail("ERR MULTI calls can not be nested")
	case cmd == commands["multi"]:
		c.txn.open, c.txn.aborted = true, false
		r.ok()
	case c.txn.open: // DISCARD
		c.resetTxn()
		r.ok()
	default:
		r.fail("ERR DISCARD without MULTI")
	}
}

// rejected aborts the transaction, because a command was rejected before it was queued or executed.
// A rejected EXEC also ends the transaction, as in Redis: clients send no DISCARD after an EXEC.
func (c *conn) rejected(name []byte) {
	if find(name) == commands["exec"] {
		c.resetTxn()
		return
	}
	c.txn.aborted = true
}

// resetTxn forgets the queued commands and watched keys, and releases their memory.
func (c *conn) resetTxn() {
	c.hold(-c.txn.held)
	c.txn = transaction{}
}

// queue keeps a command for EXEC. It reports whether the transaction took over the command's
// memory, which is size.
func (c *conn) queue(cmd *command, in resp.Command, size int64, r *reply) bool {
	t := &c.txn
	reject := func(text string) bool {
		t.aborted = true
		r.fail(text)
		return false
	}
	switch {
	case cmd.notInMulti:
		return reject("ERR Command not allowed inside a transaction")
	case len(t.queue) == maxQueued || t.bytes+in.Size > maxQueuedBytes || t.held+size > maxQueuedMemory:
		return reject("ERR the transaction is too large: the limits are 1024 commands and 8 MiB")
	}
	q := queued{}
	own := c.reply()
	if cmd.inMulti != nil {
		var errText string
		if q.plan, errText = cmd.inMulti(c, in.Args); errText != "" {
			own.fail(errText)
		}
		t.anyKeys = true
	} else if cmd.local != nil {
		cmd.local(c, in.Args, &own)
	} else {
		var errText string
		if q.plan, errText = cmd.plan(in.Args); errText != "" {
			own.fail(errText)
		} else if errText = c.authorize(q.plan.checkPermissions); errText != "" {
			return reject(errText)
		}
		q.keys = cmd.keys(in.Args)
	}
	if t.aborted { // EXEC will fail, so nothing has to be kept
		c.resetTxn()
		t.open, t.aborted = true, true
		r.text("QUEUED")
		return false
	}
	q.reply = own.data
	if !c.reserve(int64(cap(q.reply))) {
		return reject(unavailable + errNoMemory.Error())
	}
	t.queue = append(t.queue, q)
	t.bytes += in.Size
	t.held += size + int64(cap(q.reply))
	r.text("QUEUED")
	return true
}

// watch implements WATCH, which records the current versions of keys.
func (c *conn) watch(args [][]byte, r *reply) {
	keys := args[1:]
	if len(c.txn.watched)+len(keys) > maxAtomic {
		c.txn.watchFailed = true
		r.fail("ERR too many keys: at most 128 can be watched")
		return
	}
	if errText := c.authorize(func(p *auth.Permit) error { return p.CheckWatch(keys, nil) }); errText != "" {
		c.txn.watchFailed = true
		r.fail(errText)
		return
	}
	now, err := c.readWatched(keys)
	if err != nil {
		c.txn.watchFailed = true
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

// readWatched reads keys for WATCH, and adds their memory to that of the transaction.
func (c *conn) readWatched(keys [][]byte) ([]client.ItemResult, error) {
	size := int64(0)
	for _, key := range keys {
		size += int64(len(key)) + argOverhead
	}
	if !c.reserve(size) {
		return nil, errNoMemory
	}
	ctx, cancel := context.WithTimeout(context.Background(), c.server.cfg.Timeout)
	defer cancel()
	c.work.drain()
	m := &meter{conn: c, call: &call{}}
	now, err := c.server.store.MultiGet(m.limitReads(ctx, 1, func(bytes int) (int, error) { return bytes, nil }), keys)
	c.hold(-m.call.working)
	if err != nil {
		c.hold(-size)
		return nil, m.explain(err)
	}
	c.txn.held += size
	return now, nil
}

// unwatch forgets the watched keys. After MULTI that has no effect, as in Redis.
func (c *conn) unwatch(_ [][]byte, r *reply) {
	if !c.txn.open {
		c.resetTxn()
	}
	r.ok()
}

// exec closes the transaction and schedules its execution (REDIS-5). size is the memory of the EXEC
// command itself.
func (c *conn) exec(size int64) {
	t := c.txn
	c.txn = transaction{}
	k := &call{reply: c.reply(), size: size + t.held}
	var why string
	switch {
	case t.aborted:
		why = "EXECABORT Transaction discarded because of previous errors."
	case t.watchFailed:
		why = "EXECABORT Transaction discarded because WATCH failed."
	default:
		why = c.authorize(t.checkPermissions)
	}
	if why == "" && !c.work.admit(k, t.demand()) {
		why = unavailable + errNoMemory.Error()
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
	c.work.add(k, keys, &unit{barrier: t.anyKeys, runExec: func(ctx context.Context, m *meter, r *reply) { t.run(ctx, store, m, r) }})
	c.add(k)
}
