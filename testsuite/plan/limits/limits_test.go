package limits

import (
	"math/rand/v2"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/kv/node"
)

// applied is everything that a Set configures.
type applied struct {
	node   node.Config
	client core.Config
	watch  core.WatchSpec
}

func apply(s Set) applied {
	a := applied{node: node.DefaultConfig()}
	s.ApplyToNode(&a.node)
	s.ApplyToClient(&a.client)
	s.ApplyToWatch(&a.watch)
	return a
}

// Goal: no row of the table does nothing, or sets the field of another row.
func TestEachLimitChangesAFieldOfItsOwn(t *testing.T) {
	seen := []applied{apply(nil)}
	require.Equal(t, node.DefaultConfig(), seen[0].node)
	for _, l := range Table {
		if l.Name != BackupBlockBytes && l.Name != RestorePairs { // their workload applies them
			a := apply(Set{l.Name: 77777})
			require.NotContains(t, seen, a, l.Name)
			seen = append(seen, a)
		}
	}
}

func TestDrawnSetsAreValidAndCoverTheTable(t *testing.T) {
	drawn, empty := map[limit.Name]map[int]bool{}, 0
	for seed := range uint64(400) {
		sharded := seed%2 == 0
		s := Draw(rand.New(rand.NewPCG(seed, 0)), sharded)
		require.NoError(t, s.Validate())
		if s == nil {
			empty++
		}
		for name, value := range s {
			require.True(t, sharded || !find(name).Sharded, name)
			if drawn[name] == nil {
				drawn[name] = map[int]bool{}
			}
			drawn[name][value] = true
		}
	}
	require.InDelta(t, 200, empty, 40)
	for _, l := range Table {
		for _, value := range l.Values {
			require.True(t, drawn[l.Name][value], "%s is never %d", l.Name, value)
		}
	}
}

func TestValidateSaysWhatIsAllowed(t *testing.T) {
	require.ErrorContains(t, Set{"sweeps": 1}.Validate(), `no limit named "sweeps"; the limits are apply_batch_bytes, `)
	require.ErrorContains(t, Set{limit.Sweep: 0}.Validate(), "limit sweep is 0, but the valid range is 1 to")
	require.ErrorContains(t, Set{limit.ValueBytes: 100}.Validate(), "valid range is 2048 to")
}

func TestOldPlansMayNameRetiredLimits(t *testing.T) {
	old := Set{"unbatched_watches": 2}
	require.NoError(t, old.Validate())
	require.Equal(t, apply(nil), apply(old))
}

// Goal: copies of a plan can share their Set.
func TestEditsLeaveTheSetUnchanged(t *testing.T) {
	s := Set{limit.Sweep: 2}
	require.Equal(t, Set{limit.Sweep: 3}, s.With(limit.Sweep, 3))
	require.Nil(t, s.Without(limit.Sweep))
	require.Equal(t, Set{limit.Sweep: 2}, s)
}

func TestTheDocsListEveryLimit(t *testing.T) {
	page, err := os.ReadFile("README.md")
	require.NoError(t, err)
	for _, l := range Table {
		require.Contains(t, string(page), "`"+string(l.Name)+"`")
	}
}
