package attack

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/holdfastdb/holdfast/attack/relay"
	"github.com/holdfastdb/holdfast/checker/events"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/testos"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/testsuite/live"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/transactions"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// ATTACK-4: plans of Draw are valid for the simulation, reproducible, and can be carried out
// completely.
func TestDrawnPlansAreValidAndCanBePlayed(t *testing.T) {
	testsize.Require(t, testsize.Full)
	h, injectors := &live.Holdfast{}, (&nemesis{run: &Run{Store: newActed()}}).engine().Injectors
	kinds := map[plan.FaultKind]bool{}
	for seed := range uint64(80) {
		for _, sharded := range []bool{false, true} {
			p := Draw(seed, sharded)
			for _, f := range p.Faults {
				require.True(t, injectors[f.Kind] != nil || h.Changes(f.Kind) || f.Kind == plan.CrashClient || slices.Contains(slices.Concat(shellFaults, speedFaults), f.Kind), f.Kind)
				kinds[f.Kind] = true
			}
			if seed >= 4 {
				continue // JSON is slow
			}
			var first, again bytes.Buffer
			require.NoError(t, p.Encode(&first))
			require.NoError(t, Draw(seed, sharded).Encode(&again))
			require.Equal(t, first.Bytes(), again.Bytes())
			back, err := plan.Decode(&first)
			require.NoError(t, err)
			require.Equal(t, sharded, back.Sharded())
		}
	}
	for _, k := range slices.Concat(anyCluster, oneGroup, partitions, shellFaults, speedFaults) {
		require.True(t, kinds[k], "%s is never drawn", k)
	}
}

// Kinds and triggers that a store cannot have are skipped and listed, and weaker forms have a
// remark.
func TestARunListsWhatIsNotPlayed(t *testing.T) {
	one := []int{1}
	p := &plan.Plan{
		Nodes: 3, HealAt: time.Second, Network: plan.Network{Loss: 0.1},
		Faults: []plan.Fault{
			{Kind: plan.Kill, Targets: one, During: plan.DuringSnapshot},
			{Kind: plan.BitRot, Targets: one},
			{At: time.Millisecond, Kind: plan.PowerLoss, Targets: one},
			{Kind: plan.BitRot, Targets: one},
			{Kind: plan.Replace, Targets: one},
		},
	}
	transactions.Workload.Add(p, transactions.Transaction{})
	res := playFake(t, newActed(), p)
	require.Equal(t, verdict.Pass, res.Verdict.Outcome, res.Verdict.Reasons)
	require.Equal(t, []string{"power-loss: as kill -9, which loses no unsynced data: the syncs of this store are not tracked"}, res.Differently)
	require.Equal(t, []string{
		"bit-rot: this run cannot inject it (faults: 2)",
		"loss and duplication of single messages: TCP hides the one and cannot do the other",
		"replace: this run cannot inject it (faults: 1)",
		"transactions: the clients of this store only have registers",
		"trigger snapshot: this store does not report its state, so such faults begin at their planned time",
	}, res.Skipped)

	dir := t.TempDir()
	require.NoError(t, res.Write(dir))
	text, err := os.ReadFile(filepath.Join(dir, sim.LiveFile))
	require.NoError(t, err)
	var saved struct{ Differently, Skipped []string }
	require.NoError(t, json.Unmarshal(text, &saved))
	require.Equal(t, res.Differently, saved.Differently)
	require.Equal(t, res.Skipped, saved.Skipped)
}

// linkless is a store on a system whose proxies cannot tell the links apart.
type linkless struct{ *acted }

func (linkless) CanDisturbLinks() error { return errors.New("not on this system") }

