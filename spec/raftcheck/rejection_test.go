package raftcheck_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/spec"
	"github.com/holdfastdb/holdfast/spec/raftcheck"
)

// breaches has, for each rule, events that break it. They continue from newLedCast.
var breaches = map[string]func(a, b, c *actor){
	"UpdateTerm/newer-term":       func(a, _, _ *actor) { a.follow(0) },
	"BecomeCandidate/unused-term": func(_, b, _ *actor) { b.becomeCandidate() },
	"RequestVote/is-candidate":    func(_, b, _ *actor) { b.send(raft.Message{Type: raft.MsgVote}) },
	"RequestVote/term-durable":    func(_, b, _ *actor) { b.follow(2); b.becomeCandidate(); b.send(raft.Message{Type: raft.MsgVote}) },
	"GrantVote/was-requested":     func(_, b, c *actor) { c.grant(b) },
	"GrantVote/one-vote-per-term": func(a, b, c *actor) { a.campaign(); b.campaign(); c.grant(a); c.grant(b) },
	"GrantVote/log-up-to-date":    func(_, b, c *actor) { c.campaign(); b.grant(c) },
	"SendVote/was-granted":        func(a, _, c *actor) { c.sendVote(a) },
	"SendVote/vote-durable":       func(a, _, c *actor) { c.sync(); c.grant(a); c.sendVote(a) },
	"BecomeLeader/is-candidate":   func(_, _, c *actor) { c.lead(1, 2) },
	"BecomeLeader/is-quorum":      func(_, b, _ *actor) { b.campaign(); b.lead(2) },
	"BecomeLeader/votes-sent":     func(_, b, c *actor) { b.campaign(); c.grant(b); c.sync(); b.lead(2, 3) },

	"LeaderAppend/is-leader":         func(_, b, _ *actor) { b.propose("x") },
	"LeaderAppend/append-only":       func(a, _, _ *actor) { a.proposeEntry(raft.Entry{Term: 2}) },
	"LeaderAppend/joint-consensus":   func(a, _, _ *actor) { a.configure(ids(1, 2, 3, 4), nil) },
	"LeaderAppend/committed-in-term": func(_, b, c *actor) { b.win(c); b.configure(ids(2, 3), ids(1, 2, 3)) },
	"LeaderAppend/one-change-at-a-time": func(a, _, _ *actor) {
		a.configure(ids(1, 2), ids(1, 2, 3))
		a.configure(ids(1, 2), nil)
	},
	"AppendEntries/is-follower":              func(a, _, c *actor) { c.campaign(); c.appendEntries(a.log...) },
	"AppendEntries/was-sent":                 func(_, _, c *actor) { c.appendEntries(raft.Entry{Index: 1, Term: 1, Data: []byte("other")}) },
	"AppendEntries/truncates-only-conflicts": func(a, b, _ *actor) { a.propose("x"); a.replicate(b); b.appendEntries(a.log[0]) },
	"AppendEntries/previous-index": func(a, _, c *actor) {
		a.propose("x")
		c.tell(raft.Event{Kind: raft.EventAppend, Entries: a.log[1:]})
	},
	"AppendEntries/previous-term": func(a, b, c *actor) { a.diverge(b, c); b.propose("x"); a.appendEntries(b.log[2]) },
	"AppendEntries/keeps-commit": func(a, b, c *actor) {
		// The leader of term 3 commits an entry of term 1, which that of term 2 has never had.
		a.propose("x")
		b.win(c)
		b.propose("lost")
		a.follow(2)
		a.win(c)
		a.propose("y")
		a.replicate(c)
		a.advance(3, 1, 3)
		d := &actor{Replica: a.group.Replica(4), id: 4}
		d.restart(2, 0, nil)
		d.restore(a.log[:2])
		d.appendEntries(b.log[1])
	},
	"MatchEntries/was-sent":       func(_, b, _ *actor) { b.match(2) },
	"MatchEntries/previous-index": func(_, _, c *actor) { c.match(1) },
	"MatchEntries/previous-term":  func(a, b, c *actor) { a.diverge(b, c); a.match(2) },
	"FollowCommit/was-sent":       func(a, b, _ *actor) { a.propose("x"); a.replicate(b); b.learn(2, 2) },
	"FollowCommit/in-log":         func(_, _, c *actor) { c.learn(1, 1) },
	"FollowCommit/within-commit":  func(a, b, _ *actor) { a.propose("x"); a.replicate(b); b.learn(2, 1) },
	"FollowCommit/within-match":   func(a, b, c *actor) { a.diverge(b, c); b.replicate(c); b.advance(2, 2, 3); a.learn(2, 2) },
	"Acknowledge/entries-match":   func(a, b, c *actor) { a.diverge(b, c); a.sync(); a.acknowledge(2) },
	"InstallSnapshot/is-follower": func(a, _, c *actor) { c.campaign(); c.restore(a.log) },
	"InstallSnapshot/was-sent":    func(a, _, c *actor) { a.propose("x"); c.restore(a.log) },
	"InstallSnapshot/term-known":  func(a, _, c *actor) { c.restart(0, 0, nil); c.restore(a.log) },
	"Acknowledge/term-durable":    func(_, b, _ *actor) { b.follow(2); b.acknowledge(1) },
	"Acknowledge/entries-durable": func(a, b, _ *actor) { a.propose("x"); b.appendEntries(a.log[1]); b.submit(); b.acknowledge(2) },

	"AdvanceCommitIndex/is-leader":    func(_, b, _ *actor) { b.advance(1, 1, 2) },
	"AdvanceCommitIndex/advances":     func(a, _, _ *actor) { a.advance(1, 1, 2) },
	"AdvanceCommitIndex/current-term": func(_, b, c *actor) { b.win(c); b.replicate(c); b.advance(1, 2, 3) },
	"AdvanceCommitIndex/new-majority": func(a, _, _ *actor) { a.propose("x"); a.sync(); a.advance(2, 1) },
	"AdvanceCommitIndex/old-majority": func(a, _, _ *actor) { a.configure(ids(1), ids(1, 2, 3)); a.sync(); a.advance(2, 1) },
	"AdvanceCommitIndex/acknowledgements-sent": func(a, _, _ *actor) {
		a.propose("x")
		a.sync()
		a.advance(2, 1, 2)
	},
	"ReportCommit/within-commit": func(a, b, _ *actor) { a.propose("x"); a.replicate(b); a.ReportCommit(2) },

	"Persist/from-memory":          func(_, b, _ *actor) { b.syncAs(func(p *raft.Persist) { p.State.Vote = 3 }) },
	"Persist/keeps-term":           func(_, b, _ *actor) { b.syncAs(func(p *raft.Persist) { p.State.Term = 0 }) },
	"Persist/keeps-vote":           func(_, b, _ *actor) { b.syncAs(func(p *raft.Persist) { p.State.Vote = 0 }) },
	"Persist/keeps-entries":        func(_, b, _ *actor) { b.syncAs(func(p *raft.Persist) { p.Entries[0].Data = nil }) },
	"Restart/keeps-term":           func(_, b, _ *actor) { b.restart(0, 0, nil) },
	"Restart/keeps-vote":           func(_, b, _ *actor) { b.restart(1, 0, b.log) },
	"Restart/keeps-entries":        func(_, b, _ *actor) { b.restart(1, 1, nil) },
	"Restart/entries-from-leaders": func(_, _, c *actor) { c.restart(1, 0, []raft.Entry{{Index: 1, Term: 1}}) },
	"Restart/term-known":           func(a, _, c *actor) { c.restart(0, 0, a.log) },
	"Restart/commit-was-saved":     func(a, b, _ *actor) { a.propose("x"); a.replicate(b); b.restartAt(1, 1, b.log, 2) },

	"ConfirmLeader/no-newer-term": func(a, b, _ *actor) { a.read(1); b.follow(2); b.ConfirmLeader(1) },
	"GrantReadIndex/is-leader":    func(a, _, _ *actor) { a.read(1); a.follow(1); a.grantRead(1, 1, 1, 2) },
	"GrantReadIndex/current-term": func(_, b, c *actor) { b.win(c); b.read(1); c.answerHeartbeat(); b.grantRead(1, 1, 2, 3) },
	"GrantReadIndex/includes-commits": func(a, b, _ *actor) {
		a.propose("x")
		a.replicate(b)
		a.advance(2, 1, 2)
		a.read(1)
		a.grantRead(1, 1, 1, 2)
	},
	"GrantReadIndex/is-quorum": func(a, _, _ *actor) { a.read(1); a.grantRead(1, 1, 1) },
	"GrantReadIndex/confirmations-sent": func(a, b, _ *actor) {
		a.confirmedRead(1, b)
		a.read(2)
		a.grantRead(2, 1, 1, 2)
	},
	"GrantLeaseRead/is-leader":    func(_, b, _ *actor) { b.read(1); b.grantLeaseRead(1, 1) },
	"GrantLeaseRead/current-term": func(_, b, c *actor) { b.win(c); b.read(1); b.grantLeaseRead(1, 1) },
	"GrantLeaseRead/includes-commits": func(a, b, _ *actor) {
		a.propose("x")
		a.replicate(b)
		a.advance(2, 1, 2)
		a.read(1)
		a.grantLeaseRead(1, 1)
	},
	"GrantLeaseRead/lease-valid":  func(a, b, c *actor) { b.win(c); a.read(1); a.grantLeaseRead(1, 1) },
	"AcceptReadIndex/was-granted": func(_, b, _ *actor) { b.read(1); b.returnGrant(1, 1) },
	"ServeRead/has-read-index": func(a, b, _ *actor) {
		a.read(1)
		late := a.BeginRead()
		b.answerHeartbeat()
		a.grantRead(1, 1, 1, 2)
		a.returnGrant(1, 1)
		late.Serve(1)
	},
	"ServeRead/read-index-applied": func(a, b, _ *actor) { read := a.BeginRead(); a.confirmedRead(1, b); read.Serve(0) },

	"State/term":          func(_, b, _ *actor) { b.term++; b.submit() },
	"State/vote":          func(_, b, _ *actor) { b.vote = 0; b.submit() },
	"State/role":          func(_, b, _ *actor) { b.role = raft.Leader; b.submit() },
	"State/log":           func(_, b, _ *actor) { b.log = nil; b.submit() },
	"State/commit":        func(_, b, _ *actor) { b.commit = 1; b.submit() },
	"State/configuration": func(_, b, _ *actor) { b.members = configOf(ids(1, 2, 3), ids(1, 2)).Members; b.submit() },
	"State/cut":           func(a, _, _ *actor) { a.BeginCut().Show(2) },
	"State/founders":      func(_, _, c *actor) { c.voters = ids(2, 3); c.restart(0, 0, nil) },
}

