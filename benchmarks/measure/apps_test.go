package measure

import (
	"slices"
	"testing"
)

// Goal: a word of --workloads selects a whole name or a family, and never part of a number.
func TestWorkloadsAreSelectedByNameOrFamily(t *testing.T) {
	for word, want := range map[string][]string{
		"put":         {"put"},
		"watch":       {"watch-1", "watch-100"},
		"watch-1":     {"watch-1"},
		"waiters-100": {"waiters-100"},
	} {
		var got []string
		for _, a := range allApps {
			if a.selects(word) {
				got = append(got, a.name)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%q selects %v, want %v", word, got, want)
		}
	}
}

// Goal: MEAS-1 for apps: the ratio is the median of the ratios within each round, not the ratio of
// the medians, and a store that failed leaves a gap.
func TestAppsTableHasRatiosWithinRounds(t *testing.T) {
	var results []Result
	for round, rates := range map[string][2]float64{"a": {100, 50}, "b": {200, 400}, "c": {900, 300}} {
		for i, store := range []string{reference, "etcd"} {
			results = append(results, Result{Round: round, Store: store, Measured: Apps, Workload: "lock-1", Values: map[string]float64{opsPerSecond: rates[i]}})
		}
	}
	results = append(results, Result{Round: "a", Store: reference, Measured: Apps, Workload: "expiry", Values: map[string]float64{lateMillis: 12}})
	want := [][]string{
		{"lock and unlock, 1 client", "200", "100 ÷ 50.0 = 2.00", "–", "–"},
		{"delay of the latest of 50 expiries, ms", "12.0", "–", "–", "–"},
	}
	if got := appRows(results)[1:]; !slices.EqualFunc(got, want, slices.Equal) {
		t.Errorf("the rows are %q, want %q", got, want)
	}
}
