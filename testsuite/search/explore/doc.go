// Package explore decides which plan a hunt executes next. No strategy finds everything, so it has
// several:
//
//   - swarm: a draw of everything (plan.Draw), always the same for a seed.
//   - focused: many faults of one class (plan.DrawFocused).
//   - ranked: delays by a ranking of links with a few changes (plan.DrawRanked), after PCT,
//     Burckhardt et al. 2010.
//   - novelty: a plan that led to new states (package coverage), changed in a few places
//     (plan.Mutate), as fuzzers do.
//
// Half of the runs are divided evenly. The rest goes to the strategies that lately found more new
// states per event.
//
// Contract, by number:
//
//	EXPLORE-1  What is executed is a function of the seeds and of what was learned before. Plans
//	           are chosen for a whole batch, and learned from in the order of the seeds, so
//	           neither the number of workers nor the speed of runs changes anything.
//	EXPLORE-2  Every plan is fair (plan.Fair).
//	EXPLORE-3  The corpus is bounded; plans that no longer lead to new states leave it first.
package explore
