package node

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Goal: a backup is read while a flush of the engine hangs.
// Method: start a flush, and run every lane but the one that has it.
func TestHangingFlushDelaysNoBackup(t *testing.T) {
	r := newRig(t, 1).lead()
	r.pass(time.Second)
	r.expect(kvpb.Code_OK, &kvpb.Request{Kind: kvpb.RequestKind_SNAPSHOT_TAKE, Snapshot: 1})
	r.expect(kvpb.Code_OK, &kvpb.Request{Kind: kvpb.RequestKind_SNAPSHOT_CONFIRM, Snapshot: 1})

	r.n.flush.trim = true
	r.turn()
	require.True(t, r.n.flush.running)
	scan := r.call(&kvpb.Request{Kind: kvpb.RequestKind_SNAPSHOT_SCAN, Snapshot: 1})
	r.turn()
	for lane := range env.NumLanes {
		if !slices.Contains(r.jobs[lane], env.Job(&r.n.flush)) {
			r.run(lane)
		}
	}
	require.Equal(t, kvpb.Code_OK, scan.code())
}
