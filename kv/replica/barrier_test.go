package replica

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/flow"
)

// Goal: a leader confirms its view for a cluster snapshot only while it leads (REP-18). Method:
// take views on a deposed leader that does not know of its successor, and on the successor.
func TestDeposedLeaderCannotConfirmItsView(t *testing.T) {
	g, old := settled(t, 3, nil)
	g.isolated[1] = true
	leader := g.elect(2)
	w := leader.put("k", "v")
	leader.finishTurn()
	require.NotNil(t, w.res)
	require.True(t, old.leads())
	for _, h := range []*testNode{old, leader} {
		view, confirmed := h.reader("k"), h.reader("k")
		h.r.Barrier().View(g.now, 7, flow.UsualPause, view)
		h.finishTurn()
		require.Equal(t, h == leader, view.value.Found)
		require.NotZero(t, view.doneAt)
		h.r.Barrier().Confirm(7, confirmed)
		h.finishTurn()
		require.Equal(t, h == leader, confirmed.doneAt > 0)
	}
}
