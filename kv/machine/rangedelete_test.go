package machine_test

import (
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
)

// queuedKey is a key in the queue of a lock.
const queuedKey = "lock/{job}/8000000000000001"

func opDeleteRange(from, to string, limit uint64) kvop.Op {
	return kvop.Op{Kind: kvop.DeleteRange, Key: []byte(from), RangeArgs: &kvop.RangeArgs{To: []byte(to), FewerThan: limit + 1}}
}

func deletedKeys(res machine.Result) (keys []string) {
	for _, c := range *res.Changes {
		if c.Deleted && c.Index == res.Index {
			keys = append(keys, string(c.Key))
		}
	}
	return keys
}

// Goal: MACH-23, a range is deleted completely or not at all, and MACH-8, whatever the batches.
func TestARangeIsDeletedCompletelyOrNotAtAll(t *testing.T) {
	r := newTxnRig(t)
	record := kvop.LeaseRecordPrefix + "8000000000000001"
	limits := tinyLimits()
	limits.MaxKey = 64
	r.reopen(limits)
	for _, key := range []string{record, "a", "b", "c", queuedKey, "m", "z"} {
		require.Equal(t, machine.StatusOK, r.do(put(0, 0, key, "v")).Status)
	}
	r.do(apply(0, 0, kvop.Op{Kind: kvop.Delete, Key: []byte("c")}))
	require.Equal(t, machine.StatusInvalid, r.do(apply(0, 0, opDeleteRange("a", "z", 9), opGet("a"))).Status)
	require.Equal(t, machine.StatusConditionFailed, r.do(apply(0, 0, opDeleteRange("", "z", 2))).Status)
	require.True(t, r.get("a").Found)

	session := r.openSession()
	res := r.do(apply(session, 1, opDeleteRange("", "z", 3)))
	require.Equal(t, []string{"a", "b", "m"}, deletedKeys(res))
	require.Equal(t, []machine.OpResult{{Applied: true, Count: 3}}, res.Ops)
	r.do(put(0, 0, "b", "again"))
	require.Equal(t, res.Ops, r.do(apply(session, 1, opDeleteRange("", "z", 3))).Ops, "a retry gets the saved result")
	for key, found := range map[string]bool{record: true, "a": false, "b": true, queuedKey: true, "m": false, "z": true} {
		require.Equal(t, found, r.get(key).Found, key)
	}

	inOneBatch := open(t, openEngine(t, vfs.NewMem(), 0), limits)
	_, err := inOneBatch.Apply(r.log, nil)
	require.NoError(t, err)
	require.Equal(t, r.m.Hash(), inOneBatch.Hash())
}

// Goal: MACH-23, nothing reads or writes a range while its deletion is prepared, even after a
// restart. Locks in the range remain usable.
func TestAPreparedRangeDeleteHoldsAnExclusiveLock(t *testing.T) {
	r := newTxnRig(t)
	limits := tinyLimits()
	limits.MaxKey = 64
	r.do(apply(0, 0, kvop.Op{Kind: kvop.LeasedPut, Key: []byte("c"), TTL: time.Millisecond}))
	for i, holder := range []kvop.Op{opGet("absent"), opPut("absent", "v"), opRange("", "b", nil), opDeleteRange("", "b", 9)} {
		seq := uint64(10 + i)
		require.Equal(t, machine.StatusOK, r.do(prepare(seq, 1, holder)).Status)
		require.Equal(t, machine.StatusBlocked, r.do(apply(0, 0, opDeleteRange("a", "z", 9))).Status, "%v", holder.Kind)
		r.do(abortUpTo(seq, 1))
	}
	p := r.do(prepare(1, 1, opDeleteRange("a", "z", 9)))
	require.EqualValues(t, 1, p.Ops[0].Count)
	r.reopen(limits)
	for _, op := range []kvop.Op{opGet("absent"), opPut("absent", "v"), opRange("y", "", nil), opDeleteRange("", "b", 9)} {
		require.Equal(t, machine.StatusBlocked, r.do(apply(0, 0, op)).Status, "%v", op.Kind)
	}
	require.True(t, r.m.ReadBlocked([]byte("c")) && r.m.ScanBlocked([]byte("y")))
	require.False(t, r.m.ReadBlocked([]byte(queuedKey)) || r.m.ScanBlocked([]byte("z")))
	require.Equal(t, machine.StatusOK, r.do(apply(0, 0, opPut(queuedKey, "v"), opPut("z", "v"))).Status)
	for range 3 {
		r.do(machine.Command{Kind: machine.CmdAdvanceLeaseTime, Seq: uint64(time.Second)})
	}
	require.Equal(t, []string{"c"}, deletedKeys(r.do(commitPrepared(p.Index))))
	require.Empty(t, r.m.RangeLocks())
	require.True(t, r.get(queuedKey).Found)
}

// Goal: MACH-13 and MACH-9, range deletes need their feature level, and scan a bounded amount.
func TestRangeDeletesNeedTheirLevelAndAreBoundedInBytes(t *testing.T) {
	limits := tinyLimits()
	limits.MaxResult = 4 // 8 bytes of keys, and 64 with the values
	r := newRig(t, limits)
	status := func(from, to string) machine.Status { return r.do(apply(0, 0, opDeleteRange(from, to, 9))).Status }
	r.do(raise(feature.LevelBounds, 5))
	require.Equal(t, machine.StatusInvalid, status("", ""))
	r.do(raise(feature.LevelDeletion, 5))
	for key, size := range map[string]int{"aaaaa": 0, "bbbb": 0, "c": 31, "d": 32} {
		r.do(put(0, 0, key, strings.Repeat("v", size)))
	}
	require.Equal(t, machine.StatusConditionFailed, status("a", "c"))
	require.Equal(t, machine.StatusConditionFailed, status("c", ""))
	require.Equal(t, machine.StatusOK, status("b", "d"))
}

// Goal: MACH-22, a list omits the keys of a range delete that has committed, even if a participant
// has not deleted them yet.
func TestAListSeesACommittedRangeDelete(t *testing.T) {
	participant, deciding := newTxnRig(t), newRig(t, tinyLimits())
	var err error
	deciding.m, err = machine.Open(coordinator, owner, openEngine(t, vfs.NewMem(), 0), tinyLimits())
	require.NoError(t, err)
	deciding.do(raise(feature.MaxLevel, 5))
	participant.do(apply(0, 0, opPut("a", "v"), opPut("z", "v")))
	prepared := participant.do(prepare(1, 1, opDeleteRange("a", "z", 9)))
	list := func() (keys []string) {
		var cut machine.Cut
		for _, r := range []*rig{participant, deciding} {
			view, err := r.m.RangeView(0)
			require.NoError(t, err)
			defer view.Close()
			cut = append(cut, view)
		}
		pairs, _, err := cut.Page(machine.RangeQuery{Limit: 10, Bytes: 1000})
		require.NoError(t, err)
		for _, p := range pairs {
			keys = append(keys, string(p.Key))
		}
		return keys
	}
	require.Equal(t, []string{"a", "z"}, list())
	decided := deciding.do(commit(deciding.openSession(), 1, 3, []machine.PreparedRef{{Group: group, Index: prepared.Index}}, opDeleteRange("a", "z", 9)))
	require.Equal(t, machine.StatusOK, decided.Status)
	require.Equal(t, []string{"z"}, list())
}
