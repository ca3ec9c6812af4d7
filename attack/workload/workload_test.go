package workload

import (
	"context"
	"errors"
	"fmt"
	"html"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/checker/consistency"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/jepsen"
	"github.com/holdfastdb/holdfast/checker/linear"
	"github.com/holdfastdb/holdfast/checker/objects"
	"github.com/holdfastdb/holdfast/checker/txn"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/testsize"
)

// stores are the workloads that test a store, at their strongest levels and at durable.
var stores = []Options{
	{Name: "register"},
	{Name: "set"},
	{Name: "counter"},
	{Name: "list-append"},
	{Name: "set", Expect: Durable},
	{Name: "counter", Expect: Durable},
	{Name: "queue"},
}

func each(t *testing.T, all []Options, test func(*testing.T, Options)) {
	for _, o := range all {
		t.Run(o.Name+" "+o.Expect, func(t *testing.T) { test(t, o) })
	}
}

// recheck reads the history file as `holdfast check history` does, and returns its verdict.
func (o *outcome) recheck(t *testing.T) verdict.Outcome {
	t.Helper()
	if name := o.workload.Name(); name != "register" && name != "list-append" {
		ops, err := jepsen.ReadObjects(strings.NewReader(o.file(t, jepsenFile)), objects.Model(name))
		require.NoError(t, err)
		result, err := objects.Check(objects.Model(name), ops, objects.Options{Consistency: o.Consistency})
		require.NoError(t, err)
		return verdict.Judge(result.Case()).Outcome
	}
	h, err := history.Read(strings.NewReader(o.file(t, nativeFile)))
	require.NoError(t, err)
	if len(h.Transactions) > 0 {
		return verdict.Judge(txn.Check(h, txn.Options{Consistency: o.Consistency}).Case()).Outcome
	}
	return verdict.Judge(linear.Check(h, linear.Options{}).Case()).Outcome
}

func TestCorrectStorePasses(t *testing.T) {
	variants := []Options{
		{Name: "register", Operations: []driver.Kind{driver.Write, driver.Read}, WritesPerKey: 2},
		{Name: "set", Expect: Durable, SingleKey: true, Reads: 0.3},
		{Name: "counter", Expect: Durable, SingleKey: true, Negative: true},
		{Name: "list-append", Registers: true, KeyName: strconv.Itoa},
		{Name: "list-append", Keys: 1, MaxSteps: 1},
	}
	each(t, append(variants, stores...), func(t *testing.T, o Options) {
		out := attack(t, o, correct()).is(t, verdict.Pass)
		require.NoError(t, out.finalErr)
		require.Equal(t, verdict.Pass, out.recheck(t))
		written, read, values := map[string]bool{}, map[string]bool{}, map[string]bool{}
		for _, e := range out.run.Entries {
			require.Contains(t, out.workload.Kinds(), e.Op.Kind)
			for _, step := range append(e.Op.Steps, driver.Step{Key: e.Op.Key, Value: e.Op.Value}) {
				require.False(t, values[step.Value], "LOAD-1")
				values[step.Value], written[step.Key], read[step.Key] = step.Value != "", true, read[step.Key] || e.Final
			}
		}
		require.Equal(t, written, read, "every key has a final read")
		require.Equal(t, o.SingleKey, len(written) == 1, "keys are replaced")
	})
}

func TestStaleReadsOfANodeWhoseWritesHang(t *testing.T) {
	each(t, stores[:3], func(t *testing.T, o Options) {
		out := attack(t, o, isolated(false)).is(t, verdict.Violated, "node 1", "overlap the partition of node 1 (2.00 s to 3.00 s)")
		require.Equal(t, verdict.Violated, out.recheck(t))
		if o.Name != "register" {
			require.Equal(t, consistency.Eventual, out.Satisfies)
			o.Expect = Durable
			attack(t, o, isolated(false)).is(t, verdict.Pass)
		}
	})
}

// The lost writes are slow, so that many other writes of the same keys overlap them.
func TestSlowWritesThatAreLostAreNotHiddenByOverwrites(t *testing.T) {
	m := newStore()
	attack(t, Options{Name: "register", Operations: []driver.Kind{driver.Read, driver.Write}}, func(s *session, op driver.Op) (driver.Result, error) {
		if IsWrite(&op) && s.inFault() && s.Node() == 1 {
			s.wait(2 * slowWrite)
			return driver.Result{}, nil
		}
		return m.serve(s, op)
	}).is(t, verdict.Violated)
}

