package bench

import (
	"bytes"
	"context"
	"encoding/json"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/linear"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
	"github.com/holdfastdb/holdfast/internal/property"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/server/servertest"
)

func small() Options {
	return Options{
		Mix: Mixed, Reads: 0.5, Clients: 4, Duration: 20 * time.Millisecond, KeySize: 8, ValueSize: 16, Keys: 10,
		Timeout: servertest.Timeout, Seed: 1, Prefill: true,
	}
}

// The timetable has rate × duration operations, evenly spaced, and rounding errors do not add up.
func TestTimetableIsEvenAndComplete(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		rate := rapid.Float64Range(1, 2e5).Draw(t, "rate")
		duration := time.Duration(rapid.Int64Range(1, int64(2*time.Second)).Draw(t, "duration"))
		table := newTimetable(rate, duration)
		require.InDelta(t, rate*duration.Seconds(), float64(table.total), 1)
		for _, n := range []int64{0, 1, table.total / 2, table.total - 1} {
			if n < 0 || n >= table.total {
				continue
			}
			require.InDelta(t, float64(n)/rate, table.due(n).Seconds(), 1e-8)
			require.Less(t, table.due(n), duration)
		}
	})
	table := newTimetable(1000, 3*time.Millisecond)
	for _, want := range []time.Duration{0, time.Millisecond, 2 * time.Millisecond} {
		due, more := table.next()
		require.True(t, more)
		require.Equal(t, want, due)
	}
	_, more := table.next()
	require.False(t, more)
}

// Percentiles and counts are right over all clients and shards.
func TestPercentiles(t *testing.T) {
	var tl tally
	for i := 1; i <= 1000; i++ {
		tl.latency(i, history.Put, time.Duration(i)*time.Millisecond)
		tl.ok.Add(1)
	}
	tl.latency(1, history.Get, time.Hour) // beyond the bound
	o := small()
	r := tl.report(&o, 2, 2*time.Second, 3)
	require.InDelta(t, 500, r.Throughput, 1e-9)
	require.Equal(t, int64(3), r.Missed)
	require.Len(t, r.Latencies, 2)
	get, put := r.Latencies[0], r.Latencies[1]
	require.Equal(t, "get", get.Kind)
	require.InEpsilon(t, maxLatency.Microseconds(), get.Max, 0.001)
	require.Equal(t, "put", put.Kind)
	require.Equal(t, int64(1000), put.Count)
	for want, got := range map[int64]int64{500_000: put.P50, 900_000: put.P90, 990_000: put.P99, 999_000: put.P999, 1_000_000: put.Max} {
		require.InEpsilon(t, want, got, 0.002)
	}
	require.InEpsilon(t, 500_500, put.Mean, 0.002)
}

// The report is as documented, for people and programs.
func TestReportOutputs(t *testing.T) {
	r := &Report{
		Mix: Puts, Clients: 256, Conns: 4, Rate: 10000, KeySize: 16, ValueSize: 256, Keys: 100, Seconds: 10,
		OK: 99_990, NotApplied: 3, Unknown: 2, Missed: 5, Throughput: 9999,
		Latencies: []Latency{{Kind: "put", Count: 99_990, Mean: 1234.5, P50: 1000, P90: 2000, P99: 3500, P999: 12_000, Max: 1_500_000}},
	}
	var text, js bytes.Buffer
	require.NoError(t, r.PrintText(&text))
	require.Equal(t, ""+
		"9,999 ops/s: 99,990 answered in 10.0 s, 256 clients over 4 connections, target 10,000 ops/s\n"+
		"   op   count    mean     p50     p90     p99   p99.9    max\n"+
		"  put  99,990  1.24ms  1.00ms  2.00ms  3.50ms  12.0ms  1.50s\n"+
		"errors: 3 failed, 2 indeterminate, 0 rejected\n"+
		"missed: 5 scheduled operations could not begin: the cluster is too slow, or --clients too low, for this rate\n", text.String())
	require.NoError(t, json.NewEncoder(&js).Encode(r))
	require.JSONEq(t, `{"ops":"put","clients":256,"conns":4,"rate_per_second":10000,"key_bytes":16,"value_bytes":256,"keys":100,
		"seconds":10,"ok":99990,"not_applied":3,"outcome_unknown":2,"denied":0,"missed":5,"not_found":0,"condition_failed":0,
		"ok_per_second":9999,"latencies":[{"op":"put","count":99990,"mean_us":1234.5,"p50_us":1000,"p90_us":2000,"p99_us":3500,
		"p99_9_us":12000,"max_us":1500000}]}`, js.String())
}

// BENCH-2: at a fixed rate a stall is charged to all operations that were due during it, and those
// that could not begin are counted. The first write stalls for 35 ms.
func TestStallIsChargedToEverythingThatWasDue(t *testing.T) {
	o := small()
	o.Mix, o.Clients, o.Rate, o.Duration = Puts, 1, 100, 50*time.Millisecond
	var stall sync.Once
	proxy := testnode.Start(t).Proxy(testnode.OnWrite(func(*kvpb.Request) *kvpb.Response {
		stall.Do(func() { time.Sleep(35 * time.Millisecond) })
		return nil
	}))
	r := &Run{Options: o, Clients: []*client.Client{servertest.Dial(t, proxy)}}
	report, _, err := r.Do(context.Background())
	require.NoError(t, err)
	require.Equal(t, int64(5), report.OK+report.Missed)
	require.Equal(t, report.OK, report.Latencies[0].Count)
	// The second was due at 10 ms and began at 35 ms or later.
	if report.OK > 1 {
		require.Greater(t, report.Latencies[0].Mean, float64(10_000))
	}
}

