package nemesis

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/attack/course"
	"github.com/holdfastdb/holdfast/attack/disk"
	"github.com/holdfastdb/holdfast/checker/events"
	"github.com/holdfastdb/holdfast/checker/verdict"
)

// played is the result of Inject in virtual time.
type played struct {
	*Report
	log    []string
	events []events.Event
	took   time.Duration
}

// play runs Inject, and cancels it after the timeout.
func play(t *testing.T, p Plan, target Target, timeout time.Duration) (out played) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		defer cancel()
		c, begun := course.New(), time.Now()
		out.Report = Inject(ctx, p, target, c, func(line string) { out.log = append(out.log, line) })
		out.took, out.events = time.Since(begun), c.End().Before()
	})
	return out
}

func (p played) outcome() verdict.Outcome {
	p.Case.Evidence.Add(verdict.CounterAcknowledged, 1)
	return verdict.Judge(p.Case).Outcome
}

func TestEveryKindIsInjectedLoggedAndUndone(t *testing.T) {
	p := once(
		Fault{Kind: Kill, Nodes: "1"}, Fault{Kind: Pause, Nodes: "3, 2"}, Fault{Kind: Partition, Nodes: "1"},
		Fault{Kind: Delay, Nodes: "all", Delay: time.Second}, Fault{Kind: PowerLoss, Nodes: "2"},
		Fault{Kind: Wipe, Nodes: "3"}, Fault{Kind: Corrupt, Nodes: "3"}, Fault{Kind: PauseClient},
	)
	f := newFake(3)
	got := play(t, p, f.target(), time.Hour)
	require.NoError(t, got.Err)
	require.Equal(t, []string{
		"kill: node 1 is killed", "kill: node 1 is restarted",
		"pause: nodes 2, 3 are paused", "pause: nodes 2, 3 are resumed",
		"partition: node 1 is cut off from nodes 2, 3 (connections stall)", "partition: the network is restored",
		"delay: traffic between nodes 1, 2, 3 is delayed by 1s", "delay: the network is restored",
		"power-loss: node 2 is without power", "power-loss: node 2 lost 7 unsynced bytes of wal", "power-loss: node 2 is restarted",
		"wipe: node 3 is killed and wiped", "wipe: node 3 lost 7 files", "wipe: node 3 is restarted",
		"corrupt: node 3 is killed and corrupted", "corrupt: node 3: flipped a bit of wal", "corrupt: node 3 is restarted",
		"pause-client: client 4 is paused", "pause-client: client 4 is resumed",
	}, got.log[:19])
	require.Equal(t, p.For, got.took)
	require.True(t, f.healthy())
	require.Equal(t, verdict.Pass, got.outcome())
	require.EqualValues(t, 7, got.Case.Evidence.Count(CounterLostBytes))
	for i, fault := range p.Faults {
		begin, end := got.events[2*i], got.events[2*i+1]
		require.Equal(t, []any{events.Fault, string(fault.Kind), i + 1}, []any{begin.Kind, begin.Name, begin.Fault})
		require.Equal(t, []any{events.FaultEnd, string(fault.Kind), i + 1}, []any{end.Kind, end.Name, end.Fault})
		require.EqualValues(t, fault.For, end.At-begin.At)
		require.Positive(t, end.Count)
	}
	require.Equal(t, []int{2, 3}, got.events[2].Targets)
	require.Equal(t, events.Healed, got.events[len(got.events)-1].Kind)
}

func TestFaultsOfSpeedAreInjectedAndALimitOutlastsThem(t *testing.T) {
	p := once(
		Fault{Kind: SlowSync, Nodes: "1,2", Delay: time.Second}, Fault{Kind: HangSync, Nodes: "3"},
		Fault{Kind: Throttle, Nodes: "1", Bandwidth: "80 kbit/s"}, Fault{Kind: Burst, Rate: 500},
	)
	f := newFake(3)
	target := f.target()
	target.Network = Limit(f, 3, "10Mbit")
	got := play(t, p, target, time.Hour)
	require.Equal(t, verdict.Pass, got.outcome())
	require.Equal(t, []string{"delay 1 1s", "delay 2 1s", "delay 3 " + disk.Forever.String(), "burst 500 6s"}, f.calls)
	require.Contains(t, got.log, "throttle: traffic between node 1 and nodes 2, 3 is limited to 80 kbit/s")
	require.Equal(t, got.events[7].At, got.Ended.UnixNano())
	require.Len(t, f.rules, 6)
	for _, rule := range f.rules {
		require.Equal(t, 1_250_000, rule.BytesPerSecond)
		require.True(t, rule.Shared)
	}
}

func TestNoFaultsJustWait(t *testing.T) {
	got := play(t, Plan{Nodes: 1, For: time.Minute}, Target{}, time.Hour)
	require.NoError(t, got.Err)
	require.Equal(t, time.Minute, got.took)
	require.Equal(t, verdict.Pass, got.outcome())
}

