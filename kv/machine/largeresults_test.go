package machine_test

import (
	"math"
	"reflect"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
)

// roomyLimits has small values, and room for many sessions and results.
func roomyLimits() machine.Limits {
	l := machine.DefaultLimits()
	l.MaxValue = 2 << 10
	return l
}

// newLargeRig returns a rig at the given level whose key "big" has a value of the maximum size.
func newLargeRig(t *testing.T, level uint64) (r *rig, value string) {
	r, value = newRig(t, roomyLimits()), strings.Repeat("v", roomyLimits().MaxValue)
	r.do(raise(level, 5))
	r.do(put(0, 0, "big", value))
	return r, value
}

// Goal: MACH-9 and MACH-8, ApplyUpTo stops by the size of the results rather than of the entries,
// and the state does not depend on where it stops. Method: each kind of small command with a large
// result, at the level of released versions.
func TestApplyingStopsWhenResultsAreLarge(t *testing.T) {
	ifAbsent := kvop.Op{Kind: kvop.Put, Cond: kvop.CondAbsent, Key: []byte("big")}
	for name, command := range map[string]func(session, i uint64) machine.Command{
		"get":              func(_, _ uint64) machine.Command { return apply(0, 0, opPut("k", "v"), opGet("big")) },
		"failed condition": func(s, i uint64) machine.Command { return apply(s, i+1, ifAbsent) },
		"repetition":       func(s, _ uint64) machine.Command { return apply(s, 1, opGet("big")) },
		"prepare":          func(_, i uint64) machine.Command { return prepare(i+1, 1, opGet("big")) },
		"repeated prepare": func(_, _ uint64) machine.Command { return prepare(1, 1, opGet("big")) },
	} {
		t.Run(name, func(t *testing.T) {
			whole, value := newLargeRig(t, feature.LevelExpiry)
			parts, _ := newLargeRig(t, feature.LevelExpiry)
			session := whole.openSession()
			parts.openSession()
			var entries []raft.Entry
			for i := range uint64(50) {
				c := command(session, i)
				entries = append(entries, raft.Entry{Index: uint64(len(whole.log)) + 1 + i, Term: 3, Data: machine.AppendCommand(nil, &c)})
			}
			_, err := whole.m.Apply(entries, nil)
			require.NoError(t, err)
			for len(entries) > 0 {
				results, err := parts.m.ApplyUpTo(5*len(value), entries, nil)
				require.NoError(t, err)
				require.NotEmpty(t, results)
				require.LessOrEqual(t, len(results), 5)
				for _, res := range results {
					require.Equal(t, value, string(res.Ops[len(res.Ops)-1].Value))
				}
				entries = entries[len(results):]
			}
			require.Equal(t, whole.m.Hash(), parts.m.Hash())
			require.Equal(t, contents(t, whole.engine), contents(t, parts.engine))
		})
	}
}

// Goal: a burst of small entries that scan many keys does not share one apply job.
func TestApplyingStopsAfterLongScans(t *testing.T) {
	r, _ := newLargeRig(t, feature.LevelBounds)
	for i := range 1000 {
		r.do(put(0, 0, "k"+string(rune(i+1)), "v"))
	}
	check := apply(0, 0, kvop.Op{Kind: kvop.CheckRange, Key: []byte("k"), RangeArgs: &kvop.RangeArgs{Expect: kvop.Digest{Count: 1000}}})
	var entries []raft.Entry
	for i := range uint64(50) {
		entries = append(entries, raft.Entry{Index: uint64(len(r.log)) + 1 + i, Term: 3, Data: machine.AppendCommand(nil, &check)})
	}
	results, err := r.m.ApplyUpTo(100<<10, entries, nil)
	require.NoError(t, err)
	require.Len(t, results, 3)
}

// Goal: MACH-19, a session with large unacknowledged results waits for acknowledgements, but only
// with commands that ask for values, and never with its lowest number.
func TestLargeResultsWaitForAcknowledgements(t *testing.T) {
	r, value := newLargeRig(t, feature.LevelBounds)
	session := r.openSession()
	get := func(seq, acked uint64) machine.Result {
		c := apply(session, seq, opGet("big"))
		c.Acked = acked
		return r.do(c)
	}
	for seq := uint64(2); seq <= 65; seq++ {
		require.Equal(t, machine.StatusOK, get(seq, 0).Status, seq)
	}
	r.reopen(roomyLimits())
	require.Equal(t, machine.StatusWindowFull, get(66, 0).Status)
	require.Equal(t, machine.StatusOK, r.do(put(session, 67, "k", "v")).Status)
	require.Equal(t, value, string(get(65, 0).Ops[0].Value), "a repetition")
	require.Equal(t, machine.StatusOK, get(1, 0).Status)
	require.Equal(t, machine.StatusWindowFull, get(66, 1).Status)
	require.Equal(t, machine.StatusOK, get(66, 2).Status)
}

