package machine

import (
	"github.com/holdfastdb/holdfast/kv/limit"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
)

// executor evaluates operations and applies their effects (see operations.go). It has no replicated
// state of its own.
type executor struct {
	store    *store
	limits   *Limits
	versions *versionState
	locks    keyLocks
	leases   *leaseTable
	expiries *expiryTable

	// block is the unused rest of the memory from which results are allocated. blockBytes is the
	// sum of store.produced since the block was last released.
	block      []OpResult
	blockBytes int
}

// execute executes either all operations of a command, or none.
func (x *executor) execute(c *Command, res *Result) error {
	if x.locks.blocks(c.Ops) || x.store.atLeast(feature.LevelBounds) && x.locks.blocksConditions(c.Ops) {
		res.Status = StatusBlocked
		return nil
	}
	// effectDiffers is set if the changes cannot be derived from the log entry alone.
	effectDiffers, err := x.evaluate(c.Ops, res)
	if err != nil || res.Status != StatusOK {
		return err
	}
	e, version := withIndex(c.Ops, res.Ops), x.versions.at(res.Index)
	if op := kvop.RangeDelete(c.Ops); op != nil {
		res.Ops[0].Applied = true
		return x.deleteRange(op, version, res)
	}
	transient, err := transientKeys(x.store, e)
	if err != nil {
		return err
	}
	if x.store.atLeast(feature.LevelExpiry) {
		if err := x.expiries.attachAll(e, version); err != nil {
			return err
		}
	}
	for i := range e.ops {
		if err := x.apply(e, i, version); err != nil {
			return err
		}
		effectDiffers = effectDiffers || e.effect(i) == deletesKey && !e.results[i].Found
	}
	if effectDiffers || transient != nil {
		changes := withoutTransient(appendChanges(nil, res.Index, version, e), transient)
		cloneChanges(changes) // the changes outlive the log entry
		res.Changes = &changes
	}
	return nil
}

// evaluate decides whether operations can be executed, and changes nothing but ops and res. It
// allocates res.Ops, and sets res.Status if a condition fails, an operation is impossible, or the
// result would be too large. computed reports whether any written value depends on the state.
func (x *executor) evaluate(ops []kvop.Op, res *Result) (computed bool, err error) {
	res.Ops = x.newResults(len(ops))
	if err := x.checkConditions(ops, res); err != nil {
		return false, err
	}
	switch changed, err := x.checkRanges(ops, res.Ops); {
	case err == ErrRangeTooLarge:
		clear(res.Ops)
		res.Ops, res.Status = nil, StatusInvalid
		return false, nil
	case err != nil:
		return false, err
	case changed:
		res.Status = StatusConditionFailed
	}
	if res.Status == StatusOK {
		if computed, err = x.evaluateEach(ops, res); err != nil || res.Status == StatusInvalid {
			return false, err
		}
	}
	fits, err := x.resultFits(ops, res)
	if err == nil && !fits {
		x.limits.Observer.Reached(limit.ResultBytes)
		clear(res.Ops)
		res.Ops, res.Status = nil, StatusInvalid
	}
	return computed, err
}

// checkConditions checks every condition against the state before the command.
func (x *executor) checkConditions(ops []kvop.Op, res *Result) error {
	// Beyond MaxResult the command is invalid whatever the other conditions say.
	returned := 0
	for i := 0; i < len(ops) && returned <= x.limits.MaxResult; i++ {
		op := &ops[i]
		if op.Cond == kvop.CondNone {
			continue
		}
		current, err := x.store.read(op.Key)
		if err != nil {
			return err
		}
		if !op.ConditionHolds(current.Found, current.Version, current.Value) {
			res.Ops[i], res.Status = conditionFailed(current), StatusConditionFailed
			returned += len(current.Value)
		}
	}
	return nil
}

// checkRanges checks every kvop.CheckRange against the state before the command, and reports
// whether any of them failed.
func (x *executor) checkRanges(ops []kvop.Op, results []OpResult) (changed bool, err error) {
	var checker *rangeChecker // most commands need none
	for i := range ops {
		if ops[i].Kind != kvop.CheckRange {
			continue
		}
		if checker == nil {
			checker = &rangeChecker{store: x.store, budget: x.limits.maxRangeBytes()}
		}
		holds, err := checker.holds(&ops[i])
		if err != nil {
			x.limits.Observer.If(limit.ResultBytes, err == ErrRangeTooLarge)
			return false, err
		}
		results[i].CondFailed, changed = !holds, changed || !holds
	}
	return changed, nil
}

// evaluateEach evaluates the operations in order, and stops at the first impossible one.
func (x *executor) evaluateEach(ops []kvop.Op, res *Result) (computed bool, err error) {
	e := withIndex(ops, res.Ops)
	rewritten := 0
	for i := range ops {
		op, spec := &ops[i], &operations[ops[i].Kind]
		if spec.evaluate == nil {
			continue
		}
		if err := spec.evaluate(x, e.first(i), op, &res.Ops[i]); err != nil {
			return false, err
		}
		if res.Ops[i].CondFailed {
			clear(res.Ops[:i])
			res.Status = StatusConditionFailed
			return false, nil
		}
		if spec.computed {
			computed = true
			rewritten += len(op.Value)
			if x.limits.Observer.If(limit.ResultBytes, rewritten > x.limits.maxRewritten()) {
				res.Ops, res.Status = nil, StatusInvalid
				return false, nil
			}
		}
	}
	return computed, nil
}