type unusedNetwork struct{ *fake }

func (n unusedNetwork) Unused() bool { return true }

// NEMESIS-4.
func TestFaultWithoutEffectIsInconclusive(t *testing.T) {
	for _, kind := range []Kind{Partition, Delay, PowerLoss, Wipe, Corrupt, PauseClient, SyncError, FullDisk, Clock, SlowSync, HangSync, Throttle, Burst} {
		f := newFake(3)
		f.idle = true
		p, target := once(Fault{Kind: Kill}, Fault{Kind: kind}), f.target()
		got := play(t, p, target, time.Hour)
		require.NoError(t, got.Err, kind)
		require.Equal(t, verdict.Vacuous, got.outcome(), kind)
		require.Contains(t, got.log[len(got.log)-1], "no effect", kind)
		require.True(t, f.healthy(), kind)

		target.Network = unusedNetwork{f}
		require.Equal(t, kind == Partition || kind == Delay || kind == Throttle, play(t, p, target, time.Hour).outcome() == verdict.Pass, kind)
	}
}

// NEMESIS-3.
func TestFaultThatFailsEndsTheRun(t *testing.T) {
	denied := errors.New("permission denied")
	for op, kind := range map[string]Kind{
		"kill": Kill, "start": Kill, "pause": Pause, "resume": Pause, "power": PowerLoss, "wipe": Wipe, "corrupt": Corrupt, "client": PauseClient,
	} {
		f := newFake(3)
		f.before = func(called string, _ uint64) error {
			if called == op {
				return denied
			}
			return nil
		}
		got := play(t, Plan{Nodes: 3, Tolerates: 1, For: time.Minute, Faults: []Fault{{Kind: kind}}}, f.target(), time.Hour)
		require.ErrorIs(t, got.Err, denied, op)
		require.Less(t, got.took, 10*time.Second, op)
		require.Equal(t, op != "start" && op != "resume", f.healthy(), op)
	}
	f := newFake(3)
	got := play(t, once(Fault{Kind: PowerLoss}), Target{Nodes: f}, time.Hour)
	require.ErrorContains(t, got.Err, "power-loss cannot be applied")
	require.Empty(t, f.calls, "a kill is no substitute")
}

// NEMESIS-3: the node exits before the fault, or just as it is hit.
func TestExitedNodeIsSkippedAndRestarted(t *testing.T) {
	for _, kind := range []Kind{Kill, Pause, Wipe, Corrupt} {
		for _, early := range []bool{true, false} {
			f := newFake(3)
			if early {
				f.exit(2)
			}
			f.before = func(op string, id uint64) error {
				if id == 2 && op != "start" {
					f.exit(2)
				}
				return nil
			}
			got := play(t, once(Fault{Kind: kind, Nodes: "1"}, Fault{Kind: kind, Nodes: "2"}), f.target(), time.Hour)
			require.NoError(t, got.Err)
			require.Contains(t, got.log, string(kind)+": node 2 is down already")
			require.True(t, f.healthy())
			require.Equal(t, verdict.Vacuous, got.outcome(), "each entry needs an effect of its own")
		}
	}
	f := newFake(3)
	f.exit(2)
	f.before = func(string, uint64) error { return errors.New("broken") }
	got := play(t, once(), f.target(), time.Hour)
	require.NoError(t, got.Err)
	require.Equal(t, []string{"heal: node 2 is down and cannot be restarted: broken"}, got.log)
}

func TestCancellationReturnsAtOnce(t *testing.T) {
	const during = 12 * time.Second
	for _, kind := range Kinds() {
		f := newFake(3)
		got := play(t, once(anyFault(kind)), f.target(), during)
		require.NoError(t, got.Err, kind)
		require.Equal(t, during, got.took, kind)
		require.Equal(t, verdict.Unknown, got.outcome(), kind)
		require.Equal(t, slices.Contains([]Kind{Partition, Delay, Pause, PauseClient, Clock, SlowSync, HangSync, Throttle, Burst, Command}, kind), f.healthy(), "%s: only killed nodes stay down", kind)
	}
}

