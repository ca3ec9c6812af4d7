package checker

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/holdfastdb/holdfast/checker/consistency"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/objects"
	"github.com/holdfastdb/holdfast/internal/plural"
)

// Any history of writes and failed reads is linearizable, even if the system lost every write. This
// file decides whether a history without a violation has enough successful reads to mean something.

const (
	// manyReads is the number of reads from which a uniform result is no longer put down to chance.
	manyReads = 10
	// fewReads is the same number for a result that affects at least half of the objects.
	fewReads = 3
)

// objectEvidence is what the history shows about one key or object.
type objectEvidence struct {
	name string
	// acknowledged is the return of the first acknowledged write.
	acknowledged int64
	// begun has the first two calls of operations or transactions that may have changed the object.
	begun [2]int64
	// initial is the value given to First, if any.
	initial *string
	// verified is set if a read returned a written value, or began after an acknowledged write.
	verified bool
	// failed are the failed reads that began after an acknowledged write.
	failed []failedOp
	// writer is the latest transaction so far that changed the object, and ownWrites says how
	// often.
	writer    *operation
	ownWrites int
}

// failedOp is an operation without a usable result. err is nil if its end was never reported.
type failedOp struct {
	op  *operation
	err error
}

// evidence is what the history shows about the objects of one model.
type evidence struct {
	model   objects.Model
	level   consistency.Level
	objects map[string]*objectEvidence
	// first is the first operation other than First.
	first *operation
	// writes and removals count the acknowledged operations.
	writes, removals int
	// reads counts the successful reads. Of those, concurrent ended after a change to their object
	// began, later began after a write was acknowledged, and found returned a written value.
	reads, concurrent, later, found int
	failed                          []failedOp
}

// nothingAnswered explains that the system has not responded to any operation, or returns "". It
// also returns "" if reads failed, because missingEvidence then has the better explanation.
func nothingAnswered(ops []*operation) string {
	var failed []failedOp
	for op, unit := range leaves(ops) {
		switch {
		case op.kind == kindFirst, unit.ret == 0:
		case unit.err == nil, op.effect == reads:
			return ""
		default:
			failed = append(failed, failedOp{op, unit.err})
		}
	}
	why := "no operation got a response, so this test proves nothing"
	if example, count := mostFrequent(failed); count > 0 {
		why += fmt.Sprintf("\n%s (first at %s) ended with the error %s.", plural.Of(count, "operation"), example.op.place(), quoteError(example.err))
	}
	return why
}

// missingEvidence returns an explanation for each model whose operations prove nothing.
func missingEvidence(ops []*operation, level consistency.Level) map[objects.Model]string {
	models := map[objects.Model]*evidence{}
	for op, unit := range leaves(ops) {
		if models[op.model] == nil {
			models[op.model] = &evidence{model: op.model, level: level, objects: map[string]*objectEvidence{}}
		}
		models[op.model].addChange(op, unit)
	}
	for op, unit := range leaves(ops) {
		models[op.model].addObservation(op, unit)
	}
	missing := map[objects.Model]string{}
	for model, e := range models {
		if why := e.shortfall(); why != "" {
			missing[model] = why
		}
	}
	return missing
}

func (e *evidence) addChange(op, unit *operation) {
	o := e.objects[op.object]
	if o == nil {
		o = &objectEvidence{name: op.object, acknowledged: history.Never, begun: [2]int64{history.Never, history.Never}}
		e.objects[op.object] = o
	}
	if op.kind == kindFirst {
		o.initial = &op.value
		return
	}
	e.first = cmp.Or(e.first, op)
	if op.effect == reads || unit.outcome() == history.Failed || op.outcome() == history.Failed {
		return
	}
	if o.begun[0] == history.Never {
		o.begun[0] = unit.call
	} else if unit.call != o.begun[0] {
		o.begun[1] = min(o.begun[1], unit.call)
	}
	switch {
	case unit.outcome() != history.OK:
	case op.effect == writes && !op.deletes:
		e.writes++
		o.acknowledged = min(o.acknowledged, unit.ret)
	default:
		e.removals++
	}
}

