package server

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/osio"
)

// leading is a node that transfers its leadership when the test says so.
type leading struct {
	env.Program
	handOver func(done func())
}

func (n *leading) HandOver(done func()) { n.handOver(done) }

func (n *leading) Tick() {}
func (n *leading) Turn() {}

// SRV-5: Stop waits for the transfer of leadership, at most until its context ends. It does not
// wait for a node whose loop is closed.
func TestStopWaitsForTheHandOver(t *testing.T) {
	var asked, finished int
	loop := osio.NewLoop(nil)
	n := &leading{handOver: func(done func()) {
		asked++
		// The other node takes over some turns later. A second call of done is harmless.
		loop.Post(func() { loop.Post(func() { finished++; done(); done() }) })
	}}
	ended := make(chan struct{})
	go func() { loop.Run(n); close(ended) }()
	counts := func() (a, f int) {
		require.NoError(t, loop.Call(t.Context(), func() { a, f = asked, finished }))
		return a, f
	}
	handOver(t.Context(), loop, n, hang)
	a, f := counts()
	require.Equal(t, 1, a)
	require.Equal(t, 1, f)

	ctx, cancel := context.WithCancel(t.Context())
	require.NoError(t, loop.Call(t.Context(), func() { n.handOver = func(func()) { cancel() } }))
	handOver(ctx, loop, n, hang)
	require.Error(t, ctx.Err(), "it waited until the context ended")

	loop.Close()
	<-ended
	handOver(t.Context(), loop, n, hang)
}

// snapshotHolder is a chain of jobs that holds a snapshot of the engine, as the transfer of a Raft
// snapshot does.
type snapshotHolder struct {
	server   *Server
	snapshot env.Snapshot
	left     int
}

func (*snapshotHolder) Run() { time.Sleep(time.Millisecond) }

func (h *snapshotHolder) Done() {
	h.left--
	if h.left > 0 {
		h.server.loop.Submit(env.LaneSnapshot, h)
	} else {
		_ = h.snapshot.Close() // if it stays open, Stop fails
	}
}

// Stop lets jobs finish. Otherwise the engine would report their snapshots as leaked, and a node
// that gets SIGTERM while it sends a Raft snapshot would exit with an error.
func TestStopWaitsForJobsThatHoldSnapshots(t *testing.T) {
	c := newCluster(t, 1)
	s := c.start(1, true)
	snapshot, err := s.engine.Snapshot()
	require.NoError(t, err)
	h := &snapshotHolder{server: s, snapshot: snapshot, left: 200}
	require.NoError(t, s.loop.Call(t.Context(), h.Done))
	c.stop(1)
}
