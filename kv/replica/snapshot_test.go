package replica

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/transfer"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/raft"
)

// laggingPastCompaction returns a group whose third replica was isolated until its next entry was
// compacted.
func laggingPastCompaction(t *testing.T) (*group, *testNode, *testNode) {
	g, l := settled(t, 3, compacting(1000))
	g.isolated[3] = true
	g.fill(l, 5)
	g.pass(l, 200*time.Millisecond)
	for l.mark.Index <= g.nodes[2].r.Raft().LastIndex() {
		g.fill(l, 5)
	}
	delete(g.isolated, 3)
	return g, l, g.nodes[2]
}

// pass lets time pass with heartbeats.
func (g *group) pass(l *testNode, d time.Duration) {
	for until := g.now.Add(d); g.now < until; {
		g.now = g.now.Add(10 * time.Millisecond)
		for _, h := range g.nodes {
			if h.r.Deadline() <= g.now && (h == l || h.r.Raft().Role() != raft.Follower || h.r.receiver.deadline() <= g.now) {
				h.tick()
			}
		}
		g.settle()
	}
}

// until advances the group in small steps until the condition holds.
func (g *group) until(l *testNode, what string, holds func() bool) {
	for range 20000 {
		if holds() {
			return
		}
		moved := g.deliverTransfer()
		if len(g.messages) > 0 {
			g.deliver(0)
			moved = true
		}
		for _, h := range g.nodes {
			if len(h.unsynced) > 0 {
				h.persist()
				moved = true
			}
			for lane := range env.NumLanes {
				if holds() {
					return
				}
				moved = h.run(lane) || moved
			}
		}
		if !moved {
			g.now = g.now.Add(10 * time.Millisecond)
			l.r.Tick(g.now)
			for _, h := range g.nodes {
				h.turn()
			}
		}
	}
	require.Fail(g.t, "the condition never held: "+what)
}

func (g *group) caughtUp(l *testNode) bool {
	for _, h := range g.nodes {
		if at, _ := h.r.Applied(); at != l.r.Raft().LastIndex() {
			return false
		}
	}
	return true
}

// Goal: the leader counts the snapshots that a follower needs in a row. Method: isolate the
// follower after each one, the last time for longer than repeatedWithin.
func TestRepeatedSnapshotsAreCounted(t *testing.T) {
	g, l, h := laggingPastCompaction(t)
	for copies, repeated := range []uint64{0, 1, 2, 0} {
		g.until(l, "sending", func() bool { return len(l.r.Transfers()) > 0 })
		require.Equal(t, repeated, l.r.Transfers()[0].Repeated)
		g.until(l, "caught up", func() bool { return g.caughtUp(l) && len(l.r.Transfers()) == 0 })

		g.isolated[3] = true
		g.pass(l, 200*time.Millisecond)
		if copies == 2 {
			g.pass(l, repeatedWithin)
		}
		for l.mark.Index <= h.r.Raft().LastIndex() {
			g.fill(l, 5)
		}
		delete(g.isolated, 3)
	}
}

// Goal: REP-11, the log that is kept for followers grows by the size of a snapshot, unless the disk
// is tight. Method: copy the state to a follower, and then fill the disk.
func TestKeptLogGrowsWithSnapshotsWhileTheDiskHasRoom(t *testing.T) {
	g, l, _ := laggingPastCompaction(t)
	least := l.r.Compactor().maxPinned()
	g.until(l, "caught up", func() bool { return g.caughtUp(l) && len(l.r.Transfers()) == 0 })
	require.Greater(t, l.r.Compactor().maxPinned(), least)

	const free, reserve = 1 << 20, 1 << 30
	l.r.health.Space.Measured(g.now, 1, free, reserve)
	require.Equal(t, least, l.r.Compactor().maxPinned())
}

// Goal: REP-12, a follower that needs compacted entries gets one snapshot. Method: write during
// each step.
func TestLaggingFollowerGetsASnapshotWhileWritesContinue(t *testing.T) {
	g, l, h := laggingPastCompaction(t)
	var writes []*write
	g.until(l, "installed", func() bool {
		if len(writes) < 40 {
			writes = append(writes, l.put("k", fmt.Sprint(len(writes))))
			l.turn()
		}
		_, n := h.r.SnapshotReceiver().Installed()
		return n > 0
	})
	mark, _ := h.r.SnapshotReceiver().Installed()
	require.NotEmpty(t, mark.Config)
	g.until(l, "caught up", func() bool { return g.caughtUp(l) })
	g.heartbeat(1)
	g.requireConverged()
	_, installs := h.r.SnapshotReceiver().Installed()
	require.Equal(t, uint64(1), installs)
	for _, w := range writes {
		require.NotNil(t, w.res)
	}
	require.Empty(t, l.r.sender.outgoing, "the export is closed")
	require.Nil(t, h.r.receiver.stage)
}

