package redis

import (
	"context"
	"fmt"
	"strings"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/resp"
	"github.com/holdfastdb/holdfast/kv/service"
)

const (
	// maxQueued and maxQueuedBytes bound the commands between MULTI and EXEC.
	maxQueued      = kvop.MaxOps
	maxQueuedBytes = 8 << 20
	// maxQueuedMemory also counts their plans.
	maxQueuedMemory = 2 * maxQueuedBytes
	// maxWatched bounds the keys that a connection watches.
	maxWatched = maxAtomic
)

// subcommandArities lists the subcommands that may be queued. Like an unknown command, any other
// subcommand aborts the transaction.
var subcommandArities = map[string]map[string]int{
	"CLIENT":  {"ID": 2, "GETNAME": 2, "SETNAME": 3, "SETINFO": 4},
	"COMMAND": {"COUNT": 2, "INFO": -2},
	"CONFIG":  {"GET": -3},
	"SCRIPT":  {"LOAD": 3, "EXISTS": -3, "FLUSH": -2, "KILL": 2},
}

// checkSubcommand returns the error reply for a subcommand that cannot be queued.
func checkSubcommand(args [][]byte) (errText string) {
	name := strings.ToUpper(string(args[0]))
	if arities := subcommandArities[name]; arities != nil && len(args) > 1 &&
		!hasArity(args, arities[strings.ToUpper(string(args[1]))]) {
		return unknownSub(name, args[1])
	}
	return ""
}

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
	// isWatched has the keys of watched.
	isWatched map[string]bool
}

// queued is a command between MULTI and EXEC. Once the transaction is prepared, the command has
// either a plan or a reply.
type queued struct {
	cmd   *command
	args  [][]byte
	plan  *plan
	reply reply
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
	c.held.Add(-c.txn.held)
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
	if len(t.queue) == maxQueued || t.bytes+in.Size > maxQueuedBytes || t.held+size > maxQueuedMemory {
		return reject(fmt.Sprintf("ERR the transaction is too large: the limits are %d commands and %d MiB", maxQueued, maxQueuedBytes>>20))
	}
	if errText := checkSubcommand(in.Args); errText != "" {
		return reject(errText)
	}
	q := queued{cmd: cmd, args: in.Args}
	if cmd.plan != nil && cmd.inMulti == nil {
		var errText string
		if q.plan, errText = cmd.plan(in.Args); errText != "" {
			q.reply.fail(errText)
		} else if errText = c.authorize(q.plan.checkPermissions); errText != "" {
			return reject(errText)
		}
	}
	if t.aborted { // EXEC will fail, so nothing has to be kept
		c.resetTxn()
		t.open, t.aborted = true, true
		r.text("QUEUED")
		return false
	}
	t.queue = append(t.queue, q)
	t.bytes += in.Size
	t.held += size
	r.text("QUEUED")
	return true
}

// watch implements WATCH, which records the current versions of keys.
func (c *conn) watch(args [][]byte, r *reply) {
	keys := c.txn.unwatched(args[1:])
	errText := c.authorize(func(p *auth.Permit) error { return p.CheckWatch(args[1:], nil) })
	switch {
	case len(c.txn.watched)+len(keys) > maxWatched:
		r.fail(fmt.Sprintf("ERR too many keys: at most %d can be watched", maxWatched))
	case errText != "":
		r.fail(errText)
	case len(keys) == 0:
		r.ok()
	default:
		c.work.drain()
		c.work.inTurn(keys, 0, c.work.received, r, func(ctx context.Context) {
			if err := c.addWatched(ctx, keys); err != nil {
				r.outcome(err)
			} else {
				r.ok()
			}
		})
	}
	c.txn.watchFailed = c.txn.watchFailed || r.data[0] == '-'
}

// unwatched returns the distinct keys that are not watched yet, but at most one more than
// maxWatched. A key that is watched again keeps its first version.
func (t *transaction) unwatched(keys [][]byte) (fresh [][]byte) {
	seen := map[string]bool{}
	for _, key := range keys {
		if len(fresh) <= maxWatched && !seen[string(key)] && !t.isWatched[string(key)] {
			seen[string(key)] = true
			fresh = append(fresh, key)
		}
	}
	return fresh
}

