package node

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Goal: a node does not propose a TTL that older replicas would reject, and says what to do.
func TestLongTTLsAreRejectedBelowTheirFeatureLevel(t *testing.T) {
	r := leaderAt(t, feature.LevelExpiry)
	for _, kind := range []kvpb.OpKind{kvpb.OpKind_LEASED_PUT, kvpb.OpKind_EXPIRE} {
		c := r.call(writing(&kvpb.Op{Kind: kind, Key: []byte("k"), TtlMs: uint64(kvop.MaxPortableTTL.Milliseconds()) + 1}))
		require.Equal(t, kvpb.Code_INVALID, c.code())
		require.Contains(t, c.responses[0].Message, "a TTL of more than 10 years needs feature level 7, and the cluster has 6")
	}
}
