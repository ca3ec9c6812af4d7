package workload

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/checker/consistency"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/objects"
)

// object has what the workloads set and counter have in common.
type object struct {
	base
	model objects.Model
	read  driver.Kind
	roles *roles

	mu sync.Mutex
	// unsettled has the IDs of incomplete final reads that could not be repeated for long enough.
	unsettled []int
}

func (w *object) Probe() driver.Op { return driver.Op{Kind: w.read, Key: probeKey} }

// final makes the final reads of a client. At the level durable, it repeats a read that is not
// complete until Options.Settle has passed since the client's first incomplete read.
func (w *object) final(ctx context.Context, s Session, complete func(*Entry) bool) error {
	if !w.durable() {
		return readAll(ctx, s, w.keys, w.read)
	}
	var deadline time.Time
	for _, key := range w.keys.every() {
		for b := (backoff{}); ; {
			last := !deadline.IsZero() && !time.Now().Before(deadline)
			e, err := Retry(ctx, s, driver.Op{Kind: w.read, Key: key})
			if err != nil {
				return err
			}
			if last || complete(&e) {
				break
			}
			if deadline.IsZero() {
				deadline = time.Now().Add(w.options.Settle)
			}
			b.delay = min(b.delay, time.Until(deadline)/2)
			if !b.wait(ctx) {
				w.mu.Lock()
				defer w.mu.Unlock()
				w.unsettled = append(w.unsettled, e.ID)
				return fmt.Errorf("%s was still incomplete when the time for final reads ended, before settle (%v) had passed: raise ready",
					request(&e.Op), w.options.Settle)
			}
		}
	}
	return nil
}

// counted returns the entries that the check uses. Of the final reads of a key by a client, only
// the last one counts.
func (w *object) counted(run *Run) []Entry {
	type reader struct {
		client int
		key    string
	}
	last := map[reader]int{}
	for i := range run.Entries {
		if e := &run.Entries[i]; e.Final {
			last[reader{e.Client, e.Op.Key}] = e.ID
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(run.Entries), func(e Entry) bool {
		return e.Final && (last[reader{e.Client, e.Op.Key}] != e.ID || slices.Contains(w.unsettled, e.ID))
	})
}

// check checks a history. explain adds the findings that the workload can describe better than the
// checker, and returns their keys. amend completes a finding of the checker.
func (w *object) check(ctx context.Context, run *Run, explain func(*Review, []Entry) map[string]bool, amend func(*Finding, string)) *Review {
	ctx, cancel := context.WithTimeout(ctx, CheckTimeout)
	defer cancel()
	r, entries := NewReview(run), w.counted(run)
	r.level = consistency.StrictSerializable
	flags := "--model " + string(w.model)
	if w.durable() {
		r.level, flags = consistency.Eventual, flags+" --consistency eventual"
	}
	w.mu.Lock()
	r.requireWritesAndFinalReads(w.unsettled...)
	w.mu.Unlock()
	r.History(jepsenFile, flags, func(to io.Writer) error { return writeJepsen(to, run, entries, objectEvent) })
	explained := explain(r, entries)
	result, err := objects.CheckContext(ctx, w.model, objectOperations(entries), objects.Options{Consistency: r.level})
	if err != nil {
		r.Undecided("the history is malformed: %v", err)
		return r
	}
	r.Case.Undecided = append(r.Case.Undecided, result.Case().Undecided...)
	durable := len(result.Findings) > 0 && len(result.Undecided) == 0
	for _, f := range result.Findings {
		durable = durable && f.Satisfies == consistency.Eventual
		if explained[f.Object] {
			continue
		}
		out := Finding{Oracle: w.oracle(), Aspect: string(w.model), Message: fmt.Sprintf("%s %s: %s", f.Model, f.Object, f.Why)}
		for i := range f.Operations {
			at, _ := slices.BinarySearchFunc(entries, f.Operations[i].Call, func(e Entry, call int64) int { return int(e.Call - call) })
			out.Entries = append(out.Entries, entries[at])
		}
		amend(&out, f.Object)
		r.Add(out)
	}
	if durable {
		r.satisfy(consistency.Eventual, "The final reads are complete, so the history still satisfies `expect: durable`.")
	}
	return r
}

// oracleDurability is the name of the check at the level durable, and of lost writes at any level.
const oracleDurability = "durability"

func (w *object) oracle() string {
	if w.durable() {
		return oracleDurability
	}
	return objects.Oracle
}

var objectActions = map[driver.Kind]objects.Action{
	driver.Insert: objects.Insert, driver.Members: objects.Members, driver.Add: objects.Add, driver.Count: objects.Count,
}

// objectOperations converts entries, without those that neither had an effect nor observed one.
func objectOperations(entries []Entry) []objects.Operation {
	var ops []objects.Operation
	for i := range entries {
		e := &entries[i]
		if e.Outcome == history.Failed || e.Outcome == history.Unknown && !IsWrite(&e.Op) {
			continue
		}
		op := objects.Operation{
			Client: e.Client, Object: e.Op.Key, Action: objectActions[e.Op.Kind], Call: e.Call, Return: e.Return,
			Value: e.Op.Value, Number: e.Op.Delta, Final: e.Final,
		}
		switch e.Op.Kind {
		case driver.Members:
			op.Values = e.Result.Values
		case driver.Count:
			op.Number = e.Result.Count
		}
		ops = append(ops, op)
	}
	return ops
}

// objectEvent returns the function of an entry in a Jepsen history, its argument and its result.
func objectEvent(e *Entry) (f string, argument, result any) {
	switch e.Op.Kind {
	case driver.Insert:
		return "add", e.Op.Value, e.Op.Value
	case driver.Add:
		return "add", e.Op.Delta, e.Op.Delta
	case driver.Count:
		return "read", nil, e.Result.Count
	}
	return "read", nil, append([]string{}, e.Result.Values...)
}

// finalReads returns the successful final reads of each key.
func finalReads(entries []Entry) map[string][]*Entry {
	reads := map[string][]*Entry{}
	for i := range entries {
		if e := &entries[i]; e.Final && e.Outcome == history.OK {
			reads[e.Op.Key] = append(reads[e.Op.Key], e)
		}
	}
	return reads
}