// Goal: faults that the system does not support are skipped with the reason, and the others decide
// whether the run is conclusive.
func TestFaultsOfLinksAreSkippedWhereTheyCannotWork(t *testing.T) {
	one := []int{1}
	p := &plan.Plan{Nodes: 3, HealAt: time.Second, Faults: []plan.Fault{{Kind: plan.Split, Targets: one}}}
	require.Equal(t, verdict.Vacuous, playFake(t, linkless{newActed()}, p).Verdict.Outcome)

	p.Faults = append(p.Faults, plan.Fault{Kind: plan.Kill, Targets: one})
	res := playFake(t, linkless{newActed()}, p)
	require.Equal(t, verdict.Pass, res.Verdict.Outcome, res.Verdict.Reasons)
	require.Empty(t, res.Differently)
	require.Equal(t, []string{
		"faults and delays of the network: not on this system",
		"split: this run cannot inject it (faults: 1)",
	}, res.Skipped)
}

// Each fault of the network has the same links as in the simulation.
func TestLinksOfFaults(t *testing.T) {
	l := func(pairs ...uint64) (out []relay.Link) {
		for i := 0; i < len(pairs); i += 2 {
			out = append(out, relay.Link{From: pairs[i], To: pairs[i+1]})
		}
		return out
	}
	const three, four = 3, 4
	for name, c := range map[string]struct {
		fault plan.Fault
		nodes int
		want  []relay.Link
	}{
		"isolate":               {plan.Fault{Kind: plan.Isolate}, three, l(0, 2, 1, 2, 2, 1, 2, 3, 3, 2)},
		"isolate, but clients":  {plan.Fault{Kind: plan.Isolate, Param: 1}, three, l(1, 2, 2, 1, 2, 3, 3, 2)},
		"one-way out":           {plan.Fault{Kind: plan.OneWay}, three, l(2, 1, 2, 3)},
		"one-way in":            {plan.Fault{Kind: plan.OneWay, Param: 1}, three, l(1, 2, 3, 2)},
		"clog":                  {plan.Fault{Kind: plan.Clog}, three, l(2, 1, 2, 3)},
		"bridge":                {plan.Fault{Kind: plan.Bridge}, three, l(2, 3, 3, 2)},
		"ring":                  {plan.Fault{Kind: plan.Ring}, four, l(1, 3, 2, 4, 3, 1, 4, 2)},
		"split":                 {plan.Fault{Kind: plan.Split, Targets: []int{3}}, three, l(1, 3, 2, 3, 3, 1, 3, 2)},
		"split with the leader": {plan.Fault{Kind: plan.Split, Targets: []int{3}, Leader: true}, three, l(1, 2, 2, 1, 2, 3, 3, 2)},
	} {
		require.ElementsMatch(t, c.want, linksOf(&c.fault, 2, c.nodes), name)
	}
}

// Network faults alternate between stalling and cutting, on top of the delays of the plan.
func TestRulesOfAPlan(t *testing.T) {
	p := &plan.Plan{Network: plan.Network{DelayBase: 4 * time.Millisecond}}
	half := relay.Rule{Delay: 2 * time.Millisecond}
	require.Equal(t, map[relay.Link]relay.Rule{{From: 1, To: 2}: half, {From: 2, To: 1}: half}, baseline(p, []uint64{1, 2}))
	p.Network.DelayBase = leastDelay
	require.Empty(t, baseline(p, []uint64{1, 2}))
	require.Equal(t, relay.Rule{Hold: relay.HoldBoth}, ruleOf(&plan.Fault{Kind: plan.Isolate}, 0))
	require.Equal(t, relay.Rule{Cut: true}, ruleOf(&plan.Fault{Kind: plan.Isolate}, 1))
	require.Equal(t, relay.Rule{Hold: relay.HoldBoth}, ruleOf(&plan.Fault{Kind: plan.Clog}, 1))
}

