package replica

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Goal: a leader confirms its state of a snapshot only while it leads (REP-18). Method: take the
// states of an old leader that does not know of its successor, and of the successor.
func TestOldLeadersConfirmNoSnapshot(t *testing.T) {
	g := newGroup(t, 3, nil)
	old := g.elect(1)
	g.alone[1] = true
	leader := g.elect(2)
	w := leader.put("k", "v")
	leader.turn()
	g.settle()
	require.NotNil(t, w.res)
	require.True(t, old.leads())
	for _, h := range []*home{old, leader} {
		view, confirmed := h.reader("k"), h.reader("k")
		h.r.Barrier().View(g.now, 7, view)
		h.turn()
		g.settle()
		require.Equal(t, h == leader, view.value.Found)
		require.NotZero(t, view.doneAt)
		h.r.Barrier().Confirm(7, confirmed)
		h.turn()
		g.settle()
		require.Equal(t, h == leader, confirmed.doneAt > 0)
	}
}
