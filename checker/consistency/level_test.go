package consistency_test

import (
	"testing"

	"github.com/holdfastdb/holdfast/checker/consistency"
	"github.com/stretchr/testify/require"
)

// Goal: a level can be named as in SQL or in Jepsen, and an unknown name lists the choices.
func TestParse(t *testing.T) {
	for name, want := range map[string]consistency.Level{
		"READ COMMITTED":     consistency.ReadCommitted,
		"snapshot_isolation": consistency.SnapshotIsolation,
		"linearizable":       consistency.StrictSerializable,
		"eventual":           consistency.Eventual,
	} {
		got, err := consistency.Parse(name)
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
	for _, name := range []string{"", "causal"} {
		_, err := consistency.Parse(name)
		require.ErrorContains(t, err, "use strict-serializable, serializable")
	}
}
