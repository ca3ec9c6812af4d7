package dev

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/cluster"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/keyops"
)

// locate repeats LOCATE until the leader confirms a location that is as wanted.
func (d *dialogue) locate(key string, wanted func(keyops.Location) bool) keyops.Location {
	d.t.Helper()
	for {
		var l keyops.Location
		d.ask(&l, "LOCATE %s", key)
		if l.Confirmed && wanted(l) {
			return l
		}
	}
}

// SHELL-6: each replica answers reads, which see the last write. LOCATE follows the loss of a
// leader.
func TestReadsTakeTurnsAmongTheNodesThatLocateShows(t *testing.T) {
	for name, draw := range map[string]func(*testing.T) options{"unsharded": testOptions, "sharded": shardedOptions} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := draw(t)
			o.timing = true
			d := converse(t, o)
			before := d.locate("a", func(l keyops.Location) bool { return len(l.Nodes) == 3 })
			require.EqualValues(t, o.partitions, before.Partitions)
			for i, holder := range before.Nodes {
				require.Equal(t, fmt.Sprint("127.0.0.1:", o.port+i), holder.Address)
				for write := 0; !strings.Contains(d.talk.String(), fmt.Sprintf("node %d)", holder.Node)); write++ {
					d.put("a", fmt.Sprint(write))
					d.holds("a", fmt.Sprint(write))
				}
			}

			d.ask(&nodeRow{}, "KILL %d", before.Leader)
			after := d.locate("a", func(l keyops.Location) bool { return l.Nodes[before.Leader-1].Silent })
			require.NotEqual(t, before.Leader, after.Leader)
			require.Equal(t, before.Hash, after.Hash)
			d.leave()
		})
	}
}

// The console of a local cluster names the command of the shell that starts a node again.
func TestConsoleAdvisesTheCommandsOfTheShell(t *testing.T) {
	t.Parallel()
	o := shardedOptions(t)
	d := converse(t, o)
	d.await(ledAll)
	d.ask(&nodeRow{}, "KILL 3")
	mover := cluster.Mover{Endpoints: []string{fmt.Sprint("127.0.0.1:", o.port)}}
	for advised := false; !advised; {
		state, err := mover.Overview(t.Context())
		if err != nil {
			continue
		}
		adviseShell(state)
		require.NotContains(t, fmt.Sprint(state.Problems), "holdfast server")
		advised = slices.ContainsFunc(state.Problems, func(p cluster.Problem) bool { return strings.Contains(p.Fix, "`START 3` in the shell") })
	}
	d.leave()
}