// ATTACK-3, PLAN-5
func TestWhatNoStoreSurvivesIsNotPlayed(t *testing.T) {
	at := func(ms time.Duration, kind plan.FaultKind, node int) plan.Fault {
		return plan.Fault{At: ms * time.Millisecond, For: 100 * time.Millisecond, Kind: kind, Targets: []int{node}}
	}
	const forbidden = ": held back while no cluster could have survived it"
	for name, c := range map[string]struct {
		faults   []plan.Fault
		stayDead []int
		calls    []string
		skipped  []string
	}{
		"a second disk": {
			faults: []plan.Fault{at(1, plan.Wipe, 1), at(500, plan.Wipe, 2)},
			calls:  []string{"wipe 1", "start 1"}, skipped: []string{"wipe" + forbidden},
		},
		"a disk, with a node that stays dead": {
			faults: []plan.Fault{at(1, plan.Wipe, 1)}, stayDead: []int{2},
			calls: []string{"kill 2"}, skipped: []string{"wipe" + forbidden},
		},
		"the disk of a node that is down": {
			faults: []plan.Fault{at(1, plan.Kill, 1), at(2, plan.Wipe, 1)},
			calls:  []string{"kill 1", "start 1", "wipe 1", "start 1"},
		},
		"a change waits for a new disk": {
			faults: []plan.Fault{at(1, plan.Wipe, 1), at(2, plan.AddNode, 4)},
			calls:  []string{"wipe 1", "start 1", "add-node 4"},
		},
		"a disk after a change": {
			faults: []plan.Fault{at(1, plan.AddNode, 4), at(2, plan.Wipe, 1)},
			calls:  []string{"add-node 4"}, skipped: []string{"wipe: after a change of members or nodes, its target might never get a replica again"},
		},
		"too few members": {
			faults: []plan.Fault{at(1, plan.RemoveNode, 1), at(2, plan.AddNode, 4), at(3, plan.AddNode, 4), at(4, plan.RemoveNode, 1)},
			calls:  []string{"add-node 4", "remove-node 1"}, skipped: []string{"add-node: no spare node was left", "remove-node: a live run keeps three members"},
		},
		"too few voters": {
			faults: []plan.Fault{at(1, plan.AddNode, 4), at(2, plan.Demote, 1), at(3, plan.Demote, 3)}, stayDead: []int{2},
			calls: []string{"add-node 4", "demote 1", "kill 2"}, skipped: []string{"demote" + forbidden},
		},
	} {
		s := newActed()
		res := playFake(t, s, &plan.Plan{Nodes: 3, Spares: 1, HealAt: time.Second, Faults: c.faults, StayDead: c.stayDead})
		require.Equal(t, c.calls, s.calls, name)
		require.ElementsMatch(t, c.skipped, res.Skipped, name)
	}
}

// ATTACK-1: a kind that should have been played but never took effect makes the run inconclusive.
func TestEachKindNeedsItsEvidence(t *testing.T) {
	p := &plan.Plan{Nodes: 3, HealAt: time.Second, Faults: []plan.Fault{{Kind: plan.Kill, Targets: []int{1}}}}
	require.Equal(t, verdict.Pass, playFake(t, newActed(), p).Verdict.Outcome)
	p.Faults = append(p.Faults, plan.Fault{Kind: plan.Isolate, Targets: []int{1}}) // no bytes cross its links
	v := playFake(t, newActed(), p).Verdict
	require.Equal(t, verdict.Vacuous, v.Outcome)
	require.Equal(t, []string{"fault isolate took effect is 0, needs at least 1: the plan has faults of kind isolate"}, v.Reasons)
}

// Goal: ATTACK-2: a timeout is no violation, and the reason has the number of attempts. Method: all
// nodes stay dead, which no valid plan asks for.
func TestSilenceAfterHealingLeavesTheVerdictUnknown(t *testing.T) {
	v := playFake(t, newActed(), &plan.Plan{Nodes: 3, HealAt: time.Second, StayDead: []int{1, 2, 3}}).Verdict
	require.Equal(t, verdict.Unknown, v.Outcome, v.Reasons)
	require.Regexp(t, `client 1 did not get through with a get of "k" within the bound \(attempts: [1-9]\d*\), at last: no node runs`, v.Reasons[0])
}