// Goal: MACH-13, below LevelBounds results are saved without a limit, as released versions do.
func TestLargeResultsAreNotLimitedBelowTheirLevel(t *testing.T) {
	r, _ := newLargeRig(t, feature.LevelExpiry)
	session := r.openSession()
	for seq := uint64(1); seq <= 100; seq++ {
		require.Equal(t, machine.StatusOK, r.do(apply(session, seq, opGet("big"))).Status)
	}
}

// Goal: MACH-19, the saved results of a group are bounded, at the cost of the session that has the
// most. Method: descending numbers, which the limit of a session does not stop.
func TestTheSessionWithTheLargestResultsIsEvicted(t *testing.T) {
	r, value := newLargeRig(t, feature.LevelBounds)
	modest, greedy := r.openSession(), r.openSession()
	r.do(apply(modest, 1, opGet("big")))
	seq := uint64(1000)
	for ; r.do(apply(greedy, seq, opGet("big"), opGet("big"))).Status == machine.StatusOK; seq-- {
		if seq == 800 {
			r.reopen(roomyLimits())
		}
	}
	require.InDelta(t, 512, 1000-seq, 3)
	require.Equal(t, machine.StatusSessionUnknown, r.do(put(greedy, 1, "k", "v")).Status)
	again := r.do(apply(modest, 1, opGet("big")))
	require.True(t, again.Duplicate)
	require.Equal(t, value, string(again.Ops[0].Value))
	require.Less(t, len(contents(t, r.engine)), 20, "the saved results are deleted")
}

// Goal: MACH-19, a transaction that reads waits while prepared transactions have read too much.
func TestPreparedReadsAreBounded(t *testing.T) {
	r := newRig(t, machine.DefaultLimits()).raised(feature.LevelBounds, 5)
	r.do(put(0, 0, "big", strings.Repeat("v", 1<<20)))
	first := r.do(prepare(1, 1, opGet("big")))
	for seq := uint64(2); seq <= 64; seq++ {
		require.Equal(t, machine.StatusOK, r.do(prepare(seq, 1, opGet("big"))).Status)
	}
	r.reopen(machine.DefaultLimits())
	require.Equal(t, machine.StatusBlocked, r.do(prepare(65, 1, opGet("big"))).Status)
	require.Equal(t, machine.StatusOK, r.do(prepare(66, 1, opPut("k", "v"))).Status)
	r.do(commitPrepared(first.Index))
	require.Equal(t, machine.StatusOK, r.do(prepare(65, 1, opGet("big"))).Status)
}

// Goal: a very large saved result is stored in pieces, comes back whole, and leaves nothing behind
// when it is acknowledged or its session is closed. Method: the highest sequence numbers.
func TestVeryLargeResultsAreStoredInPieces(t *testing.T) {
	r := newRig(t, machine.DefaultLimits()).raised(feature.LevelBounds, 5)
	var gets []kvop.Op
	for _, key := range []string{"a", "b", "c", "d", "e"} {
		r.do(put(0, 0, key, strings.Repeat(key, 1<<20)))
		gets = append(gets, opGet(key))
	}
	empty := len(contents(t, r.engine))
	session := r.openSession()
	get := func(seq, acked uint64) machine.Result {
		c := apply(session, seq, gets...)
		c.Acked = acked
		return r.do(c)
	}
	first := get(math.MaxUint64-1, math.MaxUint64-2)
	for _, value := range contents(t, r.engine) {
		require.LessOrEqual(t, len(value), 2<<20)
	}
	r.reopen(machine.DefaultLimits())
	requireIntact(t, r.engine)
	again := get(math.MaxUint64-1, 0)
	require.True(t, again.Duplicate)
	require.True(t, reflect.DeepEqual(first.Ops, again.Ops))

	require.Equal(t, machine.StatusOK, get(math.MaxUint64, math.MaxUint64-1).Status)
	require.Equal(t, empty+1+3, len(contents(t, r.engine)), "the session, and three pieces")
	r.do(machine.Command{Kind: machine.CmdCloseSession, Session: session})
	require.Equal(t, empty, len(contents(t, r.engine)))
}
