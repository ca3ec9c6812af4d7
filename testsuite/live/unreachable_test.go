package live

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/testport"
	"github.com/holdfastdb/holdfast/internal/testsize"
)

// Goal: PLACE-13 with real processes. A node that advertises a wrong address stops no repair, the
// status and the log name it, and it gets its share once the address is right. Method: four nodes;
// a fifth joins with the address of a closed port; one of the four is killed.
func TestRepairsGoAroundANodeWithAWrongAddress(t *testing.T) {
	t.Parallel()
	testsize.Require(t, testsize.Full)
	c := newCluster(t, ClusterConfig{Name: "around", Nodes: 5, InitialMembers: 4, Partitions: 8, Flags: []string{"--dead-after", "6s"}})
	ctx := testContext(t)
	require.NoError(t, c.StartAll(ctx, 1, 2, 3, 4))
	require.NoError(t, c.AtRest(ctx, 1, 2, 3, 4))

	wrong := testport.Address(t)
	require.NoError(t, c.Start(ctx, 5, "--join", c.endpoints(), "--advertise", wrong))
	named := "node 5 is unreachable: it reports, but other nodes cannot reach it at " + wrong
	require.NoError(t, await(ctx, "the status to name node 5", func() (bool, error) {
		exit, err := Exec(ctx, "", c.cfg.Binary, "cluster", "status", "--endpoints", c.endpoints())
		return strings.Contains(exit.Stdout, named), err
	}))
	require.NoError(t, c.Kill9(ctx, 4))
	require.NoError(t, c.AtRest(ctx, 1, 2, 3))

	logs := ""
	for id := range uint64(4) {
		text, err := os.ReadFile(c.Log(id + 1))
		require.NoError(t, err)
		logs += string(text)
	}
	require.Contains(t, logs, "other nodes cannot reach it at "+wrong)
	require.Regexp(t, `partition \d moves from nodes \[.*4.*\] to \[[123 ]+\]: node 4 is dead`, logs)

	require.NoError(t, c.Stop(ctx, 5))
	require.NoError(t, c.Enlist(ctx, 5))
	require.NoError(t, c.AtRest(ctx, 1, 2, 3, 5))
}