// resultFits reports whether the values in a command's result will stay within MaxResult. The limit
// exists because a result is never split across responses or snapshot chunks.
func (x *executor) resultFits(ops []kvop.Op, res *Result) (bool, error) {
	if len(ops)*x.limits.MaxValue <= x.limits.MaxResult {
		return true, nil
	}
	e := evaluated{ops: ops, results: res.Ops}
	// largestPut covers the operations before noted, so that a command without gets needs no entry.
	largestPut := map[string]int{}
	noted := 0
	size := 0
	for i := 0; i < len(ops) && size <= x.limits.MaxResult; i++ {
		size += len(res.Ops[i].Value)
		if res.Status != StatusOK || e.effect(i) != readsKey {
			continue
		}
		current, err := x.store.read(ops[i].Key)
		if err != nil {
			return false, err
		}
		for ; noted < i; noted++ {
			if op := &ops[noted]; e.effect(noted) == putsValue {
				largestPut[string(op.Key)] = max(largestPut[string(op.Key)], len(op.Value))
			}
		}
		size += max(len(current.Value), largestPut[string(ops[i].Key)])
	}
	return size <= x.limits.MaxResult, nil
}

// readAfter returns the value that a key will have once the given operations are applied. Version
// is the key's version before the command.
func (x *executor) readAfter(e evaluated, key []byte) (OpResult, error) {
	current, err := x.store.read(key)
	if i := e.lastWrite(key); i >= 0 && err == nil {
		current.Found, current.Value = e.puts(i), e.value(i)
	}
	return current, err
}

// apply applies the effect of operation i, and completes its result.
func (x *executor) apply(e evaluated, i int, version uint64) error {
	op, res := &e.ops[i], &e.results[i]
	switch e.effect(i) {
	case noEffect:
		return nil
	case putsValue, putsResult:
		x.store.put(op.Key, e.value(i), version)
		if op.Kind == kvop.LeasedPut && !x.store.atLeast(feature.LevelExpiry) { // else attachAll did it
			x.expiries.attach(op.Key, x.expiries.triggerOf(op), version)
		}
		res.Version = version
	case deletesKey:
		before, err := x.store.read(op.Key)
		if err != nil {
			return err
		}
		x.store.delete(op.Key)
		res.Found, res.Version = before.Found, version
	case readsKey:
		current, err := x.store.read(op.Key)
		if err != nil {
			return err
		}
		current.TTL = res.TTL // set by evaluateGet
		*res = current
	case updatesLease:
		x.leases.apply(op, res)
	case checksRange, deletesRange:
	}
	res.Applied = true
	return nil
}

// predictResults completes the results as apply would, but writes nothing. The prediction holds for
// as long as the keys are locked.
func (x *executor) predictResults(e evaluated, version uint64) error {
	for i := range e.ops {
		key, res, effect := e.ops[i].Key, &e.results[i], e.effect(i)
		if effect == readsKey || effect == deletesKey {
			current, err := x.readAfter(e.first(i), key)
			if err != nil {
				return err
			}
			if effect == deletesKey {
				current.Value = nil
			}
			if !current.Found {
				current = OpResult{}
			} else if e.first(i).lastWrite(key) >= 0 {
				current.Version = version
			}
			current.TTL = res.TTL
			*res = current
		}
		if e.writes(i) {
			res.Version = version
		}
		res.Applied = effect != noEffect
	}
	return nil
}

// applyPredicted performs the writes of operations whose results predictResults has completed. It
// sets only res.Changes.
func (x *executor) applyPredicted(e evaluated, version uint64, res *Result) error {
	e = withIndex(e.ops, e.results)
	if op := kvop.RangeDelete(e.ops); op != nil {
		return x.deleteRange(op, version, res)
	}
	transient, err := transientKeys(x.store, e)
	if err != nil {
		return err
	}
	if err := x.expiries.attachAll(e, version); err != nil {
		return err
	}
	for i := range e.ops {
		if e.puts(i) {
			x.store.put(e.ops[i].Key, e.value(i), version)
		} else if e.effect(i) == deletesKey {
			x.store.delete(e.ops[i].Key)
		}
	}
	if changes := appendChanges(nil, res.Index, version, e); len(changes) > 0 {
		changes = withoutTransient(changes, transient)
		res.Changes = &changes
	}
	return nil
}

// resultBlock is the number of results that are allocated at a time.
const resultBlock = 128

// newResults returns n empty results. They are cut from a larger block, because most commands have
// a single operation.
func (x *executor) newResults(n int) []OpResult {
	if n > len(x.block) {
		if n > resultBlock/4 {
			return make([]OpResult, n)
		}
		x.block = make([]OpResult, resultBlock)
	}
	r := x.block[:n:n]
	x.block = x.block[n:]
	return r
}

// releaseScratch drops the block of results if it may refer to large values: its unused rest keeps
// the values of all earlier results in it alive.
func (x *executor) releaseScratch() {
	x.blockBytes += x.store.produced
	if x.blockBytes > maxScratch {
		x.block, x.blockBytes = nil, 0
	}
}
