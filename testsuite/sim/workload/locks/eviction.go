package locks

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Eviction returns one of the operations with which an operator takes a lock from its holder. It
// deletes the key in the guard, or overwrites it without a lease, as an import does.
func Eviction(s *rand.Rand, guard core.Item, value []byte) core.Op {
	if s.IntN(3) == 0 {
		return core.Op{Kind: core.Delete, Key: guard.Key}
	}
	return core.Op{Kind: core.CASVersion, Key: guard.Key, ExpectVersion: guard.ExpectVersion, Value: value}
}

// maybeEvict occasionally takes the lock from the client while it holds it.
func (l *lockClient) maybeEvict() {
	l.acquisitions++
	if l.EvictEvery == 0 || l.acquisitions%l.EvictEvery != 0 {
		return
	}
	w := l.wanted
	l.after(time.Duration(l.random.Int64N(int64(l.Hold)+1)), func() {
		w.evicted = true
		op := Eviction(l.random, w.lock.Guard(), w.value)
		if l.EvictsInTxn {
			evict := core.Item{Kind: op.Kind, Key: op.Key, ExpectVersion: op.ExpectVersion, Value: op.Value}
			note := core.Item{Kind: core.Put, Key: []byte(guardedKey(fmt.Sprint("evicted-", l.random.IntN(4))))}
			op = core.Op{Kind: core.Batch, Items: []core.Item{evict, note}}
		}
		op.Deadline = l.deadline()
		l.call(op, &lockCall{of: w, evicts: true})
		l.run.Oracle.Count("holders evicted", 1)
	})
}

// checkNotified requires that a holder gives up the lock as soon as its watch or its read shows
// that its key was deleted or overwritten. It is called after the lock has consumed the result.
func (l *lockClient) checkNotified(c *lockCall, r *core.Result) {
	w := c.of
	switch {
	case r == nil:
		w.failures++ // the holder starts its checks anew, and ignores the earlier ones
		return
	case !c.checks || c.failures != w.failures || w.lock.Ended(l.Host.Now()):
		return
	}
	guard := w.lock.Guard()
	gone := c.kind == core.Get && r.Version != guard.ExpectVersion
	if r.Watched != nil {
		gone = slices.ContainsFunc(r.Watched.Changes, func(x *kvpb.Change) bool {
			return bytes.Equal(x.Key, guard.Key) && x.Version > guard.ExpectVersion
		})
	}
	if gone {
		l.report(violation{"kept-without-key", fmt.Sprintf("it still holds the lock after a %s showed that its key has changed", c.kind)})
	}
}

// gaveUp requires that a waiter whose attempt has ended with err joins the queue again, unless it
// only tries the lock or retrying cannot help.
func gaveUp(err error) violation {
	if core.CanRequeue(err) || errors.Is(err, core.ErrLocked) {
		return violation{}
	}
	if e, ok := errors.AsType[*core.Error](err); ok {
		switch e.Reason {
		case core.ReasonInvalid, core.ReasonRefused, core.ReasonWrongCluster, core.ReasonClosed:
			return violation{}
		default:
		}
	}
	return violation{"gave-up", "it stops waiting before its deadline, because " + err.Error()}
}