// BENCH-3: a recorded run of all operations on a correct store passes the check, and its values are
// unique.
func TestRecordedRunIsLinearizable(t *testing.T) {
	o := small()
	o.Mix, o.Record, o.Clients = All, true, 8
	_, h, err := (&Run{Options: o, Clients: []*client.Client{testnode.Start(t).Client}}).Do(context.Background())
	require.NoError(t, err)
	require.NoError(t, h.Validate())
	res := linear.Check(h, linear.Options{})
	require.Empty(t, res.Findings)
	require.Positive(t, res.Acknowledged)
	seen := map[string]bool{}
	for i := range h.Operations {
		op := &h.Operations[i]
		require.False(t, op.Kind.CarriesValue() && seen[op.Value], "value %q was written twice", op.Value)
		if op.Kind.CarriesValue() {
			seen[op.Value] = true
		}
	}
}

// BENCH-1: outcomes are counted and recorded correctly.
func TestOutcomesAreCountedAsTheyAre(t *testing.T) {
	n := testnode.Start(t)
	for _, want := range []history.Outcome{history.Unknown, history.Failed} {
		ctx, cancel := context.WithCancel(t.Context())
		o, fault := small(), testnode.LoseWrites(cancel)
		o.Mix, o.Record, o.Clients, o.Duration = Puts, true, 1, time.Hour // The first lost write ends the run.
		if want == history.Failed {
			o.Clients, o.Duration, o.Timeout, fault = 4, 20*time.Millisecond, 5*time.Millisecond, testnode.Unreachable
		}
		report, h, err := (&Run{Options: o, Clients: []*client.Client{servertest.Dial(t, n.Proxy(fault))}}).Do(ctx)
		cancel()
		require.NoError(t, err)
		require.Zero(t, report.OK)
		require.Empty(t, report.Latencies)
		require.Equal(t, int64(len(h.Operations)), report.Unknown+report.NotApplied)
		require.Equal(t, want == history.Unknown, report.Unknown > 0)
		for _, op := range h.Operations {
			require.Equal(t, want, op.Outcome)
		}
	}
	m := servertest.Dial(t, n.Proxy(testnode.OnWrite(func(*kvpb.Request) *kvpb.Response { return testnode.Reject("too large") })))
	o := small()
	o.Mix, o.Duration = Puts, time.Hour // The first rejection ends the run.
	_, _, err := (&Run{Options: o, Clients: []*client.Client{m}}).Do(context.Background())
	require.ErrorContains(t, err, "too large")
}

// Gets find what was stored before.
func TestPrefillStoresWhatIsRead(t *testing.T) {
	o := small()
	o.Mix = Gets
	ticks := 0
	report, _, err := (&Run{Options: o, Clients: []*client.Client{testnode.Start(t).Client}, Progress: func(Tick) { ticks++ }}).Do(context.Background())
	require.NoError(t, err)
	require.Positive(t, report.OK)
	require.Zero(t, report.NotFound)
}

// BENCH-2: a run measures something even if it is over before its clients have started.
func TestTheShortestRunSendsAnOperation(t *testing.T) {
	cl := testnode.Start(t).Client
	for _, rate := range []float64{0, 1e9} {
		o := small()
		o.Duration = time.Nanosecond
		o.Rate = rate
		report, _, err := (&Run{Options: o, Clients: []*client.Client{cl}}).Do(t.Context())
		require.NoError(t, err)
		require.Positive(t, report.OK, "rate %v", rate)
	}
}

// Invalid options are rejected by name.
func TestOptionsAreChecked(t *testing.T) {
	for name, spoil := range map[string]func(*Options){
		"--ops":        func(o *Options) { o.Mix = "scan" },
		"--clients":    func(o *Options) { o.Clients = 0 },
		"--duration":   func(o *Options) { o.Duration = 0 },
		"--rate":       func(o *Options) { o.Rate = -1 },
		"--keys":       func(o *Options) { o.Keys = 0 },
		"--key-size":   func(o *Options) { o.KeySize = 0 },
		"--value-size": func(o *Options) { o.ValueSize = -1 },
		"--reads":      func(o *Options) { o.Reads = 1.5 },
		"--timeout":    func(o *Options) { o.Timeout = 0 },
	} {
		o := small()
		require.NoError(t, o.Check())
		spoil(&o)
		require.ErrorContains(t, o.Check(), name)
	}
}

// BENCH-2: the time to count the missed operations does not depend on their number.
func TestMissedOperationsAreCountedAtOnce(t *testing.T) {
	begin := time.Now().Add(-time.Hour)
	r := &Run{table: newTimetable(1e15, time.Second), begin: begin, end: begin.Add(time.Second)}
	for range 2 {
		_, more := r.due(t.Context(), false)
		require.False(t, more)
		require.EqualValues(t, int64(1e15), r.missed.Load())
	}
}
