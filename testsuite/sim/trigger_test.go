package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// Goal: a fault waits for its trigger and hits the node that the trigger is about. If the trigger
// does not occur, the fault begins later. Method: kills for each trigger, in a cluster that gets a
// new member.
func TestFaultsWaitForTheirTrigger(t *testing.T) {
	kill := func(at time.Duration, m plan.Trigger) plan.Fault {
		return plan.Fault{At: at, For: 50 * time.Millisecond, Kind: plan.Kill, Targets: []int{1}, During: m, Concerned: true}
	}
	p := quiet(kill(250*time.Millisecond, plan.DuringChange))
	p.HealAt, p.Spares = 3*time.Second, 1
	p.Faults = append(p.Faults,
		plan.Fault{At: 500 * time.Millisecond, For: time.Second, Kind: plan.AddNode, Targets: []int{4}},
		kill(2*time.Second, plan.DuringSnapshot),
	)
	require.NoError(t, p.Validate())
	var began []FaultBegan
	r := Execute(p, Options{FaultBegan: func(f FaultBegan) { began = append(began, f) }})
	require.Empty(t, r.Verdict.Violations)
	require.Len(t, began, 3)
	require.Equal(t, plan.AddNode, began[0].Fault.Kind)
	require.Equal(t, plan.DuringChange, began[1].Fault.During)
	require.Equal(t, 4, began[1].Target)
	require.Equal(t, 1, began[2].Target, "nobody needs a snapshot")
	require.Greater(t, began[2].At, 2400*time.Millisecond)
}
