package transfer

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/raft"
)

// bench drives a Receiver by hand.
type bench struct {
	*testing.T
	*Receiver
	now env.Instant
}

func newBench(t *testing.T) *bench {
	return &bench{T: t, Receiver: NewReceiver(testGroup, testSelf, testLimits())}
}

// from returns a chunk of a leader's snapshot at an index.
func from(leader raft.ReplicaID, term, index uint64, kind Kind) Chunk {
	return Chunk{
		Kind: kind, Group: testGroup, From: leader, To: testSelf, Term: term,
		Mark: raft.Mark{Index: index, Term: 1, Config: []byte("c")}, StateHash: index, Stream: uint64(leader), Try: 1,
	}
}

func data(c Chunk, number uint64, after, data string) Chunk {
	c.Kind, c.Number, c.Try = Data, number, number+2
	c.After, c.Data = nil, []byte(data)
	if after != "" {
		c.After = []byte(after)
	}
	return c
}

// deliver passes in a chunk and returns the acks.
func (b *bench) deliver(c Chunk) []Ack {
	b.Helper()
	require.NoError(b, c.check())
	b.Chunk(b.now, &c)
	return b.Acks()
}

// requireRequest returns the next request, which must be of the given kind.
func (b *bench) requireRequest(kind RequestKind) Request {
	b.Helper()
	req, ok := b.Request()
	require.True(b, ok, "no request")
	require.Equal(b, kind, req.Kind)
	return req
}

func (b *bench) idle() {
	b.Helper()
	_, ok := b.Request()
	require.False(b, ok, "a request")
}

// opened starts a reception at a position.
func (b *bench) opened(c Chunk, at Position) {
	b.Helper()
	b.deliver(c)
	b.requireRequest(Open)
	b.Opened(b.now, at, nil)
	b.Acks()
}

// only requires exactly one ack, with the given status, sender and term.
func (b *bench) only(acks []Ack, status Status, to raft.ReplicaID, term uint64) Ack {
	b.Helper()
	require.Len(b, acks, 1)
	require.Equal(b, []any{status, to, term}, []any{acks[0].Status, acks[0].To, acks[0].Term})
	require.Equal(b, testSelf, acks[0].From)
	require.Equal(b, uint64(to), acks[0].Stream)
	return acks[0]
}

// Goal: a chunk is staged only where it fits (XFER-1). Method: change one identifying field each.
func TestAChunkThatDoesNotFitIsNotStaged(t *testing.T) {
	probe := from(1, 3, 10, Probe)
	at := Position{Next: 4, After: []byte("k")}
	for name, change := range map[string]func(c *Chunk){
		"number before":  func(c *Chunk) { c.Number = 3 },
		"earlier number": func(c *Chunk) { c.Number = 5 },
		"key":            func(c *Chunk) { c.After = []byte("j") },
		"older index":    func(c *Chunk) { c.Mark.Index = 9 },
		"entry's term":   func(c *Chunk) { c.Mark.Term = 2 },
		"hash":           func(c *Chunk) { c.StateHash++ },
		"configuration":  func(c *Chunk) { c.Mark.Config = []byte("d") },
		"group":          func(c *Chunk) { c.Group++ },
		"receiver":       func(c *Chunk) { c.To++ },
	} {
		t.Run(name, func(t *testing.T) {
			b := newBench(t)
			b.opened(probe, at)
			c := data(probe, 4, "k", "x")
			change(&c)
			b.deliver(c)
			b.idle()
			b.deliver(data(probe, 4, "k", "good"))
			require.Equal(t, "good", string(b.requireRequest(Write).Data))
		})
	}
}

