package scenario

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/events"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

const ms = time.Millisecond

// planWith returns a plan for three nodes and a spare one, with an election timeout of 100 ms.
func planWith(faults ...plan.Fault) *plan.Plan {
	return &plan.Plan{
		Nodes: 3, Spares: 1, HealAt: 10 * time.Second, Faults: faults,
		Settings: plan.Settings{Heartbeat: 10 * ms, ElectionTimeout: 100 * ms},
	}
}

func hits(_ context.Context, f *Fault)   { f.Hit(true); f.Wait() }
func misses(_ context.Context, f *Fault) { f.Wait() }

// played is what an executor did.
type played struct {
	// course has the beginning of each fault and the healing, with their times.
	course  []string
	verdict verdict.Verdict
	Differences
}

// play executes a plan in virtual time. The engine's scale is 1 unless it is set.
func play(t *testing.T, p *plan.Plan, engine func(began time.Time) Engine) (out played) {
	synctest.Test(t, func(t *testing.T) {
		e := engine(time.Now())
		e.Began, e.Scale, e.Logf, e.Heal = time.Now(), max(e.Scale, 1), t.Logf, func(context.Context) {}
		var mu sync.Mutex
		e.Event = func(event events.Event) {
			mu.Lock()
			defer mu.Unlock()
			switch event.Kind {
			case events.Fault, events.Change:
				out.course = append(out.course, fmt.Sprint(time.Since(e.Began), " ", event.Name, " ", event.Targets))
			case events.Healed:
				out.course = append(out.course, fmt.Sprint(time.Since(e.Began), " healed"))
			}
		}
		var rec Record
		rec.Count(verdict.CounterAcknowledged, 1)
		NewExecutor(p, e, &rec).Run(t.Context())
		out.verdict, out.Differences = rec.Judge()
	})
	return out
}

func only(kind plan.FaultKind, inject Injector) func(time.Time) Engine {
	return func(time.Time) Engine { return Engine{Injectors: map[plan.FaultKind]Injector{kind: inject}} }
}

func TestAFaultWaitsForItsTriggerAndHitsTheNodeConcerned(t *testing.T) {
	voter := func(node uint64, both bool) *kvpb.GroupMember {
		return &kvpb.GroupMember{Node: node, Role: kvpb.MemberRole_VOTER, AlsoOutgoing: both}
	}
	learner := &kvpb.GroupMember{Node: 3, Role: kvpb.MemberRole_LEARNER, Promote: true}
	// Node 2 reports each state from 1.5 s on.
	for _, c := range []struct {
		trigger plan.Trigger
		state   *kvpb.GroupStatus
		want    string
	}{
		{plan.DuringElection, &kvpb.GroupStatus{Role: "candidate"}, "1.5s kill [2]"},
		{plan.DuringTransfer, &kvpb.GroupStatus{Role: "leader", TransferringTo: 3}, "1.5s kill [3]"},
		{plan.DuringChange, &kvpb.GroupStatus{Role: "leader", Configuration: []*kvpb.GroupMember{voter(2, false), learner}}, "1.5s kill [3]"},
		{plan.DuringChange, &kvpb.GroupStatus{Role: "leader", Joint: true, Configuration: []*kvpb.GroupMember{voter(2, true), voter(4, false)}}, "1.5s kill [4]"},
		{plan.DuringSnapshot, &kvpb.GroupStatus{Role: "leader", Peers: []*kvpb.PeerProgress{{Node: 1}, {Node: 3, NeedsSnapshot: true}}}, "1.5s kill [3]"},
		{plan.DuringReception, &kvpb.GroupStatus{Role: "follower", Snapshots: []*kvpb.SnapshotProgress{{Peer: 3, Chunks: 1}}}, "1.5s kill [2]"},
		// Without its trigger, the fault hits its own target after 20 election timeouts.
		{plan.DuringReception, &kvpb.GroupStatus{Role: "leader", Snapshots: []*kvpb.SnapshotProgress{{Sending: true, Chunks: 1}}}, "3s kill [1]"},
		{plan.DuringChange, &kvpb.GroupStatus{Role: "leader", Configuration: []*kvpb.GroupMember{voter(2, false)}}, "3s kill [1]"},
	} {
		p := planWith(plan.Fault{At: time.Second, Kind: plan.Kill, Targets: []int{1}, During: c.trigger, Concerned: true})
		got := play(t, p, func(began time.Time) Engine {
			return Engine{Injectors: map[plan.FaultKind]Injector{plan.Kill: hits}, Statuses: func(context.Context) []*kvpb.NodeStatus {
				if time.Since(began) < 1500*ms {
					return nil
				}
				return []*kvpb.NodeStatus{{Node: 2, Groups: []*kvpb.GroupStatus{c.state}}}
			}}
		})
		require.Equal(t, []string{c.want, "10s healed"}, got.course, c.trigger)
		require.Empty(t, got.Skipped)
	}
}

