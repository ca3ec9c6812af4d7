package engine

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/attack/course"
	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/nemesis"
	"github.com/holdfastdb/holdfast/attack/process"
	"github.com/holdfastdb/holdfast/attack/recovery"
	"github.com/holdfastdb/holdfast/attack/workload"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/verdict"
)

// memory is a system of one node that keeps sets in memory.
type memory struct {
	mu   sync.Mutex
	up   bool
	sets map[string][]string
	// forgetful makes a kill lose the data, and killErr makes it fail.
	forgetful bool
	killErr   error
	// reply, if it returns an error, replaces the response to an operation.
	reply  func(driver.Op) error
	leader func(context.Context, []uint64) (uint64, error)
	exits  []process.Exit
	closed bool
	// real makes the system implement Servers.
	real bool
	// load is the steady load of the run, or nil, and queue executes its writes.
	load  *recovery.Load
	queue *queue
}

func (m *memory) locked(do func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	do()
}

func (m *memory) Begin(ctx context.Context, log func(string)) error {
	log("the system begins")
	return m.Start(ctx, 1)
}

func (m *memory) Target() nemesis.Target { return nemesis.Target{Nodes: m, Leader: m.leader} }

func (m *memory) Env(int) driver.Env                   { return driver.Env{Node: driver.Node{ID: 1}} }
func (m *memory) Output(uint64) string                 { return "the last words\n" }
func (m *memory) Observed() verdict.Case               { return verdict.Case{} }
func (m *memory) Members() []uint64                    { return []uint64{1} }
func (m *memory) Pause(context.Context, uint64) error  { return nil }
func (m *memory) Resume(context.Context, uint64) error { return nil }

func (m *memory) Close(bool) error {
	m.closed = true
	return nil
}

func (m *memory) Exits() (exits []process.Exit) {
	m.locked(func() { exits = m.exits })
	return exits
}

func (m *memory) Running() (ids []uint64) {
	m.locked(func() {
		if m.up {
			ids = m.Members()
		}
	})
	return ids
}

func (m *memory) Start(context.Context, uint64) error {
	m.locked(func() { m.up = len(m.exits) == 0 })
	return nil
}

func (m *memory) Kill(context.Context, uint64) error {
	m.locked(func() {
		m.up = m.killErr != nil
		if m.forgetful {
			clear(m.sets)
		}
	})
	return m.killErr
}

func (m *memory) do(ctx context.Context, op driver.Op) (res driver.Result, err error) {
	if op.Kind == driver.Write {
		return res, m.queue.write(ctx)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.reply != nil {
		err = m.reply(op)
	}
	switch {
	case err != nil:
	case !m.up:
		err = driver.Failed(errors.New("connection refused"), driver.NotSent)
	case op.Kind == driver.Insert:
		m.sets[op.Key] = append(m.sets[op.Key], op.Value)
	default:
		res.Values = slices.Clone(m.sets[op.Key])
	}
	return res, err
}

// attack runs a test in virtual time. If interrupt is not 0, the context ends after that time.
func attack(t *testing.T, m *memory, interrupt time.Duration, faults ...nemesis.Fault) (res *Result, err error) {
	m.sets = map[string][]string{}
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		w, werr := workload.New(workload.Options{Name: "set"})
		require.NoError(t, werr)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		if interrupt > 0 {
			time.AfterFunc(interrupt, cancel)
		}
		var system System = m
		if m.real {
			system = servers{m}
		}
		plan := nemesis.Plan{Faults: faults, Nodes: 1, For: 20 * time.Second, Seed: 1}
		if m.load != nil {
			plan.For = 3 * time.Second
			plan.Quiet = 2 * time.Second // That leaves room for one fault.
		}
		res, err = Run(ctx, Config{
			Name: "memory", Dir: dir, System: system, Workload: w, Course: course.New(),
			Driver: driver.Func(func(context.Context, driver.Env) (driver.Client, error) { return driver.ClientFunc(m.do), nil }),
			Faults: plan, Load: m.load, Clients: 3, Rate: 20,
			Timeout: time.Second, Ready: time.Minute,
		})
	})
	require.True(t, m.closed, "RUNNER-4")
	return res, err
}

