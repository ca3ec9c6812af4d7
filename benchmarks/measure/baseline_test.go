package measure

import (
	"fmt"
	"testing"
)

// Goal: an operation that costs more than with the baseline is reported, and noise is not.
func TestRegressionsNeedEveryRound(t *testing.T) {
	for _, c := range []struct {
		costs []float64
		want  string
	}{
		{[]float64{120, 130, 150}, "lock-1: the servers take 1.30 times the CPU time of the baseline"},
		{[]float64{110, 130, 150}, "<nil>"},
		{[]float64{200, 200}, "<nil>"},
		{[]float64{50, 50, 50}, "<nil>"},
	} {
		var results []Result
		for round, cost := range c.costs {
			add := func(store, workload string, cost float64) {
				results = append(results, Result{
					Round: fmt.Sprint(round), Store: store, Measured: Apps, Workload: workload, Values: map[string]float64{serverMicros: cost},
				})
			}
			add(reference, "lock-1", cost)
			add(Baseline, "lock-1", 100)
			add("etcd", "lock-1", 10)
			add(reference, "put", 10)
			add(Baseline, "put", 10)
		}
		if got := fmt.Sprint(Regressions(results)); got != c.want {
			t.Errorf("costs %v: got %s, want %s", c.costs, got, c.want)
		}
	}
}
