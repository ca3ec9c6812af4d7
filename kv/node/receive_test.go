package node

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/raft"
)

// Goal: NODE-4, invalid or foreign messages are dropped and counted, without effect; after Stop all
// are dropped.
func TestForeignMessagesAreDroppedAndCounted(t *testing.T) {
	r := newRig(t, 3)
	r.settle()
	r.sent = nil
	beat := raft.Message{Type: raft.MsgHeartbeat, Group: TheGroup, From: 3, To: 1, Term: 9}
	elsewhere, nowhere := beat, beat
	elsewhere.Group, nowhere.Group = 2, 0
	good := r.message(beat)
	for i, payload := range [][]byte{
		nil,
		{1},
		append([]byte{2}, good[1:]...), append([]byte{1, 7}, good[2:]...), good[:len(good)-1],
		r.message(elsewhere), r.message(nowhere),
		envelope.AppendHash(nil, envelope.StateHash{Group: 2, From: 3, Index: 1024, Hash: 1}), envelope.AppendHash(nil, envelope.StateHash{Group: 0, From: 3, Index: 1024, Hash: 1}),
	} {
		r.n.Receive(3, payload)
		require.Equal(t, uint64(i+1), r.n.dropped, "payload %d", i)
	}
	before := r.n.dropped
	r.n.Receive(2, good)
	require.Equal(t, before+1, r.n.dropped, "sent by 2 in the name of 3")
	r.settle()
	require.Equal(t, uint64(1), r.n.Replica(TheGroup).Raft().Term())
	require.Empty(t, r.sent)
	r.n.Receive(3, good)
	require.Equal(t, before+1, r.n.dropped)
	require.Equal(t, uint64(9), r.n.Replica(TheGroup).Raft().Term())
	r.n.Stop()
	beat.Term = 10
	r.n.Receive(3, r.message(beat))
	require.Equal(t, uint64(9), r.n.Replica(TheGroup).Raft().Term())
}
