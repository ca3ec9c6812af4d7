package workload

import (
	"context"
	"fmt"
	"sync"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/objects"
	"github.com/holdfastdb/holdfast/checker/report"
	"github.com/holdfastdb/holdfast/internal/plural"
)

// dequeueShare is mostly below one half, so that a crash finds values in the queues.
var dequeueShare = share{"dequeues", 0.35, 0.05, 0.7}

// queue enqueues unique values and dequeues them. The final reads drain the queues.
type queue struct {
	object

	mu       sync.Mutex
	accounts map[string]*account
}

// account is what has become of the values of one queue.
type account struct {
	// owed has the acknowledged values that have not been dequeued, and dequeued all others that have.
	owed, dequeued map[string]bool
	// unknown counts the dequeues with unknown outcomes. Each of them may have taken one value.
	unknown int
}

// missing returns the number of values that must still be in the queue.
func (a *account) missing() int { return max(0, len(a.owed)-a.unknown) }

func newQueue(o Options) Workload {
	// Few queues keep a broker from spending the run on creating them.
	keys := newKeyring(&o, "q", vary(&o, "keys", 1, 2, 4), 2000)
	keys.eras = nil
	return &queue{object: newObject(o, keys, objects.Queue, driver.Dequeue, dequeueShare), accounts: map[string]*account{}}
}

func (w *queue) Step(ctx context.Context, s Session) {
	p := w.mix.next()
	if !p.chooses(s, w.roles.share) {
		w.Write(ctx, p.spoiling(s), "")
		return
	}
	e := w.dequeue(ctx, s, w.keys.pick(s.Rand()).name)
	if e.Outcome == history.Unknown {
		w.keys.wrote(e.Op.Key, e.Outcome) // The key must be replaced before these could hide much.
	}
}

func (w *queue) Write(ctx context.Context, s Session, key string) Entry {
	e := w.roles.write(ctx, s, w.keys, driver.Op{Kind: driver.Enqueue, Key: w.keys.orAny(key, s), Value: w.keys.value()})
	w.update(e.Op.Key, func(a *account) {
		if e.Outcome == history.OK && !a.dequeued[e.Op.Value] {
			a.owed[e.Op.Value] = true
		}
	})
	return e
}

func (w *queue) dequeue(ctx context.Context, s Session, key string) Entry {
	e := s.Do(ctx, driver.Op{Kind: driver.Dequeue, Key: key})
	w.update(key, func(a *account) {
		if e.Outcome == history.Unknown {
			a.unknown++
		} else if e.Outcome == history.OK && e.Result.Found {
			a.dequeued[e.Result.Value] = true
			delete(a.owed, e.Result.Value)
		}
	})
	return e
}

func (w *queue) update(key string, change func(*account)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.accounts[key] == nil {
		w.accounts[key] = &account{owed: map[string]bool{}, dequeued: map[string]bool{}}
	}
	change(w.accounts[key])
}

// accounting is a session whose dequeues update the accounts.
type accounting struct {
	Session
	queue *queue
}

func (s accounting) Do(ctx context.Context, op driver.Op) Entry {
	return s.queue.dequeue(ctx, s.Session, op.Key)
}

// Final drains the queues. At the level durable, a value that a dead consumer had received may
// return later, so a client also waits for the values that are owed.
func (w *queue) Final(ctx context.Context, s Session) error {
	// Every dequeue with an unknown outcome may hide a loss, so none is sent to a node that is not
	// ready.
	if _, err := Retry(ctx, s, w.Probe()); err != nil {
		return err
	}
	return w.finals.readAll(ctx, w.keys.final(), func(key string) (e Entry, lack int, err error) {
		e, err = w.drain(ctx, s, key)
		if w.durable() {
			w.update(key, func(a *account) { lack = len(a.owed) })
		}
		return e, lack, err
	})
}