func TestLeaderIsFoundWhenTheFaultBegins(t *testing.T) {
	broken := errors.New("command not found")
	for name, c := range map[string]struct {
		nodes   string
		answers []uint64
		err     error
		kills   string
		fails   string
	}{
		"after an election":       {nodes: "leader", answers: []uint64{0, 0, 2}, kills: "kill 2"},
		"by default":              {answers: []uint64{3}, kills: "kill 3"},
		"none":                    {nodes: "leader"},
		"none, by default":        {kills: "kill"},
		"query fails":             {nodes: "leader", err: broken, fails: broken.Error()},
		"query fails, by default": {err: broken, kills: "kill"},
		"not a node":              {nodes: "leader", answers: []uint64{4}, fails: "there is no node 4"},
	} {
		f := newFake(3)
		target := f.target()
		target.Leader = func(context.Context, []uint64) (id uint64, _ error) {
			if len(c.answers) > 0 {
				id, c.answers = c.answers[0], c.answers[1:]
			}
			return id, c.err
		}
		got := play(t, once(Fault{Kind: Kill, Nodes: c.nodes}), target, time.Hour)
		if c.fails == "" {
			require.NoError(t, got.Err, name)
		} else {
			require.ErrorContains(t, got.Err, c.fails, name)
		}
		if c.kills == "" {
			require.Empty(t, f.calls, name)
			require.Equal(t, verdict.Vacuous, got.outcome(), name)
		} else {
			require.Contains(t, f.calls[0], c.kills, name)
		}
	}
}

// Slow kills and starts neither shorten faults nor make them overlap.
func TestSlowTargetKeepsFaultsApart(t *testing.T) {
	f := newFake(3)
	f.before = func(string, uint64) error {
		time.Sleep(3 * time.Second)
		return nil
	}
	p := Plan{Nodes: 3, Tolerates: 1, For: time.Minute, Quiet: 2 * time.Second, Faults: []Fault{{Kind: Kill, For: time.Second}}}
	got := play(t, p, f.target(), time.Hour)
	require.NoError(t, got.Err)
	require.Greater(t, len(got.events), 10)
	for i := 1; i < len(got.events)-3; i += 2 {
		require.EqualValues(t, 7*time.Second, got.events[i].At-got.events[i-1].At)
		require.GreaterOrEqual(t, time.Duration(got.events[i+1].At-got.events[i].At), 750*time.Millisecond)
	}
}

func TestASeriesCrashesAsFastAsTheNodeRecovers(t *testing.T) {
	for recovery, least := range map[time.Duration]int{100 * time.Millisecond: 30, 3 * time.Second: 2} {
		c := &crashing{fake: newFake(1), recovery: recovery}
		p := Plan{Nodes: 1, For: 15 * time.Second, Series: true, Seed: 1, Faults: []Fault{{Kind: Kill}, {Kind: PowerLoss}}}
		got := play(t, p, Target{Nodes: c, Power: c, Crashes: c}, time.Hour)
		require.NoError(t, got.Err)
		require.True(t, c.healthy())
		require.GreaterOrEqual(t, got.Case.Evidence.Count(p.Counter(1)), int64(least))
		calls := strings.Join(c.calls, ", ")
		require.NotContains(t, calls, "too early", "a node gets to serve between two crashes")
		if least > 2 {
			require.Contains(t, calls, fmt.Sprintf("kill 1, arm %d, start 1, power 1", disk.PowerLossAtFirstSync))
			require.Contains(t, calls, fmt.Sprintf("power 1, arm %d, start 1, power 1", disk.PowerLossAtStart))
			require.Contains(t, got.log, "power-loss: node 1 is without power at sync wal; node 1 lost 7 unsynced bytes of wal")
		}
	}
}

func TestDiskErrorsEndWithAPowerLoss(t *testing.T) {
	for kind, want := range map[Kind]string{
		SyncError: "break 1 2, power 1, repair 1, start 1, break 1 1, repair 1, power 1, start 1, break 1 2, power 1, repair 1, start 1",
		FullDisk: strings.Repeat("break 1 3, repair 1, break 1 3, repair 1, power 1, start 1, ", 2) +
			"break 1 3, repair 1, break 1 3, kill 1, start 1, repair 1, power 1, start 1",
	} {
		f := newFake(1)
		p := Plan{Nodes: 1, For: 38 * time.Second, Quiet: 2 * time.Second, Faults: []Fault{{Kind: kind, For: 10 * time.Second}}}
		require.NoError(t, play(t, p, f.target(), time.Hour).Err)
		require.Equal(t, want, strings.Join(f.calls, ", "))
	}
}

// NEMESIS-2, NEMESIS-5.
func TestFaultsOfDifferentPartsOverlapUnlessDataIsDestroyed(t *testing.T) {
	for last, most := range map[Kind]int{Pause: 3, Wipe: 1} {
		f := newFake(3)
		p := Plan{Nodes: 3, Tolerates: 1, For: time.Minute, Overlap: true, Faults: []Fault{{Kind: Kill}, {Kind: Partition}, {Kind: Clock}, {Kind: last}}}
		got := play(t, p, f.target(), time.Hour)
		require.NoError(t, got.Err)
		require.Equal(t, verdict.Pass, got.outcome())
		require.True(t, f.healthy())
		active, peak := 0, 0
		for _, e := range got.events {
			active += map[events.Kind]int{events.Fault: 1, events.FaultEnd: -1}[e.Kind]
			peak = max(peak, active)
		}
		require.Equal(t, most, peak)
	}
}