func (e *evidence) addObservation(op, unit *operation) {
	o := e.objects[op.object]
	ok := op.outcome() == history.OK && unit.outcome() == history.OK
	if op.effect != reads && op.outcome() != history.Failed {
		if o.writer != unit {
			o.writer, o.ownWrites = unit, 0
		}
		o.ownWrites++
	}
	switch {
	case ok && (op.kind == kindSwap || op.kind == kindCreate):
		// A successful compare-and-set has read the value that it expected.
		e.reads++
		e.concurrent++
		if op.kind == kindSwap && !o.isInitial(op.operand) {
			e.found++
			o.verified = true
		}
	case op.effect != reads:
	case !ok:
		f := failedOp{op, cmp.Or(op.err, unit.err)}
		e.failed = append(e.failed, f)
		if unit.call > o.acknowledged {
			o.failed = append(o.failed, f)
		}
	case o.writer != unit || len(op.texts) > o.ownWrites:
		// A read that returns only the writes of its own transaction says nothing about the store.
		e.addRead(o, op, unit)
	}
}

func (e *evidence) addRead(o *objectEvidence, op, unit *operation) {
	e.reads++
	if o.begun[0] != unit.call && o.begun[0] < unit.ret || o.begun[1] < unit.ret {
		e.concurrent++
	}
	if unit.call > o.acknowledged {
		e.later++
		o.verified = true
	}
	if op.yes && !o.isInitial(op.text) || op.number != 0 || len(op.texts) > 0 || op.kind == kindDo && op.output != nil {
		e.found++
		o.verified = true
	}
}

func (o *objectEvidence) isInitial(value string) bool { return o.initial != nil && *o.initial == value }

// shortfall explains why the operations prove nothing. It returns "" if they are sufficient.
func (e *evidence) shortfall() string {
	switch {
	case e.first == nil:
		return ""
	case e.reads == 0:
		return e.explainNoRead()
	case e.model == customModel:
		if e.found == 0 && slices.ContainsFunc(e.failed, func(f failedOp) bool { return f.err != nil && looksLikeNotFound(f.err) }) {
			return "no operation of Do returned an output, so this test proves nothing\n" + e.explainFailures(e.failed)
		}
		return ""
	case e.writes == 0:
		return ""
	}
	verified, unverified, failed := e.split()
	what := noun(e.model)
	switch {
	case verified == 0 && len(failed) > 0:
		return fmt.Sprintf("no read succeeded after a write to the same %s, so this test proves nothing\n%s", what, e.explainFailures(failed))
	case verified == 0 && e.concurrent == 0:
		return fmt.Sprintf("no read succeeded after a write to the same %s, so this test proves nothing\n"+
			"Read each %s after writing it, for example at the end of the test.", what, what)
	case len(unverified) >= verified && len(failed) >= fewReads:
		return fmt.Sprintf("no read succeeded after a write for %d of the %d %ss that were read, such as %s, so this test proves nothing about them\n%s",
			len(unverified), len(unverified)+verified, what, short(unverified[0].name), e.explainFailures(failed))
	case e.found == 0 && e.later >= manyReads && e.removals == 0 && !e.level.Strict() && e.level != consistency.Eventual:
		return fmt.Sprintf("no read returned a written value, so this test proves nothing\n"+
			"The level %s allows stale reads, so even a store that loses every write satisfies it.", e.level)
	}
	for _, o := range unverified {
		// A long outage can fail any number of reads, so errors that faults cause do not count
		// here.
		lasting := slices.DeleteFunc(o.failed, func(f failedOp) bool { return f.op.err == nil || isTransient(f.op.err) })
		if len(lasting) >= manyReads {
			return fmt.Sprintf("no read succeeded after a write to %s %s, so this test proves nothing about it\n%s", what, short(o.name), e.explainFailures(lasting))
		}
	}
	return ""
}

