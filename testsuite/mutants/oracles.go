package mutants

import (
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/testsuite/oracle"
)

// OracleSet selects the oracles that are on in the runs of a Task.
type OracleSet string

const (
	// AllOracles are the oracles of an ordinary run.
	AllOracles OracleSet = ""
	// WithoutSpecification are all oracles except the specification.
	WithoutSpecification OracleSet = "without-specification"
	// OnlySpecification is the specification alone.
	OnlySpecification OracleSet = "only-specification"
)

// Mutes reports whether an oracle is off (run.Options.Mute).
func (s OracleSet) Mutes(name string) bool {
	if name == oracle.Specification {
		return s == WithoutSpecification
	}
	return s == OnlySpecification
}

// oracleSet returns the oracles that hunt the mutant. The specification usually rejects a step
// before any harm is visible, so it would hide whether the oracles that the mutant names still
// work. It is therefore off unless the mutant names it (MUT-5).
func (m *Mutant) oracleSet() OracleSet {
	if slices.ContainsFunc(m.Oracles, func(o string) bool { return strings.HasPrefix(o, oracle.Specification) }) {
		return AllOracles
	}
	return WithoutSpecification
}