// Goal: a run finds the lost writes of a store whose code it does not know, and Porcupine agrees.
func TestAStoreThatForgetsIsCaught(t *testing.T) {
	s := newActed()
	s.forgets = true
	v := playFake(t, s, &plan.Plan{Nodes: 3, HealAt: time.Second}).Verdict
	require.Len(t, v.Violations, 1)
	require.Equal(t, "linearizability/no-order-for-get", v.Violations[0].Fingerprint)
	require.EqualValues(t, 2, v.Evidence.Count(sim.CounterDecided), "the key of the plan, and the one that clients read first")
}

// Goal: a fault waits for its trigger in the statuses of real servers, and hits the node concerned.
// Method: a node is paused when it asks for votes, which it does only once the others are killed.
func TestFaultsWaitForTheirTrigger(t *testing.T) {
	testsize.Require(t, testsize.Full)
	t.Parallel()
	binary := program(t)
	const ms = time.Millisecond
	p := DrawRegisters(2, false)
	p.Nodes, p.Spares, p.HealAt, p.Network, p.Operations = 3, 0, 6*time.Second, plan.Network{FIFO: true}, p.Operations[:20]
	p.Faults = []plan.Fault{
		{At: 100 * ms, For: 100 * ms, Kind: plan.Pause, Targets: []int{1}, During: plan.DuringElection, Concerned: true},
		// Without the other nodes, the election of node 3 does not end.
		{At: 500 * ms, For: 3 * time.Second, Kind: plan.Kill, Targets: []int{1}},
		{At: 500 * ms, For: 3 * time.Second, Kind: plan.Kill, Targets: []int{2}},
	}
	require.NoError(t, p.Validate())
	pausedCandidate := func(res *Result) bool {
		return res.Verdict.Evidence.Count(plan.CounterTriggered) == 1 && slices.ContainsFunc(res.Course.Before(), func(e events.Event) bool {
			return e.Kind == events.Fault && e.Name == plan.Pause.Name && e.Targets[0] == 3
		})
	}
	res := AtAnyPace(verdict.Pass, func(scale float64) *Result { return playOnce(t, binary, p, scale) }, pausedCandidate)
	require.Equal(t, verdict.Pass, res.Verdict.Outcome, res.Verdict.Reasons)
	require.True(t, pausedCandidate(res))
}

// Goal: a slower run never replaces a bad verdict. Method: runs whose outcomes are given.
func TestOnlyRunsThatTestedTooLittleAreRepeated(t *testing.T) {
	runs := func(want verdict.Outcome, enough bool, outcomes ...verdict.Outcome) (count int) {
		AtAnyPace(want, func(float64) *Result {
			res := &Result{}
			res.Verdict.Outcome = outcomes[min(count, len(outcomes)-1)]
			count++
			return res
		}, func(*Result) bool { return enough })
		return count
	}
	require.Equal(t, 2, runs(verdict.Pass, true, verdict.Vacuous, verdict.Pass))
	require.Equal(t, 3, runs(verdict.Violated, true, verdict.Pass, verdict.Vacuous, verdict.Violated))
	require.Equal(t, 5, runs(verdict.Pass, false, verdict.Pass))
	for _, bad := range []verdict.Outcome{verdict.Violated, verdict.Unknown, verdict.Stalled} {
		require.Equal(t, 2, runs(verdict.Pass, false, verdict.Pass, bad, verdict.Pass), bad)
	}
}

// program builds the holdfast program.
func program(t *testing.T) string {
	t.Helper()
	testos.RequireServers(t)
	binary, err := live.Build(t.Context(), t.TempDir())
	require.NoError(t, err)
	return binary
}