func TestAnEngineSaysWhatItCannotDo(t *testing.T) {
	p := planWith(
		plan.Fault{At: time.Second, Kind: plan.Kill, Leader: true, Targets: []int{1}, During: plan.DuringElection},
		plan.Fault{At: time.Second, Kind: plan.BitRot, Targets: []int{1}},
	)
	got := play(t, p, func(time.Time) Engine {
		return Engine{Injectors: map[plan.FaultKind]Injector{plan.Kill: hits}, Scale: 2, Leader: func(context.Context) uint64 { return 3 }}
	})
	require.Equal(t, []string{"2s kill [3]", "20s healed"}, got.course)
	require.Equal(t, verdict.Pass, got.verdict.Outcome)
	require.Equal(t, []string{
		"bit-rot: this run cannot inject it (faults: 1)",
		"trigger election: this store does not report its state, so such faults begin at their planned time",
	}, got.Skipped)

	p.Faults = p.Faults[1:]
	require.Equal(t, verdict.Vacuous, play(t, p, only(plan.Kill, hits)).verdict.Outcome, "no fault is left")
}

func TestAFaultWithoutEffectIsRepeatedIfThePlanHasOvertime(t *testing.T) {
	p := planWith(plan.Fault{At: time.Second, For: time.Second, Kind: plan.Wipe, Targets: []int{2}})
	thirdHits := func(_ context.Context, f *Fault) { f.Hit(f.Number == 3); f.Wait() }
	got := play(t, p, only(plan.Wipe, thirdHits))
	require.Equal(t, []string{"1s wipe [2]", "10s healed"}, got.course)
	require.Equal(t, verdict.Vacuous, got.verdict.Outcome)

	p.Overtime = time.Minute
	got = play(t, p, only(plan.Wipe, thirdHits))
	require.Equal(t, []string{"1s wipe [2]", "2.01s wipe [2]", "2.72s wipe [2]", "10s healed"}, got.course)
	require.Equal(t, verdict.Pass, got.verdict.Outcome)
	require.Empty(t, got.Differently)

	got = play(t, p, only(plan.Wipe, misses))
	require.Equal(t, verdict.Vacuous, got.verdict.Outcome)
	require.Equal(t, []string{"wipe: without overtime, since real clients stop at the time of healing"}, got.Differently)

	got = play(t, p, only(plan.Wipe, func(_ context.Context, f *Fault) { f.Skip("impossible") }))
	require.Equal(t, []string{"1s wipe [2]", "10s healed"}, got.course)
	require.Equal(t, []string{"wipe: impossible"}, got.Skipped)
}

func TestChangesGetOvertimeUntilOneIsDone(t *testing.T) {
	p := planWith(plan.Fault{At: 9 * time.Second, Kind: plan.AddNode, Targets: []int{4}})
	p.Overtime = 5 * time.Second
	for takes, healed := range map[time.Duration]string{500 * ms: "10s healed", 2950 * ms: "12s healed", time.Hour: "15s healed"} {
		got := play(t, p, only(plan.AddNode, func(_ context.Context, f *Fault) { f.Hit(f.executor.sleep(f.Attack, takes)) }))
		require.Equal(t, []string{"9s add-node [4]", healed}, got.course)
		require.Equal(t, takes < time.Hour, got.verdict.Outcome == verdict.Pass)
	}
}

// PLAN-5
func TestTheAtlasHoldsBackWhatNoClusterSurvives(t *testing.T) {
	wipe := func(at time.Duration, node int) plan.Fault {
		return plan.Fault{At: at, For: ms, Kind: plan.Wipe, Targets: []int{node}}
	}
	p := planWith(wipe(time.Second, 1), wipe(2*time.Second, 2), wipe(3*time.Second, 3), plan.Fault{At: 4 * time.Second, Kind: plan.RemoveNode, Targets: []int{3}})
	got := play(t, p, func(time.Time) Engine {
		return Engine{Injectors: map[plan.FaultKind]Injector{
			plan.Wipe:       func(_ context.Context, f *Fault) { f.Hit(f.Target != 1) },
			plan.RemoveNode: func(_ context.Context, f *Fault) { f.Hit(f.BeginStep(plan.Step{Do: plan.Remove, Node: f.Target})) },
		}}
	})
	require.Equal(t, []string{"1s wipe [1]", "2s wipe [2]", "4s remove-node [3]", "10s healed"}, got.course, "node 1 has lost nothing")
	require.Equal(t, []string{
		"remove-node: held back while no cluster could have survived it", "wipe: held back while no cluster could have survived it",
	}, got.Skipped)
}
