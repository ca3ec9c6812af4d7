package workload

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/checker/consistency"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/txn"
	"github.com/holdfastdb/holdfast/internal/plural"
)

// The shares of transactions that provoke write skew, and of writes among the steps of the others.
var (
	skewShare  = share{"skew", 0.4, 0.1, 0.8}
	writeShare = share{"writes", 0.5, 0.1, 0.9}
)

// transactions reads and appends to a few lists, or reads and writes a few registers.
type transactions struct {
	base
	write    driver.StepKind
	maxSteps int
}

func newTransactions(o Options) Workload {
	w := &transactions{base: newBase(o, newKeyring(&o, "l", vary(&o, "keys", 4, 3, 6), 32)), write: driver.StepAppend}
	w.maxSteps = cmp.Or(o.MaxSteps, vary(&o, "steps", 4, 3, 6))
	if o.Registers {
		w.write = driver.StepWrite
	}
	return w
}

func (w *transactions) Probe() driver.Op { return readTxn(probeKey) }

func readTxn(keys ...string) driver.Op {
	op := driver.Op{Kind: driver.Txn}
	for _, key := range keys {
		op.Steps = append(op.Steps, driver.Step{Kind: driver.StepRead, Key: key})
	}
	return op
}

func (w *transactions) Step(ctx context.Context, s Session) {
	p := w.mix.next()
	w.perform(ctx, p.spoiling(s), w.generate(s.Rand(), p))
}

func (w *transactions) Write(ctx context.Context, s Session, key string) Entry {
	return w.perform(ctx, s, driver.Op{Kind: driver.Txn, Steps: []driver.Step{{Kind: w.write, Key: w.keys.orAny(key, s), Value: w.keys.value()}}})
}

func (w *transactions) perform(ctx context.Context, s Session, op driver.Op) Entry {
	e := s.Do(ctx, op)
	for _, step := range op.Steps {
		if step.Kind == w.write {
			w.keys.wrote(step.Key, e.Outcome)
		}
	}
	return e
}

// generate returns a transaction. Some read several keys and then write another: two of these
// cause write skew whenever they overlap at snapshot isolation. The others are random.
func (w *transactions) generate(random *rand.Rand, p phase) driver.Op {
	keys := w.keys.shuffled(random)
	if random.Float64() < p.value(skewShare) {
		op := readTxn(keys[:min(len(keys), w.maxSteps)]...)
		last := &op.Steps[len(op.Steps)-1]
		last.Kind, last.Value = w.write, w.keys.value()
		return op
	}
	op := driver.Op{Kind: driver.Txn, Steps: make([]driver.Step, 1+random.IntN(w.maxSteps))}
	var written []string
	for i := range op.Steps {
		step := &op.Steps[i]
		step.Kind, step.Key = driver.StepRead, keys[random.IntN(len(keys))]
		if random.Float64() < p.value(writeShare) {
			step.Kind, step.Value, written = w.write, w.keys.value(), append(written, step.Key)
		}
	}
	// All transactions write their keys in the same order. Otherwise a database with locks would
	// spend most of the run waiting to detect deadlocks.
	slices.Sort(written)
	for i := range op.Steps {
		if op.Steps[i].Kind == w.write {
			op.Steps[i].Key, written = written[0], written[1:]
		}
	}
	return op
}

func (w *transactions) Final(ctx context.Context, s Session) error {
	var batch []string
	for key := range w.keys.final() {
		if len(batch) == w.maxSteps {
			if _, err := Retry(ctx, s, readTxn(batch...)); err != nil {
				return err
			}
			batch = nil
		}
		batch = append(batch, key)
	}
	_, err := Retry(ctx, s, readTxn(batch...))
	return err
}

func (w *transactions) Check(ctx context.Context, run *Run) *Checked {
	ctx, cancel := context.WithTimeout(ctx, CheckTimeout)
	defer cancel()
	r := NewReview(run)
	r.level = consistency.Level(w.options.Expect)
	r.requireWritesAndFinalReads()
	r.checkRefusals(0)
	if h := w.history(r); r.useHistory(h, "--consistency "+w.options.Expect) {
		r.transactions = h
		if r.level.Strict() && !w.options.Registers {
			w.explainLoss(r)
		}
		result := txn.CheckContext(ctx, h, txn.Options{Consistency: r.level, MaxFindings: maxFindings})
		for i := range result.Findings {
			r.Add(anomalyFinding(r, &result.Findings[i]))
		}
		r.Case.Undecided = append(r.Case.Undecided, result.Case().Undecided...)
		r.satisfy(result.Satisfies, result.Strongest())
	}
	noun := "list"
	if w.options.Registers {
		noun = "register"
	}
	return r.Checked(fmt.Sprintf("Checked %s on %s at the level %s: %s.",
		plural.Of(len(run.Entries), "transaction"), plural.Of(countKeys(run), noun), r.level, promises[r.level]))
}

