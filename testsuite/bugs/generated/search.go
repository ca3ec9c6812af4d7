package generated

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
)

// Testbed is a kind of randomized run.
type Testbed string

// The testbeds whose runs repeat exactly.
const (
	Simulation Testbed = "simulated"
	// Dialogs and Chaos run real servers in one process, without and with faults.
	Dialogs Testbed = "dialogs"
	Chaos   Testbed = "chaos"
)

// Testbeds lists the testbeds, with the cheapest first.
var Testbeds = []Testbed{Simulation, Dialogs, Chaos}

// Trial is one randomized run.
type Trial struct {
	Testbed Testbed `json:"testbed"`
	Seed    uint64  `json:"seed"`
	// Attempt, if it is not 0, gives the seed's plan another course.
	Attempt uint64 `json:"attempt,omitempty"`
}

func (t Trial) String() string {
	if t.Attempt == 0 {
		return fmt.Sprintf("%s seed %d", t.Testbed, t.Seed)
	}
	return fmt.Sprintf("%s seed %d, attempt %d", t.Testbed, t.Seed, t.Attempt+1)
}

// Failure is a trial that has failed.
type Failure struct {
	Trial
	// Fingerprint names the violation, or says how the process has ended.
	Fingerprint string `json:"fingerprint"`
	Message     string `json:"message"`
}

// Result says what became of a mutant.
type Result struct {
	*Mutant
	// Found is nil if the mutant has survived.
	Found *Failure `json:"found,omitempty"`
	// Unnoticed counts the runs that passed although the mutant had changed what the code did.
	Unnoticed int `json:"unnoticed"`
}

// The statuses of a mutant.
const (
	Found = "found"
	// NotNoticed means that the mutant has changed what the code did, and no oracle has objected.
	NotNoticed = "not noticed"
	// NeverReached means that no run had an input for which the mutant differs from the original.
	NeverReached = "never reached"
)

// Status is the result in a word or two.
func (r *Result) Status() string {
	switch {
	case r.Found != nil:
		return Found
	case r.Unnoticed == 0:
		return NeverReached
	}
	return NotNoticed
}

// Report is the outcome of a search.
type Report struct {
	Results []*Result `json:"mutants"`
	// Unmodified has the trials that fail with all switches off.
	Unmodified []*Failure `json:"unmodified,omitempty"`
	// Unexplained counts the failures that no single mutant has repeated.
	Unexplained int `json:"unexplained"`
	Runs        int `json:"runs"`
}

// outcome is the result of one run.
type outcome struct {
	// failure is nil if the run has passed.
	failure *Failure
	// reached has the switches at which the mutated code differs, or would if they were on.
	reached []int
}

// executor runs a trial with some switches on. It is safe for concurrent use.
type executor func(ctx context.Context, t Trial, on []int) (outcome, error)

const (
	// firstGroupSize suits the first trials, in which many mutants fail.
	firstGroupSize = 16
	// maxAttempts is the number of courses in which a failure is looked for again. Each mutant that
	// is switched off can change the course, and with it the luck that the failure needed.
	maxAttempts = 3
	// A mutant that has gone unnoticed in restEvery runs sits out one of restEvery trials. It may
	// hide another one, for example by disabling the feature that the other one breaks.
	restEvery = 4
)

// search is group testing: each trial runs all surviving mutants, in groups that grow while they
// pass and shrink when they fail.
type search struct {
	execute executor
	// found is called with each mutant that is found, one at a time.
	found func(*Result)
	// soundTrials has the trials that are known to pass with all switches off.
	soundTrials sync.Map

	mu        sync.Mutex
	report    Report
	groupSize map[Testbed]int
}

func newSearch(mutants []*Mutant, execute executor, found func(*Result)) *search {
	s := &search{execute: execute, found: found, groupSize: map[Testbed]int{}}
	for _, testbed := range Testbeds {
		s.groupSize[testbed] = firstGroupSize
	}
	for _, m := range mutants {
		s.report.Results = append(s.report.Results, &Result{Mutant: m})
	}
	return s
}

// try runs each surviving mutant in a trial. It may be called for several trials at once.
func (s *search) try(ctx context.Context, t Trial) error {
	pending := s.candidates(t)
	for {
		var group []int
		if group, pending = s.nextGroup(t.Testbed, pending); len(group) == 0 {
			return nil
		}
		result, err := s.run(ctx, t, group)
		if err != nil {
			return err
		}
		s.resize(t.Testbed, len(group), result.failure != nil)
		if result.failure == nil {
			continue
		}
		settled, sound, err := s.explain(ctx, t, result)
		if err != nil || !sound {
			return err
		}
		pending = append(without(group, settled), pending...)
	}
}

// candidates returns the mutants that take part in a trial. Each trial begins with another one, so
// that concurrent trials do not bisect the same group.
func (s *search) candidates(t Trial) (numbers []int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	const stride = 7919 // a prime
	all := s.report.Results
	for i := range all {
		number := int((uint64(i) + t.Seed*stride) % uint64(len(all)))
		rests := all[number].Unnoticed >= restEvery && (t.Seed+uint64(number))%restEvery == 0
		if !rests {
			numbers = append(numbers, number)
		}
	}
	return numbers
}