// addWatched makes the current versions of keys conditions of the transaction.
func (c *conn) addWatched(ctx context.Context, keys [][]byte) error {
	size := int64(0)
	for _, key := range keys {
		size += 2*int64(len(key)) + argOverhead
	}
	if !c.held.TryAdd(size, c.held.Budget.Limit) {
		return errNoMemory
	}
	m := &meter{conn: c, call: &call{}}
	now, err := c.server.store.MultiGet(m.limitReads(ctx, 1, func(bytes int) (int, error) { return bytes, nil }), keys)
	c.held.Add(-m.call.working)
	if err != nil {
		c.held.Add(-size)
		return m.explain(err)
	}
	c.txn.held += size
	if c.txn.isWatched == nil {
		c.txn.isWatched = map[string]bool{}
	}
	for i, key := range keys {
		c.txn.isWatched[string(key)] = true
		it := client.Item{Kind: client.KindRequireAbsent, Key: key}
		if now[i].Found {
			it.Kind, it.ExpectVersion = client.KindRequireVersion, now[i].Version
		}
		c.txn.watched = append(c.txn.watched, it)
	}
	return nil
}

// unwatch forgets the watched keys. In a transaction that has no effect, because EXEC has already
// taken them.
func (c *conn) unwatch(_ [][]byte, r *reply) {
	c.resetTxn()
	r.ok()
}

// session is the state of a connection that commands can change.
type session struct {
	name    string
	version resp.Version
	caller  service.Caller
}

func (c *conn) session() session { return session{c.name, c.version, c.caller} }

func (c *conn) restoreSession(s session) {
	c.name, c.version = s.name, s.version
	if c.caller != s.caller {
		c.setCaller(s.caller)
	}
}

// exec closes the transaction and schedules its execution (REDIS-5). size is the memory of the EXEC
// command itself.
func (c *conn) exec(size int64) {
	t, before := c.txn, c.session()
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
	if why == "" && (!c.prepare(&t, k) || !c.work.admit(k, t.demand())) {
		why = errorText(errNoMemory)
	}
	if why != "" {
		c.restoreSession(before)
		r := k.reply
		r.fail(why)
		c.answer(r, k.size)
		return
	}
	// Later commands depend on the session, so they must wait for the outcome if it has changed.
	tentative, committed := c.session() != before, false
	c.work.add(k, t.keys(), &unit{barrier: t.anyKeys || tentative, runExec: func(ctx context.Context, m *meter, r *reply) {
		committed = t.run(ctx, c.server, m, r)
	}})
	if tentative && !committed {
		c.restoreSession(before)
	}
	c.add(k)
}

// prepare runs the queued commands that need no store, and plans the others, in their order. It
// reports whether there is memory for the replies, which it adds to the call of EXEC.
func (c *conn) prepare(t *transaction, k *call) bool {
	caller := c.caller
	for i := range t.queue {
		q, errText := &t.queue[i], ""
		q.reply.version = c.version
		switch {
		case q.cmd.inMulti != nil:
			q.plan, errText = q.cmd.inMulti(c, q.args)
			t.anyKeys = true
		case q.cmd.local != nil:
			q.cmd.local(c, q.args, &q.reply)
		case q.plan != nil: // the plan is made again, because an expiry time has come closer
			if q.plan, errText = q.cmd.plan(q.args); errText == "" && c.caller != caller {
				errText = c.authorize(q.plan.checkPermissions)
			}
		}
		if errText != "" {
			q.plan = nil
			q.reply.fail(errText)
		}
		t.anyKeys = t.anyKeys || q.plan != nil && q.plan.keyspace
		if size := int64(cap(q.reply.data)); size > 0 {
			if !c.reserve(size) {
				return false
			}
			k.size += size
		}
	}
	return true
}

// keys returns the keys that the transaction watches or names.
func (t *transaction) keys() (keys [][]byte) {
	for i := range t.watched {
		keys = append(keys, t.watched[i].Key)
	}
	for i := range t.queue {
		if q := &t.queue[i]; q.plan != nil {
			keys = append(keys, q.cmd.keys(q.args)...)
		}
	}
	return keys
}
