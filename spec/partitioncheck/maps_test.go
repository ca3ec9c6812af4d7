package partitioncheck

import (
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/holdfastdb/holdfast/internal/property"
	"github.com/holdfastdb/holdfast/spec"
	"github.com/holdfastdb/holdfast/spec/interp"
)

// Goal: the prover and the interpreter mean the same by maps and states (PCHK-5). Method: evaluate
// each axiom on random maps.
func TestTheBackgroundSatisfiesTheAxioms(t *testing.T) {
	s, program := spec.Partition(), Compile()
	numbers := []interp.Value{-1, 0, 1, 2, 3, 6, 7, neverOpened}
	property.Check(t, func(t *rapid.T) {
		p := New(program, nil)
		all := []mapValue{emptyMap}
		for range rapid.IntRange(1, 8).Draw(t, "maps") {
			key, value := rapid.SampledFrom(numbers).Draw(t, "key"), rapid.SampledFrom(numbers).Draw(t, "value")
			all = append(all, p.maps.put(rapid.SampledFrom(all).Draw(t, "map"), key, value))
		}
		for _, axiom := range s.OwnAxioms() {
			holds, err := interp.Holds(s, axiom.Name, interp.Background{Functions: p.background()}, map[string][]interp.Value{"Map": all, "Int": numbers})
			require.NoError(t, err)
			require.True(t, holds, axiom.Name)
		}
	})
}
