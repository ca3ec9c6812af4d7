package machine_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
)

func raiseVersions(floor uint64) machine.Command {
	return machine.Command{Kind: machine.CmdRaiseVersions, Seq: floor}
}

func (r *rig) nextVersion() uint64 { return r.do(put(0, 0, "next", "")).Ops[0].Version }

// Goal: MACH-3, a raise moves later versions above its floor and never lowers them.
func TestVersionsOnlyGrow(t *testing.T) {
	r := newRig(t, tinyLimits()).raised(feature.LevelExpiry, 5)
	require.Equal(t, machine.StatusInvalid, r.do(raiseVersions(1000)).Status, "older replicas cannot decode it")
	require.Error(t, r.m.RaiseVersions(1000))
	r.do(raise(feature.LevelBounds, 5))
	require.Equal(t, machine.StatusInvalid, r.do(raiseVersions(machine.MaxRestoreBase+1)).Status)
	require.Equal(t, machine.StatusOK, r.do(raiseVersions(1000)).Status)
	require.EqualValues(t, 1001, r.nextVersion())
	require.Equal(t, machine.StatusOK, r.do(raiseVersions(1000)).Status)
	require.EqualValues(t, 1003, r.nextVersion())
	for _, floor := range []uint64{2000, 3000, 5} { // as three recoveries in a row do
		require.NoError(t, r.m.RaiseVersions(floor))
		r.reopen(tinyLimits())
	}
	require.EqualValues(t, 3001, r.nextVersion())
	requireIntact(t, r.engine)
}

// Goal: a restore preserves an earlier raise, and from LevelBounds on its end raises the versions
// again.
func TestRaisesAndRestoresCombine(t *testing.T) {
	for _, c := range []struct{ level, before, atEnd, want uint64 }{
		{feature.LevelExpiry, 0, 5000, 107},
		{feature.LevelBounds, 0, 5000, 5001},
		{feature.LevelBounds, 1000, 0, 1005},
		{feature.LevelBounds, 50, 0, 107},
	} {
		r := newRig(t, tinyLimits()).raised(c.level, 5)
		r.do(raiseVersions(c.before))
		require.Equal(t, machine.StatusOK, r.do(begin(1, 100)).Status)
		r.do(restored(1, "a", "old", 99))
		require.NotEqual(t, machine.StatusOK, r.do(raiseVersions(9000)).Status)
		r.do(machine.Command{Kind: machine.CmdEndRestore, Session: 1, Seq: c.atEnd})
		r.reopen(tinyLimits())
		require.Equal(t, c.want, r.nextVersion(), "%+v", c)
		requireIntact(t, r.engine)
	}
}

// Goal: saved results and prepared transactions keep the versions that clients were told, however
// many raises follow, and the memory for raises is bounded.
func TestRaisesLeaveEarlierResultsTheirVersions(t *testing.T) {
	r := newRig(t, tinyLimits()).raised(feature.LevelBounds, 5)
	s, floor := r.openSession(), uint64(0)
	raiseAgain := func() machine.Status {
		floor += 1000
		return r.do(raiseVersions(floor)).Status
	}
	raiseAgain()
	saved := r.do(put(s, 1, "a", "1"))
	raiseAgain()
	prepared := r.do(prepare(1, 1, onLease(kvop.Put, "b", 0, 0)))
	for raiseAgain() == machine.StatusOK {
		require.Less(t, floor, uint64(2_000_000), "raises are not bounded")
	}
	r.reopen(tinyLimits())
	require.Equal(t, saved.Ops, r.do(put(s, 1, "a", "1")).Ops)
	base, known := r.m.VersionBases().At(saved.Index)
	require.True(t, known)
	require.Equal(t, saved.Ops[0].Version, saved.Index+base)

	r.do(machine.Command{Kind: machine.CmdCloseSession, Session: s})
	require.Equal(t, machine.StatusOK, raiseAgain())
	r.reopen(tinyLimits())
	r.do(commitPrepared(prepared.Index))
	require.Equal(t, prepared.Ops[0].Version, r.get("b").Version)

	require.Equal(t, machine.StatusOK, raiseAgain())
	_, known = r.m.VersionBases().At(prepared.Index)
	require.False(t, known)
	require.Equal(t, floor+1, r.nextVersion())
	requireIntact(t, r.engine)
}

// Goal: MACH-14, a group that was restored and has no keys accepts another restore, which lowers no
// version and changes no saved result.
func TestAnEmptyGroupIsRestoredAgain(t *testing.T) {
	for _, atEnd := range []uint64{0, 5000} {
		r := newRig(t, tinyLimits()).raised(feature.LevelBounds, 5)
		r.do(begin(1, 1000))
		r.do(machine.Command{Kind: machine.CmdEndRestore, Session: 1, Seq: atEnd})
		s := r.openSession()
		saved := r.do(put(s, 1, "a", "1"))
		require.Equal(t, machine.StatusNotEmpty, r.do(begin(2, 100)).Status)
		r.do(apply(0, 0, onLease(kvop.Delete, "a", 0, 0)))
		require.Equal(t, machine.StatusRestored, r.do(begin(1, 1000)).Status)
		require.Equal(t, machine.StatusOK, r.do(begin(2, 100)).Status)
		require.Equal(t, machine.StatusOtherRestore, r.do(restored(1, "b", "late", 7)).Status)
		require.Equal(t, machine.StatusOK, r.do(restored(2, "b", "old", 7)).Status)
		r.do(end(2))
		r.reopen(tinyLimits())
		require.EqualValues(t, 2, r.m.RestoreID())
		require.Equal(t, saved.Ops, r.do(put(s, 1, "a", "1")).Ops)
		require.Greater(t, r.nextVersion(), saved.Ops[0].Version)
		requireIntact(t, r.engine)
	}
}