// nextGroup splits the pending mutants that still survive.
func (s *search) nextGroup(testbed Testbed, pending []int) (group, rest []int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	pending = slices.DeleteFunc(pending, func(number int) bool { return s.report.Results[number].Found != nil })
	size := min(len(pending), s.groupSize[testbed])
	return slices.Clone(pending[:size]), pending[size:]
}

func (s *search) resize(testbed Testbed, tried int, failed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if failed {
		s.groupSize[testbed] = max(tried/2, 1)
	} else {
		s.groupSize[testbed] = min(2*s.groupSize[testbed], len(s.report.Results))
	}
}

// run executes a trial. The outcome has only those of the reached switches that were on.
func (s *search) run(ctx context.Context, t Trial, on []int) (outcome, error) {
	result, err := s.execute(ctx, t, on)
	if err != nil {
		return result, err
	}
	result.reached = without(on, without(on, result.reached))
	s.mu.Lock()
	defer s.mu.Unlock()
	s.report.Runs++
	if result.failure == nil {
		for _, number := range result.reached {
			s.report.Results[number].Unnoticed++
		}
	}
	return result, nil
}

// explain looks for a mutant that makes a trial fail on its own. It returns the mutants that
// need no further run in this trial, and whether the unmodified code passes the trial.
func (s *search) explain(ctx context.Context, t Trial, failed outcome) (settled []int, sound bool, err error) {
	suspects := failed.reached
	for attempt := range uint64(maxAttempts) {
		t.Attempt = attempt
		if attempt > 0 {
			if failed, err = s.run(ctx, t, suspects); err != nil {
				return nil, false, err
			}
		}
		if failed.failure == nil {
			continue
		}
		passed, err := s.bisect(ctx, t, &failed)
		if err != nil {
			return nil, false, err
		}
		if len(failed.reached) <= 1 {
			sound, err := s.blame(ctx, t, failed)
			return append(passed, failed.reached...), sound, err
		}
		suspects = failed.reached
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.report.Unexplained++
	return suspects, true, nil
}

// bisect replaces a failed run by runs with fewer mutants that fail too. It returns the mutants
// that have passed on the way.
func (s *search) bisect(ctx context.Context, t Trial, failed *outcome) (passed []int, err error) {
	for suspects := failed.reached; len(failed.reached) > 1 && len(suspects) > 0; {
		half := s.likelierHalf(suspects)
		result, err := s.run(ctx, t, half)
		if err != nil {
			return nil, err
		}
		if result.failure != nil {
			*failed, suspects = result, result.reached
		} else {
			passed, suspects = append(passed, half...), suspects[len(half):]
		}
	}
	return passed, nil
}

// likelierHalf sorts the suspects, and returns the first ones, which together are about as likely
// to be the cause as the others. A mutant is the less likely the more runs it has passed. Of
// equally likely ones, the last to have been reached comes first.
func (s *search) likelierHalf(suspects []int) []int {
	s.mu.Lock()
	defer s.mu.Unlock()
	weight := func(number int) float64 { return 1 / float64(1+s.report.Results[number].Unnoticed) }
	slices.Reverse(suspects)
	slices.SortStableFunc(suspects, func(a, b int) int { return cmp.Compare(weight(b), weight(a)) })
	var rest, taken float64
	for _, number := range suspects {
		rest += weight(number)
	}
	size := 0
	for ; size == 0 || size < len(suspects)-1 && taken+weight(suspects[size]) <= rest; size++ {
		taken, rest = taken+weight(suspects[size]), rest-weight(suspects[size])
	}
	return suspects[:size]
}

// blame records a failure in which at most one mutant has had an effect (MTN-1). It reports whether
// the unmodified code passes the trial.
func (s *search) blame(ctx context.Context, t Trial, failed outcome) (sound bool, err error) {
	control, err := s.control(ctx, t)
	if err != nil {
		return false, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case control != nil:
		s.report.Unmodified = append(s.report.Unmodified, control)
	case len(failed.reached) == 0:
		return false, fmt.Errorf("%v does not repeat: it has failed once, although no mutant had an effect: %s", t, failed.failure.Message)
	case s.report.Results[failed.reached[0]].Found == nil:
		result := s.report.Results[failed.reached[0]]
		result.Found = failed.failure
		s.found(result)
	}
	return control == nil, nil
}

// control returns the failure of a trial with all switches off, or nil.
func (s *search) control(ctx context.Context, t Trial) (*Failure, error) {
	if _, passes := s.soundTrials.Load(t); passes {
		return nil, nil
	}
	result, err := s.run(ctx, t, nil)
	if err == nil && result.failure == nil {
		s.soundTrials.Store(t, true)
	}
	return result.failure, err
}

func without(numbers, others []int) []int {
	return slices.DeleteFunc(slices.Clone(numbers), func(number int) bool { return slices.Contains(others, number) })
}