var kill = nemesis.Fault{Kind: nemesis.Kill}

func TestACorrectSystemPassesAndTheRunIsSaved(t *testing.T) {
	res, err := attack(t, &memory{}, 0, kill, nemesis.Fault{Kind: nemesis.PauseClient})
	require.NoError(t, err)
	require.Equal(t, verdict.Pass, res.Verdict.Outcome, res.Details())
	require.Positive(t, res.OK)
	require.Positive(t, res.Failed)
	require.Zero(t, res.Unknown)
	for _, name := range []string{ReportFile, "verdict.json", "events.jsonl", "schedule.txt", "attack.log"} {
		require.FileExists(t, filepath.Join(res.Dir, name))
	}
	log, err := os.ReadFile(filepath.Join(res.Dir, "attack.log"))
	require.NoError(t, err)
	require.Contains(t, string(log), "0.0s  the system begins\n", "the lines of the system pass through the journal")
}

func TestLostWritesAreAViolation(t *testing.T) {
	res, err := attack(t, &memory{forgetful: true}, 0, kill)
	require.NoError(t, err)
	require.Equal(t, verdict.Violated, res.Verdict.Outcome)
	require.NotEmpty(t, res.Explanations)
}

// after returns a reply function that calls do from the nth operation on.
func after(n int, do func() error) func(driver.Op) error {
	return func(driver.Op) error {
		n--
		if n > 0 {
			return nil
		}
		return do()
	}
}

// RUNNER-2
func TestARunWithoutFinalReadsIsUnknown(t *testing.T) {
	res, err := attack(t, &memory{reply: after(100, func() error { return errors.New("stuck") })}, 0)
	require.NoError(t, err)
	require.Equal(t, verdict.Unknown, res.Verdict.Outcome)
	require.Contains(t, strings.Join(res.Details(), "\n"), "the last words")

	res, err = attack(t, &memory{}, 5*time.Second, kill)
	require.NoError(t, err)
	require.Equal(t, verdict.Unknown, res.Verdict.Outcome)
	require.Contains(t, res.Verdict.Reasons, "not decided: the run was interrupted")
	require.FileExists(t, filepath.Join(res.Dir, ReportFile))
}

// RUNNER-3
func TestARunThatCannotBeCarriedOutHasNoVerdict(t *testing.T) {
	refuse := func(driver.Op) error { return errors.New("loading") }
	for want, m := range map[string]*memory{
		"node 1 did not serve within 1m0s; the last attempt of client 1 failed with: loading\nThe node's last output:\n  the last words": {reply: refuse},
		"node 1 exited before it served (exit status 2)\nThe node's last output:\n  bad flag": {
			exits: []process.Exit{{Node: 1, Status: "exit status 2", Output: "bad flag"}},
		},
		"no leader was found": {leader: func(context.Context, []uint64) (uint64, error) { return 0, nil }},
		"not permitted":       {killErr: errors.New("not permitted")},
		"printed a picture":   {reply: after(50, func() error { return driver.Fatalf("printed a picture") })},
	} {
		res, err := attack(t, m, 0, kill)
		require.ErrorContains(t, err, want)
		require.Nil(t, res)
	}
}

// RUNNER-5
func TestANodeThatExitsIsAViolationUnlessItHasAnExcuse(t *testing.T) {
	for _, excuse := range []process.Excuse{"", process.Damaged, process.LateDamage, process.DiskError} {
		m := &memory{}
		m.reply = after(100, func() error {
			m.up, m.exits = false, []process.Exit{{Node: 1, Status: "exit status 2", Output: "panic: index", Excuse: excuse}}
			return nil
		})
		res, err := attack(t, m, 0)
		require.NoError(t, err)
		require.NotEqual(t, verdict.Pass, res.Verdict.Outcome, "there was no final read")
		require.Equal(t, excuse == "", res.Verdict.Outcome == verdict.Violated)
		require.Equal(t, excuse == "" || excuse == process.LateDamage, strings.Contains(res.Details()[0], "panic: index"))
	}
}

// servers adds the methods of Servers to a memory.
type servers struct{ *memory }

