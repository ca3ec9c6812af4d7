package raftcheck_test

import (
	"maps"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/spec/raftcheck"
)

func taken(g *raftcheck.Group) map[string]int64 { return maps.Collect(g.Taken()) }

func requireRejected(t *testing.T, rule string, g *raftcheck.Group) {
	t.Helper()
	require.NotNil(t, g.Rejection())
	require.Equal(t, rule, g.Rejection().Rule, g.Rejection().Message)
}

// Goal: a write is durable only as far as its record has the entries (RCHK-2).
func TestAWriteThatLacksEntriesDoesNotMakeThemDurable(t *testing.T) {
	s := newLedCast()
	s.a.propose("x")
	s.b.appendEntries(s.a.log[1])
	s.b.syncAs(func(p *raft.Persist) { p.Entries = nil })
	s.b.acknowledge(1)
	require.Nil(t, s.Rejection())
	s.b.acknowledge(2)
	requireRejected(t, "Acknowledge/entries-durable", s.Group)
}

// Goal: a write that completes after its entries were replaced makes neither the old nor the new
// entries durable (RCHK-2).
func TestAWriteOfReplacedEntriesCountsForNothing(t *testing.T) {
	s := newLedCast()
	s.a.propose("lost")
	s.a.follow(2)
	late := s.a.submit()
	s.b.win(s.c)
	s.b.propose("kept")
	s.a.appendEntries(s.b.log[1])
	s.a.Written(late)
	s.a.acknowledge(1)
	require.Nil(t, s.Rejection())
	s.a.acknowledge(2)
	requireRejected(t, "Acknowledge/entries-durable", s.Group)
}

// Goal: a crash may keep any part of a write that had not completed.
func TestARestartMayFindAnyPartOfAnIncompleteWrite(t *testing.T) {
	for kept := 1; kept <= 3; kept++ {
		s := newLedCast()
		s.a.propose("x")
		s.a.propose("y")
		s.b.appendEntries(s.a.log[1:]...)
		s.b.submit()
		s.b.restart(1, 1, s.a.log[:kept])
		s.b.match(uint64(kept))
		s.b.acknowledge(uint64(kept))
		require.Nil(t, s.Rejection())
	}
}

// Goal: only the ID of a replica that has never been a voter may return with an empty disk.
func TestOnlyALearnerMayLoseItsDisk(t *testing.T) {
	for _, promoted := range []bool{false, true} {
		s := newLedCast()
		d := &actor{Replica: s.Replica(4), id: 4}
		d.restart(0, 0, nil)
		s.a.replicate(d)
		if promoted {
			s.a.configure(ids(1, 2, 3, 4), ids(1, 2, 3))
		}
		d.restart(0, 0, nil)
		if promoted {
			requireRejected(t, "Restart/keeps-term", s.Group)
		} else {
			require.Nil(t, s.Rejection())
		}
	}
}

// Goal: the answer to a follower's request serves its earlier reads too, and no later ones.
func TestTheGrantOfAFollowerCoversItsEarlierReads(t *testing.T) {
	s := newLedCast()
	client := s.b.BeginRead()
	for id := uint64(1); id <= 3; id++ {
		s.b.read(id)
		s.b.send(raft.Message{Type: raft.MsgReadIndex, Round: 100 + id})
	}
	s.c.answerHeartbeat()
	s.a.tell(raft.Event{Kind: raft.EventSend, Quorum: ids(1, 3), Message: &raft.Message{Type: raft.MsgReadIndexResp, To: 2, Round: 102, LogIndex: 1}})
	s.b.returnGrant(1, 1)
	s.b.returnGrant(2, 1)
	client.Serve(1)
	require.Nil(t, s.Rejection())
	require.EqualValues(t, 1, taken(s.Group)["ServeRead"])
	s.b.returnGrant(3, 1)
	requireRejected(t, "AcceptReadIndex/was-granted", s.Group)
}

// Goal: a client's read that is refused does not disturb the others.
func TestReadsOfClientsEndInAnyOrder(t *testing.T) {
	s := newLedCast()
	first, second := s.a.BeginRead(), s.a.BeginRead()
	s.a.confirmedRead(1, s.b)
	third, fourth := s.a.BeginRead(), s.a.BeginRead()
	first.End()
	third.End()
	s.a.confirmedRead(2, s.b)
	fourth.Serve(1)
	second.Serve(1)
	require.Nil(t, s.Rejection())
	require.EqualValues(t, 2, taken(s.Group)["ServeRead"])
}

// Goal: a new leader may send the commit index that it has from an earlier term.
func TestAFollowerCommitsWhatANewLeaderHadCommitted(t *testing.T) {
	s := newLedCast()
	s.b.learn(1, 1)
	s.b.win(s.c)
	s.b.replicate(s.c)
	s.c.learn(1, 1)
	s.c.ReportCommit(1)
	require.Nil(t, s.Rejection())
}

// Goal: a snapshot of entries that the log has leaves the later entries in place.
func TestASnapshotOfKnownEntriesOnlyCommitsThem(t *testing.T) {
	s := newLedCast()
	s.a.propose("x")
	s.a.replicate(s.b)
	s.b.restart(1, 1, s.b.log)
	s.b.tell(raft.Event{Kind: raft.EventRestore, Index: 1, LogTerm: 1})
	s.b.commit = 1
	s.b.submit()
	s.b.acknowledge(1)
	require.Nil(t, s.Rejection())
	s.b.acknowledge(2)
	requireRejected(t, "Acknowledge/entries-match", s.Group)
}

// Goal: a lease needs no quorum, and only has to be valid when the read begins.
func TestALeaseServesAReadThatBeganBeforeTheNextElection(t *testing.T) {
	s := newLedCast()
	s.a.read(1)
	s.b.win(s.c)
	s.a.grantLeaseRead(1, 1)
	s.a.returnGrant(1, 1)
	require.Nil(t, s.Rejection())
	require.EqualValues(t, 1, taken(s.Group)["GrantLeaseRead"])
}

// Goal: a list may show the commit index of a cut that began after it, even if the core grants a
// later index, but nothing older, and nothing that no quorum has confirmed (NODE-26).
func TestAListNeedsAConfirmedCut(t *testing.T) {
	commit := func(s *cast) {
		s.a.propose("x")
		s.a.replicate(s.b)
		s.a.advance(s.a.commit+1, 1, 2)
	}
	for rule, run := range map[string]func(*cast){
		"": func(s *cast) {
			list, cut := s.a.BeginList(), s.a.BeginCut()
			commit(s)
			s.a.confirmedRead(1, s.b)
			cut.Serve(1)
			cut.Show(1)
			list.Serve(1)
		},
		"ServeRead/read-index-applied": func(s *cast) {
			commit(s)
			cut := s.a.BeginCut()
			s.a.confirmedRead(1, s.b)
			cut.Serve(1)
		},
		"ServeRead/has-read-index of an earlier confirmation": func(s *cast) {
			s.a.read(1)
			cut := s.a.BeginCut()
			s.b.answerHeartbeat()
			s.a.grantRead(1, 1, 1, 2)
			cut.Serve(1)
		},
		"ServeRead/has-read-index of an earlier cut": func(s *cast) {
			s.a.BeginCut()
			list := s.a.BeginList()
			s.a.confirmedRead(1, s.b)
			list.Serve(1)
		},
	} {
		s := newLedCast()
		run(s)
		if want, _, _ := strings.Cut(rule, " "); want != "" {
			requireRejected(t, want, s.Group)
			continue
		}
		require.Nil(t, s.Rejection())
		require.EqualValues(t, 2, taken(s.Group)["ServeRead"])
	}
}
