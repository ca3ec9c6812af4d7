package verdict

import (
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/checker/consistency"
)

// CounterAcknowledged counts the client operations that ended with a definite response from the
// system. Every run needs at least one (VER-1).
const CounterAcknowledged = "operations.acknowledged"

// Requirement is what the evidence must show, or the run proves nothing.
type Requirement struct {
	// Counter is the name of a counter.
	Counter string `json:"counter"`
	// AtLeast is the smallest sufficient count; values below 1 mean 1.
	AtLeast int64 `json:"at_least"`
	// Because is the reason, such as "nemesis partition was requested".
	Because string `json:"because"`
}

// Case is the input of a verdict.
type Case struct {
	// Violations are the oracles' reports, in the order of their detection.
	Violations []Violation
	// Undecided lists each check that ended without a verdict, with the reason.
	Undecided    []string
	Evidence     Evidence
	Requirements []Requirement
}

// Verdict is the result of a check.
type Verdict struct {
	Outcome Outcome `json:"outcome"`
	// Reasons explain the outcome, one sentence each.
	Reasons    []string    `json:"reasons"`
	Violations []Violation `json:"violations"`
	Evidence   Evidence    `json:"evidence"`
	// Consistency is the level that was checked, if the check has levels. Judge leaves it empty.
	Consistency consistency.Level `json:"consistency,omitempty"`
	// Satisfies is the strongest level that a history with violations is known to satisfy, if any.
	// Judge leaves it empty.
	Satisfies consistency.Level `json:"satisfies,omitempty"`
}

// Judge applies the rules VER-1 and VER-2 to a case.
func Judge(c Case) Verdict {
	v := Verdict{
		Outcome:    Pass,
		Reasons:    []string{},
		Violations: slices.Concat([]Violation{}, c.Violations),
		Evidence:   Evidence{counters: c.Evidence.Counters()},
	}
	for _, bad := range c.Violations {
		if bad.Oracle != OracleLiveness {
			v.Outcome = Violated
		} else if v.Outcome == Pass {
			v.Outcome = Stalled
		}
		v.Reasons = append(v.Reasons, bad.String())
	}
	for _, u := range c.Undecided {
		if v.Outcome == Pass {
			v.Outcome = Unknown
		}
		v.Reasons = append(v.Reasons, "not decided: "+u)
	}
	if len(c.Violations) > 0 {
		return v // a violation ends a run early, so what did not happen means nothing
	}
	for _, missing := range unmet(&c.Evidence, c.Requirements) {
		if v.Outcome == Pass {
			v.Outcome = Vacuous
		}
		v.Reasons = append(v.Reasons, missing)
	}
	return v
}

// unmet lists the requirements that the evidence does not meet.
func unmet(e *Evidence, requirements []Requirement) []string {
	always := Requirement{
		Counter: CounterAcknowledged, AtLeast: 1,
		Because: "a run without acknowledged operations shows nothing",
	}
	var missing []string
	for _, r := range append([]Requirement{always}, requirements...) {
		need := max(r.AtLeast, 1)
		if have := e.Count(r.Counter); have < need {
			missing = append(missing, fmt.Sprintf("%s is %d, needs at least %d: %s", r.Counter, have, need, r.Because))
		}
	}
	return missing
}
