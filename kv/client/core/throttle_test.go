package core

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// CORE-43: the context of a call ends just before the core's timer, and the writes behind that call
// would be just as late.
func TestWritesCanceledAtTheirDeadlineAreNotReplaced(t *testing.T) {
	const timeout = 900 * time.Millisecond
	s := withSession(t, 1, nil)
	var ids []OpID
	for range 100 {
		ids = append(ids, s.submit(Op{Kind: Put, Key: []byte("k"), Value: make([]byte, 8<<10), Deadline: s.now.Add(timeout)}))
	}
	inFlight := len(s.sent)
	require.Less(t, inFlight, len(ids))

	s.wait(timeout - time.Microsecond)
	for _, id := range ids[:inFlight] {
		s.cancel(id)
	}
	require.Equal(t, inFlight, len(s.sent))
}

// CORE-43: the quick responses of one leader make no room on the connection to a slow one.
func TestEachGroupHasItsOwnWriteLimit(t *testing.T) {
	var w writeWindow
	slow := &op{group: &group{}, smallBytes: 60 << 10, deadline: 2 * second}
	quick := &op{group: &group{}, smallBytes: 60 << 10, deadline: 2 * second}
	w.charge(slow)
	w.charge(quick)
	w.observe(slow, time.Second)
	w.observe(quick, time.Millisecond)
	require.False(t, w.hasRoom(slow.group, 2))
	require.True(t, w.hasRoom(quick.group, 2))
}
