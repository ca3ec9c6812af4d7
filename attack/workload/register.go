package workload

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/checker/consistency"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/linear"
	"github.com/holdfastdb/holdfast/internal/plural"
)

const (
	// notApplied is the rule for a cas whose condition did not hold.
	notApplied = "the response said that the cas was not applied"
	// enoughRefusals is the number of cas operations of which at least one is expected to apply.
	enoughRefusals = 50
)

// The shares of cas among the writes, and of writes that get a key of their own.
var (
	casShare    = share{"cas", 0.5, 0.05, 0.95}
	singleShare = share{"single keys", 1.0 / 32, 0.02, 0.3}
)

// register reads, writes and swaps a few registers.
type register struct {
	base
	roles *roles
	cas   bool
	// writes and finals are used at the level durable.
	writes *registerWrites
	finals *settler
}

func newRegister(o Options) Workload {
	limit := 100
	if o.durable() {
		limit = 8 // Only the loss of a key's last write can be seen.
	}
	return &register{
		base:   newBase(o, newKeyring(&o, "r", vary(&o, "keys", 3, 1, 2, 6, 12), limit)),
		roles:  newRoles(&o, readShare(0.2)),
		cas:    slices.Contains(o.Operations, driver.CAS),
		writes: newRegisterWrites(),
		finals: newSettler(&o),
	}
}

func (w *register) Probe() driver.Op { return driver.Op{Kind: driver.Read, Key: probeKey} }

func (w *register) Step(ctx context.Context, s Session) {
	key, p := w.keys.pick(s.Rand()), w.mix.next()
	if w.roles.reads(s, p) {
		// A damaged value must not become the condition of a cas, which is a decimal integer.
		if e := w.roles.read(ctx, s, driver.Op{Kind: driver.Read, Key: key.name}); e.Outcome == history.OK && e.Result.Found && isDecimal(e.Result.Value) {
			w.keys.saw(key.name, e.Result.Value)
		}
		return
	}
	op := driver.Op{Kind: driver.Write, Key: key.name, Value: w.keys.value()}
	mayAddKeys := w.options.Keys == 0 && w.options.KeyName == nil
	switch {
	case mayAddKeys && (w.roles.of(s).slow || p.chooses(s, singleShare)):
		// A write that is lost on a busy key is usually overwritten before anybody misses it. So some
		// writes get a key of their own, as do those of a client whose node seems to be in trouble.
		op.Key = w.keys.single()
	case w.cas && p.chooses(s, invalidShare):
		op.Kind, op.From = driver.CAS, w.keys.value() // Nobody writes that value.
	case w.cas && key.latest != "" && p.chooses(s, casShare):
		op.Kind, op.From = driver.CAS, key.latest
	}
	w.write(ctx, p.spoiling(s), op)
}

func (w *register) Write(ctx context.Context, s Session, key string) Entry {
	return w.write(ctx, s, driver.Op{Kind: driver.Write, Key: w.keys.orAny(key, s), Value: w.keys.value()})
}

func (w *register) write(ctx context.Context, s Session, op driver.Op) Entry {
	e := w.roles.write(ctx, s, w.keys, op)
	if e.AcknowledgedWrite() {
		w.keys.saw(op.Key, op.Value)
	}
	if w.durable() {
		w.writes.add(e)
	}
	return e
}

func (w *register) Final(ctx context.Context, s Session) error {
	if w.durable() {
		return w.settle(ctx, s)
	}
	return readAll(ctx, s, w.keys, driver.Read)
}

