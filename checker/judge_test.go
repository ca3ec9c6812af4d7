package checker_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker"
)

// timedTest is a recorder with a log and a deadline.
type timedTest struct {
	recorder
	deadline time.Time
	log      []string
}

func (t *timedTest) Deadline() (time.Time, bool) { return t.deadline, !t.deadline.IsZero() }
func (t *timedTest) Logf(format string, args ...any) {
	t.log = append(t.log, fmt.Sprintf(format, args...))
}

// recordEndlessSearch records a history that has no order, which takes 2^40 steps to find out. Each
// step takes the given time.
func recordEndlessSearch(h *checker.History, step time.Duration) {
	slow := register
	slow.Step = func(state, input, output any) (bool, any) {
		time.Sleep(step)
		return register.Step(state, input, output)
	}
	for i := range 40 {
		h.Do("r", slow, i)
	}
	h.Do("r", slow, nil).Saw(-1, nil)
}

// Goal: a check ends at the earliest of its limits, and fails with advice that fits (GOTEST-4).
// Method: an endless search on the fake clock of synctest.
func TestChecksEndInTime(t *testing.T) {
	const step = 100 * time.Millisecond
	for name, c := range map[string]struct {
		timeout, deadline, context, step, want time.Duration
		advice                                 string
	}{
		"by default":    {step: step, want: checker.DefaultTimeout, advice: "h.Timeout"},
		"timeout":       {timeout: 25 * time.Second, deadline: time.Hour, step: step, want: 25 * time.Second, advice: "h.Timeout"},
		"deadline":      {deadline: time.Minute, step: step, want: 50 * time.Second, advice: "go test -timeout"},
		"near deadline": {timeout: -1, deadline: 4 * time.Second, step: step, want: 3 * time.Second, advice: "go test -timeout"},
		"context":       {context: time.Second, step: step, want: time.Second, advice: "a later deadline"},
		"stuck model":   {deadline: time.Minute, step: time.Hour, want: 55 * time.Second, advice: "go test -timeout"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				start, ctx, test := time.Now(), t.Context(), &timedTest{}
				if c.deadline > 0 {
					test.deadline = start.Add(c.deadline)
				}
				if c.context > 0 {
					var cancel context.CancelFunc
					ctx, cancel = context.WithTimeout(ctx, c.context)
					defer cancel()
				}
				h := checker.New(test)
				if c.timeout != 0 {
					h.Timeout(c.timeout)
				}
				recordEndlessSearch(h, c.step)
				h.JudgeContext(ctx)
				require.InDelta(t, c.want, time.Since(start), float64(step))
				require.Len(t, test.errors, 1)
				require.Contains(t, test.errors[0], "could not be decided")
				require.Contains(t, test.errors[0], c.advice)
				require.InDelta(t, int(c.want/(10*time.Second)), len(test.log), 1)
				time.Sleep(c.step) // lets a stuck model finish its step
			})
		})
	}
}

// Goal: no model passes once the context has ended, and many undecided objects make one message.
func TestCanceledContextFails(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	got := judge(t, func(h *checker.History) {
		healthyKeys(h, 1)
		for i := range 100 {
			h.Count(fmt.Sprint(i)).Saw(0, nil)
		}
		h.Do("r", register, nil).Saw(0, nil)
		h.JudgeContext(ctx)
	})
	require.Equal(t, 1, strings.Count(got, "could not be decided"), got)
	require.Contains(t, got, "and 99 more")
	require.Contains(t, got, "t.Context() is canceled before cleanup")
}

// Goal: a history works with the *testing.T of a synctest bubble, whose Deadline panics.
func TestInsideSynctest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { healthyKeys(checker.New(t), 1) })
}

// Goal: a violation of a custom model is shown where it happens, in the partition that has it.
// Method: one wrong read in the middle of a long history.
func TestCustomViolationShowsTheWrongOperation(t *testing.T) {
	model := register
	model.Partition = func(ops []porcupine.Operation) [][]porcupine.Operation {
		return [][]porcupine.Operation{ops[:10], ops[10:]}
	}
	got := judge(t, func(h *checker.History) {
		for i := range 200 {
			h.Do("r", model, i).Saw(nil, nil)
			if i == 100 {
				h.Do("r", model, nil).Saw(7, nil)
			}
		}
	})
	require.Regexp(t, `90 -> .*\n(.*\n){9}.*100 -> .*\n.*<nil> -> 7 .*\nPicture: `, got)
	require.Contains(t, got, "80 earlier operations")
}

// TestFailingChild fails on purpose when TestOutputOfAFailingTest runs it.
func TestFailingChild(t *testing.T) {
	if os.Getenv("CHECKER_FAILING_CHILD") == "" {
		return // this test runs only as a child process
	}
	h := checker.New(t)     // line: new
	h.Put("k", 1).Done(nil) // line: put
	get := h.Get("k")       // line: get
	get.Saw(nil, nil)
	get.Saw(nil, nil) // line: twice

	second := checker.New(t)
	tx := second.Begin() // line: begin
	tx.Get("k").Saw(1, nil)
	tx.Done(nil)
	second.Dequeue("q").Saw(1, nil) // line: dequeue
	second.Judge()                  // line: judge
}

// Goal: with a real *testing.T, failures name the lines of the test and pictures outlive it
// (GOTEST-3). Method: run a failing test in a child process, with and without -artifacts.
func TestOutputOfAFailingTest(t *testing.T) {
	source, err := os.ReadFile("judge_test.go")
	require.NoError(t, err)
	line := func(marker string) string {
		before, _, _ := strings.Cut(string(source), "// line: "+marker+"\n")
		return fmt.Sprint("judge_test.go:", 1+strings.Count(before, "\n"))
	}
	for _, artifacts := range []bool{false, true} {
		temp, output := t.TempDir(), t.TempDir()
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestFailingChild$",
			fmt.Sprint("-test.artifacts=", artifacts), "-test.outputdir="+output)
		child.Env = append(os.Environ(), "CHECKER_FAILING_CHILD=1", "TMPDIR="+temp)
		out, err := child.CombinedOutput()
		require.Error(t, err)
		for _, want := range []string{
			line("new") + `: key "k"`, line("put") + `  put "1"`, line("get") + "  get = none",
			line("twice") + ": checker: the end", line("judge") + `: queue "q"`,
			line("begin") + "  transaction 1", line("dequeue") + "  dequeue",
		} {
			require.Contains(t, string(out), want)
		}
		pictures := regexp.MustCompile(`Picture: (.*)`).FindAllStringSubmatch(string(out), -1)
		require.Len(t, pictures, 3)
		dir := temp
		if artifacts {
			dir = filepath.Join(output, "_artifacts")
		}
		for _, p := range pictures {
			require.FileExists(t, p[1])
			require.True(t, strings.HasPrefix(p[1], dir), p[1])
		}
	}
}

// BenchmarkMillionOperations measures recording and checking a million operations on 100 keys.
func BenchmarkMillionOperations(b *testing.B) {
	for b.Loop() {
		start, h := time.Now(), checker.New(b)
		for i := range 500_000 {
			key := fmt.Sprint(i % 100)
			h.Put(key, i).Done(nil)
			h.Get(key).Saw(i, nil)
		}
		b.ReportMetric(time.Since(start).Seconds(), "s-recording")
		h.Judge()
	}
}