var promises = map[consistency.Level]string{
	consistency.StrictSerializable: "they must take effect one at a time, each between its call and its response",
	consistency.Serializable:       "they must take effect one at a time, in any order",
	consistency.SnapshotIsolation:  "each must read from one snapshot, and no two concurrent transactions may write the same key",
	consistency.ReadCommitted:      "reads must return only what other transactions have committed",
	consistency.ReadUncommitted:    "the writes of committed transactions must have one order on all keys",
}

// stepsMatch reports whether the result of a transaction has the steps of its request.
func stepsMatch(e *Entry) bool {
	return slices.EqualFunc(e.Op.Steps, e.Result.Steps, func(a, b driver.Step) bool { return a.Kind == b.Kind && a.Key == b.Key })
}

// wellFormed reports whether the result of a successful transaction can be interpreted.
func (w *transactions) wellFormed(e *Entry) bool {
	several := func(s driver.Step) bool { return s.Kind == driver.StepRead && len(s.Values) > 1 }
	return stepsMatch(e) && !(w.options.Registers && slices.ContainsFunc(e.Result.Steps, several))
}

var stepKinds = map[driver.StepKind]history.Kind{driver.StepRead: history.Get, driver.StepAppend: history.Append, driver.StepWrite: history.Put}

// history converts a run. A transaction with a malformed result has an unknown outcome, and leaves
// the run undecided (LOAD-4).
func (w *transactions) history(r *Review) *history.History {
	h := &history.History{Header: header(r.run), Transactions: make([]history.Transaction, len(r.run.Entries))}
	var malformed []*Entry
	for i := range r.run.Entries {
		e, t := &r.run.Entries[i], &h.Transactions[i]
		*t = history.Transaction{
			ID: history.OpID(e.ID), Client: uint64(e.Client), Call: e.Call, Return: e.Return,
			CallTime: e.CallTime, ReturnTime: e.ReturnTime, Outcome: e.Outcome, Error: e.Error,
		}
		if e.Outcome == history.OK && !w.wellFormed(e) {
			t.Outcome, t.Return, t.Error, malformed = history.Unknown, history.Never, "the result is malformed", append(malformed, e)
		}
		for j, step := range e.Op.Steps {
			op := history.TxnOp{Kind: stepKinds[step.Kind], Key: step.Key, Value: step.Value}
			if t.Outcome == history.OK && step.Kind == driver.StepRead && len(e.Result.Steps[j].Values) > 0 {
				op.Found, op.List = true, e.Result.Steps[j].Values
				if w.options.Registers {
					op.Value, op.List = op.List[0], nil
				}
			}
			t.Ops = append(t.Ops, op)
		}
	}
	if len(malformed) > 0 {
		r.Undecided("the client returned a malformed result for %s, starting with operation %d (%s): a result must repeat "+
			"the steps of the request in order, with the value of each read", plural.Of(len(malformed), "transaction"), malformed[0].ID, Describe(malformed[0]))
	}
	return h
}

// explainLoss reports the acknowledged appends that no final read has. Only strict serializability
// rules that out by itself, since the other levels allow stale reads.
func (w *transactions) explainLoss(r *Review) {
	finals := map[string][]observation{}
	for i := range r.run.Entries {
		if e := &r.run.Entries[i]; e.Final && e.Outcome == history.OK && w.wellFormed(e) {
			for _, step := range e.Result.Steps {
				finals[step.Key] = append(finals[step.Key], observation{e, setOf(step.Values)})
			}
		}
	}
	l := loss{keys: map[string]bool{}}
	for i := range r.run.Entries {
		e := &r.run.Entries[i]
		for _, step := range e.Op.Steps {
			if e.Outcome == history.OK && step.Kind == driver.StepAppend && w.wellFormed(e) {
				l.look(e, step.Key, step.Value, finals[step.Key])
			}
		}
	}
	l.report(r)
}

func anomalyFinding(r *Review, f *txn.Finding) Finding {
	oracle, aspect, _ := strings.Cut(f.Violation().Fingerprint, "/")
	if !r.level.Strict() {
		oracle = string(r.level)
	}
	out := Finding{
		Oracle: oracle, Aspect: aspect, Message: f.Name() + ": " + f.Meaning(),
		Entries: r.entries(slices.Concat(f.Transactions, f.Related)), anomaly: f,
	}
	if f.Anomaly == txn.G2 {
		out.Message += " (write skew)"
	}
	reasons := f.Because
	if len(reasons) == 0 {
		reasons = []string{strings.TrimPrefix(f.Message, f.Name()+": ")}
	}
	for _, why := range reasons[:min(len(reasons), maxRows)] {
		out.Details = append(out.Details, "- "+why)
	}
	if f.Note != "" {
		out.Details = append(out.Details, f.Note)
	}
	return out
}