// Goal: REP-12 (mutant LIVE-04), a receiver that crashed resumes the transfer. Method: crash it in
// the middle.
func TestReceiverThatCrashesInTheMiddleResumes(t *testing.T) {
	g, l, h := laggingPastCompaction(t)
	g.until(l, "half", func() bool { return h.r.receiver.stage != nil && staged(h) >= 4 })
	require.NoError(t, h.engine.Flush())
	half := staged(h)
	require.NoError(t, h.crash())
	sent := l.sentChunks
	g.until(l, "resumed", func() bool { return h.r.receiver.stage != nil && staged(h) > 0 })
	require.GreaterOrEqual(t, staged(h), half)
	g.until(l, "caught up", func() bool { return g.caughtUp(l) })
	require.Greater(t, l.sentChunks, sent)
	g.requireConverged()
}

// Goal: a partial Raft snapshot does not stay on the disk forever if its receiver restarts and no
// leader resumes the transfer. Method: crash in the middle, and cut the node off.
func TestAbandonedStageIsDeletedAfterARestart(t *testing.T) {
	g, l, h := laggingPastCompaction(t)
	g.until(l, "half", func() bool { return h.r.receiver.stage != nil && staged(h) >= 4 })
	require.NoError(t, h.engine.Flush())
	require.NoError(t, h.crash())
	g.isolated[3] = true
	hasLeftover := func() bool {
		m, err := openMachine(h)
		require.NoError(t, err)
		stage, err := m.LeftoverStage()
		require.NoError(t, err)
		return stage != nil
	}
	timeout := h.r.cfg.Snapshots.IdleTimeout
	g.pass(l, timeout/2)
	require.True(t, hasLeftover(), "a leader may still resume the transfer")
	g.pass(l, timeout)
	require.False(t, hasLeftover())

	delete(g.isolated, 3)
	g.until(l, "caught up", func() bool { return g.caughtUp(l) })
	g.requireConverged()
}

func staged(h *testNode) uint64 {
	n, _, _ := h.r.receiver.stage.Next()
	return n
}

// Goal: REP-12, a new leader resumes the transfer. Method: depose the sender, and crash it.
func TestSnapshotSurvivesAChangeOfLeader(t *testing.T) {
	for _, crash := range []bool{false, true} {
		g, l, h := laggingPastCompaction(t)
		g.until(l, "half", func() bool { return h.r.receiver.stage != nil && staged(h) >= 3 })
		g.chunks, g.acks = nil, nil
		g.now = g.now.Add(time.Second)
		if crash {
			require.NoError(t, l.crash())
		}
		next := g.elect(2)
		g.until(next, "caught up", func() bool { return g.caughtUp(next) })
		g.pass(next, 100*time.Millisecond)
		g.requireConverged()
		require.False(t, l.leads())
		require.Empty(t, l.r.sender.outgoing)
		require.True(t, l.r.Idle())
	}
}

// Goal: REP-12 (mutant LIVE-04), the core learns of every failed transfer. Method: a silent
// receiver.
func TestFailedTransferIsReported(t *testing.T) {
	g, l, h := laggingPastCompaction(t)
	g.until(l, "sending", func() bool { return l.sentChunks > 2 })
	g.isolated[3] = true
	g.pass(l, l.r.cfg.Snapshots.SilenceTimeout+time.Second)
	require.Empty(t, l.r.sender.outgoing)
	delete(g.isolated, 3)
	g.until(l, "caught up", func() bool { return g.caughtUp(l) })
	_, installs := h.r.SnapshotReceiver().Installed()
	require.Equal(t, uint64(1), installs)
	g.requireConverged()
}

// Goal: transfers follow the core's cancellations and requests. Method: all sequences up to length
// five.
func TestTransfersFollowTheRaftCore(t *testing.T) {
	for steps := range 6 {
		for _, began := range []bool{false, true} {
			r := newGroup(t, 3, nil).nodes[0].r
			wanted := began
			var old *outgoingSnapshot
			if began {
				r.sender.update(&raft.Output{Snapshots: []raft.ReplicaID{2}})
				old = r.sender.current(2)
			}
			out := raft.Output{Snapshots: []raft.ReplicaID{3}}
			for range steps {
				if wanted {
					out.Cancelled = append(out.Cancelled, 2)
				} else {
					out.Snapshots = append(out.Snapshots, 2)
				}
				wanted = !wanted
			}
			r.sender.update(&out)
			require.Equal(t, wanted, r.sender.current(2) != nil, "%d steps, %v", steps, began)
			if steps > 0 && began {
				require.True(t, old.ended)
			}
			require.NotNil(t, r.sender.current(3))
		}
	}
}