func TestLostWrites(t *testing.T) {
	each(t, stores[1:], func(t *testing.T, o Options) {
		out := attack(t, o, isolated(true)).is(t, verdict.Violated, "during the partition of node 1 (2.00 s to 3.00 s)")
		require.Regexp(t, `^(at least )?[1-9]\d* of \d+ acknowledged writes were lost\n`, out.text)
		require.Equal(t, verdict.Violated, out.recheck(t))
		page := out.file(t, ReportFile)
		require.Contains(t, page, "acknowledged writes were lost")
		require.Contains(t, page, `"kind":"partition"`)
		require.Contains(t, page, "holdfast check history")
	})
}

func TestTheCommandInTheReportQuotesItsPath(t *testing.T) {
	out := attack(t, Options{Name: "set"}, isolated(false))
	out.dir = filepath.Join(out.dir, "{a,b}")
	require.NoError(t, os.Mkdir(out.dir, 0o755))
	require.NoError(t, out.Write(out.dir, Page{Verdict: out.verdict}))
	require.Contains(t, html.UnescapeString(out.file(t, ReportFile)), "holdfast check history '"+out.dir)
}

func TestLostWritesAreCountedAndGrouped(t *testing.T) {
	m, lost, total := newStore(), [2]int{}, 0
	out := attack(t, Options{Name: "set", Expect: Durable}, func(s *session, op driver.Op) (driver.Result, error) {
		if op.Kind == driver.Insert {
			total++
			if s.Node() == 2 && s.now() < time.Second/2 {
				lost[0]++
				return driver.Result{}, nil
			} else if s.now() > 4*time.Second {
				lost[1]++
				return driver.Result{}, nil
			}
		}
		return m.serve(s, op)
	})
	out.is(t, verdict.Violated, fmt.Sprintf("%d of %d acknowledged writes were lost", lost[0]+lost[1], total),
		fmt.Sprintf("%d writes acknowledged through node 2 from 0.", lost[0]), "before the partition",
		fmt.Sprintf("%d writes acknowledged through nodes 1, 2, 3 from 4.", lost[1]))
	require.Len(t, out.Case.Violations, 1)
}

func TestAWriteThatWasReadAndLostIsNotCalledAcknowledged(t *testing.T) {
	m, shown := newStore(), newStore()
	out := attack(t, Options{Name: "set", SingleKey: true}, func(s *session, op driver.Op) (driver.Result, error) {
		if !s.inFault() {
			r, err := m.serve(s, op)
			shown = m.clone()
			return r, err
		}
		r, err := shown.serve(s, op)
		if IsWrite(&op) {
			return r, errTimeout
		}
		return r, err
	})
	out.is(t, verdict.Violated, "read by a client and then lost", "outcome unknown")
	require.Len(t, out.Case.Violations, 1)
}

func TestBurstNamesTheFault(t *testing.T) {
	run := &Run{Began: time.Unix(1e9, 0), Events: oneFault(time.Unix(1e9, 0))}
	for want, ms := range map[string][2]int64{
		"0.50 s, before the partition of node 1 at 2.00 s.":          {100, 500},
		"1.90 s, just before the partition of node 1.":               {1000, 1900},
		"2.10 s, just before the partition of node 1.":               {1000, 2100},
		"2.90 s, during the partition of node 1 (2.00 s to 3.00 s).": {1990, 2900},
		"at 4.00 s.": {4000, 4000},
	} {
		got := run.describeBurst([]*Entry{{Node: 1, ReturnTime: 1e18 + ms[0]*1e6}, {Node: 1, ReturnTime: 1e18 + ms[1]*1e6}})
		require.True(t, strings.HasSuffix(got, want), got)
	}
}

func TestFinalReadsSettle(t *testing.T) {
	each(t, []Options{{Name: "set"}, {Name: "counter"}, {Name: "counter", Negative: true}}, func(t *testing.T, o Options) {
		o.Expect = Durable
		out := attack(t, o, lagging(runEnds+CatchUp-time.Second)).is(t, verdict.Pass)
		require.Equal(t, verdict.Pass, out.recheck(t))
		attack(t, o, lagging(runEnds+CatchUp+2*time.Second)).is(t, verdict.Violated, "node 2")
		o.Settle = time.Hour
		out = attack(t, o, lagging(time.Hour))
		require.ErrorContains(t, out.finalErr, "progress less than 1h0m0s before")
		out.is(t, verdict.Vacuous, "final reads")
	})
}

// LOAD-5
func TestObservedFailedWriteNamesTheRule(t *testing.T) {
	each(t, stores, func(t *testing.T, o Options) { attack(t, o, misreporting()).is(t, verdict.Violated, wrongRule) })
}

