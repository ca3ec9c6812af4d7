package node

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/node/control"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/raft"
)

// cutOffAfter polls a node, and returns how long it takes to be cut off, or limit if it takes
// longer. meanwhile is called before each poll.
func (r *rig) cutOffAfter(limit time.Duration, meanwhile ...func()) (passed time.Duration) {
	for ; passed < limit && !r.n.CutOff(); passed += control.IsolationPoll {
		r.pass(control.IsolationPoll)
		for _, do := range meanwhile {
			do()
		}
	}
	return passed
}

func (r *rig) hearLeader() {
	r.hear(3, raft.Message{Type: raft.MsgHeartbeat, Group: TheGroup, From: 3, To: 1, Term: 2})
}

// Goal: NODE-31, a node waits longer for a cluster that is starting than for a leader that it has
// lost, and is back with the first heartbeat.
func TestAFollowerWithoutALeaderIsCutOff(t *testing.T) {
	r := newRig(t, 3)
	r.turn()
	require.Equal(t, 10*time.Second, r.cutOffAfter(time.Minute))
	r.hearLeader()
	require.Equal(t, time.Minute, r.cutOffAfter(time.Minute, r.hearLeader))
	require.InDelta(t, 2.2, r.cutOffAfter(time.Minute).Seconds(), 0.3)
}

// Goal: NODE-31, a leader is cut off when its followers are silent.
func TestALeaderWithoutFollowersIsCutOff(t *testing.T) {
	r := newRig(t, 3).lead()
	require.InDelta(t, 2.4, r.cutOffAfter(time.Minute).Seconds(), 0.5)
}

// Goal: NODE-31, the time in which the node itself did not run does not count.
func TestAPausedNodeIsNotCutOff(t *testing.T) {
	r := newRig(t, 3)
	r.hearLeader()
	require.False(t, r.n.CutOff())
	r.now = r.now.Add(time.Hour)
	require.Greater(t, r.cutOffAfter(time.Minute), time.Second)
}

// Goal: NODE-31, an idle cluster is in touch, and so is a node without replicas for as long as the
// driver responds.
func TestShardedNodesAreInTouch(t *testing.T) {
	first := formed(t, 2)
	require.Equal(t, time.Minute, first.cutOffAfter(time.Minute))

	r := first.newJoiner()
	r.turn()
	respond := func(resp envelope.ReportResponse) func() {
		return func() { r.n.Receive(1, envelope.AppendReportResponse(nil, &resp)) }
	}
	require.Equal(t, time.Minute, r.cutOffAfter(time.Minute, respond(envelope.ReportResponse{Leader: 1, Address: "here"})))
	require.Equal(t, 10*time.Second, r.cutOffAfter(time.Minute, respond(envelope.ReportResponse{Leader: 2})), "a redirection does not count")
}
