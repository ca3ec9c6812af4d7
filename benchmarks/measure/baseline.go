package measure

import (
	"errors"
	"fmt"
	"slices"
)

const (
	// Baseline is the name of the store that --baseline adds.
	Baseline = "baseline"
	// maxCostRatio is how much server CPU an operation may take, relative to the baseline.
	maxCostRatio = 1.15
	// minRounds is how many rounds must agree before a difference is taken for more than noise.
	minRounds = 3
)

// Regressions returns an error for each measurement in which the reference's servers took clearly
// more CPU time for an operation than those of the baseline, in every round.
func Regressions(results []Result) error {
	var all []error
	for _, measurement := range groupBy(results, Result.measurement) {
		of := func(store string) []Result {
			return slices.DeleteFunc(slices.Clone(measurement.results), func(r Result) bool { return r.Store != store })
		}
		found := comparisons(of(reference), of(Baseline), serverMicros)
		if len(found) >= minRounds && found[0].ratio() > maxCostRatio {
			median := number(quantile(found, 0.5).ratio())
			all = append(all, fmt.Errorf("%s: the servers take %s times the CPU time of the baseline", measurement.name, median))
		}
	}
	return errors.Join(all...)
}
