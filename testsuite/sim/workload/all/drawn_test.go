package all_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

func encoded(t require.TestingT, p *plan.Plan) string {
	var b bytes.Buffer
	require.NoError(t, p.Encode(&b))
	return b.String()
}

// Goal: every kind of fault is drawn, and plans with all of them are valid and survive their file.
// Method: draw many seeds, encode and decode.
func TestDrawnPlansOfAllKindsSurviveTheirFile(t *testing.T) {
	testsize.Require(t, testsize.Full)
	seen := make(map[plan.FaultKind]bool)
	for seed := range uint64(400) {
		p := plan.Draw(seed)
		again, err := plan.Decode(strings.NewReader(encoded(t, p)))
		require.NoError(t, err, "seed %d", seed)
		require.Equal(t, p, again)
		require.Equal(t, p, plan.Draw(seed))
		for _, f := range p.Faults {
			seen[f.Kind] = true
		}
	}
	drawnElsewhere := []string{"stray-client", "forged-order", "lose-messages", "delay-messages", "replay-messages", "outsider", "crash-on-table"}
	for _, k := range plan.Kinds() {
		require.Equal(t, !k.Sharded && !slices.Contains(drawnElsewhere, k.Name), seen[k], k.Name)
	}
}

// Goal: most nodes keep their data and return, whichever of them leads. Method: count the nodes
// that faults of drawn plans may cost, in the worst case.
func TestDrawnFaultsLeaveAMajority(t *testing.T) {
	losing := 0
	for seed := range uint64(400) {
		p := plan.Draw(seed)
		lost := make(map[string]bool)
		for _, n := range p.StayDead {
			lost[fmt.Sprint(n)] = true
		}
		for i, f := range p.Faults {
			switch f.Kind {
			case plan.HangDisk, plan.BitRot, plan.LoseFile, plan.Misdirect, plan.FailRead, plan.Wipe:
				name := fmt.Sprint(f.Targets[0])
				if f.Leader {
					name = fmt.Sprintf("leader at %d", i)
				}
				lost[name] = true
				losing++
			}
		}
		if len(lost) > 0 {
			require.Greater(t, p.Nodes, 2*len(lost), "seed %d", seed)
		}
	}
	require.Greater(t, losing, 50)
}

// Goal: a plan can be executed whatever is removed from it (PLAN-2). Method: remove each fault of
// drawn plans, and all but each.
func TestPlansStayValidWhenFaultsAreRemoved(t *testing.T) {
	for seed := range uint64(60) {
		p := plan.Draw(seed)
		faults := p.Faults
		for i := range faults {
			p.Faults = append(append([]plan.Fault(nil), faults[:i]...), faults[i+1:]...)
			require.NoError(t, p.Validate(), "seed %d without fault %d", seed, i)
			p.Faults = faults[i : i+1]
			require.NoError(t, p.Validate(), "seed %d with fault %d only", seed, i)
		}
	}
}

// Goal: with leases no clock drifts more than leases allow for. Method: drawn plans.
func TestDriftStaysWithinTheBoundOfLeases(t *testing.T) {
	leases, atBound := 0, 0
	for seed := range uint64(300) {
		p := plan.Draw(seed)
		if !p.Settings.LeaseReads {
			continue
		}
		leases++
		require.False(t, p.Settings.NoCheckQuorum)
		for _, f := range p.Faults {
			if f.Kind != plan.ClockDrift {
				continue
			}
			require.LessOrEqual(t, max(f.Param, -f.Param), int64(p.Settings.MaxClockDrift), "seed %d", seed)
			if max(f.Param, -f.Param) == int64(p.Settings.MaxClockDrift) {
				atBound++
			}
		}
	}
	require.Positive(t, leases)
	require.Positive(t, atBound)
}

// Goal: each part has its own random stream, so that drawing one does not change the others
// (PLAN-1). Method: the same seed with and without changes of members.
func TestMemberChangesLeaveTheRestOfThePlan(t *testing.T) {
	changed := 0
	for seed := range uint64(50) {
		without := plan.DrawWithout(seed, "plan/members")
		with := plan.Draw(seed)
		var others []plan.Fault
		for _, f := range with.Faults {
			if !f.Kind.Changes() {
				others = append(others, f)
			}
		}
		changed += len(with.Faults) - len(others)
		with.Faults, with.Spares = others, 0
		require.Equal(t, without, with)
	}
	require.Positive(t, changed)
}

// Goal: a correct cluster survives what overtime adds to a plan (PLAN-2, PLAN-4). Method: each
// fault of some drawn plans is replaced by its repeats, and the interruption is added.
func TestRepeatsKeepAPlanFair(t *testing.T) {
	for seed := range uint64(120) {
		p := plan.Swarm(seed/2, seed%2 == 1)
		require.Positive(t, p.Overtime)
		q := p.Clone()
		q.Faults = nil
		for i := range p.Faults {
			f := &p.Faults[i]
			if f.Kind.Changes() {
				q.Faults = append(q.Faults, *f)
				continue
			}
			repeats := p.Repeat(f, 0, i%4, f.At)
			require.Equal(t, f.Kind, repeats[0].Kind)
			if p.Sharded() && p.Lost() > 0 {
				require.Less(t, repeats[0].For, p.Sharding.DeadAfter)
			}
			q.Faults = append(q.Faults, repeats...)
		}
		if f := p.Interruption(); f != nil {
			q.Faults = append(q.Faults, *f)
		}
		q.SortFaults()
		require.NoError(t, q.Validate(), "seed %d", seed)
		require.NoError(t, q.Fair(), "seed %d", seed)
	}
}

// Goal: a mutation plans no fault for a time at which it would never begin. Method: mutations with
// pieces of other plans, which may be longer.
func TestMutatedFaultsBeginBeforeHealing(t *testing.T) {
	parent, other := plan.Swarm(1, false), plan.Swarm(2, false)
	if parent.HealAt > other.HealAt {
		parent, other = other, parent
	}
	for seed := range uint64(60) {
		p := plan.Mutate(seed, parent, other)
		for _, f := range p.Faults {
			require.Less(t, f.At, p.HealAt, "seed %d", seed)
		}
	}
}
