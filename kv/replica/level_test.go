package replica

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/raft"
)

// Goal: NODE-17, a leader whose request for a level was lost repeats it when it leads again, unless
// another leader has meanwhile added a member, which may run an older program.
func TestALostRaiseIsNotRepeatedForNewMembers(t *testing.T) {
	for _, added := range []bool{false, true} {
		g, first := settled(t, 3, nil)
		g.isolated[1] = true
		first.r.Levels().RaiseForMembers(feature.MaxLevel, 7)
		first.finishTurn()

		second := g.elect(2)
		g.isolated[1] = false
		if added {
			require.NoError(t, g.add(raft.MakeReplicaID(4, 1)).start())
			g.change(second, Change{Kind: AddNode, Node: 4, Address: "here", Store: 44, Learner: true})
		}
		g.heartbeat(2)
		g.heartbeat(2)
		require.False(t, first.leads())
		level, _ := first.r.Level()
		require.EqualValues(t, feature.LevelFirst, level)

		g.elect(1)
		want := uint64(feature.MaxLevel)
		if added {
			want = feature.LevelFirst
		}
		level, _ = first.r.Level()
		require.Equal(t, want, level)

		// A new request, which covers the new member, is carried out.
		first.r.Levels().RaiseForMembers(feature.MaxLevel, 7)
		first.finishTurn()
		level, _ = first.r.Level()
		require.EqualValues(t, feature.MaxLevel, level)
	}
}

// Goal: a request that only holds in one term is not repeated by a leader that is elected again.
func TestALostRaiseForOneTermIsNotRepeated(t *testing.T) {
	g, first := settled(t, 3, nil)
	g.isolated[1] = true
	first.r.Levels().RaiseInTerm(feature.MaxLevel, 7)
	first.finishTurn()

	g.elect(2)
	g.isolated[1] = false
	g.heartbeat(2)
	g.heartbeat(2)
	g.elect(1)
	level, _ := first.r.Levels().Required()
	require.EqualValues(t, feature.LevelFirst, level)

	first.r.Levels().RaiseInTerm(feature.MaxLevel, 7)
	first.finishTurn()
	level, _ = first.r.Level()
	require.EqualValues(t, feature.MaxLevel, level)
}
