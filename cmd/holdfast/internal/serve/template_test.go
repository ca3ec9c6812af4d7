package serve

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/internal/testport"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// hang is how long a test waits for what must happen.
const hang = time.Minute

// SERVE-3: one template serves initial members and later nodes. Four nodes get the same --peers
// with three of them. The fourth starts first, waits for the others, and joins with its advertised
// address.
func TestOneTemplateServesInitialMembersAndLaterNodes(t *testing.T) {
	testsize.Require(t, testsize.Full)
	addresses := []string{testport.Address(t), testport.Address(t), testport.Address(t), testport.Address(t)}
	var peers []string
	for i, address := range addresses[:3] {
		peers = append(peers, fmt.Sprintf("%d=%s", i+1, address))
	}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	start := func(id uint64) *output.Buffer {
		o := oneNode(t)
		o.id, o.peers, o.advertise, o.listen = id, peers, addresses[id-1], ""
		o.partitions, o.replicas, o.deadAfter, o.weight, o.logLevel = 4, 3, time.Minute, 100, "info"
		log := &output.Buffer{}
		running.Go(func() {
			if err := run(ctx, &style.Streams{Out: log, Err: log}, o); err != nil {
				t.Errorf("node %d: %v", id, err)
			}
		})
		return log
	}
	log := start(4)
	require.Eventually(t, func() bool { return strings.Contains(log.String(), "waiting for the nodes in --peers") }, hang, time.Millisecond)
	for id := uint64(1); id <= 3; id++ {
		start(id)
	}
	require.Eventually(t, func() bool {
		p, err := nodestatus.QueryPlacement(t.Context(), addresses[0])
		return err == nil && slices.ContainsFunc(p.Nodes, func(n *kvpb.PlacedNode) bool { return n.Node == 4 && n.Address == addresses[3] })
	}, hang, 10*time.Millisecond, "node 4 joins")
	s, err := nodestatus.QueryNode(t.Context(), addresses[0])
	require.NoError(t, err)
	// Only the metadata group is created from --peers. Partitions are created later, on the nodes that
	// have joined by then, which may include node 4.
	report := nodeReport{status: s}
	meta := report.metadata()
	require.NotNil(t, meta, "node 1 has a replica of the metadata group")
	isInitialMember := func(node uint64) bool {
		m := memberOf(meta, node)
		return m != nil && m.Generation == 0
	}
	require.True(t, isInitialMember(1), "node 1 is an initial member of the metadata group")
	require.False(t, isInitialMember(4), "node 4 is not an initial member of the metadata group")
}

// A later node waits only for its cluster: a mistake that waiting cannot fix is rejected
// immediately, and SIGTERM ends the wait.
func TestALaterNodeWaitsOnlyForItsCluster(t *testing.T) {
	later := func(peer string) options {
		o := oneNode(t)
		o.id, o.peers, o.advertise = 7, []string{"1=" + peer}, o.listen
		return o
	}
	var talk bytes.Buffer
	o := later(testnode.Stub(t, working(7), nil))
	err := run(t.Context(), streams(&talk), o)
	require.ErrorContains(t, err, "node 7 is already a member")
	require.Contains(t, exit.Text(err), "--rejoin")

	o = later(testport.Address(t))
	require.NoError(t, startAndStop(t, o))
	require.NoDirExists(t, o.data)

	o.fresh = freshYes
	err = run(t.Context(), streams(&talk), o)
	require.ErrorContains(t, err, "--new cannot be used for node 7")
	require.Equal(t, exit.Usage, exit.Code(err))
}
