package clients

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/txn"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/resp"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog/keydialog"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// OracleHotKeys requires that the calls which a node combines are strictly serializable, and that
// none of them fails because of another.
const OracleHotKeys = "hot-keys"

// hotKeyDriver lets many connections to one node read and extend the same two lists, with commands,
// transactions and scripts. The node combines such calls into one transaction (REDIS-11). Other
// clients extend the lists through other nodes, and then read at once through the first node.
type hotKeyDriver struct {
	*Run
	// calls is a history of its own, because the snapshots in the run's history omit these keys.
	calls    *history.SyncRecorder
	hotspots [2]*hotspot
}

// hotspot is a short time in which two keys are hot.
type hotspot struct {
	*hotKeyDriver
	at   time.Duration
	node int
	keys [2]string
	// readers is the fraction of the calls that only read.
	readers  float64
	elements atomic.Int64
	// scripted is set once a script has written both keys. From then on no call is invalid.
	scripted atomic.Bool
	// lengths has the length that APPEND has reported for each element.
	lengths sync.Map
}

// elementBytes is the size of each element of a list.
const elementBytes = 3

// newHotKeys draws one hotspot for the time of the faults, and one for the healed cluster.
func newHotKeys(r *Run) driver {
	d, s := &hotKeyDriver{Run: r, calls: history.NewSyncRecorder()}, r.stream("hot keys", 0)
	for i := range d.hotspots {
		prefix := fmt.Sprintf("hot/%x/", s.Uint64())
		h := &hotspot{hotKeyDriver: d, keys: [2]string{prefix + "a", prefix + "b"}, readers: plan.Pick(s, 0.3, 0.6, 1)}
		h.at, h.node = r.beforeFault(s, 8*r.writeTime())
		d.hotspots[i] = h
	}
	return d
}

// beforeFault returns a time and a node. In half of the cases a fault follows within lead, and
// usually hits that node.
func (r *Run) beforeFault(s *rand.Rand, lead time.Duration) (at time.Duration, node int) {
	p := r.plan
	at, node = time.Duration(s.Float64()*float64(p.HealAt)), 1+s.IntN(p.Nodes)
	if len(p.Faults) == 0 || s.IntN(2) == 0 {
		return at, node
	}
	f := plan.Pick(s, p.Faults...)
	if len(f.Targets) > 0 && f.Targets[0] >= 1 && f.Targets[0] <= p.Nodes {
		node = f.Targets[0]
	}
	return min(max(f.At-time.Duration(s.Float64()*float64(lead)), 0), p.HealAt), node
}

func (d *hotKeyDriver) start() {
	d.planned.Go(func() {
		if h := d.hotspots[0]; d.until(h.at) {
			h.run(d.ctx, 5)
		}
	})
}

// run lets each client make a number of calls or short pipelines.
func (h *hotspot) run(ctx context.Context, rounds int) {
	const connections, outsiders = 6, 2
	var wg sync.WaitGroup
	for n := range connections + outsiders {
		s := h.stream(h.keys[0], n)
		wg.Go(func() { h.work(ctx, s, rounds, n >= connections) })
	}
	wg.Wait()
}

// work makes calls on a connection of its own, until one of them fails.
func (h *hotspot) work(ctx context.Context, s *rand.Rand, rounds int, outsider bool) {
	a := h.anyActor(s)
	ctx, cancel := context.WithTimeout(ctx, 2*a.config.RequestTimeout)
	defer cancel()
	conn, err := a.redis.dial(ctx, h.node)
	if err != nil {
		return
	}
	defer conn.close(errDisconnected)
	for range rounds {
		if outsider && !h.appendOutside(ctx, s, a) {
			return
		}
		calls := make([]*hotCall, plan.Pick(s, 1, 1, 3))
		for i := range calls {
			calls[i] = h.draw(s, outsider || s.Float64() < h.readers)
			calls[i].id = h.calls.InvokeTxn(uint64(a.number), slices.Clone(calls[i].ops), h.now())
			calls[i].valid, calls[i].sent = h.scripted.Load(), conn.submit(ctx, calls[i].commands...)
		}
		succeeded := true
		for _, c := range calls {
			succeeded = h.complete(c, last(conn.await(ctx, c.sent))) && succeeded
		}
		if !succeeded || !outsider && !sleep.For(ctx, time.Duration(s.Float64()*float64(h.writeTime()/2))) {
			return
		}
	}
}

func (h *hotspot) newElement() string { return fmt.Sprintf("%0*x", elementBytes, h.elements.Add(1)) }

// appendOutside extends a list with the Go client, and reports whether that succeeded.
func (h *hotspot) appendOutside(ctx context.Context, s *rand.Rand, a *actor) bool {
	op := history.TxnOp{Kind: history.Append, Key: plan.Pick(s, h.keys[0], h.keys[0], h.keys[1]), Value: h.newElement()}
	id := h.calls.InvokeTxn(uint64(a.number), []history.TxnOp{op}, h.now())
	got := a.txn(ctx, func(tx *client.Tx) error {
		list, err := tx.Get([]byte(op.Key))
		tx.Put([]byte(op.Key), slices.Concat(list, []byte(op.Value)))
		return err
	})
	h.finishCall(id, got, []history.TxnOp{op})
	return got.err == nil
}

func (d *hotKeyDriver) finishCall(id history.OpID, got reply, ops []history.TxnOp) {
	if got.outcome != history.OK {
		ops = nil
	}
	d.calls.CompleteTxn(id, got.outcome, ops, got.message(), d.now())
}