// LOAD-2
func TestCAS(t *testing.T) {
	refusing := func(share int, applies bool) server {
		m := newStore()
		return func(s *session, op driver.Op) (driver.Result, error) {
			if op.Kind != driver.CAS || s.random.IntN(share) > 0 {
				return m.serve(s, op)
			}
			if applies {
				_, _ = m.serve(s, op)
			}
			return driver.Result{}, nil
		}
	}
	o := Options{Name: "register"}
	attack(t, o, refusing(2, false)).is(t, verdict.Violated, "no other operation on it was in progress")
	attack(t, Options{Name: "register", Expect: Durable}, refusing(1, false)).is(t, verdict.Vacuous, "every cas was refused")
	attack(t, o, refusing(2, true)).is(t, verdict.Violated, notApplied)
	m := newStore()
	attack(t, o, func(s *session, op driver.Op) (driver.Result, error) {
		if op.Kind == driver.CAS {
			op.Kind = driver.Write
		}
		return m.serve(s, op)
	}).is(t, verdict.Violated, "cas")
}

func TestIsolationLevels(t *testing.T) {
	testsize.Require(t, testsize.Full)
	for name, c := range map[string]struct {
		serve     func() server
		satisfies consistency.Level
		phrase    string
	}{
		"stale reads":  {func() server { return lagging(runEnds) }, consistency.Serializable, "real time"},
		"write skew":   {func() server { return snapshots(true) }, consistency.SnapshotIsolation, "write skew"},
		"lost updates": {func() server { return snapshots(false) }, consistency.ReadCommitted, ""},
		"dirty reads":  {misreporting, consistency.ReadUncommitted, "G1a"},
	} {
		t.Run(name, func(t *testing.T) {
			holds := true
			for _, level := range consistency.Isolation() {
				out := attack(t, Options{Name: "list-append", Expect: string(level)}, c.serve())
				if holds {
					out.is(t, verdict.Pass)
				} else {
					out.is(t, verdict.Violated, c.phrase, string(c.satisfies))
					require.Equal(t, c.satisfies, out.Satisfies)
					require.Contains(t, out.file(t, ReportFile), "<svg")
				}
				holds = holds && level != c.satisfies
			}
		})
	}
}

// LOAD-3
func TestInconclusiveRuns(t *testing.T) {
	refuse := func(when func(*session, *driver.Op) bool) server {
		m := newStore()
		return func(s *session, op driver.Op) (driver.Result, error) {
			if when(s, &op) {
				return driver.Result{}, driver.Failed(errors.New("read-only"), driver.NotSent)
			}
			return m.serve(s, op)
		}
	}
	each(t, stores, func(t *testing.T, o Options) {
		attack(t, o, refuse(func(_ *session, op *driver.Op) bool { return IsWrite(op) })).is(t, verdict.Vacuous, "nothing to lose", "read-only")
		out := attack(t, o, refuse(func(s *session, _ *driver.Op) bool { return s.final && s.Node() == 3 }))
		out.is(t, verdict.Vacuous, "clients with final reads is 4")
		require.ErrorContains(t, out.finalErr, "read-only")
		out.run.Excused = 2
		require.Equal(t, verdict.Pass, verdict.Judge(out.workload.Check(t.Context(), out.run).Case).Outcome)
	})
}

// LOAD-6
func TestCanceledCheckIsUndecided(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	each(t, stores, func(t *testing.T, o Options) {
		out := attack(t, o, correct())
		require.Equal(t, verdict.Unknown, verdict.Judge(out.workload.Check(ctx, out.run).Case).Outcome)
	})
}

// LOAD-4
func TestNonsense(t *testing.T) {
	garbage := []string{"", "\x1b[2J</script>\xff", strings.Repeat("é", 500), "1", "1"}
	nonsense := func(s *session, op driver.Op) (driver.Result, error) {
		r := driver.Result{
			Found: s.random.IntN(2) == 0, Applied: s.random.IntN(2) == 0, Value: garbage[s.random.IntN(5)], Values: garbage[s.random.IntN(5):],
			Count: []int64{math.MinInt64, math.MaxInt64, -1}[s.random.IntN(3)], Token: s.random.Int64N(5) - 2,
		}
		for _, step := range op.Steps[min(len(op.Steps), s.random.IntN(2)):] {
			r.Steps = append(r.Steps, driver.Step{Kind: step.Kind, Key: step.Key, Values: r.Values})
		}
		return r, nil
	}
	more := []Options{{Name: "lock"}, {Name: "lock", Expect: Fenced}, {Name: "list-append", Registers: true}}
	each(t, append(more, stores...), func(t *testing.T, o Options) {
		out := attack(t, o, nonsense).is(t, verdict.Violated)
		require.NotContains(t, out.text+out.file(t, OperationsFile), "\x1b")
		require.Equal(t, 2, strings.Count(out.file(t, ReportFile), "</script>"))
	})
	attack(t, Options{Name: "list-append"}, func(*session, driver.Op) (driver.Result, error) { return driver.Result{}, nil }).
		is(t, verdict.Unknown, "malformed result")
}

