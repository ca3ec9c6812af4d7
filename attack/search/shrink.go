package search

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/attack"
)

// margin is the time without faults that a shrunk script keeps before and after each step.
const margin = 3 * time.Second

// ErrNotReproduced is the error of Shrink for a script that does not fail as it is.
var ErrNotReproduced = errors.New("the script does not reproduce the violation")

// Shrinker removes steps from a script. Real servers never repeat a run exactly, so an edit is kept
// if the violation returns in any of several attempts.
type Shrinker struct {
	Execute Execute
	// Fingerprint is the violation to keep. By default it is the first one that the script shows.
	Fingerprint string
	// Attempts is the number of runs for each edit, of which Jobs run side by side.
	Attempts, Jobs int
	// Within is the time after which no further edit is tried, or 0.
	Within time.Duration
	// Tried is called after each edit. Its result is nil if the violation has not returned. The
	// directory of a result is removed when a later edit is kept.
	Tried func(attack.Test, *attack.Result)

	best   attack.Test
	result *attack.Result
	began  time.Time
}

// Shrink returns the smallest test that it has found, and a run of it with the violation. If ctx
// ends, it returns what it has so far.
func (s *Shrinker) Shrink(ctx context.Context, test attack.Test) (attack.Test, *attack.Result, error) {
	s.began = time.Now()
	if kept, err := s.try(ctx, test); err != nil || !kept {
		return test, nil, cmp.Or(err, ctx.Err(), fmt.Errorf("%w in %d attempts", ErrNotReproduced, s.Attempts))
	}
	// Large parts go first. Each edit also closes the gap that it leaves, so that runs get quicker.
	for size := len(test.Script); size > 0; size = min(size/2, len(s.best.Script)) {
		for end := len(s.best.Script); end > 0 && s.hasTime(ctx); end -= size {
			candidate := s.best
			candidate.Script = slices.Delete(slices.Clone(s.best.Script), max(0, end-size), end)
			// An edit can leave a script that is invalid, or that cannot be carried out.
			if candidate = closeGaps(candidate); candidate.Validate() == nil {
				_, _ = s.try(ctx, candidate)
			}
		}
	}
	return s.best, s.result, nil
}

func (s *Shrinker) hasTime(ctx context.Context) bool {
	return ctx.Err() == nil && (s.Within == 0 || time.Since(s.began) < s.Within)
}

// try runs a candidate, and keeps it if the violation returns.
func (s *Shrinker) try(ctx context.Context, candidate attack.Test) (kept bool, err error) {
	var found *attack.Result
	for left := s.Attempts; left > 0 && found == nil && err == nil && ctx.Err() == nil; left -= s.Jobs {
		results, errs := make([]*attack.Result, min(left, s.Jobs)), make([]error, min(left, s.Jobs))
		var all sync.WaitGroup
		for i := range results {
			all.Go(func() { results[i], errs[i] = s.Execute(ctx, candidate) })
		}
		all.Wait()
		err = cmp.Or(errs...)
		for _, res := range results {
			if res != nil && found == nil && s.reproduces(res) {
				found = res
			} else {
				discard(res)
			}
		}
	}
	s.Tried(candidate, found)
	if found == nil {
		return false, err
	}
	discard(s.result)
	s.best, s.result = candidate, found
	return true, nil
}

func (s *Shrinker) reproduces(res *attack.Result) bool {
	fingerprints := Fingerprints(&res.Verdict)
	if s.Fingerprint == "" && len(fingerprints) > 0 {
		s.Fingerprint = fingerprints[0]
	}
	return slices.Contains(fingerprints, s.Fingerprint)
}

// discard removes the directory of a run, which may be nil.
func discard(res *attack.Result) {
	if res != nil {
		_ = os.RemoveAll(res.Dir) // What remains only takes space.
	}
}

// closeGaps shortens the times in which no step of a script is active.
func closeGaps(test attack.Test) attack.Test {
	// The time of a step is not known if it follows the others.
	if slices.ContainsFunc(test.Script, func(s attack.Step) bool { return s.At == 0 }) {
		return test
	}
	var busyUntil, saved time.Duration
	for i := range test.Script {
		step := &test.Script[i]
		// It is not known how long the previous step waits for its failover.
		if i == 0 || test.Script[i-1].Until == "" {
			saved += max(0, step.At-saved-busyUntil-margin)
		}
		step.At -= saved
		busyUntil = max(busyUntil, step.At+step.For)
	}
	if len(test.Script) > 0 { // Without faults, the workload needs all of its time.
		test.For = min(test.For, busyUntil+2*margin)
	}
	return test
}