// Goal: a reception is replaced only for a newer leader or snapshot (XFER-3, mutant SNAP-03).
// Method: each case.
func TestOnlyANewerSnapshotReplacesAReception(t *testing.T) {
	for _, tc := range []struct {
		name        string
		term, index uint64
		replaces    bool
		why         Reason
	}{
		{"older state", 3, 9, false, Older},
		{"newer state of an older leader", 2, 11, false, StaleTerm},
		{"newer state", 3, 11, true, Older},
		{"newer leader, older state", 4, 9, true, StaleTerm},
	} {
		t.Run(tc.name, func(t *testing.T) {
			b := newBench(t)
			b.opened(from(1, 3, 10, Probe), Position{})
			acks := b.deliver(from(2, tc.term, tc.index, Probe))
			if !tc.replaces {
				require.Equal(t, tc.why, b.only(acks, Rejected, 2, tc.term).Reason)
				b.idle()
				return
			}
			require.Equal(t, []Status{Rejected, Waiting}, []Status{acks[0].Status, acks[1].Status})
			require.Equal(t, tc.why, b.only(acks[:1], Rejected, 1, 3).Reason)
			b.only(acks[1:], Waiting, 2, tc.term)
			require.Equal(t, tc.index, b.requireRequest(Open).Mark.Index)
		})
	}
	b := newBench(t)
	b.SetCovered(0, 10)
	b.only(b.deliver(from(1, 3, 10, Probe)), Done, 1, 3)
	b.SetTerm(4)
	require.Equal(t, StaleTerm, b.only(b.deliver(from(1, 3, 11, Probe)), Rejected, 1, 3).Reason)
	b.idle()
}

// Goal: Done goes to the reception's current leader only (XFER-4, XFER-5, mutant SNAP-18). Method:
// change the leader during the installation, with the same and another snapshot.
func TestDoneGoesToTheCurrentLeader(t *testing.T) {
	installing := func(t *testing.T) *bench {
		b := newBench(t)
		b.opened(from(1, 3, 10, Probe), Position{Next: 2, After: []byte("k")})
		end := data(from(1, 3, 10, End), 2, "k", "")
		end.Kind, end.Pairs, end.Sum = End, 7, 8
		b.only(b.deliver(end), Installing, 1, 3)
		req := b.requireRequest(Install)
		require.Equal(t, []uint64{7, 8, 10}, []uint64{req.Pairs, req.Sum, req.Mark.Index})
		require.Equal(t, "c", string(req.Mark.Config))
		return b
	}
	t.Run("same state", func(t *testing.T) {
		b := installing(t)
		b.only(b.deliver(from(2, 4, 10, Probe)), Installing, 2, 4)
		b.Installed(0, nil)
		b.only(b.Acks(), Done, 2, 4)
	})
	t.Run("other state", func(t *testing.T) {
		b := installing(t)
		b.only(b.deliver(from(2, 4, 12, Probe)), Waiting, 2, 4)
		b.idle()
		b.Installed(0, nil)
		b.only(b.Acks(), Done, 1, 3)
		b.deliver(from(2, 4, 12, Probe))
		require.Equal(t, uint64(12), b.requireRequest(Open).Mark.Index)
	})
	t.Run("failure", func(t *testing.T) {
		b := installing(t)
		b.Installed(0, errors.New("checksum"))
		require.Equal(t, InstallFailed, b.only(b.Acks(), Rejected, 1, 3).Reason)
		b.requireRequest(Discard)
		b.deliver(from(1, 3, 10, Probe))
		b.idle()
		b.Discarded()
		b.requireRequest(Open)
	})
}

// Goal: a replaced reception gets no results (XFER-9). Method: replace it during Open and Write.
func TestAReplacedReceptionGetsNoResult(t *testing.T) {
	b := newBench(t)
	b.deliver(from(1, 3, 10, Probe))
	b.requireRequest(Open)
	b.deliver(from(1, 3, 11, Probe))
	b.idle()
	b.Opened(0, Position{Next: 9, After: []byte("z")}, nil)
	require.Equal(t, uint64(11), b.requireRequest(Open).Mark.Index)
	b.Opened(0, Position{}, nil)
	b.deliver(data(from(1, 3, 11, Data), 0, "", "x"))
	b.requireRequest(Write)
	b.deliver(from(1, 3, 12, Probe))
	b.Written(0, Position{Next: 1, After: []byte("x")}, nil)
	b.requireRequest(Open)
	b.Opened(0, Position{}, nil)
	acks := b.Acks()
	require.Zero(t, acks[len(acks)-1].At.Next)
	require.Panics(t, func() { b.Written(0, Position{}, nil) }, "no request is outstanding")
}

