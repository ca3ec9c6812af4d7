package linear

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/verdict"
)

const Oracle = "linearizability"

// Aspects of violations. An aspect and the oracle's name form a fingerprint.
const (
	// AspectNeverWritten: a value was seen that no operation wrote.
	AspectNeverWritten = "value-never-written"
	// AspectFailedWrite: a value was seen that was written only by operations that failed, or whose
	// condition did not hold.
	AspectFailedWrite = "failed-write-seen"
	// AspectFuture: a value was seen before the operation that wrote it was called.
	AspectFuture = "value-from-the-future"
	// AspectNoOrder begins the aspects of operations that fit in no linear order; the operation's
	// kind follows.
	AspectNoOrder = "no-order-for-"
)

// maxContradiction is the maximum size of a readable contradiction.
const maxContradiction = 64

// Finding is a violation on one key.
type Finding struct {
	Key    string
	Aspect string
	// Operation is the inexplicable operation (LIN-5).
	Operation history.OpID
	// Related are the operations that help to explain it: the writes of the value that it saw, and
	// the last write that returned before it was called.
	Related []history.OpID
	// Contradiction are a few operations that have no linear order by themselves, in the order of
	// their calls. It is empty if no such operations are known.
	Contradiction []history.OpID
	Message       string
	// Unminimized is set if the context or the timeout ended the search for the first inexplicable
	// operation. The history up to the return of Operation is certainly not linearizable, but the
	// cause may be an earlier operation.
	Unminimized bool

	at      int64 // ns
	node    uint64
	group   uint64
	horizon int64
	// drawn are the operations of the picture.
	drawn   []*history.Operation
	options Options
}

// Violation is the finding as an oracle's report.
func (f *Finding) Violation() verdict.Violation {
	v := verdict.Violationf(Oracle, f.Aspect, "%s", f.Message).On(f.group, f.node)
	v.At = f.at
	return *v
}

func newFinding(h *history.History, key, aspect string, op *history.Operation, ops []*history.Operation, why string) Finding {
	f := Finding{
		Key: key, Aspect: aspect, Operation: op.ID, horizon: op.Return,
		at: op.ReturnTime, node: op.Result.Node, group: op.Result.Partition,
	}
	var b strings.Builder
	fmt.Fprintf(&b, "key %s: %s: %s", quote(key), mention(h, op), why)
	for _, r := range related(op, ops) {
		if r.ID == 0 {
			fmt.Fprintf(&b, "; the key began with %s", quote(r.Value))
			continue
		}
		f.Related = append(f.Related, r.ID)
		fmt.Fprintf(&b, "; %s", mention(h, r))
	}
	f.Message = b.String()
	return f
}

// mention names an operation and describes it. Event numbers are left out if the operation has a
// position in the file of another tool, because they do not appear in that file.
func mention(h *history.History, op *history.Operation) string {
	if h.Position(op.ID) != (history.Position{}) {
		return fmt.Sprintf("operation %s, %s", h.Ref(op.ID), Describe(op))
	}
	ret := "never"
	if op.Return != history.Never {
		ret = fmt.Sprint(op.Return)
	}
	return fmt.Sprintf("operation %s, events %d to %s, %s", h.Ref(op.ID), op.Call, ret, Describe(op))
}

// related finds up to a few operations that help to explain a finding.
func related(op *history.Operation, ops []*history.Operation) []*history.Operation {
	const most = 4
	var list []*history.Operation
	var before *history.Operation
	seen, observed := op.Observed()
	for _, other := range ops {
		if other.ID == op.ID {
			continue
		}
		if observed && other.Kind.CarriesValue() && other.Value == seen && len(list) < most {
			list = append(list, other)
		}
		if other.Wrote() && other.Return < op.Call && (before == nil || other.Return > before.Return) {
			before = other
		}
	}
	if before != nil && !slices.Contains(list, before) {
		list = append(list, before)
	}
	return list
}

// checkOrigins finds reads of values that no write can explain. The search would find them too,
// but would give a less helpful explanation.
func checkOrigins(h *history.History, key string, ops []*history.Operation) (Finding, bool) {
	type origin struct {
		live  bool  // some writer did not fail
		first int64 // the earliest call of such a writer
	}
	origins := make(map[string]origin)
	for _, op := range ops {
		if !op.Kind.CarriesValue() {
			continue
		}
		o := origins[op.Value]
		if op.Outcome != history.Failed && !refused(op) {
			if !o.live || op.Call < o.first {
				o.first = op.Call
			}
			o.live = true
		}
		origins[op.Value] = o
	}
	for _, op := range ops {
		value, observed := op.Observed()
		if !observed {
			continue
		}
		o, known := origins[value]
		switch {
		case !known:
			return newFinding(h, key, AspectNeverWritten, op, ops, "this value was never written"), true
		case !o.live:
			return newFinding(h, key, AspectFailedWrite, op, ops, "this value was written only by operations that failed or whose condition did not hold"), true
		case o.first > op.Return:
			return newFinding(h, key, AspectFuture, op, ops, "this value was only written later"), true
		}
	}
	return Finding{}, false
}

// refused reports whether op is a conditional write whose condition failed.
func refused(op *history.Operation) bool {
	return op.Outcome == history.OK && op.Kind.Conditional() && !op.Result.Swapped
}

// shortest finds the shortest prefix of a key's history that is not linearizable, by bisection
// over the returns, and returns the operation that ends it. If the check is stopped first, it
// returns the end of the shortest such prefix that it knows, and false.
func (c *checking) shortest(ops []*history.Operation) (last *history.Operation, finished bool) {
	var ends []*history.Operation
	for _, op := range ops {
		if op.Outcome == history.OK && !op.Stale {
			ends = append(ends, op)
		}
	}
	slices.SortFunc(ends, func(a, b *history.Operation) int { return int(a.Return - b.Return) })
	low, high := 0, len(ends)-1 // the prefix up to ends[high] is illegal
	for low < high {
		middle := (low + high) / 2
		switch result, last := c.decide(ops, ends[middle].Return); {
		case last != nil:
			return last, true
		case result == illegal:
			high = middle
		case c.stopped():
			return ends[high], false
		default:
			low = middle + 1
		}
	}
	return ends[high], true
}

// reduced returns the finding for a history that is not linearizable. last is the operation with
// whose return it stops being linearizable, or nil if that is not known yet.
func (c *checking) reduced(h *history.History, key string, ops []*history.Operation, last *history.Operation) Finding {
	finished := true
	if last == nil {
		last, finished = c.shortest(ops)
	}
	why, few := c.contradiction(h, ops, last)
	if finished {
		why = "no linear order of this key's operations explains this response" + why
	} else {
		why = fmt.Sprintf("no linear order of this key's operations explains the responses up to this one "+
			"(the violation was not narrowed down further: %v)", c.limits.Err())
	}
	f := newFinding(h, key, AspectNoOrder+last.Kind.String(), last, ops, why)
	f.drawn, f.options, f.Unminimized = ops, c.Options, !finished
	if few != nil {
		f.drawn = few
	}
	if len(few) > maxContradiction {
		few = nil
	}
	for _, op := range few {
		if op.ID == 0 {
			continue // the initial value
		}
		f.Contradiction = append(f.Contradiction, op.ID)
	}
	return f
}
