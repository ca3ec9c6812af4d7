package machine_test

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
)

func increment(session, seq uint64, key string, delta int64) machine.Command {
	return apply(session, seq, kvop.Op{Kind: kvop.Increment, Key: []byte(key), Delta: delta})
}

func newCounters(t *testing.T) *rig {
	return newRig(t, tinyLimits()).raised(feature.LevelLeases, 9)
}

// Goal: an increment takes effect once, and a retry gets the same sum. Method: retry it, before and
// after a restart.
func TestRepeatedIncrementCountsOnce(t *testing.T) {
	r := newCounters(t)
	s := r.openSession()
	first := r.do(increment(s, 1, "n", 5))
	require.Equal(t, "5", string(first.Ops[0].Value))
	require.Equal(t, first.Index, first.Ops[0].Version)
	r.do(increment(s, 2, "n", -7))
	r.reopen(tinyLimits())
	again := r.do(increment(s, 1, "n", 5))
	require.True(t, again.Duplicate)
	require.Equal(t, first.Ops, again.Ops)
	require.Equal(t, "-2", string(r.get("n").Value))
}

// Goal: an impossible increment changes nothing, and returns the value that it could not increment.
// Method: values that are not integers, and sums that overflow, alone and after other operations.
func TestImpossibleIncrementChangesNothing(t *testing.T) {
	for _, c := range []struct {
		value string
		delta int64
	}{
		{"", 0},
		{"x", 1},
		{"007", 1},
		{"-0", 1},
		{"+1", 1},
		{" 1", 1},
		{"1\n", 1},
		{"9223372036854775808", -1},
		{"9223372036854775807", 1},
		{"-1", math.MinInt64},
	} {
		r := newCounters(t)
		r.do(put(0, 0, "n", c.value))
		before := r.get("n")
		for _, cmd := range []machine.Command{
			increment(0, 0, "n", c.delta),
			apply(0, 0, kvop.Op{Kind: kvop.Put, Key: []byte("a")}, kvop.Op{Kind: kvop.Increment, Key: []byte("n"), Delta: c.delta}),
		} {
			res := r.do(cmd)
			require.Equal(t, machine.StatusConditionFailed, res.Status, "%q", c.value)
			last := res.Ops[len(res.Ops)-1]
			require.True(t, last.CondFailed)
			require.Equal(t, c.value, string(last.Value))
			require.Equal(t, before, r.get("n"))
			require.False(t, r.get("a").Found)
		}
	}
}

// Goal: below its feature level, an increment is treated as a command that cannot be decoded, as
// released versions treat it. Method: an increment that would also advance the log time.
func TestIncrementNeedsItsLevel(t *testing.T) {
	r := newRig(t, tinyLimits()).raised(feature.LevelRestore, 9)
	now := r.m.LogTime()
	c := increment(0, 0, "n", 1)
	c.Time = 99
	require.Equal(t, machine.StatusInvalid, r.do(c).Status)
	require.Equal(t, now, r.m.LogTime())
	r.do(raise(feature.LevelLeases, 9))
	require.Equal(t, machine.StatusOK, r.do(c).Status)
}