func (servers) Served(uint64, time.Time)                            {}
func (s servers) Serving() []uint64                                 { return s.Running() }
func (servers) Visited(uint64) bool                                 { return true }
func (servers) OutputBetween(uint64, time.Time, time.Time) string   { return "" }
func (servers) DescribeCrashes(_ []int, _, _, _ time.Time) []string { return []string{"The crash."} }
func (servers) Reach() Reach                                        { return Reach{} }
func (servers) Coverage(int) Coverage                               { return Coverage{} }

// RUNNER-2
func TestServersMustAcceptAWriteAfterTheFaults(t *testing.T) {
	res, err := attack(t, &memory{real: true}, 0, kill)
	require.NoError(t, err)
	require.Equal(t, verdict.Pass, res.Verdict.Outcome, res.Details())

	writes := 0
	res, err = attack(t, &memory{real: true, reply: func(op driver.Op) error {
		if op.Kind == driver.Insert {
			writes++
		}
		if op.Kind != driver.Insert || writes < 10 {
			return nil
		}
		return driver.Failed(errors.New("read-only"), "it says so")
	}}, 0, kill)
	require.NoError(t, err)
	require.Equal(t, verdict.Unknown, res.Verdict.Outcome)
	require.Regexp(t, "node 1 did not accept a write .*read-only", res.Details()[0])
}

func TestARunEndsWhenAllNodesHaveDied(t *testing.T) {
	m := &memory{real: true}
	m.reply = after(20, func() error {
		m.up, m.exits = false, []process.Exit{{Node: 1, Status: "exit status 2", Fatal: "panic: index", Output: "goroutine 1"}}
		return nil
	})
	res, err := attack(t, m, 0, kill)
	require.NoError(t, err)
	require.Less(t, res.Took, 3*time.Second)
	require.Contains(t, res.Details(), "node 1 exited by itself (exit status 2)\nThe line that looks fatal: panic: index\nThe crash.\nThe node's last output:\n  goroutine 1")
}

func TestAViolationNamesItsCrash(t *testing.T) {
	res, err := attack(t, &memory{real: true, forgetful: true}, 0, kill)
	require.NoError(t, err)
	require.Contains(t, res.Details()[0], "The crash.")
}

// RUNNER-1
func TestAnOperationIsPendingWhileItsDriverWorksAndFailsOnlyIfTheDriverSaysSo(t *testing.T) {
	broken := errors.New("broken")
	for want, err := range map[history.Outcome]error{
		history.OK: nil, history.Unknown: broken, history.Failed: fmt.Errorf("wrapped: %w", driver.Failed(broken, "a rule")),
	} {
		r := newRun(Config{Timeout: time.Minute})
		s := newSession(r, 1, 1)
		s.client = driver.ClientFunc(func(context.Context, driver.Op) (driver.Result, error) {
			require.Len(t, r.recorder.entries, 1)
			require.Equal(t, history.Never, r.recorder.entries[0].Return)
			return driver.Result{}, err
		})
		e := s.Do(t.Context(), driver.Op{Kind: driver.Write})
		require.Equal(t, want, e.Outcome)
		require.Equal(t, want == history.Unknown, e.Return == history.Never)
	}
}

func TestAPausedClientSendsNothingInTheBackground(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ours, theirs := net.Pipe()
		var g gate
		conn, err := g.dialer(func(context.Context, string) (net.Conn, error) { return ours, nil })(t.Context(), "")
		require.NoError(t, err)
		g.shut()
		received := make(chan struct{})
		go conn.Write([]byte("renew"))
		go func() {
			_, _ = theirs.Read(make([]byte, 5))
			close(received)
		}()
		synctest.Wait()
		select {
		case <-received:
			t.Fatal("the data passed a shut gate")
		default:
		}
		g.open()
		<-received
	})
}

func TestEachRunGetsANewDirectory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		parent := t.TempDir()
		for _, want := range []string{"attack-..-my-server-20000101-000000", "attack-..-my-server-20000101-000000-2"} {
			dir, err := NewDir(parent, "../my server")
			require.NoError(t, err)
			require.Equal(t, filepath.Join(parent, want), dir)
		}
	})
}
