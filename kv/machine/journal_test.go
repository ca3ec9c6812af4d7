package machine_test

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
)

// journalRig returns a machine that keeps a journal, and a function that applies an increment.
func journalRig(t *testing.T, l machine.Limits) (*rig, func() machine.Effect) {
	r := newRig(t, l).raised(feature.LevelDeletion, 7)
	return r, func() machine.Effect {
		res := r.do(apply(0, 0, kvop.Op{Kind: kvop.Increment, Key: []byte("n"), Delta: 1}))
		return machine.Effect{Index: res.Index, Changes: *res.Changes}
	}
}

// Goal: MACH-26, the effects survive a restart, and are deleted with their entries.
func TestJournalFollowsTheLog(t *testing.T) {
	r, increment := journalRig(t, machine.DefaultLimits())
	first := increment()
	r.do(put(0, 0, "k", "v"))
	missing := r.do(apply(0, 0, kvop.Op{Kind: kvop.Delete, Key: []byte("missing")}))
	last := increment()
	r.reopen(machine.DefaultLimits())

	effects, through, err := r.m.Journal().Effects(first.Index, last.Index, math.MaxInt)
	require.NoError(t, err)
	require.Equal(t, []machine.Effect{first, {Index: missing.Index}, last}, effects)
	require.Equal(t, last.Index, through)
	effects, through, err = r.m.Journal().Effects(first.Index, last.Index, 1)
	require.NoError(t, err)
	require.Equal(t, []machine.Effect{first}, effects)
	require.Equal(t, first.Index, through)

	records := len(contents(t, r.engine))
	r.m.LogCompacted(last.Index)
	r.do(put(0, 0, "k", "v"))
	require.Len(t, contents(t, r.engine), records-2)
	_, _, err = r.m.Journal().Effects(last.Index-1, last.Index, math.MaxInt)
	require.ErrorIs(t, err, machine.ErrEffectsUnknown)
	effects, _, err = r.m.Journal().Effects(last.Index, last.Index, math.MaxInt)
	require.NoError(t, err)
	require.Equal(t, []machine.Effect{last}, effects)
}

// Goal: MACH-26, the journal is bounded even if the log is never compacted, also across restarts.
func TestJournalIsBounded(t *testing.T) {
	l := machine.DefaultLimits()
	l.MaxJournalBytes = 100 // five increments
	r, increment := journalRig(t, l)
	first := increment()
	records := len(contents(t, r.engine))
	for range 50 {
		last := increment()
		r.reopen(l)
		require.Less(t, len(contents(t, r.engine)), records+10)
		_, _, err := r.m.Journal().Effects(max(first.Index, last.Index-4), last.Index, math.MaxInt)
		require.NoError(t, err)
	}
	_, _, err := r.m.Journal().Effects(first.Index, first.Index, math.MaxInt)
	require.ErrorIs(t, err, machine.ErrEffectsUnknown)
}
