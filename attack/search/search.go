package search

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/attack"
	"github.com/holdfastdb/holdfast/checker/verdict"
)

// Execute runs a test once, as attack.Execute does.
type Execute func(context.Context, attack.Test) (*attack.Result, error)

// Options bound a search.
type Options struct {
	// Runs is the largest number of runs, and Jobs the number that run side by side.
	Runs, Jobs int
	// Within is the time after which no further run begins, or 0.
	Within time.Duration
	// KeepGoing continues after a violation.
	KeepGoing bool
}

// Summary counts the results of a search.
type Summary struct {
	Runs     int
	Outcomes map[verdict.Outcome]int
	// Findings are ordered from the most frequent to the rarest.
	Findings []Finding
}

// Finding is a kind of violation.
type Finding struct {
	Fingerprint string `json:"fingerprint"`
	// Runs is the number of runs that had it, and Dir is the directory of the first one.
	Runs int    `json:"runs"`
	Dir  string `json:"dir"`
}

// Outcome returns the worst outcome of any run.
func (s *Summary) Outcome() verdict.Outcome {
	for _, outcome := range []verdict.Outcome{verdict.Violated, verdict.Unknown, verdict.Vacuous} {
		if s.Outcomes[outcome] > 0 {
			return outcome
		}
	}
	return verdict.Pass
}

// Seeds runs a test with consecutive seeds, from its own. An error ends the search, once the other
// runs that have begun have ended.
func Seeds(ctx context.Context, test attack.Test, o Options, execute Execute) (*Summary, error) {
	summary, findings := &Summary{Outcomes: map[verdict.Outcome]int{}}, map[string]Finding{}
	var mu sync.Mutex
	var failure error
	begun, began := 0, time.Now()
	nextSeed := func() (seed uint64, more bool) {
		mu.Lock()
		defer mu.Unlock()
		found := !o.KeepGoing && summary.Outcomes[verdict.Violated] > 0
		late := begun > 0 && (ctx.Err() != nil || o.Within != 0 && time.Since(began) >= o.Within)
		if failure != nil || found || late || begun == o.Runs {
			return 0, false
		}
		begun++
		return test.Seed + uint64(begun-1), true
	}
	record := func(res *attack.Result, err error) {
		mu.Lock()
		defer mu.Unlock()
		if err != nil {
			failure = cmp.Or(failure, err)
			return
		}
		summary.Runs++
		summary.Outcomes[res.Verdict.Outcome]++
		for _, fingerprint := range Fingerprints(&res.Verdict) {
			known := findings[fingerprint]
			findings[fingerprint] = Finding{fingerprint, known.Runs + 1, cmp.Or(known.Dir, res.Dir)}
		}
	}
	var jobs sync.WaitGroup
	for range o.Jobs {
		jobs.Go(func() {
			for seed, more := nextSeed(); more; seed, more = nextSeed() {
				run := test
				run.Seed = seed
				record(execute(ctx, run))
			}
		})
	}
	jobs.Wait()
	summary.Findings = slices.SortedFunc(maps.Values(findings), func(a, b Finding) int {
		return cmp.Or(cmp.Compare(b.Runs, a.Runs), cmp.Compare(a.Fingerprint, b.Fingerprint))
	})
	return summary, failure
}

// Fingerprints returns the distinct fingerprints of a verdict, in the order of its violations.
func Fingerprints(v *verdict.Verdict) (fingerprints []string) {
	for _, violation := range v.Violations {
		if !slices.Contains(fingerprints, violation.Fingerprint) {
			fingerprints = append(fingerprints, violation.Fingerprint)
		}
	}
	return fingerprints
}
