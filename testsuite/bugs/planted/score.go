package planted

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// Score is the result of the hunts for one mutant.
type Score struct {
	Mutant *Mutant
	// Hunts has one report for each range of seeds.
	Hunts []*Report
	// Directed is set if the mutant's directed test found it.
	Directed bool
	// Replayed is the run in which the mutant's kept plan exposed it; there are no Hunts then.
	Replayed *Report
	// StalePlan is set if the mutant's kept plan did not expose it.
	StalePlan bool
	// Rejection is nil unless the mutant was run against the specification alone.
	Rejection *Rejection
	Err       error

	// onlyRejection is set if the oracles or the test that the mutant names were not tried.
	onlyRejection bool
}

// Undecided reports whether stale plans, after which Options.NoSearch has forbidden a search, are
// the only reason why the mutant was not found.
func (s *Score) Undecided() bool {
	notSearched := s.StalePlan && len(s.Hunts) == 0
	exposed := s.onlyRejection || s.exposed() || notSearched
	rejected := !s.rejectionFailed() || s.Rejection.undecided
	return s.Err == nil && exposed && rejected && !s.Found()
}

// Found reports whether everything that was tried agrees with the catalogue.
func (s *Score) Found() bool {
	return s.Err == nil && (s.onlyRejection || s.exposed()) && !s.rejectionFailed()
}

// rejectionFailed reports whether the rule that is said to reject the mutant did not.
func (s *Score) rejectionFailed() bool {
	return s.Rejection != nil && !s.Rejection.confirms(&s.Mutant.Specification)
}

// exposed reports whether the test, the kept plan or every hunt found the mutant as its file says.
func (s *Score) exposed() bool {
	if len(s.Hunts) == 0 {
		return s.Directed || s.Replayed != nil
	}
	for _, h := range s.Hunts {
		if !h.finds(s.Mutant) {
			return false
		}
	}
	return true
}

// Status is the result in a word or two.
func (s *Score) Status() string {
	switch {
	case s.Err != nil:
		return "error"
	case s.Undecided():
		return "stale plan"
	case s.rejectionFailed():
		return "NOT REJECTED"
	case s.onlyRejection:
		return s.Rejection.status(s.Mutant.Specification.Class)
	case s.Directed:
		return "found (directed)"
	case s.Replayed != nil:
		return "found (replayed)"
	case s.Found():
		return "found"
	case len(s.Hunts) == 0:
		return "NOT FOUND"
	}
	for _, h := range s.Hunts {
		if h.Found == nil {
			return "NOT FOUND"
		}
	}
	return "found otherwise"
}

// quantiles returns the median and the maximum over the hunts.
func quantiles[T cmp.Ordered](hunts []*Report, figure func(*Report) T) (middle, worst T) {
	var all []T
	for _, h := range hunts {
		worst = max(worst, figure(h))
		all = append(all, figure(h))
	}
	return median(all), worst
}

// median sorts a list and returns its lower median, or zero if the list is empty.
func median[T cmp.Ordered](list []T) (middle T) {
	if len(list) == 0 {
		return middle
	}
	slices.Sort(list)
	return list[(len(list)-1)/2]
}

// Seeds is the number of seeds needed: median and maximum over the ranges.
func (s *Score) Seeds() (median, worst float64) {
	return quantiles(s.Hunts, func(r *Report) float64 { return float64(r.Runs) })
}

// CPU is the CPU time needed.
func (s *Score) CPU() (median, worst time.Duration) {
	return quantiles(s.Hunts, func(r *Report) time.Duration { return r.CPU })
}

// Virtual is the simulated time needed.
func (s *Score) Virtual() (median, worst time.Duration) {
	return quantiles(s.Hunts, func(r *Report) time.Duration { return r.Virtual })
}

// Summary says how many mutants were found, separately for each origin, and how many of them by
// randomized runs.
func Summary(scores []*Score) string {
	found, all := make(map[Origin]int), make(map[Origin]int)
	randomized := 0
	for _, s := range scores {
		all[s.Mutant.Origin]++
		if !s.Found() {
			continue
		}
		found[s.Mutant.Origin]++
		if !s.Mutant.IsDirected() {
			randomized++
		}
	}
	return fmt.Sprintf("found %d of %d bugs that were reported in other systems, and %d of %d of Holdfast's own; randomized runs found %d (%d %%)",
		found[External], all[External], found[Own], all[Own], randomized, 100*randomized/max(len(scores), 1))
}