// satisfiedByConstruction are the guards that no events can break, because the translation only
// takes the step if they hold. What they forbid shows as another rejection.
var satisfiedByConstruction = map[string]bool{
	"InstallSnapshot/truncates-only-conflicts": true, // State/log
	"MatchCommitted/within-commit":             true, // MatchEntries
	"AcceptReadIndex/began-earlier":            true, // ServeRead/has-read-index
}

// Goal: the translation lets each guard do its work, and finds changes without an event (RCHK-1).
func TestEachBrokenRuleIsRejected(t *testing.T) {
	for _, step := range spec.Raft().Steps {
		for _, guard := range step.Guards {
			rule := step.Name + "/" + guard.Name
			require.True(t, breaches[rule] != nil || satisfiedByConstruction[rule], "no test breaks %s", rule)
		}
	}
	for rule, breach := range breaches {
		t.Run(rule, func(t *testing.T) {
			s := newLedCast()
			require.Nil(t, s.Rejection())
			breach(s.a, s.b, s.c)
			require.NotNil(t, s.Rejection())
			require.Equal(t, rule, s.Rejection().Rule, s.Rejection().Message)
		})
	}
}

// Goal: a rejection says who did what in which state, and is final (RCHK-3).
func TestTheFirstRejectionIsReportedOnce(t *testing.T) {
	s := newLedCast()
	var reported []raftcheck.Rejection
	s.OnRejection = func(r *raftcheck.Rejection) { reported = append(reported, *r) }
	breaches["AdvanceCommitIndex/current-term"](s.a, s.b, s.c)
	before := taken(s.Group)
	s.a.follow(0)
	s.c.follow(9)
	require.Equal(t, before, taken(s.Group))
	require.Equal(t, []raftcheck.Rejection{{
		Replica: 2, Rule: "AdvanceCommitIndex/current-term",
		Message: "replica 2 takes the step AdvanceCommitIndex(n=2, e=[entries up to 1 of term 1], q={2 3}), " +
			"which the guard current-term in raft.spec forbids\nbefore the step, it is a leader of term 2 with the vote 2, " +
			"[entries up to 1 of term 1] and the voters {1 2 3}; its disk has term 2, the vote 2 and [entries up to 1 of term 1]; " +
			"the leader of term 2 has [entries up to 1 of term 1] and has committed [no entries]",
	}}, reported)
}
