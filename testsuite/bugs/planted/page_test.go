package planted

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Goal: the manual has the catalogue's counts. Method: count the bugs by what their files claim,
// which `holdfast sim mutants --replay` verifies.
func TestThePageCountsTheCatalogue(t *testing.T) {
	all, err := All()
	require.NoError(t, err)
	var external, randomized int
	var safety, covered tally
	for _, m := range all {
		if m.Origin == External {
			external++
		}
		if m.Directed.Run == "" {
			randomized++
		}
		claim := m.Specification
		if claim.IsSafetyBug() {
			safety.add(claim.Rule, claim.Test.Run != "")
		}
		if claim.Class == Covered {
			covered.add(claim.Rule, claim.Test.Run != "")
		}
	}
	whole := tally{bugs: len(all)}
	origins := fmt.Sprintf("| %d | %s | %s |\n", whole.bugs, whole.share(external), whole.share(randomized))
	rejected := func(t tally) string {
		return fmt.Sprintf("| %d | %s | %s |\n", t.bugs, t.share(t.inSimulation), t.share(t.inSimulation+t.inTests))
	}

	page, err := os.ReadFile("../../../docs/internals/planted-bugs.md")
	require.NoError(t, err)
	for _, row := range []string{origins, rejected(safety), rejected(covered)} {
		require.True(t, strings.Contains(string(page), row), "update docs/internals/planted-bugs.md, which lacks the row %s", row)
	}
}
