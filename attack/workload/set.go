package workload

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/objects"
	"github.com/holdfastdb/holdfast/internal/plural"
)

// set inserts unique values into sets, and reads their members.
type set struct {
	object

	mu sync.Mutex
	// expected has the values that the final reads of each key must contain, at the level durable.
	expected map[string]map[string]bool
}

func newSet(o Options) Workload {
	// Each read returns a whole set, so sets that are read all the time are kept small. At the level
	// durable there are only final reads.
	limit, reads := 100, readShare(0.1)
	switch o.Expect {
	case Durable:
		limit, reads = 5000, share{}
	case Sessions:
		limit, reads = 200, readShare(0.4)
	}
	return &set{
		object:   newObject(o, newKeyring(&o, "s", vary(&o, "keys", 1, 2, 4, 8), limit), objects.Set, driver.Members, reads),
		expected: map[string]map[string]bool{},
	}
}

func (w *set) Step(ctx context.Context, s Session) {
	if p := w.mix.next(); !w.roles.reads(s, p) {
		w.Write(ctx, p.spoiling(s), "")
	} else if e := w.roles.read(ctx, s, driver.Op{Kind: driver.Members, Key: w.keys.pick(s.Rand()).name}); e.Outcome == history.OK {
		w.expect(e.Op.Key, e.Result.Values...)
	}
}

func (w *set) Write(ctx context.Context, s Session, key string) Entry {
	e := w.roles.write(ctx, s, w.keys, driver.Op{Kind: driver.Insert, Key: w.keys.orAny(key, s), Value: w.keys.value()})
	if e.Outcome == history.OK {
		w.expect(e.Op.Key, e.Op.Value)
	}
	return e
}

func (w *set) expect(key string, values ...string) {
	if !w.durable() {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.expected[key] == nil {
		w.expected[key] = map[string]bool{}
	}
	for _, v := range values {
		w.expected[key][v] = true
	}
}

func (w *set) Final(ctx context.Context, s Session) error {
	return w.final(ctx, s, func(e *Entry) (lack int) {
		found := setOf(e.Result.Values)
		w.mu.Lock()
		defer w.mu.Unlock()
		for v := range w.expected[e.Op.Key] {
			if !found[v] {
				lack++
			}
		}
		return lack
	})
}

func (w *set) Check(ctx context.Context, run *Run) *Checked {
	finals := finalReads(run.Entries)
	r, entries := w.review(run), w.finals.counted(run)
	w.checkModel(ctx, r, entries, w.explain(r, entries), func(f *Finding, key string) { explainStaleSet(f, finals[key]) })
	promise := "for linearizability: each read must return the values that were inserted before it, each of them once, and no others."
	if w.durable() {
		promise = "for durability: the final reads of every client must contain all acknowledged inserts, and nothing that was not inserted."
	}
	if w.options.Expect == Sessions {
		checkSessions(r)
		promise += " Each client must also read its own inserts, and all that it has read before."
	}
	return r.Checked(fmt.Sprintf("Checked %s on %s %s", plural.Of(len(run.Entries), "operation"), plural.Of(countKeys(run), "set"), promise))
}

// explain reports lost inserts, unacknowledged and failed inserts that were read, and values that
// nobody inserted.
func (w *set) explain(r *Review, entries []Entry) map[string]bool {
	type element struct{ key, value string }
	inserts, finals := map[element]*Entry{}, map[string][]observation{}
	for key, reads := range lastReads(entries, r.run.Nodes == 1 && !w.durable()) {
		for _, e := range reads {
			finals[key] = append(finals[key], observation{e, setOf(e.Result.Values)})
		}
	}
	// after returns the last reads of a key that began after an operation had returned.
	after := func(e *Entry) []observation {
		return slices.DeleteFunc(slices.Clone(finals[e.Op.Key]), func(o observation) bool { return o.entry.Call < e.Return })
	}
	l := w.finals.newLoss(w.durable())
	for i := range entries {
		if e := &entries[i]; e.Op.Kind == driver.Insert {
			inserts[element{e.Op.Key, e.Op.Value}] = e
			if e.Outcome == history.OK {
				l.look(e, e.Op.Key, e.Op.Value, after(e))
			}
		}
	}
	l.report(r)
	var revoked, failed, invented sighting
	for i := range entries {
		e := &entries[i]
		if e.Op.Kind != driver.Members || e.Outcome != history.OK {
			continue
		}
		var later []observation
		if !e.Final {
			later = after(e)
		}
		for _, v := range e.Result.Values {
			if insert := inserts[element{e.Op.Key, v}]; insert == nil {
				l.keys[e.Op.Key] = true
				invented.add(v, e)
			} else if insert.Outcome == history.Failed {
				l.keys[e.Op.Key] = true
				failed.add(v, insert, e)
			} else if insert.Outcome == history.Unknown && len(later) > 0 && !slices.ContainsFunc(later, func(o observation) bool { return o.values[v] }) {
				l.keys[e.Op.Key] = true
				revoked.add(v, insert, e, later[0].entry)
			}
		}
	}
	if len(revoked.values) > 0 {
		r.Add(Finding{
			Oracle: w.oracle(), Aspect: "read-then-lost", Entries: revoked.entries, intact: revoked.entries[1].ReturnTime,
			Message: fmt.Sprintf("%s read by a client and then lost, starting with %s", plural.Of(len(revoked.values), "unacknowledged write"), show(revoked.first)),
			Details: []string{"The server had shown the value before it was durable. If only acknowledged writes must survive, test with `expect: durable`."},
		})
	}
	failed.report(r, w.oracle(), "failed-write-seen", "whose insert had failed")
	invented.report(r, w.oracle(), "value-never-written", "that no client had inserted into that set")
	return l.keys
}

// lastReads returns the successful final reads of each key. A single node has no stale replica, so
// if it did not live to see them, the last read of a key may stand in.
func lastReads(entries []Entry, standIn bool) map[string][]*Entry {
	reads := finalReads(entries)
	for i := len(entries) - 1; i >= 0 && standIn; i-- {
		if e := &entries[i]; e.Op.Kind == driver.Members && e.Outcome == history.OK && reads[e.Op.Key] == nil {
			reads[e.Op.Key] = []*Entry{e}
		}
	}
	return reads
}

// sighting collects values that reads should not have returned.
type sighting struct {
	values map[string]bool
	// first is the first of the values, and entries show it.
	first   string
	entries []Entry
}

func (s *sighting) add(value string, entries ...*Entry) {
	if s.values == nil {
		s.values, s.first = map[string]bool{}, value
		for _, e := range entries {
			s.entries = append(s.entries, *e)
		}
	}
	s.values[value] = true
}

func (s *sighting) report(r *Review, oracle, aspect, what string) {
	if len(s.values) > 0 {
		message := fmt.Sprintf("reads returned %s %s, starting with %s", plural.Of(len(s.values), "value"), what, show(s.first))
		r.Add(Finding{Oracle: oracle, Aspect: aspect, Message: message, Entries: s.entries})
	}
}

func setOf(values []string) map[string]bool {
	set := make(map[string]bool, len(values))
	for _, v := range values {
		set[v] = true
	}
	return set
}
