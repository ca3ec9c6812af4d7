package live

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

func TestOnlyDurableCommittedEntriesMustSurvive(t *testing.T) {
	d := durableEntries{}
	require.Nil(t, d.observe(1, &kvpb.GroupStatus{Group: 1, Replica: 1, Commit: 7, Durable: 9, Last: 10}))
	require.Nil(t, d.observe(1, &kvpb.GroupStatus{Group: 1, Replica: 1, Commit: 1, Durable: 7, Last: 7}), "a leader may replace the others")
	require.Nil(t, d.observe(1, &kvpb.GroupStatus{Group: 1, Replica: 2}), "a new replica starts empty")
	require.Nil(t, d.observe(1, &kvpb.GroupStatus{Group: 2, Replica: 1}))
	require.Equal(t, "recovery/entries-lost", d.observe(1, &kvpb.GroupStatus{Group: 1, Replica: 1, Last: 6}).Fingerprint)
}
