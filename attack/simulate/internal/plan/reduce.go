package plan

import (
	"math/rand/v2"
	"slices"
)

// Reducer removes faults and stalls from a plan that fails.
//
// Removing one changes all that comes after it, and a race is unlikely to survive that. So the
// Reducer works from the end, where little comes after: it cuts off what follows the failure, and
// thins out what led up to it. It then tries the last few faults without all earlier ones. Those
// runs are short, so it can afford many seeds for them.
type Reducer struct {
	Nodes int
	// Interchangeable is set if the faults of the test do not name particular nodes.
	Interchangeable bool
	// Try runs some plans, and returns the index and the course of the first one that fails in the
	// same way, or -1. If it clears more, it is not called again.
	Try func(candidates []Plan) (found int, course Course, more bool)

	best    failure
	random  *rand.Rand
	stopped bool
}

// maxEffort bounds the factor by which each round without success tries more candidates.
const maxEffort = 16

// Reduce returns the smallest plan that it has seen fail (SIMPLAN-5). minimal is set if the failure
// did not return without any one of its items.
func (r *Reducer) Reduce(p Plan, course Course) (_ Plan, minimal bool) {
	r.best = newFailure(p, course)
	r.random = rand.New(rand.NewPCG(p.Seed, streamReduction))
	r.try(r.best.only(nil))
	r.cutTail()
	for effort := 1; !r.stopped; effort = min(2*effort, maxEffort) {
		r.thinOut(effort)
		if r.dropHistory(effort) {
			effort = 1
		}
		if r.best.plan.Size() <= fewItems && r.dropEach() {
			return r.best.plan, true
		}
	}
	return r.best.plan, false
}

// try reports whether one of the candidates has become the best plan.
func (r *Reducer) try(candidates ...Plan) bool { return r.tryInOrder(candidates) >= 0 }

// tryInOrder returns the index of that candidate, or -1.
func (r *Reducer) tryInOrder(candidates []Plan) int {
	if r.stopped || len(candidates) == 0 {
		return -1
	}
	found, course, more := r.Try(candidates)
	r.stopped = !more
	if found >= 0 {
		r.best = newFailure(candidates[found], course)
	}
	return found
}

// cutTail removes the items after the point at which the failure has become certain.
func (r *Reducer) cutTail() {
	for size := r.best.plan.Size() / 2; size > 0; size /= 2 {
		for items := r.best.items(); size <= len(items) && r.try(r.best.only(items[:len(items)-size])); {
			items = r.best.items()
		}
	}
}

// thinOut removes ever smaller groups of items, latest first. It gives up on a size after some
// groups in a row that it could not remove, since the earlier ones would change even more.
func (r *Reducer) thinOut(effort int) {
	for size := min(64, r.best.plan.Size()/2); size > 0; size /= 4 {
		for needed, more := 0, true; more; {
			items := r.best.items()
			var candidates []Plan
			var ends []int
			for end := len(items) - needed; end > 0 && len(candidates) < 4*effort; end -= size {
				group := items[max(0, end-size):end]
				// The faults are few, and most failures need some of the last ones.
				rest := slices.DeleteFunc(slices.Clone(items), func(it item) bool { return (it.isStall || size == 1) && slices.Contains(group, it) })
				if len(rest) < len(items) {
					candidates, ends = append(candidates, r.best.only(rest)), append(ends, end)
				}
			}
			found := r.tryInOrder(candidates)
			if more = found >= 0; more {
				needed = len(items) - ends[found]
			}
		}
	}
}

// dropHistory tries to keep only the last few faults, and the stalls that come with them.
func (r *Reducer) dropHistory(effort int) bool {
	items := r.best.items()
	var starts []int
	for i, it := range slices.Backward(items) {
		if !it.isStall && i > 0 {
			starts = append(starts, i)
		}
	}
	if len(starts) == 0 {
		return false
	}
	var candidates []Plan
	for range 40 * effort {
		// Short tails are cheap, so they are tried most often.
		steps := min(len(starts)-1, int(r.random.ExpFloat64()*float64(2+effort)))
		candidates = append(candidates, r.vary(r.best.hastened(items[starts[steps]:])))
	}
	slices.SortStableFunc(candidates, func(a, b Plan) int { return len(a.Steps) - len(b.Steps) })
	return r.try(candidates...)
}

func (r *Reducer) vary(p Plan) Plan {
	if !r.Interchangeable {
		return varied(p, nil, r.random)
	}
	return varied(p, r.random.Perm(r.Nodes), r.random)
}

const (
	// fewItems is the size from which each item is tried on its own, in attemptsPerItem ways.
	fewItems        = 16
	attemptsPerItem = 30
)

// dropEach removes single items, and reports whether it has finished. A removal can make another
// item unnecessary, so it goes round until it has tried each item of the final plan.
func (r *Reducer) dropEach() (finished bool) {
	fromEnd := 0
	for needed := 0; needed < r.best.plan.Size() && !r.stopped; {
		items := r.best.items()
		fromEnd %= len(items)
		i := len(items) - 1 - fromEnd
		rest := slices.Delete(items, i, i+1)
		candidates := []Plan{r.best.only(rest)}
		for range attemptsPerItem - 1 {
			candidates = append(candidates, r.vary(r.best.hastened(rest)))
		}
		if r.try(candidates...) {
			needed = 0
			continue
		}
		needed++
		fromEnd++
	}
	return !r.stopped
}
