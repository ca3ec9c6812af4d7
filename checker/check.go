package checker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/holdfastdb/holdfast/checker/budget"
	"github.com/holdfastdb/holdfast/checker/consistency"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/linear"
	"github.com/holdfastdb/holdfast/checker/objects"
	"github.com/holdfastdb/holdfast/checker/report"
	"github.com/holdfastdb/holdfast/checker/txn"
	"github.com/holdfastdb/holdfast/internal/plural"
)

// maxFindings bounds the violations that are reported for one model.
const maxFindings = 16

// check is one check of a history. It hands each model to its checker, and collects the messages.
type check struct {
	settings
	// ops are sorted by their calls.
	ops      []*operation
	misuse   *misuse
	progress *budget.Progress
	pictures *pictures

	failures failures
	// violated has the models with a violation.
	violated map[objects.Model]bool
	stopped  undecidedGroups
	// preface begins the next message about a violation.
	preface string
}

func (c *check) run(ctx context.Context) {
	applyNotFound(c.ops, c.isNotFound)
	if problem := c.invalid(); problem != "" {
		c.failures.add("checker: %s", problem)
		return
	}
	resolveAliases(recordedValues(c.ops))
	c.checkModels(ctx)
	for i, reason := range c.stopped.reasons {
		c.undecided(c.stopped.subjects[i], reason)
	}
	c.checkEvidence()
	if len(c.failures.all()) == 0 && len(c.notFound) == 0 {
		c.checkUnnamedNotFound(ctx)
	}
}

func (c *check) undecided(subjects []string, reason error) {
	c.failures.add("%s", undecidedMessage(subjects, reason))
}

// violation reports a violation, and returns the index of its message.
func (c *check) violation(m objects.Model, text string) int {
	c.violated[m] = true
	text, c.preface = c.preface+text, ""
	return c.failures.add("%s", text)
}

// invalid explains why the history cannot be checked as it was recorded, or returns "".
func (c *check) invalid() string {
	if c.misuse != nil {
		return fmt.Sprintf("%s: %v", c.misuse.op.place(), c.misuse.err)
	}
	for op, unit := range leaves(c.ops) {
		switch {
		case !c.level.Strict() && !slices.Contains(levels(op.model), c.level):
			return fmt.Sprintf("the level %s does not apply to the %s %s at %s\nIts levels are %v. Record it in a separate History.",
				c.level, noun(op.model), short(op.object), op.place(), levels(op.model))
		case op.err == nil:
		case op.kind == kindDo && c.isNotFound(op.err):
			return fmt.Sprintf("%s: an operation of Do ended with the not-found error %s\nOnly your model knows what that means: report it to Saw as an output.",
				op.place(), quoteError(op.err))
		case op.effect != reads && op.outcome() == history.Unknown && unit.outcome() == history.OK:
			return fmt.Sprintf("%s: a transaction committed although this write ended with the error %s\n"+
				"Roll the transaction back, or wrap the error with checker.NotApplied if the write had no effect.", op.place(), quoteError(op.err))
		}
	}
	return ""
}

// levels returns the levels at which the objects of a model can be checked.
func levels(m objects.Model) []consistency.Level {
	switch m {
	case registerModel, objects.List:
		return consistency.Isolation()
	case objects.Bank:
		return []consistency.Level{consistency.SnapshotIsolation, consistency.Serializable, consistency.StrictSerializable}
	case customModel:
		return []consistency.Level{consistency.StrictSerializable}
	}
	return m.Levels()
}

func (c *check) checkModels(ctx context.Context) {
	c.violated = map[objects.Model]bool{}
	inTransactions := map[string]bool{}
	for op, unit := range leaves(c.ops) {
		if op != unit {
			inTransactions[op.object] = true
		}
	}
	byModel := map[objects.Model][]*operation{}
	for _, op := range c.ops {
		m := op.model
		if op.kind == kindTx || m == objects.List && (!c.level.Strict() || inTransactions[op.object]) {
			m = registerModel
		}
		byModel[m] = append(byModel[m], op)
	}
	if ops := byModel[registerModel]; ops != nil {
		c.checkKeys(ctx, ops)
	}
	for _, m := range objects.Models {
		if ops := byModel[m]; m == objects.Bank {
			c.checkBanks(ctx, ops)
		} else if ops != nil {
			c.checkObjects(ctx, m, ops, objects.Options{Consistency: c.level})
		}
	}
	c.checkCustom(ctx, byModel[customModel])
}

// checkKeys checks the operations on keys, together with the transactions.
func (c *check) checkKeys(ctx context.Context, ops []*operation) {
	if op := listNamedLikeKey(ops); op != nil {
		c.failures.add("checker: %s: %s is both a list and a key\nTransactions have one namespace for both, so give them different names.",
			op.place(), short(op.object))
		return
	}
	h := toHistory(ops)
	if err := h.Validate(); err != nil {
		c.failures.add("checker: %v", err)
		return
	}
	if len(h.Transactions) > 0 || !c.level.Strict() {
		c.checkTransactions(ctx, h, ops)
		return
	}
	r := linear.CheckContext(ctx, h, linear.Options{MaxFindings: maxFindings, Progress: c.progress})
	var messages []int
	for i := range r.Findings {
		text := explainKey(h, &r.Findings[i], func(op *history.Operation) string { return ops[op.ID-1].place() })
		messages = append(messages, c.violation(registerModel, text))
	}
	for _, u := range r.Undecided {
		if u.Stopped == nil && len(messages) == maxFindings {
			c.failures.add("checker: %s", u.Reason)
			continue
		}
		c.stopped.add("key "+short(u.Key), cmp.Or(u.Stopped, errors.New(u.Reason)))
	}
	if len(messages) == 0 {
		return
	}
	c.failures.extend(messages[0], txn.Classify(ctx, h, nil).Strongest())
	for i, line := range c.pictures.writeAll(r.WriteVisualization) {
		c.failures.extend(messages[i], line)
	}
}

