package osio

import (
	"fmt"
	"io"
	"os"
	"testing"

	"go.uber.org/goleak"

	"github.com/holdfastdb/holdfast/kv/env"
)

// panickingJobEnv makes this test binary run a job that panics (see TestJobPanicEndsProcess).
const panickingJobEnv = "OSIO_TEST_PANICKING_JOB"

// lockingEnv makes this test binary lock the file, say what came of it, and wait for the end of its
// input.
const lockingEnv = "OSIO_TEST_LOCKING"

// coarseEnv makes this test binary call CoarseTimers and print its timer slack.
const coarseEnv = "OSIO_TEST_COARSE_TIMERS"

func TestMain(m *testing.M) {
	if os.Getenv(coarseEnv) != "" {
		CoarseTimers()
		printSlack()
		os.Exit(0)
	}
	if path := os.Getenv(lockingEnv); path != "" {
		_, err := RealFS().Lock(path)
		fmt.Println(err)
		_, _ = io.ReadAll(os.Stdin)
		os.Exit(0)
	}
	if os.Getenv(panickingJobEnv) != "" {
		loop := NewLoop(nil)
		loop.Submit(env.LaneApply, &job{run: func() { panic("job went wrong") }})
		loop.Run(&program{})
		os.Exit(0)
	}
	goleak.VerifyTestMain(m)
}

// program records how the loop calls it. Its fields belong to the loop.
type program struct {
	calls  []string
	onTick func()
}

func (p *program) Receive(env.NodeID, []byte) {}

func (p *program) Tick() {
	p.calls = append(p.calls, "tick")
	if p.onTick != nil {
		p.onTick()
	}
}

func (p *program) Turn() { p.calls = append(p.calls, "turn") }

type job struct{ run, done func() }

func (j *job) Run() {
	if j.run != nil {
		j.run()
	}
}

func (j *job) Done() {
	if j.done != nil {
		j.done()
	}
}

// start runs the loop and closes it at the end of the test.
func start(t testing.TB, loop *Loop, p env.Program) {
	t.Helper()
	ended := make(chan struct{})
	go func() { loop.Run(p); close(ended) }()
	t.Cleanup(func() {
		loop.Close()
		<-ended
	})
}