// playReal plays a plan to a cluster of real servers.
func playReal(t *testing.T, binary string, p *plan.Plan, options ...func(*Run)) *Result {
	t.Helper()
	return AtAnyPace(verdict.Pass, func(scale float64) *Result { return playOnce(t, binary, p, scale, options...) }, nil)
}

func playOnce(t *testing.T, binary string, p *plan.Plan, scale float64, options ...func(*Run)) *Result {
	t.Helper()
	h, err := live.NewHoldfast(binary, t.TempDir(), p, scale)
	require.NoError(t, err)
	defer func() { require.NoError(t, h.Close()) }()
	r := &Run{Store: h, Plan: p, Scale: scale, Patience: 5 * time.Minute, Log: t.Logf}
	for _, set := range options {
		set(r)
	}
	res, err := r.Play(t.Context())
	require.NoError(t, err)
	return res
}

// Goal: clients notice changes of members and the loss of a leader only by latency, and the run's
// directory is complete. Method: nodes are added, leadership is transferred, the leader is killed
// and removed, under gets, writes, multi-key operations and scans. Each operation must succeed; the
// directory is read back.
func TestMembersChangeUnderAttack(t *testing.T) {
	testsize.Require(t, testsize.Full)
	t.Parallel()
	binary := program(t)
	p := DrawRegisters(2, false)
	p.Nodes, p.Spares, p.HealAt, p.Network = 3, 1, 4*time.Second, plan.Network{FIFO: true}
	p.Operations, p.Settings.OperationTimeout = p.Operations[:200], 10*time.Minute
	takeAlong(p)
	for i := range p.Operations {
		p.Operations[i].NoSession = false // such writes are not retried
	}
	p.Faults = []plan.Fault{
		{At: 100 * time.Millisecond, Kind: plan.AddNode, Targets: []int{4}},
		{At: time.Second, Kind: plan.TransferLeader, Targets: []int{1}, Param: 1},
		{At: 2 * time.Second, For: 500 * time.Millisecond, Kind: plan.Kill, Leader: true, Targets: []int{1}},
		{At: 3 * time.Second, Kind: plan.RemoveNode, Leader: true, Targets: []int{1}},
		{At: 3 * time.Second, Kind: plan.AddNode, Targets: []int{4}},
	}
	require.NoError(t, p.Validate())
	// Only the Go client retries, and only through target.Client does no operation give up early.
	res := playReal(t, binary, p, func(r *Run) { r.RegistersOnly = true })
	require.Equal(t, verdict.Pass, res.Verdict.Outcome, res.Verdict.Reasons)
	require.Positive(t, res.Verdict.Evidence.Count(plan.AddNode.Group()))
	require.Positive(t, res.Verdict.Evidence.Count(counterSeveral))
	require.Positive(t, res.Verdict.Evidence.Count(counterScans))
	require.Empty(t, res.Differently)
	for i := range res.History.Operations {
		op := &res.History.Operations[i]
		require.Equal(t, history.OK, op.Outcome, "%s of %s: %s", op.Kind, op.Key, op.Error)
	}

	kept := filepath.Join(t.TempDir(), "kept")
	require.NoError(t, res.Write(kept))
	var s Summary
	text, err := os.ReadFile(filepath.Join(kept, "live.json"))
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(text, &s))
	require.Equal(t, "pass", s.Outcome)
	f, err := os.Open(filepath.Join(kept, "plan.json"))
	require.NoError(t, err)
	defer f.Close()
	_, err = plan.Decode(f)
	require.NoError(t, err)
	again, hash, err := sim.ReadPlan(kept)
	require.NoError(t, err)
	require.Empty(t, hash, "a live run has no course that can be had again")
	require.Equal(t, p.Faults, again.Faults)
	page, err := os.ReadFile(filepath.Join(kept, sim.ReportFile))
	require.NoError(t, err)
	require.Contains(t, string(page), "live run of holdfast, seed 2")
	requireCourse(t, res)
}
