package server

import (
	"bytes"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
)

// withColdData returns an idle cluster with data in the logs and in the tables of its nodes.
func withColdData(t *testing.T, nodes int) *smallDisks {
	sizes := make([]int64, nodes) // Disks without a capacity have no reserve.
	d := onSmallDisks(t, 1, 0, sizes...)
	for range 40 {
		require.True(t, d.write("client", 30<<10))
	}
	time.Sleep(time.Second)
	for _, s := range d.servers {
		require.NoError(t, s.engine.Flush())
	}
	return d
}

func isData(name string) bool {
	return strings.HasSuffix(name, ".sst") || strings.HasSuffix(name, ".log")
}

func (d *smallDisks) flipBit(id env.NodeID, dir string) {
	require.NotEmpty(d, d.disks[id].FlipBit(d.servers[id].cfg.Dir+"/"+dir, isData, false))
}

func (d *smallDisks) scrub(id env.NodeID) *kvpb.ScrubStatus {
	s := d.servers[id]
	return must((&backend{s.node, s}).Scrub(d.Context()))
}

func TestARequestedScrubHasABoundedRate(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		d := withColdData(t, 1)
		pass := d.scrub(1)
		require.Greater(t, pass.Bytes, uint64(2*40*30<<10), "the log and the engine")
		require.GreaterOrEqual(t, pass.DurationMs, (pass.Bytes>>20-1)*1000/16)
		require.NotZero(t, pass.DurationMs)
		d.flipBit(1, datadir.EngineDir)
		require.NotEmpty(t, d.scrub(1).Damage)
		require.Equal(t, pass.Finished, d.status(1).Scrub.Finished)
	})
}

// digests returns the sum of each node for the only group.
func (d *smallDisks) digests() (sums []uint64) {
	s := d.servers[env.NodeID(d.status(1).Groups[0].LeaderNode)]
	var resp *kvpb.DigestResponse
	require.NoError(d, s.loop.Call(d.Context(), func() {
		s.node.Digest(&kvpb.DigestRequest{Partition: 1}, func(r *kvpb.DigestResponse) { resp = r })
	}))
	require.Equal(d, kvpb.Code_OK, resp.Code)
	time.Sleep(300 * time.Millisecond)
	for _, id := range sortedIDs(d.members) {
		digest := d.status(id).Groups[0].Digest
		require.Equal(d, resp.Index, digest.GetIndex(), "node %d", id)
		require.True(d, digest.Done)
		require.Greater(d, digest.Records, uint64(40))
		sums = append(sums, digest.Sum)
	}
	return sums
}

// REP-25.
func TestDigestsAgreeUnderLoadUnlessARecordDiffers(t *testing.T) {
	testsize.Require(t, testsize.Full)
	inVirtualTime(t, func(t *testing.T) {
		d := withColdData(t, 3)
		until := time.Now().Add(time.Second)
		var writers sync.WaitGroup
		for w := range 2 {
			writers.Go(func() {
				for i := 0; time.Now().Before(until); i++ {
					_, err := d.native.Put(t.Context(), fmt.Append(nil, "busy/", w), fmt.Append(nil, i))
					assert.NoError(t, err)
					time.Sleep(5 * time.Millisecond)
				}
			})
		}
		for range 3 {
			sums := d.digests()
			require.Equal(t, []uint64{sums[0], sums[0], sums[0]}, sums)
		}
		writers.Wait()

		// This change has valid checksums, and is in the last step of the digest.
		engine := d.servers[2].engine
		var last, value []byte
		lo, hi := machine.Span(1)
		require.NoError(t, engine.Scan(lo, hi, func(k, v []byte) bool {
			if bytes.Contains(k, []byte("data/")) {
				last = bytes.Clone(k)
				value = bytes.Clone(v)
			}
			return true
		}))
		value[len(value)-1]++
		batch := engine.NewBatch()
		batch.Set(last, value)
		require.NoError(t, engine.Apply(batch))
		sums := d.digests()
		require.Equal(t, sums[0], sums[2])
		require.NotEqual(t, sums[0], sums[1])
	})
}
