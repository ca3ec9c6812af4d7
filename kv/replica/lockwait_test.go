package replica

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
)

// lockedGet is a linearizable read that respects key locks.
type lockedGet struct{ *read }

func (rd lockedGet) Read(m *machine.Machine) int {
	if m.ReadBlocked([]byte(rd.key)) {
		return Blocked
	}
	return rd.read.Read(m)
}

// Goal: REP-21, writes and reads that a key lock blocks take effect when the transaction has ended,
// and a deposed leader ends such writes without effect. Method: one prepared transaction that
// commits, and one that stays prepared.
func TestLockedWritesAndReadsWaitForTheTransaction(t *testing.T) {
	g, l := settled(t, 3, nil)
	l.send(machine.Command{Kind: machine.CmdRaiseLevel, Seq: feature.LevelTxn, Session: 5})
	prepare := func(seq uint64) *write {
		w := l.send(machine.Command{
			Kind: machine.CmdPrepare, Session: 1, Seq: seq, Txn: &machine.TxnPart{Coordinator: 9, Attempt: machine.Attempt{Term: 1, Count: seq}},
			Ops: []kvop.Op{{Kind: kvop.Put, Key: []byte("k"), Value: []byte("prepared")}},
		})
		l.finishTurn()
		require.Equal(t, machine.StatusOK, w.res.Status)
		return w
	}
	p := prepare(1)
	later := l.put("k", "later")
	rd := lockedGet{l.reader("k")}
	l.r.Read(rd)
	l.finishTurn()
	require.Zero(t, later.ends+rd.ends)
	l.send(machine.Command{Kind: machine.CmdCommitPrepared, Txn: &machine.TxnPart{Index: p.res.Index}})
	l.finishTurn()
	require.Equal(t, machine.StatusOK, later.res.Status)
	require.Equal(t, 1, rd.ends)
	require.NotEmpty(t, rd.value.Value)

	prepare(2)
	never := l.put("k", "never")
	l.finishTurn()
	require.Zero(t, never.ends)
	g.elect(2)
	require.Equal(t, NotLeader, never.drop)
}
