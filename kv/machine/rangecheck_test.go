package machine_test

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/holdfastdb/holdfast/internal/property"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
)

// opRange checks that a range has those of the keys that are in it.
func opRange(from, to string, versions map[string]uint64) kvop.Op {
	op := kvop.Op{Kind: kvop.CheckRange, Key: []byte(from), RangeArgs: &kvop.RangeArgs{To: []byte(to)}}
	for key, version := range versions {
		if key >= from && (to == "" || key < to) {
			op.RangeArgs.Expect.Add([]byte(key), version)
		}
	}
	return op
}

// Goal: MACH-21, a range check holds exactly if the range is as expected, and MACH-8, its result
// does not depend on the batches, even at the limit for scanned values. Method: random writes and
// checks against older states, applied one by one and in random batches.
func TestRangeChecksSeeExactlyTheChangesInTheirRange(t *testing.T) {
	limits := tinyLimits()
	limits.MaxResult = 4 // a command may scan 16 bytes
	keys := []string{"a", "b", "b\x00", "c", "\xff"}
	property.Check(t, func(t *rapid.T) {
		single := open(t, openEngine(t, vfs.NewMem(), 0), limits)
		var log []raft.Entry
		var statuses []machine.Status
		do := func(c machine.Command) machine.Status {
			log = append(log, raft.Entry{Index: uint64(len(log)) + 1, Term: 1, Data: machine.AppendCommand(nil, &c)})
			out, err := single.Apply(log[len(log)-1:], nil)
			require.NoError(t, err)
			statuses = append(statuses, out[0].Status)
			return out[0].Status
		}
		do(raise(feature.MaxLevel, 5))
		now, sizes := map[string]uint64{}, map[string]int{}
		states := []map[string]uint64{{}}
		for range 30 {
			key := rapid.SampledFrom(keys).Draw(t, "key")
			switch rapid.IntRange(0, 3).Draw(t, "kind") {
			case 0:
				do(apply(0, 0, kvop.Op{Kind: kvop.Delete, Key: []byte(key)}))
				delete(now, key)
				delete(sizes, key)
			case 1:
				sizes[key] = rapid.IntRange(0, 12).Draw(t, "size")
				do(put(0, 0, key, strings.Repeat("v", sizes[key])))
				now[key] = uint64(len(log))
			default:
				from := rapid.SampledFrom([]string{"", key}).Draw(t, "from")
				to := rapid.SampledFrom(append(slices.DeleteFunc(slices.Clone(keys), func(k string) bool { return k <= from }), "")).Draw(t, "to")
				seen := states[max(0, len(states)-1-rapid.IntRange(0, 4).Draw(t, "age"))]
				same, size := true, 0
				for _, k := range keys {
					if k >= from && (to == "" || k < to) {
						same, size = same && seen[k] == now[k], size+sizes[k]
					}
				}
				switch status := do(apply(0, 0, opRange(from, to, seen))); {
				case same && size > 16:
					require.Equal(t, machine.StatusInvalid, status)
				case same:
					require.Equal(t, machine.StatusOK, status)
				case size <= 16 || status != machine.StatusInvalid:
					require.Equal(t, machine.StatusConditionFailed, status)
				}
			}
			states = append(states, maps.Clone(now))
		}
		batched := open(t, openEngine(t, vfs.NewMem(), 0), limits)
		var results []machine.Result
		for batch := range slices.Chunk(log, rapid.IntRange(2, 16).Draw(t, "batch")) {
			var err error
			results, err = batched.Apply(batch, results)
			require.NoError(t, err)
		}
		for i := range results {
			require.Equal(t, statuses[i], results[i].Status, "entry %d", i+1)
		}
		require.Equal(t, single.Hash(), batched.Hash())
	})
}

// Goal: MACH-21, nothing changes a range while its check is prepared, even after a restart.
func TestAPreparedRangeIsLockedUntilItsLastHolderEnds(t *testing.T) {
	r := newTxnRig(t)
	expiring := r.do(apply(0, 0, kvop.Op{Kind: kvop.LeasedPut, Key: []byte("c"), TTL: time.Millisecond}))
	check := opRange("b", "d", map[string]uint64{"c": expiring.Ops[0].Version})
	first, second := r.do(prepare(1, 1, check, opGet("b"))), r.do(prepare(2, 1, check))
	require.Equal(t, machine.StatusOK, first.Status)
	require.Equal(t, machine.StatusOK, second.Status, "range locks are shared")
	require.Equal(t, []machine.KeyLock{{Key: "b", Readers: 1}}, r.m.Locks())
	expire := func() {
		for range 3 {
			r.do(machine.Command{Kind: machine.CmdAdvanceLeaseTime, Seq: uint64(time.Second)})
		}
	}
	for _, end := range []machine.Command{abortUpTo(1, 1), commitPrepared(second.Index)} {
		r.reopen(tinyLimits())
		for key, want := range map[string]machine.Status{"a": machine.StatusOK, "b": machine.StatusBlocked, "cc": machine.StatusBlocked, "d": machine.StatusOK} {
			require.Equal(t, want, r.do(put(0, 0, key, "v")).Status, key)
		}
		require.Equal(t, machine.StatusBlocked, r.do(prepare(3, 1, kvop.Op{Kind: kvop.Delete, Key: []byte("c")})).Status)
		require.Equal(t, machine.StatusOK, r.do(apply(0, 0, opGet("c"), check)).Status)
		expire()
		require.True(t, r.get("c").Found)
		r.do(end)
	}
	require.Empty(t, r.m.RangeLocks())
	expire()
	require.False(t, r.get("c").Found)
	require.Equal(t, machine.StatusOK, r.do(put(0, 0, "cc", "v")).Status)
}

// Goal: MACH-21, a range is not checked while a transaction that may have committed is going to
// insert a key into it.
func TestARangeCheckWaitsForPreparedWrites(t *testing.T) {
	r := newTxnRig(t)
	p := r.do(prepare(1, 1, opRange("", "", nil), opPut("c", "new")))
	require.Equal(t, machine.StatusOK, p.Status, "a transaction may write into its own range")
	require.Equal(t, machine.StatusOK, r.do(apply(0, 0, opRange("", "c", nil))).Status)
	require.Equal(t, machine.StatusBlocked, r.do(apply(0, 0, opRange("c", "", nil))).Status)
	require.Equal(t, machine.StatusBlocked, r.do(prepare(2, 1, opRange("c", "d", nil))).Status)
	r.do(commitPrepared(p.Index))
	require.Equal(t, machine.StatusConditionFailed, r.do(prepare(2, 1, opRange("c", "d", nil))).Status)
}

// Goal: MACH-13 and MACH-9, range checks need their feature level, and scan a bounded number of
// keys.
func TestRangeChecksAreInvalidBelowTheirLevelAndAboveTheirLimit(t *testing.T) {
	r := newRig(t, tinyLimits()).raised(feature.LevelExpiry, 5)
	require.Equal(t, machine.StatusInvalid, r.do(apply(0, 0, opRange("", "", nil))).Status)
	r.do(raise(feature.LevelBounds, 5))
	half := opRange("", "", nil)
	half.RangeArgs.Expect.Count = kvop.MaxRangeKeys / 2
	require.Equal(t, machine.StatusConditionFailed, r.do(apply(0, 0, half, half)).Status)
	half.RangeArgs.Expect.Count++
	require.Equal(t, machine.StatusInvalid, r.do(apply(0, 0, half, half)).Status)
}
