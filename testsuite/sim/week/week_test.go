package week

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/testsuite/sim"
	"github.com/holdfastdb/holdfast/testsuite/sim/bench"
)

// length is the virtual time of the test: half a day unless HOLDFAST_WEEK says otherwise (make
// week).
func length(t *testing.T) time.Duration {
	if text := os.Getenv("HOLDFAST_WEEK"); text != "" {
		d, err := time.ParseDuration(text)
		require.NoError(t, err, "HOLDFAST_WEEK")
		return d
	}
	if testsize.AtLeast(testsize.Long) {
		return 12 * time.Hour
	}
	return 6 * time.Hour
}

// bounds are what no node may ever hold, with the settings of Plan.
var bounds = map[string]uint64{
	"memory": 512 << 10, "log index": 128 << 10, "cache": 17 << 10, "uncommitted": 64 << 10, "entries": 4 << 10, "terms": 64,
	"sessions": 64, "wal bytes": 512 << 10, "engine bytes": 256 << 10,
}

// Goal: the memory and disk usage of nodes stays flat under endless writes and faults. Method:
// measure all nodes every five minutes; nothing exceeds its bound, and no average of the last third
// is more than a fifth above that of the first.
func TestWhatANodeHoldsStaysFlat(t *testing.T) {
	testsize.Require(t, testsize.Full)
	d := length(t)
	before := bench.CPU()
	r := Measure(Plan(1, d), 5*time.Minute)
	t.Logf("%v of virtual time, %v of CPU time, %d events", r.Run.Virtual.Round(time.Second), bench.CPU()-before, r.Run.Events)
	t.Log("\n" + table(r))
	for _, c := range r.Run.Verdict.Evidence.Counters() {
		t.Logf("%-40s %d", c.Name, c.Count)
	}
	require.Equal(t, verdict.Pass, r.Run.Verdict.Outcome, "%v", r.Run.Verdict.Reasons)
	for i, name := range Columns {
		require.LessOrEqual(t, r.Thirds[2].Mean(i), 1.2*r.Thirds[0].Mean(i)+1, "%s grows", name)
		for k := range r.Thirds {
			require.Positive(t, r.Thirds[k].Looks)
			require.LessOrEqual(t, r.Thirds[k].Greatest[i], bounds[name], "%s", name)
		}
	}
	for _, counter := range []string{
		"snapshots installed", "log compactions", "leaders deposed", "replicas replaced", verdict.CounterAcknowledged,
	} {
		require.Positive(t, r.Run.Verdict.Evidence.Count(counter), "%s: the run did not test it", counter)
	}
}

func table(r *Result) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%-14s %26s %26s %26s\n", "", "first third: mean, most", "second", "last")
	for i, name := range Columns {
		fmt.Fprintf(&b, "%-14s", name)
		for k := range r.Thirds {
			fmt.Fprintf(&b, " %14.0f %11d", r.Thirds[k].Mean(i), r.Thirds[k].Greatest[i])
		}
		b.WriteByte('\n')
	}
	return b.String()
}

// Goal: measuring changes nothing (WEEK-2). Method: the same hour with and without.
func TestMeasuringChangesNothing(t *testing.T) {
	testsize.Require(t, testsize.Full)
	p := Plan(2, time.Hour)
	require.Equal(t, sim.Execute(p, sim.Options{}).TraceHash, Measure(p, 7*time.Minute).Run.TraceHash)
}
