package locks

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/testsuite/sim/oracle"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload"
)

// queueIn returns the queue of a lock in the state of its partition, the holder first.
func queueIn(pairs []machine.Pair, name string) (queue []machine.Pair) {
	prefix := core.QueueOf(name)
	for _, p := range pairs {
		if core.InQueue(prefix, p.Key) {
			queue = append(queue, p)
		}
	}
	slices.SortStableFunc(queue, func(a, b machine.Pair) int { return cmp.Compare(a.Version, b.Version) })
	return queue
}

// queueAt returns the queue of the client's lock at a log index.
func (l *lockClient) queueAt(partition, index uint64) []machine.Pair {
	state, _ := l.run.Oracle.History(partition).StateAt(index)
	return queueIn(state.Pairs, l.Name)
}

// send sends requests, and removes some of their lock queries. To the client that looks like a node
// of an older version, which ignores them.
func (l *lockClient) send(sends []core.Send) {
	for _, s := range sends {
		if s.Request.LockQuery != nil && l.OldNodes > 0 && l.random.IntN(100) < l.OldNodes {
			s.Request.LockQuery = nil
			l.run.Oracle.Count("lock queries ignored", 1)
		}
	}
	l.Send(sends)
}

// Receive implements env.Program. It checks the places that nodes report.
func (l *lockClient) Receive(from env.NodeID, payload []byte) {
	for _, resp := range workload.DecodeResponses(payload) {
		if place := resp.LockPlace; place != nil && place.Version != 0 {
			l.run.Oracle.Count("places in lock queues", 1)
			l.report(misplaced(l.queueAt(resp.Partition, place.Index), place))
		}
	}
	l.Shell.Receive(from, payload)
}

// misplaced requires that a place describes the queue at its log index (MACH-25).
func misplaced(queue []machine.Pair, place *kvpb.LockPlace) violation {
	own := slices.IndexFunc(queue, func(p machine.Pair) bool { return p.Version == place.Version })
	correct := own >= len(place.Ahead) && place.More == (own > len(place.Ahead)) && (own == 0 || len(place.Ahead) > 0)
	for i := 0; correct && i < len(place.Ahead); i++ {
		got, want := place.Ahead[i], &queue[own-1-i]
		correct = bytes.Equal(got.Key, want.Key) && got.Version == want.Version && bytes.HasPrefix(want.Value, fmt.Appendf(nil, "%016x ", got.Lease))
	}
	if correct {
		return violation{}
	}
	var ahead []uint64
	for _, w := range place.Ahead {
		ahead = append(ahead, w.Version)
	}
	return violation{"wrong-place", fmt.Sprintf("a node reports the versions %v (more: %t) ahead of version %d, but at index %d the queue has %v",
		ahead, place.More, place.Version, place.Index, versionsOf(queue))}
}

// outOfTurn requires that no key is ahead of a new holder in the newest committed state. Keys ahead
// never reappear, so this holds however old the holder's knowledge is.
func outOfTurn(queue []machine.Pair, token uint64) violation {
	if len(queue) > 0 && queue[0].Version < token {
		return violation{"out-of-turn", fmt.Sprintf("it got the lock with token %d, but the queue has the versions %v", token, versionsOf(queue))}
	}
	return violation{}
}

// lostWakeUp requires that a waiter that is blocked by another client watches a key that still
// exists in the state at which the watch starts. Otherwise no event will ever wake it.
func lostWakeUp(state *oracle.State, watched [][]byte, own []byte) violation {
	for _, key := range watched {
		if !bytes.Equal(key, own) && slices.ContainsFunc(state.Pairs, func(p machine.Pair) bool { return bytes.Equal(p.Key, key) }) {
			return violation{}
		}
	}
	return violation{"lost-wake-up", fmt.Sprintf("it watches %q, but at index %d the keys of the other clients were already gone", watched, state.Index)}
}

func versionsOf(queue []machine.Pair) (versions []uint64) {
	for i := range queue {
		versions = append(versions, queue[i].Version)
	}
	return versions
}

// holderCall is the tag of an operation that reads the holder of the lock.
type holderCall struct {
	client *lockClient
	read   *core.HolderRead
	pages  int
}

func (c *holderCall) submit() {
	l, op := c.client, c.read.Op()
	op.Tag, op.Deadline = c, l.deadline()
	c.pages++
	l.submitted = true
	l.Core.Submit(l.Host.Now(), op)
}

// complete requires that a holder that was read in one request is the first in the queue at that
// index. Several pages are not a consistent snapshot.
func (c *holderCall) complete(r *core.Result) {
	switch {
	case r == nil:
	case !c.read.Done(r):
		c.submit()
	case c.pages == 1:
		value, token := c.read.Holder()
		c.client.run.Oracle.Count("lock holders read", 1)
		c.client.report(wrongHolder(c.client.queueAt(r.Partition, r.Index), value, token))
	}
}

func wrongHolder(queue []machine.Pair, value []byte, token uint64) violation {
	if len(queue) == 0 && token == 0 || len(queue) > 0 && token == queue[0].Version && bytes.HasSuffix(queue[0].Value, append([]byte(" "), value...)) {
		return violation{}
	}
	return violation{"wrong-holder", fmt.Sprintf("the holder is said to be %q with token %d, but the queue has the versions %v", value, token, versionsOf(queue))}
}
