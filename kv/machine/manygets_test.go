package machine_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
)

// Gets may exceed MaxOps from LevelBounds on, and writes from LevelDeletion on. Below these levels,
// older releases reject the command, so this one must reject it too.
func TestOperationsBeyondMaxOpsRequireTheirLevel(t *testing.T) {
	limits := tinyLimits()
	r := newRig(t, limits)
	status := func(puts, gets int) machine.Status {
		ops := slices.Concat(
			slices.Repeat([]kvop.Op{{Kind: kvop.Get, Cond: kvop.CondAbsent, Key: []byte("absent")}}, gets),
			slices.Repeat([]kvop.Op{{Kind: kvop.Put, Key: []byte("k")}}, puts))
		return r.do(apply(0, 0, ops...)).Status
	}
	require.Equal(t, machine.StatusOK, r.do(raise(feature.LevelExpiry, 9)).Status)
	require.Equal(t, machine.StatusOK, status(limits.MaxOps-1, 1))
	require.Equal(t, machine.StatusInvalid, status(limits.MaxOps, 1))

	require.Equal(t, machine.StatusOK, r.do(raise(feature.LevelBounds, 9)).Status)
	mostGets := (kvop.GetFactor - 1) * limits.MaxOps
	require.Equal(t, machine.StatusOK, status(limits.MaxOps, mostGets))
	require.Equal(t, machine.StatusInvalid, status(limits.MaxOps, mostGets+1))
	require.Equal(t, machine.StatusInvalid, status(limits.MaxOps+1, 1))

	require.Equal(t, machine.StatusOK, r.do(raise(feature.LevelDeletion, 9)).Status)
	require.Equal(t, machine.StatusOK, status(8*limits.MaxOps, 24*limits.MaxOps))
	require.Equal(t, machine.StatusInvalid, status(8*limits.MaxOps, 24*limits.MaxOps+1))
	require.Equal(t, machine.StatusInvalid, status(8*limits.MaxOps+1, 0))
}