// hotCall is a command, a transaction or a script.
type hotCall struct {
	ops      []history.TxnOp
	commands []command
	// ending is how its script ends. It is "" if there is none.
	ending string
	// valid is set if the cluster is known to support the call.
	valid bool
	id    history.OpID
	sent  *exchange
}

// draw returns a call. Most calls begin with the first key, which selects the node's queue.
func (h *hotspot) draw(s *rand.Rand, readOnly bool) *hotCall {
	c := new(hotCall)
	var steps []command
	for _, key := range plan.Pick(s, h.keys[:1], h.keys[:1], h.keys[:], []string{h.keys[1], h.keys[0]}) {
		if !readOnly && (len(steps) == 0 || s.IntN(3) > 0) {
			element := h.newElement()
			c.ops, steps = append(c.ops, history.TxnOp{Kind: history.Append, Key: key, Value: element}), append(steps, command{"APPEND", key, element})
			if s.IntN(2) == 0 {
				continue
			}
		}
		c.ops, steps = append(c.ops, history.TxnOp{Kind: history.Get, Key: key}), append(steps, command{"GET", key})
	}
	name, declared := "EVAL", plan.Pick(s, h.keys[:1], h.keys[:1], h.keys[:])
	switch n := s.IntN(12); {
	case n < 3 && len(steps) == 1:
		c.commands = steps
		return c
	case n < 4:
		c.commands = inMulti(steps...)
		return c
	case readOnly:
		c.ending, name = keydialog.ExactSums, plan.Pick(s, "EVAL", "EVAL_RO")
	case n == 4:
		c.ending = keydialog.ExceedLimit
	case n == 5:
		// Its reply has no values, so it only writes.
		c.ops = slices.DeleteFunc(c.ops, func(op history.TxnOp) bool { return op.Kind == history.Get })
		c.ending, steps = keydialog.StopAtError, append(steps, command{"INCRBY", h.keys[0], "nothing"}, command{"APPEND", h.keys[0], "---"})
	default:
		c.ending = keydialog.ExactSums
	}
	c.commands = []command{evalSteps(name, declared, c.ending, steps)}
	return c
}

// complete records the reply to a call, and reports whether the call ended as it was meant to.
func (h *hotspot) complete(c *hotCall, result any) bool {
	outcome, err := replyError(result)
	text, _ := result.(resp.Error)
	invalid := strings.HasPrefix(string(text), "ERR ")
	results, _ := result.([]any)
	if len(c.commands) == 1 && c.ending == "" {
		results = []any{result}
	}
	switch {
	case c.ending == keydialog.StopAtError && stoppedAtError(result):
		outcome, err = history.OK, nil
	case invalid && c.ending != keydialog.ExceedLimit && c.valid && h.plan.Upgrade == nil:
		h.violate(OracleHotKeys, "rejected", "node %d rejected the valid call %q: %v", h.node, c.commands, text)
	case err != nil:
	case c.ending == keydialog.ExceedLimit, c.ending == keydialog.StopAtError, !h.readResults(c.ops, results):
		h.violate(OracleHotKeys, "reply", "node %d replied %v to %q", h.node, printable(result), c.commands)
		outcome, err = history.Unknown, errNotRead
	case c.ending != "" && c.appendsTo(h.keys[0]) && c.appendsTo(h.keys[1]):
		h.scripted.Store(true)
	}
	h.finishCall(c.id, failure(outcome, err), c.ops)
	h.count("calls on hot keys "+outcome.String(), 1)
	return err == nil || invalid
}

func (c *hotCall) appendsTo(key string) bool {
	return slices.ContainsFunc(c.ops, func(op history.TxnOp) bool { return op.Kind == history.Append && op.Key == key })
}

// readResults fills in what the operations have found, and reports whether the results have the
// right types.
func (h *hotspot) readResults(ops []history.TxnOp, results []any) bool {
	if len(results) != len(ops) {
		return false
	}
	for i := range ops {
		length, isNumber := results[i].(int64)
		list, isList := results[i].([]byte)
		switch op := &ops[i]; {
		case op.Kind == history.Append && isNumber:
			h.lengths.Store(op.Value, int(length))
		case op.Kind == history.Get && (isList || results[i] == nil):
			op.Found, op.List = isList, elementsOf(list)
		default:
			return false
		}
	}
	return true
}

func elementsOf(list []byte) (elements []string) {
	for element := range slices.Chunk(list, elementBytes) {
		elements = append(elements, string(element))
	}
	return elements
}

// finish runs the second hotspot. It then reads each list, and compares it with the lengths that
// APPEND has reported.
func (d *hotKeyDriver) finish(ctx context.Context) error {
	d.hotspots[1].run(ctx, 8)
	return inParallel(d.hotspots[:], func(h *hotspot) error {
		return inParallel(h.keys[:], func(key string) error {
			ops := []history.TxnOp{{Kind: history.Get, Key: key}}
			id := d.calls.InvokeTxn(1, slices.Clone(ops), d.now())
			got, err := d.actor(1).insistOn(ctx, client.Op{Kind: client.KindGet, Key: []byte(key)})
			ops[0].Found, ops[0].List = got.Found, elementsOf(got.Value)
			d.finishCall(id, got, ops)
			for i, element := range ops[0].List {
				if length, known := h.lengths.Load(element); known && length != (i+1)*elementBytes {
					d.violate(OracleHotKeys, "reply", "node %d replied %d to the APPEND of %q, but key %q is %q", h.node, length, element, key, got.Value)
				}
			}
			return err
		})
	})
}

func (d *hotKeyDriver) check() {
	for _, v := range txn.Check(d.calls.History(history.Header{}), txn.Options{}).Case().Violations {
		d.violate(OracleHotKeys, "order", "%v", &v)
	}
}