func TestLock(t *testing.T) {
	exclusive, fenced := Options{Name: "lock", Expect: "exclusive"}, Options{Name: "lock", Expect: Fenced}
	const short, long = 200 * time.Millisecond, time.Second // the pause of a client lies between them
	serve := func(ttl time.Duration, token func(*session, int64) int64) server {
		return (&locks{ttl: ttl, token: token}).serve
	}
	require.Equal(t, verdict.Pass, attack(t, exclusive, flaky(serve(long, counting))).is(t, verdict.Pass).recheck(t))
	attack(t, fenced, flaky(serve(long, counting))).is(t, verdict.Pass)

	out := attack(t, exclusive, serve(short, counting)).is(t, verdict.Violated, "held the lock m0 at the same time", "An update was lost", "expect: fenced")
	require.Equal(t, verdict.Violated, out.recheck(t))
	out = attack(t, fenced, serve(short, counting)).is(t, verdict.Pass)
	require.EqualValues(t, 1, out.Case.Evidence.Count("writes rejected for a stale token"))

	attack(t, fenced, serve(short, func(s *session, n int64) int64 {
		if s.inFault() {
			s.wait(2 * short) // the response is overtaken by later grants
		}
		return n
	})).is(t, verdict.Pass)
	attack(t, fenced, serve(long, func(_ *session, n int64) int64 { return n%50 + 1 })).is(t, verdict.Violated, "went back from 50 to 1")
	attack(t, fenced, serve(long, func(_ *session, n int64) int64 { return n/2 + 1 })).is(t, verdict.Violated, "granted twice")
	attack(t, fenced, serve(long, func(*session, int64) int64 { return 0 })).is(t, verdict.Unknown, "returned no fencing token")

	out = attack(t, exclusive, func(*session, driver.Op) (driver.Result, error) { return driver.Result{}, nil }).is(t, verdict.Vacuous)
	require.ErrorContains(t, out.finalErr, "held by another client")
	require.NotEqual(t, out.workload.Probe(), out.workload.Probe())
}

func TestLockIsReleasedAfterAnUnknownAcquire(t *testing.T) {
	l := &locks{ttl: time.Hour, token: counting}
	attack(t, Options{Name: "lock"}, func(s *session, op driver.Op) (driver.Result, error) {
		r, err := l.serve(s, op)
		if r.Applied && s.client == 1 && !s.final {
			return driver.Result{}, errTimeout
		}
		require.True(t, l.holder != 1 || s.client != 1 || s.final)
		return r, err
	}).is(t, verdict.Pass)
}

func TestNewRejectsMistakes(t *testing.T) {
	for _, c := range []struct {
		options       Options
		path, message string
	}{
		{Options{}, "workload.name", "choose register, set"},
		{Options{Name: "registre"}, "workload.name", `did you mean "register"`},
		{Options{Name: "set", Expect: "durabel"}, "expect", `did you mean "durable"`},
		{Options{Name: "lock", Expect: Durable}, "expect", "use the workload register, set, counter or queue"},
		{Options{Name: "register", Operations: []driver.Kind{"read", "writ"}}, "workload.operations", `did you mean "write"`},
		{Options{Name: "register", Operations: []driver.Kind{"read", "cas"}}, "workload.operations", "needs the operation write"},
		{Options{Name: "set", Keys: -1}, "workload.keys", "between 1 and"},
		{Options{Name: "set", Settle: -time.Second}, "workload.settle", "negative"},
		{Options{Name: "set", MaxSteps: 2}, "workload.max-steps", "list-append"},
		{Options{Name: "set", Hold: time.Second}, "workload.hold", "workload lock"},
	} {
		_, err := New(c.options)
		var setting *driver.SettingError
		require.ErrorAs(t, err, &setting)
		require.Equal(t, c.path, strings.Join(setting.Path, "."))
		require.ErrorContains(t, err, c.message)
	}
}
