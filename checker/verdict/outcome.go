package verdict

import "fmt"

// Outcome is the result of a check, in a word.
type Outcome string

const (
	// Pass: nothing went wrong and the evidence is sufficient.
	Pass Outcome = "pass"
	// Violated: a safety oracle fired.
	Violated Outcome = "violation"
	// Unknown: a check ended without a verdict, for example at its deadline.
	Unknown Outcome = "unknown"
	// Vacuous: nothing went wrong, but the run did not do what was requested, so it proves nothing.
	Vacuous Outcome = "vacuous"
	// Stalled: the system was safe but made no progress when it had to.
	Stalled Outcome = "liveness"
)

// Exit codes of the commands that check.
const (
	ExitPass      = 0
	ExitViolation = 10
	ExitUnknown   = 11
	ExitLiveness  = 12
)

// ExitCode returns the exit code for the outcome. It panics if the outcome is not one of the
// constants.
func (o Outcome) ExitCode() int {
	switch o {
	case Pass:
		return ExitPass
	case Violated:
		return ExitViolation
	case Unknown, Vacuous:
		return ExitUnknown
	case Stalled:
		return ExitLiveness
	}
	panic(fmt.Sprintf("verdict: %q is not an outcome", string(o)))
}

// valid reports whether o is one of the constants.
func (o Outcome) valid() bool {
	switch o {
	case Pass, Violated, Unknown, Vacuous, Stalled:
		return true
	}
	return false
}
