package attack

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/events"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// requireCourse holds the course of the run of TestMembersChangeUnderAttack to what its plan asks
// for.
func requireCourse(t *testing.T, res *Result) {
	t.Helper()
	all := append(append([]events.Event{}, res.Course.Before()...), res.Course.After()...)
	count := map[events.Kind]int{}
	begun, effects := map[int]events.Event{}, map[string]uint64{}
	for _, e := range all {
		count[e.Kind]++
		switch e.Kind {
		case events.Fault, events.Change:
			begun[e.Fault] = e
			require.Equal(t, e.Kind == events.Change, plan.KindOf(e.Name).Changes(), e.Name)
		case events.FaultEnd:
			require.Contains(t, begun, e.Fault, "what ends has begun")
			require.Equal(t, begun[e.Fault].Name, e.Name)
			effects[e.Name] += e.Count
		}
	}
	require.Equal(t, len(begun), count[events.FaultEnd], "all that begins ends")
	require.Equal(t, 1, count[events.Healed])
	for _, kind := range []plan.FaultKind{plan.AddNode, plan.Kill} {
		require.Positive(t, effects[kind.Name], kind)
	}
	require.GreaterOrEqual(t, count[events.Up], 5, "three founders, one to come, and the killed one again")
	require.Positive(t, count[events.Down])
	require.Positive(t, count[events.Role])
}

// Goal: the course has each fault with its targets and the number of its effects, and each change
// with its success. Method: a run against a store that only says yes, or no.
func TestCourseHasFaultsAndWhatTheyDid(t *testing.T) {
	for _, refuse := range []error{nil, errors.New("not now")} {
		s := newActed()
		s.refuse = refuse
		ms := time.Millisecond
		p := &plan.Plan{Nodes: 3, Spares: 1, HealAt: time.Second, Faults: []plan.Fault{
			{At: ms, For: 9 * ms, Kind: plan.Kill, Targets: []int{2}},
			{At: 2 * ms, For: 9 * ms, Kind: plan.Isolate, Targets: []int{3}},
			{At: 3 * ms, For: 9 * ms, Kind: plan.Blackout},
			{At: 4 * ms, For: 9 * ms, Kind: plan.Split, Targets: []int{3, 1}},
			{At: 5 * ms, Kind: plan.AddNode, Targets: []int{4}},
			{At: 20 * ms, For: time.Minute, Kind: plan.Pause, Targets: []int{1}},
		}}
		res := playFake(t, s, p)
		type fault struct {
			kind    events.Kind
			targets []int
			bit     uint64
		}
		got, byNumber, healed := map[string]fault{}, map[int]string{}, 0
		for _, e := range res.Course.Before() {
			switch e.Kind {
			case events.Fault, events.Change:
				byNumber[e.Fault] = e.Name
				got[e.Name] = fault{e.Kind, e.Targets, 99}
			case events.FaultEnd:
				require.Equal(t, byNumber[e.Fault], e.Name)
				g := got[e.Name]
				g.bit = e.Count
				got[e.Name] = g
			case events.Healed:
				healed++
			}
		}
		added := uint64(1)
		if refuse != nil {
			added = 0
		}
		require.Equal(t, map[string]fault{
			"kill": {events.Fault, []int{2}, 1}, "isolate": {events.Fault, []int{3}, 0}, "blackout": {events.Fault, nil, 2},
			"split": {events.Fault, []int{1, 3}, 0}, "add-node": {events.Change, []int{4}, added}, "pause": {events.Fault, []int{1}, 1},
		}, got)
		require.Equal(t, 1, healed)
	}
}

func TestOnlyRunsOfHoldfastCanBeSimulated(t *testing.T) {
	for store, commands := range map[string]int{nameOfHoldfast: 4, "another": 1} {
		list := (&Result{Store: store}).commands("runs/x")
		require.Len(t, list, commands, "the simulation knows one store only")
		require.Equal(t, "holdfast check history runs/x/history.jsonl", list[len(list)-1].Command)
	}
}
