package zone

import (
	"github.com/holdfastdb/holdfast/checker/budget"
	"github.com/holdfastdb/holdfast/checker/history"
)

// role is what an operation does to the register, given its response.
type role uint8

const (
	// writes: the operation gave the key a value, or may have.
	writes role = iota
	// deletes: the operation made the key absent, or may have.
	deletes
	// sees: the operation saw a value.
	sees
	// misses: the operation saw that the key was absent.
	misses
)

// none stands for a missing index, for example of an item or a cluster.
const none int32 = -1

// item is an operation that may appear in the linear order.
type item struct {
	op *history.Operation
	at int32 // its index in the history
	// cluster is a write's own cluster, or the cluster of the write that a read has seen.
	cluster int32
	// value is the id of the value that was written or seen, and expect is the id of the value
	// that a CASValue expects.
	value, expect int32
	role          role
	// open: the outcome is not known.
	open bool
	// effective: the operation certainly took effect.
	effective bool
	// version is the version that the response reported or that was inferred, or 0 if it is not
	// known.
	version uint64
	// ret is the event number of the return, or history.Never if the item is open.
	ret int64
}

// conditional reports whether the item is a conditional write that wrote, or may have.
func (it *item) conditional() bool { return it.role == writes && it.op.Kind.Conditional() }

// origin records which items write a value.
type origin struct {
	// first is the first item that writes the value, and others counts the further ones.
	first, others int32
}

// register holds the history of one key and everything that was inferred from it.
type register struct {
	// limits are the caller's limits. The search has a step budget of its own, too.
	limits    *budget.Budget
	ops       []*history.Operation
	items     []item
	ids       map[string]int32
	origins   []origin // by value id
	clusters  []cluster
	byVersion map[uint64]int32 // maps a version to the write or delete that has it
	blocks    []block
	versions  []int32 // the items of known version that changed the key, sorted by version
	// repeated are values that compare-and-sets expect and several operations write.
	repeated []int32
	// optional is set if a compare-and-set may have replaced an unknown write that was never seen.
	optional bool
}

func (r *register) id(value string) int32 {
	id, ok := r.ids[value]
	if !ok {
		id = int32(len(r.origins))
		r.ids[value] = id
		r.origins = append(r.origins, origin{first: none})
	}
	return id
}

// admit turns the relevant operations into items. It returns an undecided result for input that
// the rest of the package does not expect.
func (r *register) admit(horizon int64) *Result {
	r.items = make([]item, 0, len(r.ops))
	r.ids = make(map[string]int32, len(r.ops)/2)
	for i, op := range r.ops {
		switch {
		case op == nil || op.Kind < history.Get || op.Kind > history.PutIfAbsent || op.Outcome < history.OK || op.Outcome > history.Unknown:
			return undecided("an operation is not valid")
		case i > 0 && r.ops[i-1].Call >= op.Call || op.Return <= op.Call:
			return undecided("the operations are not in the order of their calls")
		case op.Call > horizon || op.Outcome == history.Failed || op.Stale:
			continue
		}
		it := item{op: op, at: int32(i), cluster: none, value: none, expect: none, ret: op.Return}
		it.open = op.Outcome == history.Unknown || op.Return > horizon
		if it.open {
			it.ret = history.Never
		}
		if it.open && (op.Kind == history.Get || refused(op)) {
			continue // it changes nothing
		}
		if !it.open && op.Result.FoundUnknown {
			return undecided("a delete does not report whether the key existed")
		}
		if j := r.classify(&it); j != nil {
			return j
		}
		r.items = append(r.items, it)
	}
	return nil
}

// refused reports whether op is a conditional write whose response, which may have arrived after
// the horizon, says that it did not write.
func refused(op *history.Operation) bool {
	return op.Outcome == history.OK && op.Kind.Conditional() && !op.Result.Swapped
}

// classify derives the item's role, value and version from its response.
func (r *register) classify(it *item) *Result {
	op, result := it.op, &it.op.Result
	if op.Kind == history.CASValue {
		it.expect = r.id(op.ExpectValue)
	}
	switch {
	case it.open || op.Wrote():
		it.effective = !it.open
		if !it.open {
			it.version = result.Version
		}
		it.role = writes
		if op.Kind == history.Erase {
			it.role = deletes
			return nil
		}
		it.value = r.id(op.Value)
		o := &r.origins[it.value]
		if o.first != none {
			o.others++
		} else {
			o.first = int32(len(r.items))
		}
	case result.Found && op.Kind != history.Erase:
		it.role, it.value, it.version = sees, r.id(result.Value), result.Version
		held := op.Kind == history.CASValue && op.ExpectValue == result.Value ||
			op.Kind == history.CASVersion && op.ExpectVersion == result.Version
		if held {
			return &Result{Answer: Reject, Rule: RuleRefusal, Set: []int{int(it.at)}, Reason: "it did not write although the state that it reports meets its condition"}
		}
	default:
		it.role = misses
		if op.Kind == history.PutIfAbsent {
			return &Result{Answer: Reject, Rule: RuleRefusal, Set: []int{int(it.at)}, Reason: "it did not write although the key was absent"}
		}
	}
	return nil
}
