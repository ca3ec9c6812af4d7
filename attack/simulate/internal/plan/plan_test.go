package plan

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/attack/nemesis"
)

func testOf(kinds ...nemesis.Kind) Test {
	faults := nemesis.Plan{Nodes: 3, Tolerates: 1, For: 30 * time.Second, HasLeader: true, Reactive: true, Overlap: true, Series: true}
	for _, kind := range kinds {
		faults.Faults = append(faults.Faults, nemesis.Fault{Kind: kind})
	}
	return Test{Faults: faults}
}

// SIMPLAN-1
func TestEachSeedHasAValidPlanOfItsOwn(t *testing.T) {
	test := testOf(slices.DeleteFunc(nemesis.Kinds(), func(k nemesis.Kind) bool { return k == nemesis.Command || k.Damages() })...)
	sizes, kindCounts := map[int]bool{}, map[int]bool{}
	for seed := uint64(1); seed <= 200; seed++ {
		p := Draw(test, seed)
		require.Equal(t, p, Draw(test, seed))
		require.NoError(t, p.Validate())
		scripted := test.Faults.Scripted(p.Script(test.Faults.Faults))
		require.NoError(t, scripted.Validate(), "seed %d", seed)
		require.GreaterOrEqual(t, p.Steps[0].At, Calm)

		var saved Plan
		text, err := json.Marshal(p)
		require.NoError(t, err)
		require.NoError(t, json.Unmarshal(text, &saved))
		require.Equal(t, p, saved)

		kinds := map[nemesis.Kind]bool{}
		for _, step := range p.Steps {
			require.Equal(t, test.Faults.Faults[step.Source].Kind, step.Kind)
			kinds[step.Kind] = true
		}
		if seed == 1 {
			require.Len(t, kinds, len(test.Faults.Faults))
		}
		sizes[len(p.Steps)/20], kindCounts[len(kinds)] = true, true
	}
	require.Greater(t, len(sizes), 5)
	require.Greater(t, len(kindCounts), 5)
}

func TestTheSettingsOfATestAreKept(t *testing.T) {
	test := testOf(nemesis.Pause)
	test.Rate, test.Faults.Faults[0].For, test.Faults.Faults[0].Nodes = 7, time.Second, "2"
	for seed := uint64(1); seed <= 20; seed++ {
		p := Draw(test, seed)
		require.Equal(t, 7.0, p.Rate)
		for _, step := range p.Steps {
			require.Equal(t, test.Faults.Faults[0], step.Fault)
			require.Empty(t, step.Until)
		}
	}
}

// play imitates a run of a plan, in which each node visits some places at rates of their own.
func play(p Plan) (course Course) {
	const tick = 10 * time.Millisecond
	s := NewStaller(&p, 3)
	var places []*Place
	for i := range 12 {
		places = append(places, &Place{Name: fmt.Sprint("place ", i)})
	}
	for now := tick; now < p.For; now += tick {
		for i, step := range p.Steps {
			if began := step.At.Truncate(tick); now == began {
				s.Began(nemesis.Step{Fault: i, Kind: step.Kind}, "", now)
			} else if now == began+step.For.Truncate(tick) {
				s.Ended(nemesis.Step{Fault: i}, now)
			}
		}
		for i, place := range places {
			for node := uint64(1); node <= 3 && now%(tick*time.Duration(1+i*i*i/4)) == 0; node++ {
				if stall, stalls := s.Visit(node, place, now); stalls {
					course.Stalls = append(course.Stalls, stall)
				}
			}
		}
	}
	course.Faults = s.Faults()
	return course
}

// SIMPLAN-2, SIMPLAN-3, SIMPLAN-4
func TestListedStallsRepeatThoseThatWereDrawn(t *testing.T) {
	for seed := uint64(1); seed <= 30; seed++ {
		p := Draw(testOf(nemesis.Pause, nemesis.Partition), seed)
		drawn := play(p)
		require.Equal(t, drawn, play(p.WithStalls(drawn.Stalls)))

		f := newFailure(p, drawn)
		items := f.items()
		middle := items[len(items)/2]
		before := func(c Course) (began []string) {
			for _, stall := range c.Stalls {
				if stall.Began < middle.from {
					began = append(began, fmt.Sprint(stall.Node, stall.Place, stall.Began, stall.For))
				}
			}
			return began
		}
		require.Equal(t, before(drawn), before(play(f.only(slices.Delete(items, len(items)/2, len(items)/2+1)))))

		var covered, until time.Duration
		for _, stall := range drawn.Stalls {
			require.Greater(t, stall.Began, Calm)
			end := max(until, stall.Began+stall.For)
			covered += end - max(until, stall.Began)
			until = end
		}
		require.LessOrEqual(t, covered, p.For/3+p.Physics.LongestStall)
	}
}

// Goal: a failure is reduced to what it needs (SIMPLAN-5). Method: the run fails if one stall comes
// during a partition.
func TestAFailureIsReducedToWhatItNeeds(t *testing.T) {
	fails := func(c Course) bool {
		return slices.ContainsFunc(c.Stalls, func(stall Stall) bool {
			return stall.Place == "place 9" && slices.ContainsFunc(c.Faults, func(f Fault) bool {
				return f.Description == "partition: " && f.Began < stall.Began && stall.Began < f.Ended
			})
		})
	}
	reduced := 0
	for seed := uint64(1); seed <= 10; seed++ {
		p := Draw(testOf(nemesis.Pause, nemesis.Partition), seed)
		course := play(p)
		if !fails(course) {
			continue
		}
		r := Reducer{Nodes: 3, Interchangeable: true, Try: func(candidates []Plan) (int, Course, bool) {
			for i, candidate := range candidates {
				if c := play(candidate); fails(c) {
					return i, c, true
				}
			}
			return -1, Course{}, true
		}}
		smallest, minimal := r.Reduce(p, course)
		require.True(t, minimal)
		require.True(t, fails(play(smallest)))
		require.Equal(t, 2, smallest.Size(), "seed %d", seed)
		reduced++
	}
	require.GreaterOrEqual(t, reduced, 3)
}

// Goal: a plan is only called minimal after each of its items was tried against that very plan.
// Method: the third fault is only needed for as long as the first one is there.
func TestAnItemIsTriedAgainAfterAnotherWasRemoved(t *testing.T) {
	p := Draw(testOf(nemesis.Pause), 1).WithStalls(nil)
	p.Steps = p.Steps[:3]
	for i := range p.Steps {
		p.Steps[i].Source = i
	}
	r := Reducer{Nodes: 3, best: newFailure(p, play(p)), random: rand.New(rand.NewPCG(1, 1))}
	r.Try = func(candidates []Plan) (int, Course, bool) {
		has := func(source int) bool {
			return slices.ContainsFunc(candidates[0].Steps, func(s Step) bool { return s.Source == source })
		}
		if has(1) && (has(2) || !has(0)) {
			return 0, play(candidates[0]), true
		}
		return -1, Course{}, true
	}
	require.True(t, r.dropEach())
	require.Equal(t, 1, r.best.plan.Size())
}

func TestAReductionThatIsCutShortKeepsTheFailure(t *testing.T) {
	p := Draw(testOf(nemesis.Pause), 1)
	course := play(p)
	r := Reducer{Nodes: 3, Try: func([]Plan) (int, Course, bool) { return -1, Course{}, false }}
	smallest, minimal := r.Reduce(p, course)
	require.False(t, minimal)
	require.Equal(t, p.WithStalls(course.Stalls), smallest)
}
