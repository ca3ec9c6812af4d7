package workload

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/checker/consistency"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/objects"
)

// object has what the workloads set, counter and queue have in common.
type object struct {
	base
	model  objects.Model
	read   driver.Kind
	roles  *roles
	finals *settler
}

func newObject(o Options, keys *keyring, model objects.Model, read driver.Kind, reads share) object {
	return object{base: newBase(o, keys), model: model, read: read, roles: newRoles(&o, reads), finals: newSettler(&o)}
}

func (w *object) Probe() driver.Op { return driver.Op{Kind: w.read, Key: probeKey} }

// final makes the final reads of a client. At the level durable, lack returns the number of writes
// that a read lacks.
func (w *object) final(ctx context.Context, s Session, lack func(*Entry) int) error {
	if !w.durable() {
		return readAll(ctx, s, w.keys, w.read)
	}
	return w.finals.readAll(ctx, slices.Values(w.keys.every()), func(key string) (Entry, int, error) {
		e, err := Retry(ctx, s, driver.Op{Kind: w.read, Key: key})
		return e, lack(&e), err
	})
}

// review begins the check of a history.
func (w *object) review(run *Run) *Review {
	r := NewReview(run)
	r.level = consistency.StrictSerializable
	if w.durable() {
		r.level = consistency.Eventual
	}
	r.requireWritesAndFinalReads(w.finals.unsettled...)
	r.checkRefusals(0)
	return r
}

// checkModel checks entries against the model. It leaves out the keys whose findings the workload
// has described better than the checker can. amend completes a finding of the checker.
func (w *object) checkModel(ctx context.Context, r *Review, entries []Entry, explained map[string]bool, amend func(*Finding, string)) {
	ctx, cancel := context.WithTimeout(ctx, CheckTimeout)
	defer cancel()
	flags := "--model " + string(w.model)
	if w.durable() {
		flags += " --consistency eventual"
	}
	r.History(jepsenFile, flags, func(to io.Writer) error { return writeJepsen(to, r.run, entries, objectEvent) })
	result, err := objects.CheckContext(ctx, w.model, objectOperations(entries), objects.Options{Consistency: r.level})
	if err != nil {
		r.Undecided("the history is malformed: %v", err)
		return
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
	driver.Enqueue: objects.Enqueue, driver.Dequeue: objects.Dequeue,
}

// objectOperations converts entries, without those that neither had an effect nor observed one.
func objectOperations(entries []Entry) []objects.Operation {
	var ops []objects.Operation
	for i := range entries {
		e := &entries[i]
		changes := IsWrite(&e.Op) || e.Op.Kind == driver.Dequeue
		if e.Outcome == history.Failed || e.Outcome == history.Unknown && !changes {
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
		case driver.Dequeue:
			op.Value, op.Yes = e.Result.Value, e.Result.Found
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
	case driver.Enqueue:
		return "enqueue", e.Op.Value, e.Op.Value
	case driver.Dequeue:
		if e.Result.Found {
			result = e.Result.Value
		}
		return "dequeue", nil, result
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
