package replica

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
)

// Goal: REP-9, an apply job hangs after ten election timeouts. Method: times around the bound.
func TestMachineHangsAfterItsTimeout(t *testing.T) {
	r := &Replica{applySince: 1000}
	r.electionTimeout = 200
	bound := env.Instant(1000 + hangTimeouts*200)
	require.False(t, r.machineHangs(bound+1), "no job runs")
	r.applying = true
	require.False(t, r.machineHangs(bound))
	require.True(t, r.machineHangs(bound+1))
}
