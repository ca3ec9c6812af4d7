package attack

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// rested is a store that comes to rest as it is told.
type rested struct {
	*acted
	found verdict.Case
	err   error
	died  []uint64
}

func (s *rested) Observed() verdict.Case { return verdict.Case{} }
func (s *rested) Said() []string         { return []string{"node 1: follower of term 3"} }

func (s *rested) Died() []uint64                                     { return s.died }
func (s *rested) Rest(context.Context) (found verdict.Case, e error) { return s.found, s.err }

// Goal: a mistake at rest, or a process that ended by itself, is a violation; a store that does not
// come to rest makes the verdict unknown (ATTACK-2, PROC-3). Method: check a run without faults and
// operations after each.
func TestWhatIsFoundAtRestIsJudged(t *testing.T) {
	wrong := verdict.Case{Violations: []verdict.Violation{*verdict.Violationf("placement", "not-as-planned", "node 4 still has replica 7")}}
	for _, c := range []struct {
		store *rested
		want  verdict.Outcome
		says  string
	}{
		{&rested{}, verdict.Pass, ""},
		{&rested{found: wrong}, verdict.Violated, "still has replica 7"},
		{&rested{died: []uint64{2}}, verdict.Violated, "node 2 ended by itself"},
		{&rested{err: errors.New("group 1: catching up")}, verdict.Unknown, "catching up\nwhat the nodes said last:\nnode 1: follower of term 3"},
	} {
		c.store.acted = newActed()
		res := playFake(t, c.store, &plan.Plan{Nodes: 3, HealAt: time.Second})
		require.Equal(t, c.want, res.Verdict.Outcome, res.Verdict.Reasons)
		require.Contains(t, fmt.Sprint(res.Verdict.Reasons), c.says)
	}
}

// Goal: a sharded cluster whose nodes join, leave and are killed ends as its table says. Method: a
// short run of real servers; the placement at rest is compared, and so are the tables before.
func TestPartitionsAreWhereTheyAreToBe(t *testing.T) {
	testsize.Require(t, testsize.Full)
	t.Parallel()
	binary := program(t)
	p := DrawRegisters(12, true)
	p.Nodes, p.Spares, p.HealAt, p.Network = 3, 1, 3*time.Second, plan.Network{FIFO: true}
	p.Operations = p.Operations[:100]
	p.Faults = []plan.Fault{
		{At: 100 * time.Millisecond, Kind: plan.Join, Targets: []int{4}},
		{At: time.Second, For: 500 * time.Millisecond, Kind: plan.Kill, Leader: true, Targets: []int{1}},
		{At: 2 * time.Second, Kind: plan.Reweight, Targets: []int{2}, Param: 50},
	}
	require.NoError(t, p.Validate())
	res := playReal(t, binary, p)
	require.Equal(t, verdict.Pass, res.Verdict.Outcome, res.Verdict.Reasons)
	for _, name := range []string{"placements at rest compared", "tables of partitions compared"} {
		require.Positive(t, res.Verdict.Evidence.Count(name), name)
	}
}
