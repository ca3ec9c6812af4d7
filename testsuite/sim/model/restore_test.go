package model

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
)

// Goal: after a restore, versions continue above its floor, and a restored key ends with its lease,
// unless there was no room for that lease. TTLs run during the restore. Method: two keys with
// leases, which are both revoked, and one with a short TTL.
func TestARestoreKeepsLeasesAndRaisesVersions(t *testing.T) {
	const floor, otherLease = 1000, leaseID + 1
	keys := machine.Command{Kind: machine.CmdRestore, Session: 5, Ops: []kvop.Op{
		{Kind: kvop.Restore, Key: a, Value: []byte("1"), Version: 7, TTL: time.Minute, Lease: leaseID},
		{Kind: kvop.Restore, Key: b, Value: []byte("2"), Version: 8, TTL: time.Minute, Lease: otherLease},
		{Kind: kvop.Restore, Key: []byte("d"), Value: []byte("4"), Version: 9, TTL: 1500 * ms},
	}}
	m := New(Config{MaxLeases: 2})
	for i, c := range []machine.Command{
		{Kind: machine.CmdRaiseLevel, Session: 1, Seq: 8},
		{Kind: machine.CmdBeginRestore, Session: 5, Seq: 100},
		keys,
		{Kind: machine.CmdAdvanceLeaseTime, Seq: uint64(time.Second)},
		keys, // a retry
		{Kind: machine.CmdEndRestore, Session: 5, Seq: floor},
		apply(1, put("c", "3")),
		apply(2, kvop.Op{Kind: kvop.RevokeLease, Key: a, Lease: leaseID}, kvop.Op{Kind: kvop.RevokeLease, Key: b, Lease: otherLease}),
		{Kind: machine.CmdAdvanceLeaseTime, Seq: uint64(time.Second)},
	} {
		require.Nil(t, m.Apply(&Entry{Entry: raft.Entry{Index: uint64(i + 1), Term: 1, Data: machine.AppendCommand(nil, &c)}}))
	}
	for key, want := range map[string]core.ItemResult{"a": {}, "b": found("2", 8), "c": found("3", floor+1), "d": {}} {
		m.Record(Span{Begin: ms, End: 2 * ms}, &core.Op{Kind: core.Get, Key: []byte(key)}, core.OK, &core.Result{Index: 9, ItemResult: want})
	}
	require.Nil(t, m.Check())
}