// Goal: REP-12, the export for a lost leadership is closed. Method: depose the leader during the
// export.
func TestExportOfALeadershipThatIsOverIsDropped(t *testing.T) {
	g, l, _ := laggingPastCompaction(t)
	g.until(l, "export", func() bool {
		return len(l.r.sender.outgoing) > 0 && l.r.sender.outgoing[0].exportRequested && len(l.jobs[env.LaneApply]) > 0
	})
	job := l.takeJob(env.LaneApply)
	job.Run()
	l.r.Receive(g.now, raft.Message{Type: raft.MsgHeartbeat, Group: partition, From: 2, To: 1, Term: l.r.Raft().Term() + 1})
	job.Done()
	l.turn()
	require.Empty(t, l.r.sender.outgoing)
	require.Zero(t, l.sentChunks)
	require.True(t, l.r.sender.idle())
}

// Goal: a snapshot with an invalid configuration is rejected before it is staged. Method: such a
// chunk.
func TestSnapshotWithADamagedConfigurationIsRejected(t *testing.T) {
	g, l, h := laggingPastCompaction(t)
	g.until(l, "a chunk", func() bool { return len(g.chunks) > 0 })
	c := g.chunks[0]
	require.Equal(t, raft.ReplicaID(3), c.To)
	c.Mark.Config = []byte{255, 1, 2}
	require.Equal(t, c.Term, h.r.Raft().Term())
	h.r.SnapshotReceiver().Chunk(g.now, &c)
	h.turn()
	require.Nil(t, h.r.receiver.pending)
	require.Equal(t, transfer.Rejected, g.acks[len(g.acks)-1].Status)
	require.NoError(t, h.failure)
	g.until(l, "caught up", func() bool { return g.caughtUp(l) })
}

// toInstall advances the third replica of such a group to its Install job, and returns that job.
func toInstall(t *testing.T) (*group, *testNode, *testNode, env.Job) {
	g, l, h := laggingPastCompaction(t)
	g.until(l, "install", func() bool { return h.r.job.install != nil && h.r.job.install.request.Kind == transfer.Install })
	job := h.takeJob(env.LaneApply)
	return g, l, h, job
}

// Goal: REP-13 (mutants SNAP-02, SNAP-12), a crash between the engine's swap and the log's mark is
// repaired. Method: crash at each point.
func TestCrashBetweenInstallationAndMarkIsRepaired(t *testing.T) {
	for step := range 4 {
		g, l, h, job := toInstall(t)
		mark := h.r.job.install.request.Mark
		if step > 0 {
			job.Run()
		}
		if step > 1 {
			job.Done()
			h.turn()
			require.NotEmpty(t, h.unsynced)
		}
		if step > 2 {
			h.persist()
			require.Equal(t, mark.Index, h.mark.Index)
		}
		require.NoError(t, h.crash(), "step %d", step)
		applied, _ := h.r.Applied()
		if step > 0 {
			require.Equal(t, mark.Index, applied)
			require.Equal(t, mark.Index, h.r.Raft().FirstIndex()-1)
			require.GreaterOrEqual(t, h.r.Raft().Term(), mark.Term)
		} else {
			require.Less(t, applied, mark.Index)
		}
		h.turn()
		g.until(l, "caught up", func() bool { return g.caughtUp(l) })
		g.heartbeat(1)
		g.requireConverged()
	}
}

// Goal: REP-13 (mutant SNAP-17), the core is only told of a successful installation. Method: a
// failing disk, and an incomplete stage.
func TestFailedInstallationMovesNothing(t *testing.T) {
	_, _, h, job := toInstall(t)
	before := h.r.Raft().Status()
	h.disk.Inject(netsim.Fault{Ops: netsim.OpWrite | netsim.OpSync, Match: "engine"})
	job.Run()
	job.Done()
	require.Error(t, h.failure)
	require.Equal(t, before.Applied, h.r.Raft().Applied())
	require.Equal(t, before.SnapIndex, h.r.Raft().FirstIndex()-1)

	g, l, h, job := toInstall(t)
	in := h.r.job.install
	whole := in.stage
	in.stage = new(machine.Stage)
	job.Run()
	require.Error(t, in.err)
	in.stage = whole
	job.Done()
	h.turn()
	require.NoError(t, h.failure)
	applied, _ := h.r.Applied()
	require.Less(t, applied, in.request.Mark.Index)
	require.Less(t, h.r.Raft().Applied(), in.request.Mark.Index)
	g.until(l, "caught up", func() bool { return g.caughtUp(l) })
	require.Nil(t, h.r.receiver.stage, "what was staged first was wiped")
	g.requireConverged()
}

