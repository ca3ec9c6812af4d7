package check

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/budget"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
)

// concurrent returns a Jepsen history in which all operations overlap. Each is "function value".
func concurrent(ops []string) string {
	var b strings.Builder
	for _, kind := range []string{"invoke", "ok"} {
		for i, op := range ops {
			function, value, _ := strings.Cut(op, " ")
			fmt.Fprintf(&b, "{:process %d, :type :%s, :f :%s, :value %s}\n", i, kind, function, value)
		}
	}
	return b.String()
}

// hardRegister has 200 overlapping writes and compare-and-sets of repeated values, and then two
// reads that disagree. The search cannot try all orders.
func hardRegister() string {
	var ops []string
	for i := range 100 {
		ops = append(ops, fmt.Sprintf("write %d", i), fmt.Sprintf("cas [%d %d]", (i+1)%100, i))
	}
	return concurrent(ops) + serial("read nil -> 0", "read nil -> 1")
}

// hardCounter has 60 overlapping additions of large amounts with both signs, and a read that
// overlaps them all. Deciding it is the subset sum problem. No subset fits, because each sum is 0
// or 2 modulo 6, and the read is 4 modulo 6.
func hardCounter() string {
	var ops []string
	for i := range int64(60) {
		ops = append(ops, fmt.Sprintf("add %d", (1-i%2*2)*6*(1_000_003*(i+1)*(i+7)*(i+13)%99_999_989)))
	}
	ops[0] = "add 2"
	return strings.Replace(concurrent(append(ops, "read 1000000000")), ":invoke, :f :read, :value 1000000000", ":invoke, :f :read, :value nil", 1)
}

const unbounded = " --max-steps 1000000000000 --max-memory 100000"

// Goal: CHECK-1 and CHECK-5, each limit ends a hard check as unknown, with advice that names the
// limit. Method: hard histories of a register and of a counter, under one limit at a time.
func TestEachLimitHasItsAdvice(t *testing.T) {
	for model, text := range map[string]string{"register": hardRegister(), "counter": hardCounter()} {
		model = "--model " + model
		expect(t,
			expectation{text, model + " --max-steps 5000", exit.Undecided, "unknown: ", "next: raise --max-steps, which was 5000"},
			expectation{text, model + " --max-steps 1000000000000 --max-memory 1", exit.Undecided, "unknown: ", "next: raise --max-memory, which was 1 MiB"},
			expectation{text, model + unbounded + " --key-timeout 20ms", exit.Undecided, "unknown: ", "next: raise --key-timeout, which was 20ms"},
			expectation{text, model + unbounded + " --timeout 50ms", exit.Undecided, "reached its --timeout", "next: raise --timeout, which was 50ms"},
		)
	}
}

// trigger is a stream that cancels a context at its first use.
type trigger struct {
	bytes.Buffer
	cancel func()
	// release ends a read, which blocks like a pipe whose writer is silent.
	release chan struct{}
}

func (s *trigger) Write(p []byte) (int, error) {
	s.cancel()
	return s.Buffer.Write(p)
}

func (s *trigger) Read([]byte) (int, error) {
	s.cancel()
	<-s.release
	return 0, io.EOF
}

// Goal: CHECK-5, the end of the command's context gives the verdict unknown, also as JSON. Method:
// cancel while the input blocks, and when the check of a hard history begins, which a note shows.
func TestInterruptionGivesAVerdict(t *testing.T) {
	for _, reading := range []bool{true, false} {
		ctx, cancel := context.WithCancel(t.Context())
		var out bytes.Buffer
		talk := &trigger{cancel: cancel, release: make(chan struct{})}
		defer close(talk.release)
		streams := &style.Streams{In: strings.NewReader(hardRegister()), Out: &out, Err: talk}
		if reading {
			streams.In = talk
		}
		c := HistoryCommand(streams, new(style.JSON))
		c.SetArgs(strings.Fields("- --model txn" + unbounded))
		c.SilenceErrors, c.SilenceUsage = true, true
		require.Equal(t, exit.Undecided, exit.Code(c.ExecuteContext(ctx)))
		v, err := verdict.Decode(&out)
		require.NoError(t, err)
		require.Equal(t, verdict.Unknown, v.Outcome)
		require.Contains(t, v.Reasons[0], "the check was interrupted")
		require.Equal(t, reading, v.Evidence.Count(verdict.CounterAcknowledged) == 0)
		require.Contains(t, talk.String(), "next: run the check again")
	}
}

// Goal: CHECK-5, a checker that returns within its grace period keeps its result, and one that does
// not is abandoned. Method: work that ignores its context, on a fake clock.
func TestStoppedWorkHasAGracePeriod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeoutCause(t.Context(), time.Second, errTimeLimit)
		defer cancel()
		run := func(takes time.Duration) error {
			_, err := await(ctx, &style.Streams{Err: io.Discard}, phase{grace: checkGrace}, func() (int, error) {
				time.Sleep(takes)
				return 0, nil
			})
			return err
		}
		require.NoError(t, run(checkGrace))
		require.ErrorIs(t, run(2*checkGrace), errTimeLimit)
		time.Sleep(2 * checkGrace)
	})
}

// Goal: a quick phase shows no progress, and a long one rewrites a line on a terminal and prints an
// occasional line elsewhere. Method: work that sleeps, on a fake clock.
func TestProgressIsShownForLongPhases(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		progress := &budget.Progress{}
		progress.Expect(5000)
		progress.Finish(1200)
		shown := func(terminal bool, takes time.Duration) string {
			var talk bytes.Buffer
			_, err := await(t.Context(), &style.Streams{Err: &talk, ErrTerminal: terminal}, phase{name: "checking", progress: progress}, func() (int, error) {
				time.Sleep(takes + time.Millisecond)
				return 0, nil
			})
			require.NoError(t, err)
			return talk.String()
		}
		require.Empty(t, shown(true, time.Second))
		require.Equal(t, "\r\x1b[Kchecking: 2s, 1,200 of 5,000 operations\r\x1b[Kchecking: 3s, 1,200 of 5,000 operations\n", shown(true, 3*time.Second))
		require.Equal(t, "checking: 2s, 1,200 of 5,000 operations\nchecking: 12s, 1,200 of 5,000 operations\n", shown(false, 15*time.Second))
	})
}
