package hunt

import (
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/race"
	"github.com/holdfastdb/holdfast/internal/testsize"
)

// seeds returns the usual number of seeds, or the smaller one at the default size and under the
// race detector, where a run takes about a second. The smaller one still has more seeds than any
// test has workers.
func seeds(usual, fewer uint64) uint64 {
	if race.Enabled || !testsize.AtLeast(testsize.Full) {
		return fewer
	}
	return usual
}

// fewSeeds is the number of seeds that withOneWorker runs, a multiple of 3.
func fewSeeds() uint64 { return seeds(12, 6) }

// withOneWorker is the report that other ways of running the same seeds are compared with.
var withOneWorker = sync.OnceValue(func() *Report {
	return Run(Options{From: 1, Seeds: fewSeeds(), Workers: 1, KeepGoing: true})
})

// passed is the report of so many runs, one of which was vacuous, with a counter for each of two
// kinds of faults.
func passed(runs uint64, kills, wipes int64) *Report {
	r := &Report{Runs: runs, Outcomes: map[verdict.Outcome]uint64{verdict.Pass: runs - 1, verdict.Vacuous: 1}}
	r.Evidence.Add("fault kill took effect", kills)
	r.Evidence.Add("fault wipe took effect", wipes)
	r.Evidence.Add("snapshots installed", 0)
	return r
}

// Goal: a long hunt is inconclusive if some kind of fault never had an effect, although each run
// passed. Method: reports just below the number of runs and at it.
func TestKindsThatNeverWorkMakeAHuntVacuous(t *testing.T) {
	for _, c := range []struct {
		runs         uint64
		kills, wipes int64
		idle         []string
		outcome      verdict.Outcome
	}{
		{idleAfter, 1, 1, nil, verdict.Pass},
		{idleAfter - 1, 1, 0, nil, verdict.Pass},
		{idleAfter, 1, 0, []string{"fault wipe took effect"}, verdict.Vacuous},
		{10 * idleAfter, 0, 0, []string{"fault kill took effect", "fault wipe took effect"}, verdict.Vacuous},
	} {
		r := passed(c.runs, c.kills, c.wipes)
		require.Equal(t, c.idle, r.Idle())
		require.Equal(t, c.outcome, r.Outcome())
	}
}

// Goal: a long hunt is inconclusive if a step of the specification never occurred. Method: reports
// just below the number of runs and at it.
func TestStepsThatNeverOccurMakeAHuntVacuous(t *testing.T) {
	for _, c := range []struct {
		runs     uint64
		installs int64
		unused   []string
		outcome  verdict.Outcome
	}{
		{idleAfter, 1, nil, verdict.Pass},
		{idleAfter - 1, 0, nil, verdict.Pass},
		{idleAfter, 0, []string{"InstallSnapshot"}, verdict.Vacuous},
	} {
		r := passed(c.runs, 1, 1)
		r.Evidence.Add("specification step Restart", 1)
		r.Evidence.Add("specification step InstallSnapshot", c.installs)
		require.Equal(t, c.unused, r.UnusedSteps())
		require.Equal(t, c.outcome, r.Outcome())
	}
}

// Goal: a violation takes precedence over missing effects. Method: the worst outcome of a run in a
// report with an idle kind.
func TestTheWorstRunIsTheHunts(t *testing.T) {
	for _, o := range []verdict.Outcome{verdict.Unknown, verdict.Stalled, verdict.Violated} {
		r := passed(idleAfter, 0, 1)
		r.Outcomes[o] = 1
		require.Equal(t, o, r.Outcome())
	}
	r := passed(idleAfter, 1, 1)
	r.Outcomes[verdict.Pass] = 0
	require.Equal(t, verdict.Vacuous, r.Outcome(), "no run passed")
}

// Goal: the number of workers changes nothing. Method: the same seeds with one and with three.
func TestWorkersChangeNothing(t *testing.T) {
	t.Parallel()
	require.Equal(t, fewSeeds(), withOneWorker().Runs)
	require.Equal(t, withOneWorker(), Run(Options{From: 1, Seeds: fewSeeds(), Workers: 3, KeepGoing: true}))
}
