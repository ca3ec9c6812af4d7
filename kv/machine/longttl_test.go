package machine_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
)

// Goal: MACH-13, a TTL that released versions reject is only accepted from LevelBounds on, and its
// deadline does not overflow.
func TestLongTTLsRequireTheirFeatureLevel(t *testing.T) {
	r := newRig(t, tinyLimits())
	apply := func(op kvop.Op) machine.Status {
		return r.do(machine.Command{Kind: machine.CmdApply, Ops: []kvop.Op{op}}).Status
	}
	r.do(raise(feature.LevelExpiry, 5))
	require.Equal(t, machine.StatusOK, apply(timed("a", kvop.MaxPortableTTL)))
	require.Equal(t, machine.StatusInvalid, apply(timed("b", kvop.MaxPortableTTL+1)))
	require.Equal(t, machine.StatusInvalid, apply(onLease(kvop.Expire, "a", 0, kvop.MaxPortableTTL+1)))

	r.do(raise(feature.LevelBounds, 5))
	r.pass(time.Second)
	require.Equal(t, machine.StatusOK, apply(timed("b", kvop.MaxTTL)))
	require.Equal(t, machine.StatusInvalid, apply(timed("b", kvop.MaxTTL+1)))
	require.Equal(t, machine.StatusInvalid, apply(onLease(kvop.GrantLease, "c", kvop.LeaseBit|1, kvop.MaxLeaseTTL+1)))
	r.pass(2 * time.Second)
	r.reopen(tinyLimits())
	require.Equal(t, kvop.MaxTTL-2*time.Second, r.ttl(t, "b"))
}
