package envelope

import (
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/holdfastdb/holdfast/internal/property"
	"github.com/holdfastdb/holdfast/kv/health"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/transfer"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/canon"
)

func someMessage() raft.Message {
	return raft.Message{
		Type: raft.MsgAppend, Group: 1, From: 2, To: 1, Term: 3, LogIndex: 4, LogTerm: 2, Commit: 4, Round: 7,
		Entries: []raft.Entry{{Index: 5, Term: 3, Data: []byte("data")}, {Index: 6, Term: 3, Kind: raft.EntryNoOp}},
	}
}

// Goal: payloads survive a round trip. Method: a Raft message, and random state hashes.
func TestEnvelopeRoundTrip(t *testing.T) {
	m := someMessage()
	peeked, ok := PeekRaft(AppendRaft(nil, &m))
	require.True(t, ok)
	require.Equal(t, m.Entries[0], peeked.Entries[0])
	require.Equal(t, AppendRaft(nil, &m), AppendRaft(nil, &peeked))
	_, err := Decode(AppendRaft(nil, &m))
	require.Error(t, err, "Raft messages have their own decoder")
	property.Check(t, func(t *rapid.T) {
		h := StateHash{
			raft.GroupID(rapid.Uint64().Draw(t, "group")), raft.ReplicaID(rapid.Uint64().Draw(t, "from")),
			rapid.Uint64().Draw(t, "index"), rapid.Uint64().Draw(t, "hash"),
		}
		b := AppendHash(nil, h)
		d, err := Decode(b)
		require.NoError(t, err)
		require.Equal(t, h, d.Hash)
		_, ok := PeekRaft(b)
		require.False(t, ok)
		_, err = Decode(append(b, 0))
		require.ErrorIs(t, err, canon.ErrTrailing)
		_, err = Decode(b[:rapid.IntRange(0, len(b)-1).Draw(t, "cut")])
		require.Error(t, err)
	})
}

// Goal: the error for an unknown version or kind names it.
func TestUnknownEnvelopesAreErrors(t *testing.T) {
	m := someMessage()
	good := AppendRaft(nil, &m)
	for _, c := range []struct {
		at      int
		value   byte
		message string
	}{
		{0, 0, "message format 0, this node understands 1"},
		{0, 2, "message format 2, this node understands 1"},
		{1, 0, "unknown message kind 0"},
		{1, 99, "unknown message kind 99"},
	} {
		bad := append([]byte(nil), good...)
		bad[c.at] = c.value
		_, err := Decode(bad)
		require.ErrorContains(t, err, c.message)
	}
}