func (w *register) Check(ctx context.Context, run *Run) *Checked {
	ctx, cancel := context.WithTimeout(ctx, CheckTimeout)
	defer cancel()
	r := NewReview(run)
	r.level = consistency.StrictSerializable
	r.requireWritesAndFinalReads(w.finals.unsettled...)
	requireAppliedCAS(r)
	r.checkRefusals(checkImpossibleCAS(r))
	if w.durable() {
		return w.checkDurable(r)
	}
	h := registerHistory(run)
	if r.useHistory(h, "") {
		result := linear.CheckContext(ctx, h, linear.Options{MaxFindings: maxFindings})
		for i := range result.Findings {
			r.Add(registerFinding(r, &result.Findings[i]))
		}
		if len(result.Findings) < maxFindings { // otherwise the remaining keys were skipped on purpose
			r.Case.Undecided = append(r.Case.Undecided, result.Case().Undecided...)
		}
	}
	if len(r.findings) == 0 {
		checkNeedlessRefusal(r)
	}
	return r.Checked(fmt.Sprintf("Checked %s on %s for linearizability: each operation must take effect at one instant "+
		"between its call and its response.", plural.Of(len(run.Entries), "operation"), plural.Of(countKeys(run), "register")))
}

// requireAppliedCAS makes a run inconclusive if no cas applies, since most refusals cannot be
// checked.
func requireAppliedCAS(r *Review) {
	answered, applied := 0, 0
	for i := range r.run.Entries {
		if e := &r.run.Entries[i]; e.Op.Kind == driver.CAS && e.Outcome == history.OK {
			answered++
			if e.Result.Applied {
				applied++
			}
		}
	}
	if answered >= enoughRefusals {
		r.Require("operations.cas applied", applied, 1, "every cas was refused: check the client's cas, or leave it out of the operations")
	}
}

func registerHistory(run *Run) *history.History {
	h := &history.History{Header: header(run), Operations: make([]history.Operation, len(run.Entries))}
	for i := range run.Entries {
		e, op := &run.Entries[i], &h.Operations[i]
		*op = history.Operation{
			ID: history.OpID(e.ID), Client: uint64(e.Client), Input: history.Input{Kind: history.Put, Key: e.Op.Key, Value: e.Op.Value},
			Call: e.Call, Return: e.Return, CallTime: e.CallTime, ReturnTime: e.ReturnTime, Outcome: e.Outcome, Error: e.Error,
		}
		ok := e.Outcome == history.OK
		switch e.Op.Kind {
		case driver.Read:
			op.Kind = history.Get
			if ok && e.Result.Found {
				op.Result.Found, op.Result.Value = true, e.Result.Value
			}
		case driver.CAS:
			op.Kind, op.ExpectValue, op.Result.Swapped = history.CASValue, e.Op.From, ok && e.Result.Applied
			if ok && !e.Result.Applied {
				// The response does not have the actual value, and some stores also refuse a cas
				// under contention. All that is known is that nothing was written (LOAD-2).
				op.Outcome, op.Error = history.Failed, notApplied
			}
		}
		if op.Outcome == history.OK {
			op.Result.Node = uint64(e.Node)
		}
	}
	return h
}

var registerReasons = map[string]string{
	linear.AspectNeverWritten: "saw a value that was never written",
	linear.AspectFailedWrite:  "saw the value of a write that had failed",
	linear.AspectFuture:       "saw a value before it was written",
}

func registerFinding(r *Review, f *linear.Finding) Finding {
	ids := f.Contradiction
	if len(ids) == 0 || f.Aspect == linear.AspectFailedWrite {
		ids = slices.Concat(ids, f.Related, []history.OpID{f.Operation})
	}
	out := Finding{Oracle: linear.Oracle, Aspect: f.Aspect, Entries: r.entries(ids)}
	if f.Unminimized {
		out.Message = fmt.Sprintf("the history of the register %s is not linearizable, but the check ended before it found the cause", f.Key)
		return out
	}
	culprit := r.entries([]history.OpID{f.Operation})[0]
	out.Message = fmt.Sprintf("the %s of %s through node %d at %s (operation %d) %s", culprit.Op.Kind, f.Key, culprit.Node,
		r.run.seconds(culprit.CallTime), culprit.ID, cmp.Or(registerReasons[f.Aspect], "fits no order of the operations on that register"))
	if registerReasons[f.Aspect] == "" {
		explainRegister(&out, r.run, &culprit)
	}
	return out
}
