package clients

import (
	"fmt"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/testsuite/clients/ledger"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// entry is an operation whose call is recorded in the ledger.
type entry struct {
	ledger *ledger.Ledger
	op     *client.Op
	by     string
	call   ledger.Moment
	items  []client.Item
	// writes has an element for each item, which is nil unless the item writes its key. written
	// counts the writes of each key.
	writes  []*ledger.Write
	written map[string]int
}

// enter records the call of an operation in the ledger.
func (a *actor) enter(front string, op *client.Op) *entry {
	l := &a.run.ledger
	e := &entry{ledger: l, op: op, by: fmt.Sprintf("client %d (%s)", a.number, front), call: l.Now(), items: itemsOf(op), written: map[string]int{}}
	e.writes = make([]*ledger.Write, len(e.items))
	for i := range e.items {
		it := &e.items[i]
		w := ledger.Write{Key: string(it.Key), By: e.by, Expires: it.Lease != 0 || it.TTL != 0, KeepsTTL: it.KeepTTL}
		if it.Lease == 0 {
			w.Lifetime = a.run.minLifetime(it.TTL)
		}
		switch it.Kind {
		case client.KindPut, client.KindPutIfAbsent, client.KindCASValue, client.KindCASVersion:
			w.Effect, w.Value = ledger.Put, ledger.ValueOf(it.Value)
		case client.KindDelete:
			w.Effect = ledger.Delete
		case client.KindIncrement:
			w.Effect, w.Delta = ledger.Increment, it.Delta
		case client.KindExpire:
			w.Effect = ledger.Touch
		default:
			continue
		}
		e.writes[i] = l.Begin(w)
		e.written[w.Key]++
	}
	return e
}

// fastestClock returns by how many parts per million a clock may run fast, according to the plan or
// the default of --max-clock-drift.
func fastestClock(p *plan.Plan) int64 { return max(p.FastestClock(), 10_000) }

// minLifetime returns how long a key with a TTL lives at least.
func (r *Run) minLifetime(ttl time.Duration) time.Duration { return MinLifetime(r.plan, ttl) }

// MinLifetime returns how long a TTL lasts at least, with the clocks of a plan.
func MinLifetime(p *plan.Plan, ttl time.Duration) time.Duration {
	return time.Duration(float64(ttl) / (1 + float64(fastestClock(p))/1e6))
}

// leave records the return of the operation: the fate of its writes, and what it read. A batch
// whose reply has no items is a Client.Txn, which does not return the results of its writes.
func (e *entry) leave(got *reply) {
	atomic := e.op.Kind == client.KindBatch
	read := ledger.Read{By: fmt.Sprintf("a %s of %s", e.op.Kind, e.by), Call: e.call, Stale: e.op.Stale, Atomic: atomic, States: statesOf(got.Pairs)}
	for i, w := range e.writes {
		it, one, hasResult := &e.items[i], *got, !atomic || i < len(got.Items)
		if atomic && hasResult {
			one.ItemResult = got.Items[i]
		} else if len(e.op.Items) > 0 && !atomic {
			one = got.item(i)
		}
		if w != nil {
			e.ledger.End(w, fateOf(it, &one, e.written[string(it.Key)]), one.Version, one.Value)
		}
		if state, shown := e.stateOf(it, &one); shown && hasResult && one.outcome == history.OK {
			read.States = append(read.States, state)
		}
	}
	if len(read.States) > 0 {
		read.Return = e.ledger.Now()
		e.ledger.Add(read)
	}
}

// stateOf returns the state of an item's key before the operation, if the result shows it.
func (e *entry) stateOf(it *client.Item, got *reply) (state ledger.State, shown bool) {
	key := string(it.Key)
	returned := ledger.State{Key: key, Found: got.Found, Value: ledger.ValueOf(got.Value), Version: got.Version}
	switch it.Kind {
	case client.KindGet: // after a write in the same batch, it sees what no other client can see
		return returned, !got.ConditionFailed && e.written[key] == 0
	case client.KindPutIfAbsent, client.KindRequireAbsent:
		state, shown = ledger.State{Key: key}, true
	case client.KindCASValue, client.KindRequireValue:
		state, shown = ledger.State{Key: key, Found: true, Value: ledger.ValueOf(it.ExpectValue)}, true
	case client.KindCASVersion, client.KindRequireVersion:
	default:
		return state, false
	}
	if got.ConditionFailed { // a batch or a lease may have failed for another reason
		return returned, len(e.op.Items) == 0 && it.Lease == 0
	}
	return state, shown
}

// fateOf returns the fate of one of n writes of a key in an operation.
func fateOf(it *client.Item, got *reply, n int) ledger.Fate {
	switch {
	case got.outcome == history.Unknown:
		return ledger.Unknown
	case got.outcome == history.Failed || got.ConditionFailed:
		return ledger.NotApplied
	case n > 1 || it.Kind == client.KindDelete && !got.Found || it.Kind == client.KindExpire && !got.Applied:
		return ledger.Executed
	}
	return ledger.Applied
}

func statesOf(pairs []client.Pair) (states []ledger.State) {
	for _, p := range pairs {
		states = append(states, ledger.State{Key: string(p.Key), Found: true, Value: ledger.ValueOf(p.Value), Version: p.Version})
	}
	return states
}

// isForeign reports whether a key is in the queue of a lock or describes a lease. The Go client and
// Store write these by themselves.
func isForeign(key string) bool {
	return strings.HasPrefix(key, "lock/{") || strings.HasPrefix(key, reservedPrefix)
}