// Goal: reordered chunks are kept within the bound (XFER-7). Method: a reversed window, then a
// flood.
func TestChunksAheadAreKeptWithinTheBound(t *testing.T) {
	b := newBench(t)
	probe := from(1, 3, 10, Probe)
	b.opened(probe, Position{})
	big := string(make([]byte, 200))
	for i := range uint64(1000) {
		b.deliver(data(probe, 4+i, "k", "far"))
		b.deliver(data(probe, 1+i%3, "a", big))
	}
	require.Len(t, b.cur.held, 1, "256 bytes have room for one of 200")
	b.idle()
	b.deliver(data(probe, 0, "", big))
	b.requireRequest(Write)
	require.Len(t, b.cur.held, 2, "the one whose turn it is has a place")
	b.Written(0, Position{Next: 1, After: []byte("a")}, nil)
	require.Equal(t, uint64(1), b.requireRequest(Write).Number)
	a := b.only(b.Acks(), Accepting, 1, 3)
	require.Equal(t, []uint64{1, 2}, []uint64{a.At.Next, a.Want})
}

// Goal: an idle reception is dropped with its stage, as is a stage from before a restart. Method:
// let time pass with and without chunks.
func TestAnAbandonedReceptionIsDropped(t *testing.T) {
	b := newBench(t)
	idle := b.limits.IdleTimeout
	b.opened(from(1, 3, 10, Probe), Position{})
	b.now = b.now.Add(idle - time.Second)
	b.Tick(b.now)
	b.deliver(from(1, 3, 10, Probe))
	require.Equal(t, b.now.Add(idle), b.Receiver.Deadline())
	b.now = b.now.Add(idle - 1)
	b.Tick(b.now)
	b.idle()
	b.now++
	b.Tick(b.now)
	b.requireRequest(Discard)
	b.Discarded()
	require.Equal(t, env.Never, b.Receiver.Deadline())

	b.Found(b.now)
	b.now = b.Receiver.Deadline()
	b.Tick(b.now)
	b.requireRequest(Discard)
	b.Discarded()

	b.Found(b.now)
	b.opened(from(1, 3, 10, Probe), Position{Next: 3, After: []byte("k")})
	_, chunks, ok := b.Receiving()
	require.True(t, ok)
	require.Equal(t, uint64(3), chunks)
}

// Goal: a reception that the log has covered ends with Done (XFER-3). Method: SetCovered, also
// during Write.
func TestAReceptionEndsWhenTheReplicaHasTheState(t *testing.T) {
	b := newBench(t)
	probe := from(1, 3, 10, Probe)
	b.opened(probe, Position{})
	b.SetCovered(0, 9)
	b.idle()
	b.SetCovered(0, 10)
	b.only(b.Acks(), Done, 1, 3)
	b.requireRequest(Discard)
	b.Discarded()

	b = newBench(t)
	b.opened(probe, Position{})
	b.deliver(data(probe, 0, "", "x"))
	b.requireRequest(Write)
	b.SetCovered(0, 10)
	b.idle()
	b.Written(0, Position{Next: 1, After: []byte("x")}, nil)
	b.requireRequest(Discard)
}

// Goal: an error of the stage ends the reception, and the sender is told. Method: complete
// requests with errors.
func TestAStageThatFailsEndsTheReception(t *testing.T) {
	b := newBench(t)
	b.deliver(from(1, 3, 10, Probe))
	b.Acks()
	b.requireRequest(Open)
	b.Opened(0, Position{}, errors.New("disk"))
	require.Equal(t, StageFailed, b.only(b.Acks(), Rejected, 1, 3).Reason)
	b.requireRequest(Discard)
	b.Discarded()
	b.opened(from(1, 3, 10, Probe), Position{})
	b.deliver(data(from(1, 3, 10, Data), 0, "", "x"))
	b.requireRequest(Write)
	b.Written(0, Position{}, errors.New("disk"))
	require.Equal(t, StageFailed, b.only(b.Acks(), Rejected, 1, 3).Reason)
}
