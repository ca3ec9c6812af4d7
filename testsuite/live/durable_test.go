package live

import (
	"os"
	"path/filepath"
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

func TestOnlyAWipedNodeMaySetItsDataAside(t *testing.T) {
	c := &Cluster{nodes: []*node{
		{id: 1, data: t.TempDir()},
		{id: 2, data: t.TempDir(), everWiped: true},
		{id: 3, data: t.TempDir()},
		{id: 4, data: filepath.Join(t.TempDir(), "never started")},
	}}
	for _, n := range c.nodes[1:3] {
		require.NoError(t, os.Mkdir(filepath.Join(n.data, "damaged-1"), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(n.data, "damaged-1", "reason.txt"), []byte("a frame is damaged\n"), 0o600))
	}
	violations := c.dataSetAside()
	require.Len(t, violations, 1)
	require.Equal(t, "recovery/set-aside", violations[0].Fingerprint)
	require.Regexp(t, "^node 3 .*: a frame is damaged$", violations[0].Message)
}
