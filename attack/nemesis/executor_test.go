package nemesis

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/attack/course"
	"github.com/holdfastdb/holdfast/attack/relay"
	"github.com/holdfastdb/holdfast/checker/events"
)

// NEMESIS-5.
func TestRulesOfOverlappingFaultsAddUp(t *testing.T) {
	f := newFake(3)
	x := NewExecutor(f.target(), nil)
	forth, back := relay.Link{From: 1, To: 2}, relay.Link{From: 2, To: 1}
	x.SetBaseline(map[relay.Link]relay.Rule{forth: {Delay: 2, BytesPerSecond: 100}})
	stall, cut, slow := x.Begin("stall", nil), x.Begin("cut", nil), x.Begin("slow", nil)
	x.Disturb(stall, []relay.Link{forth}, relay.Rule{Hold: relay.HoldBoth})
	x.Disturb(cut, []relay.Link{forth, back}, relay.Rule{Cut: true})
	x.Disturb(slow, []relay.Link{forth}, relay.Rule{Delay: 3, BytesPerSecond: 50})
	require.Equal(t, map[relay.Link]relay.Rule{
		forth: {Delay: 5, BytesPerSecond: 50, Hold: relay.HoldBoth, Cut: true}, back: {Cut: true},
	}, f.rules)
	x.End(t.Context(), slow)
	x.End(t.Context(), cut)
	require.Zero(t, slow.Effects, "nothing passed that could have been delayed")
	require.Positive(t, cut.Effects)
	require.Equal(t, map[relay.Link]relay.Rule{forth: {Delay: 2, BytesPerSecond: 100, Hold: relay.HoldBoth}}, f.rules)
	x.Heal(t.Context())
	require.True(t, f.healthy())
}

// NEMESIS-5.
func TestEndUndoesOnlyItsOwnFault(t *testing.T) {
	ctx, f, c := t.Context(), newFake(3), course.New()
	x := NewExecutor(f.target(), c)
	first, again, kill, later := x.Begin("pause", nil), x.Begin("pause", nil), x.Begin("kill", nil), x.Begin("pause", nil)
	x.Pause(ctx, first, 1)
	x.Pause(ctx, again, 1)
	x.End(ctx, again)
	x.Kill(ctx, kill, 1)
	x.End(ctx, kill)
	x.End(ctx, kill)
	x.Pause(ctx, later, 1)
	x.End(ctx, first)
	require.True(t, f.paused[1])
	x.Heal(ctx)
	require.Empty(t, x.Errors())
	require.Equal(t, []string{"pause 1", "kill 1", "start 1", "pause 1", "resume 1"}, f.calls)
	var ends [][2]int
	for _, e := range c.End().Before() {
		if e.Kind == events.FaultEnd {
			ends = append(ends, [2]int{e.Fault, int(e.Count)})
		}
	}
	require.Equal(t, [][2]int{{again.Number, 0}, {kill.Number, 1}, {first.Number, 1}, {later.Number, 1}}, ends)
}

// The error may be the only sign that the node has crashed.
func TestExitDuringAKillIsAnErrorByDefault(t *testing.T) {
	f := newFake(1)
	f.before = func(_ string, id uint64) error {
		f.exit(id)
		return nil
	}
	x := NewExecutor(f.target(), nil)
	x.Kill(t.Context(), x.Begin("kill", nil), 1)
	require.Len(t, x.Errors(), 1)
}
