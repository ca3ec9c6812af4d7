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
		if found := ratios(of(reference), of(Baseline), serverMicros); len(found) >= minRounds && found[0] > maxCostRatio {
			all = append(all, fmt.Errorf("%s: the servers take %s times the CPU time of the baseline", measurement.name, number(quantile(found, 0.5))))
		}
	}
	return errors.Join(all...)
}
