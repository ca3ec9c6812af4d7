package planted

import (
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/testsuite/sim/oracle"
	"github.com/holdfastdb/holdfast/testsuite/sim/rules"
)

// OracleSet selects the oracles that are on in the runs of a Task.
type OracleSet string

const (
	// AllOracles are the oracles of an ordinary run.
	AllOracles OracleSet = ""
	// WithoutSpecification are all oracles except the specification.
	WithoutSpecification OracleSet = "without-specification"
	// OnlyHarm are all oracles except those that check single steps: the specification and the
	// rules.
	OnlyHarm OracleSet = "only-harm"
	// OnlySpecification is the specification alone.
	OnlySpecification OracleSet = "only-specification"
)

// Mutes reports whether an oracle is off (sim.Options.Mute).
func (s OracleSet) Mutes(name string) bool {
	switch name {
	case oracle.Specification:
		return s == WithoutSpecification || s == OnlyHarm
	case rules.Oracle:
		return s == OnlySpecification || s == OnlyHarm
	default:
		return s == OnlySpecification
	}
}

// oracleSet returns the oracles that hunt the mutant. The specification and the rules usually
// reject a step before any harm is visible, so they would hide whether the oracles that the mutant
// names still work. They are therefore off unless the mutant names them (MUT-5).
func (m *Mutant) oracleSet() OracleSet {
	switch {
	case m.namesOracle(oracle.Specification):
		return AllOracles
	case m.namesOracle(rules.Oracle):
		return WithoutSpecification
	default:
		return OnlyHarm
	}
}

func (m *Mutant) namesOracle(name string) bool {
	return slices.ContainsFunc(m.Oracles, func(o string) bool { return strings.HasPrefix(o, name) })
}
