package machine_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
)

func raise(level, cluster uint64) machine.Command {
	return machine.Command{Kind: machine.CmdRaiseLevel, Seq: level, Session: cluster}
}

// released returns the limits of a program that predates feature levels.
func released() machine.Limits {
	l := tinyLimits()
	l.MaxLevel = feature.LevelFirst
	return l
}

// Goal: below the new level, this version computes the same results and hashes as the released one.
// Method: the same commands, with the raised level last.
func TestBelowItsLevelNothingIsNew(t *testing.T) {
	now, old := newRig(t, tinyLimits()), newRig(t, released())
	both := func(c machine.Command) machine.Result {
		a, b := now.do(c), old.do(c)
		require.Equal(t, a, b)
		require.Equal(t, now.m.Hash(), old.m.Hash())
		return a
	}
	s := both(machine.Command{Kind: machine.CmdOpenSession}).Session
	both(put(s, 1, "a", "1"))
	both(raise(feature.LevelFirst, 9))
	both(machine.Command{Kind: machine.CmdRaiseLevel + 1, Time: 99})
	both(put(s, 2, "a", "2"))
	require.Equal(t, machine.StatusOK, now.do(raise(feature.LevelClusterID, 9)).Status)
	require.Equal(t, machine.StatusInvalid, old.do(raise(feature.LevelClusterID, 9)).Status)
	require.NotEqual(t, now.m.Hash(), old.m.Hash())
}

// Goal: a raised level and the cluster's id persist, and older sessions continue. Method: raise
// during a session.
func TestRaisedLevelLasts(t *testing.T) {
	r := newRig(t, tinyLimits())
	s := r.openSession()
	r.do(put(s, 1, "a", "1"))
	require.Equal(t, machine.StatusInvalid, r.do(raise(feature.LevelClusterID, 0)).Status)
	for _, cluster := range []uint64{9, 8, 0} {
		require.Equal(t, machine.StatusOK, r.do(raise(feature.LevelClusterID, cluster)).Status)
		r.reopen(tinyLimits())
		require.EqualValues(t, feature.LevelClusterID, r.m.Level())
		require.EqualValues(t, 9, r.m.ClusterID())
	}
	require.True(t, r.do(put(s, 1, "a", "1")).Duplicate)
	require.Equal(t, machine.StatusOK, r.do(put(s, 2, "a", "2")).Status)
}

// Goal: MACH-13, an older version rejects a raised group, and a higher level stops the machine.
// Neither counts as damage, which would be discarded.
func TestOlderProgramRejectsRaisedGroup(t *testing.T) {
	r := newRig(t, tinyLimits()).raised(feature.LevelClusterID, 9)
	_, err := machine.Open(group, owner, r.engine, released())
	require.ErrorContains(t, err, "start the newer version")
	require.NotErrorIs(t, err, machine.ErrDamaged)

	c := raise(feature.MaxLevel+1, 9)
	_, err = r.m.Apply([]raft.Entry{{Index: 2, Term: 3, Data: machine.AppendCommand(nil, &c)}}, nil)
	require.ErrorContains(t, err, "start a newer version")
	require.NotErrorIs(t, err, machine.ErrDamaged)
}

// Goal: session ids of two raised clusters differ, even for the same log. Method: use one in the
// other.
func TestSessionsOfAnotherClusterAreUnknown(t *testing.T) {
	l := tinyLimits()
	l.MaxSessions = 1000
	a, b := newRig(t, l), newRig(t, l)
	a.do(raise(feature.LevelClusterID, 11))
	b.do(raise(feature.LevelClusterID, 12))
	seen := map[uint64]bool{}
	for range 500 {
		s := a.openSession()
		require.False(t, seen[s])
		seen[s] = true
		b.openSession()
	}
	for s := range seen {
		require.Equal(t, machine.StatusSessionUnknown, b.do(put(s, 1, "a", "1")).Status)
	}
	require.False(t, b.get("a").Found)
	a.reopen(l)
	require.Equal(t, 500, a.m.Sessions())
}

// Goal: a group can be moved to another cluster. Its state is preserved, and the two clusters have
// different session IDs. Method: start from the first level and from a higher one, and reopen
// afterwards.
func TestSetClusterKeepsTheState(t *testing.T) {
	for _, from := range []uint64{feature.LevelFirst, feature.LevelClusterID} {
		r, other := newRig(t, tinyLimits()), newRig(t, tinyLimits())
		for _, x := range []*rig{r, other} {
			x.do(raise(from, 9))
			x.do(put(0, 0, "a", "1"))
		}
		require.NoError(t, r.m.SetCluster(10, feature.LevelClusterID))
		r.reopen(tinyLimits())
		require.EqualValues(t, feature.LevelClusterID, r.m.Level())
		require.EqualValues(t, 10, r.m.ClusterID())
		require.Equal(t, "1", string(r.get("a").Value))
		require.NotEqual(t, other.openSession(), r.openSession())
		require.EqualValues(t, 1, requireIntact(t, r.engine)[0].LogTime)
	}
}
