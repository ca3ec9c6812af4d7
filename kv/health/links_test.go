package health

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
)

// Goal: HEALTH-9, a node blames its own links only if most peers miss its large messages, and only
// until they get them again. Method: rounds of responses to link tests from two peers.
func TestLossOfLargeMessagesIsBlamedOnTheRightNode(t *testing.T) {
	var m Monitor
	rounds := func(count int, reached ...env.NodeID) {
		for range count {
			m.now = m.now.Add(testInterval)
			m.ReceiveTest(m.now, 2, false)
			m.ReceiveTest(m.now, 3, false)
			for _, peer := range reached {
				m.ReceiveTest(m.now, peer, true)
			}
		}
	}
	rounds(3*lostAfter, 2)
	require.False(t, m.LosesLargeMessages(), "only the link of node 3 loses them")
	rounds(lostAfter)
	require.False(t, m.LosesLargeMessages(), "large messages may be slow")
	rounds(1)
	require.True(t, m.LosesLargeMessages())
	require.NotEqual(t, env.Never, m.TestAt(), "the node must notice when its links recover")
	rounds(1, 2, 3)
	require.False(t, m.LosesLargeMessages())
	require.Equal(t, env.Never, m.TestAt())
}