// drain dequeues until a queue is empty, and returns the last dequeue.
func (w *queue) drain(ctx context.Context, s Session, key string) (Entry, error) {
	// A queue that never removes a value would otherwise fill the history.
	for range 2*w.keys.values.Load() + 1 {
		if e, err := Retry(ctx, accounting{s, w}, driver.Op{Kind: driver.Dequeue, Key: key}); err != nil || !e.Result.Found {
			return e, err
		}
	}
	return Entry{}, fmt.Errorf("the queue %s is still not empty after twice as many dequeues as there are values", key)
}

func (w *queue) Check(ctx context.Context, run *Run) *Checked {
	r := w.review(run)
	explained := w.explain(r)
	promise := "for durability: each acknowledged value must be dequeued at least once, in any order, and nothing else."
	if !w.durable() {
		w.checkModel(ctx, r, run.Entries, explained, func(*Finding, string) {})
		promise = "for linearizability: each value must be dequeued exactly once, in the order of the enqueues."
	}
	return r.Checked(fmt.Sprintf("Checked %s on %s %s", plural.Of(len(run.Entries), "operation"), plural.Of(countKeys(run), "queue"), promise))
}

// explain reports lost values, and values that were dequeued without having been enqueued. It
// returns their keys.
func (w *queue) explain(r *Review) map[string]bool {
	entries := r.run.Entries
	drained := map[string][]observation{}
	for key, reads := range finalReads(w.finals.counted(r.run)) {
		if last := reads[len(reads)-1]; !last.Result.Found && w.accounts[key] != nil && w.accounts[key].missing() > 0 {
			drained[key] = []observation{{last, w.accounts[key].dequeued}}
		}
	}
	l := w.finals.newLoss(false)
	enqueues := map[string]*Entry{}
	for i := range entries {
		e := &entries[i]
		if e.Op.Kind == driver.Enqueue {
			enqueues[e.Op.Value] = e
		}
		if e.AcknowledgedWrite() {
			l.look(e, e.Op.Key, e.Op.Value, drained[e.Op.Key])
		}
	}
	excusable, owed := 0, 0
	for key, a := range w.accounts {
		owed += len(a.owed)
		if drained[key] != nil {
			l.doubtful += a.unknown
		}
		excusable += min(a.unknown, len(a.owed))
	}
	l.report(r)

	var failed, invented sighting
	deliveries := 0
	for i := range entries {
		e := &entries[i]
		if e.Op.Kind != driver.Dequeue || e.Outcome != history.OK || !e.Result.Found {
			continue
		}
		deliveries++
		switch source := enqueues[e.Result.Value]; {
		case source == nil || source.Op.Key != e.Op.Key || source.Call > e.Return:
			l.keys[e.Op.Key] = true
			invented.add(e.Result.Value, e)
		case source.Outcome == history.Failed:
			l.keys[e.Op.Key] = true
			failed.add(e.Result.Value, source, e)
		}
	}
	failed.report(r, w.oracle(), "failed-write-seen", "whose enqueue had failed")
	invented.report(r, w.oracle(), "value-never-written", "that no client had enqueued into that queue")
	w.addFacts(r, deliveries, owed, excusable)
	return l.keys
}

// addFacts says what the level or the unknown outcomes have excused.
func (w *queue) addFacts(r *Review, deliveries, owed, excusable int) {
	distinct := 0
	for _, a := range w.accounts {
		distinct += len(a.dequeued)
	}
	r.Case.Evidence.Add("values dequeued again", int64(deliveries-distinct))
	r.Case.Evidence.Add("values that unknown dequeues may have taken", int64(excusable))
	text := fmt.Sprintf("%d values, and %d repetitions", distinct, deliveries-distinct)
	if excusable > 0 && excusable == owed {
		text += fmt.Sprintf("; %s may have been lost, or taken by dequeues with unknown outcomes", plural.Of(owed, "more value"))
	}
	r.facts = append(r.facts, report.Fact{Name: "dequeued", Value: text})
}