// split counts the verified objects, and returns the objects of which every read after a write
// failed, with those reads. Objects that were never read after a write are in neither group.
func (e *evidence) split() (verified int, unverified []*objectEvidence, failed []failedOp) {
	for _, o := range e.objects {
		if o.verified {
			verified++
		} else if len(o.failed) > 0 {
			unverified = append(unverified, o)
		}
	}
	slices.SortFunc(unverified, func(a, b *objectEvidence) int { return cmp.Compare(a.name, b.name) })
	for _, o := range unverified {
		failed = append(failed, o.failed...)
	}
	return verified, unverified, failed
}

func (e *evidence) explainNoRead() string {
	head := fmt.Sprintf("no read succeeded on any %s, so this test proves nothing\n", noun(e.model))
	switch {
	case e.model == objects.Lock:
		head = "no attempt to acquire a lock got a response, so this test proves nothing\n"
	case e.model == customModel:
		head = "no operation of Do got a response, so this test proves nothing\n"
	}
	switch {
	case len(e.failed) > 0:
		return head + e.explainFailures(e.failed)
	case e.first.kind == kindSwap || e.first.kind == kindCreate:
		return head + "A compare-and-set counts as a read only if its condition held. Add reads with Get."
	}
	return head + fmt.Sprintf("Nothing verifies the operation at %s. Read each %s after writing it, in a separate operation or transaction.",
		e.first.place(), noun(e.model))
}

// explainFailures quotes the most frequent error of some reads, and says what to do about it.
func (e *evidence) explainFailures(failed []failedOp) string {
	example, count := mostFrequent(failed)
	reads := fmt.Sprintf("%s (first at %s)", plural.Of(count, "read"), example.op.place())
	switch {
	case example.err == nil:
		return reads + " never ended. Report the result of each read with Saw, and the result of each commit with Done."
	case example.op.err == nil:
		return fmt.Sprintf("%s belonged to transactions that did not commit: %s. Only the reads of committed transactions are checked.", reads, quoteError(example.err))
	}
	reads = fmt.Sprintf("%s ended with the error %s.\n", reads, quoteError(example.err))
	const recovered = "make sure that the test reads again after the system has recovered."
	switch e.model {
	case customModel:
		return reads + "If the error is a response such as \"not found\", report it to Saw as an output of your model. Otherwise " + recovered
	case objects.Lock:
		return reads + "If the error means that the lock is held, report it with Did(false, nil)."
	case objects.Bank:
		return reads + "Read the balances again after the system has recovered."
	case objects.Queue:
		return reads + "If the error means that the queue is empty, name it with h.NotFound(err) or h.NotFoundFunc. Otherwise " + recovered
	}
	return reads + "If the error means \"not found\", name it with h.NotFound(err) or h.NotFoundFunc. Otherwise " + recovered
}

// mostFrequent returns the first operation with the most frequent error, and that error's count.
// Errors are grouped by their innermost cause, since the outer text often includes the key.
func mostFrequent(failed []failedOp) (example failedOp, count int) {
	groups := map[string][]failedOp{}
	for _, f := range failed {
		cause := ""
		if f.err != nil {
			cause = rootCause(f.err).Error()
		}
		groups[cause] = append(groups[cause], f)
	}
	for _, cause := range slices.Sorted(maps.Keys(groups)) {
		if group := groups[cause]; len(group) > count {
			example, count = group[0], len(group)
		}
	}
	return example, count
}

func rootCause(err error) error {
	for {
		wrapper, ok := err.(interface{ Unwrap() error })
		if !ok || wrapper.Unwrap() == nil {
			return err
		}
		err = wrapper.Unwrap()
	}
}

func quoteError(err error) string { return fmt.Sprintf("%q", clip(err.Error(), 200)) }

// noun is the word for one object of a model.
func noun(m objects.Model) string {
	switch m {
	case registerModel:
		return "key"
	case customModel:
		return "object"
	}
	return string(m)
}