// listNamedLikeKey returns an operation on a list whose name is also used as a key, or nil.
func listNamedLikeKey(ops []*operation) *operation {
	lists := map[string]*operation{}
	for op := range leaves(ops) {
		if op.model == objects.List {
			lists[op.object] = op
		}
	}
	for op := range leaves(ops) {
		if op.model == registerModel && lists[op.object] != nil {
			return lists[op.object]
		}
	}
	return nil
}

func (c *check) checkTransactions(ctx context.Context, h *history.History, ops []*operation) {
	r := txn.CheckContext(ctx, h, txn.Options{Consistency: c.level, MaxFindings: maxFindings, Progress: c.progress})
	for i := range r.Findings {
		f := &r.Findings[i]
		var bars []bar
		for _, id := range f.Transactions {
			op, name := ops[id-1], "transaction "
			if op.model == registerModel && !op.deletes {
				name = "operation "
			}
			bars = append(bars, bar{op.place(), name + h.Ref(id), op.call, op.returned()})
		}
		message := c.violation(registerModel, fmt.Sprintf("the history violates %s: %s\n%s", c.level, txn.Explain(h, f), timeline(bars)))
		c.violated[objects.List] = true
		if i == 0 {
			c.failures.extend(message, r.Strongest())
		}
		c.failures.extend(message, c.pictures.write("transactions", func(w io.Writer) error { return report.WriteTransactions(w, h, f) }))
	}
	if r.Stopped != nil && len(r.Findings) == 0 {
		c.stopped.add("the transactions", r.Stopped)
		return
	}
	for _, why := range r.Undecided[:min(len(r.Undecided), maxFindings)] {
		c.stopped.add("the transactions", errors.New(why))
	}
}

func (c *check) checkBanks(ctx context.Context, ops []*operation) {
	banks := byObject(ops)
	for _, name := range slices.Sorted(maps.Keys(banks)) {
		b := c.banks[name]
		c.checkObjects(ctx, objects.Bank, banks[name], objects.Options{Total: b.total, NegativeBalances: b.overdrafts})
	}
}

func byObject(ops []*operation) map[string][]*operation {
	groups := map[string][]*operation{}
	for _, op := range ops {
		groups[op.object] = append(groups[op.object], op)
	}
	return groups
}

func (c *check) checkObjects(ctx context.Context, m objects.Model, ops []*operation, o objects.Options) {
	o.Progress = c.progress
	r, err := objects.CheckContext(ctx, m, toObjectOperations(ops), o)
	if err != nil {
		c.failures.add("checker: %v", err)
		return
	}
	where := func(op *objects.Operation) string { return placeOfCall(ops, op.Call) }
	for i := range r.Findings[:min(len(r.Findings), maxFindings)] {
		f := &r.Findings[i]
		message := c.violation(m, fmt.Sprintf("%s %s: %s", m, short(f.Object), explainObject(f, where)))
		if f.Satisfies != "" {
			c.failures.extend(message, fmt.Sprintf("The strongest level that this %s satisfies is %s.", m, f.Satisfies))
		}
		c.failures.extend(message, c.pictures.write(string(m), func(w io.Writer) error { return report.WriteObjectFinding(w, f) }))
	}
	if more := len(r.Findings) - maxFindings; more > 0 {
		c.failures.add("checker: there are violations in %s", plural.Of(more, "more "+string(m)))
	}
	for _, name := range r.Undecided {
		c.stopped.add(fmt.Sprintf("%s %s", m, short(name)), cmp.Or(r.Stopped[name], budget.ErrSteps))
	}
}

// checkEvidence fails the test for each model that has neither a violation nor enough reads.
func (c *check) checkEvidence() {
	if why := nothingAnswered(c.ops); why != "" {
		c.failures.add("checker: %s", why)
		return
	}
	missing := missingEvidence(c.ops, c.level)
	for _, m := range slices.Sorted(maps.Keys(missing)) {
		if !c.violated[m] {
			c.failures.add("checker: %s", missing[m])
		}
	}
}

// checkUnnamedNotFound finds the violations that hide behind a not-found error that the test has
// not named. A store that loses only some writes has enough successful reads to pass otherwise.
func (c *check) checkUnnamedNotFound(ctx context.Context) {
	var suspects []failedOp
	guesses := map[string]bool{}
	guess := func(err error) bool {
		key := fmt.Sprintf("%T %v", err, err)
		if _, ok := guesses[key]; !ok {
			guesses[key] = looksLikeNotFound(err)
		}
		return guesses[key]
	}
	for op := range leaves(c.ops) {
		if op.effect == reads && op.err != nil && guess(op.err) {
			suspects = append(suspects, failedOp{op, op.err})
		}
	}
	if len(suspects) == 0 {
		return
	}
	example, count := mostFrequent(suspects)
	c.preface = fmt.Sprintf("checker: %s (first at %s) ended with the error %s, which looks like \"not found\"\n"+
		"If it means that, name it with h.NotFound(err). If not, wrap it with checker.NotApplied. With that meaning there is a violation:\n",
		plural.Of(count, "read"), example.op.place(), quoteError(example.err))
	for _, s := range suspects {
		applyNotFound([]*operation{s.op}, guess)
	}
	c.checkModels(ctx)
}