// Goal: REP-13, a replica that is elected during an installation continues. Method: send it the
// log, elect it, complete the job.
func TestInstallationUnderALeaderIsNoFailure(t *testing.T) {
	for _, ran := range []bool{true, false} {
		g, l, h, job := toInstall(t)
		mark := h.r.job.install.request.Mark
		prev, entries := h.mark.Index+uint64(len(h.entries)), []raft.Entry(nil)
		g.isolated[3] = true
		for i := prev + 1; i <= l.r.Raft().LastIndex(); i++ {
			term, ok := g.nodes[1].r.Raft().TermAt(i)
			if !ok {
				term = mark.Term
			}
			entries = append(entries, raft.Entry{Index: i, Term: term, Data: command("k", fmt.Sprint(i))})
		}
		prevTerm, _ := h.r.Raft().TermAt(prev)
		if ran {
			job.Run()
		}
		term := h.r.Raft().Term()
		h.r.Receive(g.now, raft.Message{
			Type: raft.MsgAppend, Group: partition, From: 1, To: 3, Term: term, LogIndex: prev, LogTerm: prevTerm, Entries: entries, Round: 1 << 30,
		})
		h.turn()
		h.persist()
		for range 5 {
			if h.leads() {
				break
			}
			g.now = max(g.now, h.r.Deadline())
			h.tick()
			h.persist()
			for _, m := range []raft.MessageType{raft.MsgPreVoteResp, raft.MsgVoteResp} {
				h.r.Receive(g.now, raft.Message{Type: m, Group: partition, From: 2, To: 3, Term: h.r.Raft().Term(), Round: 1})
			}
			h.turn()
		}
		require.True(t, h.leads())
		if !ran {
			job.Run()
		}
		job.Done()
		h.turn()
		require.NoError(t, h.failure)
		applied, _ := h.r.Applied()
		require.Equal(t, mark.Index, applied)
		require.LessOrEqual(t, h.r.Raft().Applied(), h.r.Raft().Applicable())
	}
}

// Goal: a stale snapshot leaves nothing behind. Method: apply past it while its installation waits.
func TestStaleInstallationLeavesNothing(t *testing.T) {
	_, _, h, job := toInstall(t)
	in := h.r.job.install
	in.request.Mark.Index = h.r.applied
	job.Run()
	require.ErrorIs(t, in.err, machine.ErrSnapshotStale)
	job.Done()
	h.turn()
	require.NoError(t, h.failure)
	m, err := openMachine(h)
	require.NoError(t, err)
	s, err := m.Stage(in.stage.ID())
	require.NoError(t, err)
	n, _, _ := s.Next()
	require.Zero(t, n)
}

// Goal (mutant SNAP-15): a state machine or a log that lost durable data is damaged. Method: all
// contradictions.
func TestContradictionsAreDamage(t *testing.T) {
	for name, breakIt := range map[string]func(h *testNode){
		"it lost data":    func(h *testNode) { h.newEngine() },
		"it lost entries": func(h *testNode) { h.entries = h.entries[:0] },
		"in the log it has term 99": func(h *testNode) {
			for i := range h.entries {
				h.entries[i].Term = 99
			}
			h.state.Term = 99
		},
	} {
		g, l := settled(t, 1, compacting(1000))
		g.fill(l, 50)
		require.Positive(t, l.mark.Index)
		require.NoError(t, l.engine.Flush())
		breakIt(l)
		err := l.start()
		require.ErrorIs(t, err, ErrDamaged)
		require.ErrorContains(t, err, name)
	}

	_, _, h, job := toInstall(t)
	job.Run()
	job.Done()
	h.turn()
	h.persist()
	h.mark, h.entries = raft.Mark{}, h.g.nodes[0].entries[:0]
	require.NoError(t, h.start(), "the engine's own record stands for the mark")
	h.entries = nil
	m, err := openMachine(h)
	require.NoError(t, err)
	at, term := m.Applied()
	_, err = m.Apply([]raft.Entry{{Index: at + 1, Term: term, Data: command("k", strings.Repeat("v", 3))}}, nil)
	require.NoError(t, err)
	err = h.start()
	require.ErrorIs(t, err, ErrDamaged)
	require.ErrorContains(t, err, "the log lacks the snapshot")
}
