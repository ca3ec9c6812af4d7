package raft

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// solo drives one replica by hand; the test plays all others.
type solo struct {
	*Raft
	t   *testing.T
	now time.Duration
	// held are writes that the test has not completed yet.
	held []Persist
}

// newSolo starts replica 1 of n at a term, with a durable log of these entry terms.
func newSolo(t *testing.T, n int, change func(*Config), term uint64, terms ...uint64) *solo {
	cfg := testConfig(1, n)
	if change != nil {
		change(&cfg)
	}
	d := newDisk(HardState{Term: term}, nil)
	for i, et := range terms {
		d.Entries = append(d.Entries, Entry{Index: uint64(i + 1), Term: et, Data: []byte{byte(et)}})
	}
	restored := d.restored(0)
	restored.Tail = d.Entries
	return startSolo(t, cfg, restored)
}

// startSolo starts a replica from a restored state.
func startSolo(t *testing.T, cfg Config, restored Restored) *solo {
	r, err := New(cfg, restored, 0)
	require.NoError(t, err)
	return &solo{Raft: r, t: t}
}

func (s *solo) check() {
	require.NoError(s.t, s.CheckInvariants())
}

// out takes the output and keeps its write open.
func (s *solo) out() Output {
	s.check()
	out := s.Output()
	s.check()
	if out.HasPersist {
		s.held = append(s.held, out.Persist)
	}
	return out
}

// complete lets the disk finish all writes.
func (s *solo) complete() {
	if n := len(s.held); n > 0 {
		s.Persisted(s.held[n-1].Seq)
		s.held = nil
	}
	s.check()
}

// flush returns all messages until the replica rests, with a disk that is done at once.
func (s *solo) flush() []Message {
	var all []Message
	for {
		out := s.out()
		all = append(all, out.Messages...)
		if len(s.held) == 0 {
			return all
		}
		s.complete()
	}
}

func (s *solo) get(m Message) {
	m.Group, m.To = 7, 1
	s.Receive(s.now, m)
	s.check()
}

// answer delivers a message and returns what leaves once the disk is done.
func (s *solo) answer(m Message) []Message {
	s.get(m)
	return s.flush()
}

func (s *solo) tick() {
	s.now = max(s.now, s.Deadline())
	s.Tick(s.now)
	s.check()
}

// lead makes the replica leader by all votes; the core keeps the new leader's messages.
func (s *solo) lead() {
	s.tick()
	for range 2 {
		s.flushUntilVotes()
	}
	require.Equal(s.t, Leader, s.Role())
}

// leadDurably wins an election, completes the new leader's writes and discards its messages.
func (s *solo) leadDurably() {
	s.lead()
	s.flush()
}

func (s *solo) flushUntilVotes() {
	for _, m := range s.flush() {
		switch m.Type {
		case MsgPreVote:
			s.get(Message{Type: MsgPreVoteResp, From: m.To, Term: m.Term, Round: m.Round})
		case MsgVote:
			s.get(Message{Type: MsgVoteResp, From: m.To, Term: m.Term})
		}
	}
}

// ackAll has a follower acknowledge everything.
func (s *solo) ackAll(from ReplicaID) []Message {
	return s.answer(Message{Type: MsgAppendResp, From: from, Term: s.Term(), LogIndex: s.LastIndex()})
}

func only(t *testing.T, ms []Message, mt MessageType) Message {
	t.Helper()
	found := of(ms, mt)
	require.Len(t, found, 1, "%v", ms)
	return found[0]
}

func of(ms []Message, mt MessageType) []Message {
	var found []Message
	for _, m := range ms {
		if m.Type == mt {
			found = append(found, m)
		}
	}
	return found
}

func noPreVote(c *Config) { c.PreVote = false }

func noSwitches(c *Config) { c.PreVote, c.CheckQuorum = false, false }

// both returns a change of a configuration that makes two changes. The second may be nil.
func both(first, second func(*Config)) func(*Config) {
	return func(c *Config) {
		first(c)
		if second != nil {
			second(c)
		}
	}
}