// Goal: NODE-4, decoding never panics, and any accepted payload survives another round trip.
func FuzzDecode(f *testing.F) {
	m := someMessage()
	f.Add(AppendRaft(nil, &m))
	f.Add(AppendHash(nil, StateHash{Group: 1, From: 2, Index: 1024, Hash: 1 << 63}))
	f.Add(AppendRejoin(nil, Rejoin{Group: 1, Node: 2, Store: 1 << 63, Address: "127.0.0.1:7002"}))
	ack := transfer.Ack{Group: 1, From: 2, To: 1, Identity: transfer.Identity{Index: 9}, Try: 1, Status: transfer.Rejected, Reason: 1}
	f.Add(AppendAck(nil, &ack))
	chunk := transfer.Chunk{Kind: transfer.Data, Group: 1, From: 1, To: 2, Mark: raft.Mark{Index: 9}, Try: 1, Data: []byte("d")}
	f.Add(AppendChunk(nil, &chunk))
	f.Add(AppendAlive(nil, 1<<63))
	f.Add(AppendReport(nil, &Report{Join: true, Version: 7, Zone: "z", Weight: 3, Body: placement.Report{
		Node: 1, Store: 9, Load: 60, Address: "127.0.0.1:7001", Replicas: []placement.ReplicaReport{{Group: 2, Replica: 1}},
	}}))
	f.Add(AppendReportResponse(nil, &ReportResponse{
		Leader: 1, Address: "127.0.0.1:7001", Table: []byte("t"), Leaders: []GroupLeader{{2, 3}},
		Gone: []placement.Gone{{Group: 2, Replica: 1}}, Rejection: "no",
	}))
	f.Add(AppendLevelRequest(nil, 2))
	f.Add(AppendReadiness(nil, Readiness{Store: 300, Supported: 2, Accepted: 1, Lowest: 1}))
	f.Add(AppendShortage(nil, health.Critical))
	f.Add(AppendSyncTime(nil, 400))
	f.Add(AppendProbe(nil, health.Probe{Response: true, Sent: 300, Delay: 5}))
	f.Add(AppendComplaint(nil, &placement.Complaint{Store: 300, Own: placement.Full, Unreachable: []uint64{2, 5}}))
	f.Add(AppendPing(nil, true))
	f.Add(AppendDigestOrder(nil, DigestOrder{Group: 3, Index: 300}))
	f.Add(AppendRoom(nil, placement.Room{Store: 300, Bytes: 1 << 40}))
	f.Add(AppendUsersCheck(nil, UsersCheck{Run: 1 << 63, Asked: 300, Step: UsersOfDriver, Version: 7}))
	f.Add(AppendTxn(nil, []byte{5, 1}))
	f.Add(AppendLeaderChecks(nil, KindLeaderCheck, []LeaderCheck{{Group: 1, Generation: 0, Term: 2, Round: 300}, {Group: 2, Generation: 1, Term: 3, Round: 4}}))
	f.Add([]byte{Version})
	f.Add([]byte{2, 1, 0})
	f.Fuzz(func(t *testing.T, b []byte) {
		if m, ok := PeekRaft(b); ok {
			again, ok := PeekRaft(AppendRaft(nil, &m))
			require.True(t, ok)
			require.Equal(t, AppendRaft(nil, &m), AppendRaft(nil, &again))
			return
		}
		if incarnation, ok := DecodeAlive(b); ok {
			require.Equal(t, b, AppendAlive(nil, incarnation))
			return
		}
		d, err := Decode(b)
		if err != nil {
			return
		}
		again := reencode(&d)
		d2, err := Decode(again)
		require.NoError(t, err)
		require.Equal(t, d.Kind, d2.Kind)
		require.Equal(t, again, reencode(&d2))
	})
}

// reencode is the inverse of decode.
func reencode(d *Message) []byte {
	switch {
	case d.Kind == KindHash:
		return AppendHash(nil, d.Hash)
	case d.Kind == KindRejoin:
		return AppendRejoin(nil, d.Rejoin)
	case d.Kind == KindReport:
		return AppendReport(nil, &d.Report)
	case d.Kind == KindReportResponse:
		return AppendReportResponse(nil, &d.Response)
	case d.Kind == KindLeaderCheck, d.Kind == KindLeaderCheckResponse:
		return AppendLeaderChecks(nil, d.Kind, d.Checks)
	case d.Kind == KindLevelRequest:
		return AppendLevelRequest(nil, d.Level)
	case d.Kind == KindReadiness:
		return AppendReadiness(nil, d.Readiness)
	case d.Kind == KindShortage:
		return AppendShortage(nil, d.Shortage)
	case d.Kind == KindComplaint:
		return AppendComplaint(nil, &d.Complaint)
	case d.Kind == KindUsersCheck:
		return AppendUsersCheck(nil, d.UsersCheck)
	case d.Kind == KindPing, d.Kind == KindPong:
		return AppendPing(nil, d.Kind == KindPong)
	case d.Kind == KindRoom:
		return AppendRoom(nil, d.Room)
	case d.Kind == KindDigest:
		return AppendDigestOrder(nil, d.Digest)
	case d.Kind == KindLinkTest:
		return AppendLinkTest(nil, d.LinkTest)
	case d.Kind == KindSyncTime:
		return AppendSyncTime(nil, d.SyncTime)
	case d.Kind == KindProbe:
		return AppendProbe(nil, d.Probe)
	case d.Kind == KindTxn:
		return AppendTxn(nil, d.Txn)
	case d.IsAck:
		return AppendAck(nil, &d.Ack)
	default:
		return AppendChunk(nil, &d.Chunk)
	}
}
