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
	w.observe(0, slow, 100*time.Millisecond, false)
	w.observe(0, slow, time.Second, false)
	w.observe(0, quick, time.Millisecond, false)
	require.False(t, w.hasRoom(slow.group, 2))
	require.True(t, w.hasRoom(quick.group, 2))
}

// CORE-43: under a lasting overload, one quick response does not open the window.
func TestWriteLimitGrowsInStepsWhileCallsAreShed(t *testing.T) {
	var w writeWindow
	o := &op{group: &group{writeLimit: 100 << 10}, smallBytes: 16 << 10, deadline: 2 * second}
	w.charge(o)
	w.observe(0, o, time.Millisecond, true)
	require.Equal(t, 104<<10, o.group.writeLimit)
}

// CORE-43: a latency that even a single write has is no reason to keep the window closed.
func TestWriteLimitGrowsOnSlowMachines(t *testing.T) {
	var w writeWindow
	o := &op{group: &group{}, smallBytes: 16 << 10, deadline: 2 * second}
	w.charge(o)
	w.observe(0, o, time.Millisecond, false)
	for range 3 {
		w.observe(0, o, time.Second, false)
	}
	require.Equal(t, 32<<10, o.group.writeLimit)
}

// fillWindow sends as many writes of 8 KiB as the window allows, and completes them as one batch
// while other calls are shed. It returns their number.
func fillWindow(g *group, latencyOf func(writes int) time.Duration) int {
	var w writeWindow
	var batch []*op
	for w.hasRoom(g, 1) {
		o := &op{group: g, smallBytes: 8 << 10, deadline: 2 * second}
		w.charge(o)
		batch = append(batch, o)
	}
	for _, o := range batch {
		w.observe(0, o, latencyOf(len(batch)), true)
	}
	g.writeBytes = 0
	return len(batch)
}

// CORE-43: the elections after a slowdown close the window. It must reopen quickly, although each
// write takes half of its timeout.
func TestWriteWindowReopensWithinAFewRoundTrips(t *testing.T) {
	g := &group{writeLimit: 1}
	slowLink := func(int) time.Duration { return time.Second }
	for range 3 {
		fillWindow(g, slowLink)
	}
	require.GreaterOrEqual(t, fillWindow(g, slowLink), 16)
}

// CORE-43: a latency at the floor does not prove that there is spare bandwidth.
func TestReopeningWindowMeetsDeadlinesIfTheBandwidthIsLow(t *testing.T) {
	const roundTrip = 1400 * time.Millisecond
	const perWrite = 125 * time.Millisecond
	g := &group{writeLimit: 1}
	narrowLink := func(writes int) time.Duration { return max(roundTrip, time.Duration(writes)*perWrite) }
	for range 20 {
		require.LessOrEqual(t, narrowLink(fillWindow(g, narrowLink)), 2*time.Second)
	}
}

// CORE-43: a limit of 41 KiB admits three writes of 16 KiB. If they take a little longer than the
// target, scaling them gives the same limit again, so the window never shrinks to its minimum. It
// must learn all the same that the machines have become slower.
func TestWindowNearItsMinimumLearnsTheLatency(t *testing.T) {
	const size = 16<<10 + 10
	g := &group{writeLimit: 41 << 10}
	g.writeFloor.Add(0, time.Millisecond)
	for range 3 {
		o := &op{group: g, smallBytes: size, windowUsed: 3 * size, deadline: 3 * second}
		new(writeWindow).observe(0, o, 1170*time.Millisecond, false)
	}
	require.Greater(t, g.writeLimit, 4*size)
}

// CORE-43: a write that has met the target, but waited too long before it was sent, must not shrink
// the window. The next writes would wait longer, and expire too.
func TestWriteThatExpiresWithinTheTargetKeepsTheLimit(t *testing.T) {
	for inFlight, limit := range map[time.Duration]int{1400 * time.Millisecond: 96 << 10, 2 * time.Second: 48 << 10} {
		o := &op{group: &group{writeLimit: 96 << 10}, smallBytes: 16 << 10, windowUsed: 96 << 10, deadline: 3 * second}
		o.group.writeFloor.Raise(600 * time.Millisecond)
		o.cur = attempt{id: 1, sent: o.deadline.Add(-inFlight)}
		new(Core).noteExpiry(o.deadline, o)
		require.Equal(t, limit, o.group.writeLimit, inFlight)
	}
}
