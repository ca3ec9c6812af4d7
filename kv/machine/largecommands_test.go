package machine_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
)

// largeCommand returns a command that uses a few keys and leases many times.
func largeCommand(r *rand.Rand, index uint64) machine.Command {
	c := machine.Command{Kind: machine.CmdApply}
	area := byte('a' + r.IntN(8))
	switch r.IntN(4) {
	case 0:
		c = machine.Command{Kind: machine.CmdPrepare, Session: 1, Seq: index, Txn: &machine.TxnPart{Coordinator: 2, Attempt: machine.Attempt{Term: 1, Count: 1}}}
	case 1:
		if r.IntN(8) == 0 {
			return machine.Command{Kind: machine.CmdAdvanceLeaseTime, Seq: uint64(time.Second)}
		}
	}
	args := &kvop.RangeArgs{To: []byte{area + byte(1+r.IntN(2))}}
	if r.IntN(4) == 0 {
		c.Ops = []kvop.Op{{Kind: kvop.CheckRange, Key: []byte{area}, RangeArgs: args}}
		if r.IntN(2) == 0 {
			c.Ops[0].Kind = kvop.DeleteRange
			args.FewerThan = 100
		}
		return c
	}
	for range 1 + r.IntN(60) {
		value := fmt.Append(nil, r.IntN(1000))
		ttl := time.Duration(1+r.IntN(20)) * time.Second
		lease := kvop.LeaseBit | (index/64 + r.Uint64N(2))
		choices := []kvop.Op{
			{Kind: kvop.Put, Value: value, Expiry: r.IntN(2) == 0},
			{Kind: kvop.Get, Expiry: true},
			{Kind: kvop.Delete},
			{Kind: kvop.Increment, Delta: 1},
			{Kind: kvop.Expire, TTL: ttl},
			{Kind: kvop.LeasedPut, Value: value, TTL: ttl},
			{Kind: kvop.LeasedPut, Value: value, Lease: lease},
		}
		if c.Kind == machine.CmdApply {
			choices = append(choices, kvop.Op{Kind: kvop.GrantLease, Lease: lease, TTL: ttl}, kvop.Op{Kind: kvop.RenewLease, Lease: lease})
			if r.IntN(20) == 0 {
				choices = append(choices, kvop.Op{Kind: kvop.RevokeLease, Lease: lease})
			}
		}
		op := choices[r.IntN(len(choices))]
		op.Key = []byte{area, byte(r.IntN(5))}
		c.Ops = append(c.Ops, op)
	}
	return c
}

// MACH-8, MACH-31: indexes and early commits change no result. The expected hash is that of release
// c365d486, which has neither.
func TestLargeCommandsHaveTheirReleasedResults(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	m := newRig(t, machine.DefaultLimits()).raised(feature.LevelDeletion, 1).m
	var log []raft.Entry
	for index := uint64(2); index < 20_000; index++ {
		c := largeCommand(r, index)
		if index%2 == 1 && index > 8 {
			c = machine.Command{Kind: machine.CmdCommitPrepared, Txn: &machine.TxnPart{Index: index - 7}}
		}
		log = append(log, raft.Entry{Index: index, Term: 3, Data: machine.AppendCommand(nil, &c)})
	}
	sum := xxhash.New()
	large := map[machine.Status]int{}
	for batch := range slices.Chunk(log, 100) {
		results, err := m.Apply(batch, nil)
		require.NoError(t, err)
		for _, res := range results {
			for _, op := range res.Ops {
				fmt.Fprint(sum, op.Found, op.Version, op.Value, op.TTL, op.CondFailed)
			}
			if len(res.Ops) > 16 {
				large[res.Status]++
			}
		}
	}
	require.Greater(t, min(large[machine.StatusOK], large[machine.StatusConditionFailed]), 500)
	require.Equal(t, "e9d25f8f938cfbdb 6eee3ba058818312", fmt.Sprintf("%x %x", m.Hash(), sum.Sum64()))
}
