package workload

import (
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/checker/events"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/verdict"
)

// The runs of these tests take place on the fake clock of synctest. Each has one fault.
const (
	faultBegins = 2 * time.Second
	faultEnds   = 3 * time.Second
	runEnds     = 5 * time.Second
)

var errTimeout = errors.New("timeout")

// server performs an operation. It runs while the world is locked, and may call s.wait.
type server func(s *session, op driver.Op) (driver.Result, error)

// world records the operations of six clients on three nodes.
type world struct {
	mu     sync.Mutex
	run    Run
	events int64
	// spoil, if it is not nil, gets the invalid requests.
	serve, spoil server
	// pause is how long Critical stops the first client that calls it during the fault.
	pause time.Duration
}

type session struct {
	*world
	client int
	random *rand.Rand
	final  bool
}

func (s *session) Client() int      { return s.client }
func (s *session) Node() int        { return (s.client-1)%3 + 1 }
func (s *session) Rand() *rand.Rand { return s.random }

func (s *session) now() time.Duration { return time.Since(s.run.Began) }
func (s *session) inFault() bool      { return s.now() >= faultBegins && s.now() < faultEnds }

// wait lets the other clients run.
func (s *session) wait(d time.Duration) {
	s.mu.Unlock()
	defer s.mu.Lock()
	time.Sleep(d)
}

func (s *session) travel() { s.wait(time.Duration(1+s.random.IntN(3000)) * time.Microsecond) }

func (s *session) record(op driver.Op, perform func() (driver.Result, error)) Entry {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.events++
	e := Entry{ID: len(s.run.Entries) + 1, Client: s.client, Node: s.Node(), Op: op, Call: s.events, CallTime: time.Now().UnixNano(), Final: s.final}
	s.run.Entries = append(s.run.Entries, e)
	result, err := perform()
	s.events++
	e.Return, e.ReturnTime = s.events, time.Now().UnixNano()
	var failed *driver.FailedError
	switch {
	case err == nil:
		e.Outcome, e.Result = history.OK, result
	case errors.As(err, &failed):
		e.Outcome, e.Error, e.Rule = history.Failed, err.Error(), failed.Rule
	default:
		e.Outcome, e.Error, e.Return = history.Unknown, err.Error(), history.Never
	}
	s.run.Entries[e.ID-1] = e
	return e
}

func (s *session) Do(_ context.Context, op driver.Op) Entry {
	return s.record(op, func() (driver.Result, error) {
		s.travel()
		defer s.travel()
		return s.serve(s, op)
	})
}

func (s *session) Spoil(_ context.Context, op driver.Op) (Entry, bool) {
	if s.spoil == nil {
		return Entry{}, false
	}
	e := s.record(op, func() (driver.Result, error) {
		s.travel()
		_, err := s.spoil(s, op)
		return driver.Result{}, err
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	e.Invalid = true
	s.run.Entries[e.ID-1] = e
	return e, true
}

func (s *session) Note(op driver.Op, perform func() driver.Result) Entry {
	return s.record(op, func() (driver.Result, error) { return perform(), nil })
}

func (s *session) Critical(context.Context) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if d := s.pause; s.inFault() {
		s.pause = 0
		s.wait(d)
	}
}

// outcome is a run with its check.
type outcome struct {
	*Checked
	workload Workload
	run      *Run
	verdict  verdict.Verdict
	// text has the reasons and the explanations, and dir the files.
	text, dir string
	finalErr  error
}

// attack runs a workload against a server, checks the history and writes the report.
func attack(t *testing.T, o Options, serve server) *outcome {
	t.Helper()
	return attackWithInvalid(t, o, serve, nil)
}

func attackWithInvalid(t *testing.T, o Options, serve, spoil server) *outcome {
	t.Helper()
	w, err := New(o)
	require.NoError(t, err)
	out := &outcome{workload: w, dir: t.TempDir()}
	synctest.Test(t, func(t *testing.T) {
		all := &world{serve: serve, spoil: spoil, pause: 500 * time.Millisecond, run: Run{Began: time.Now(), Nodes: 3, Clients: 6, Events: oneFault(time.Now())}}
		var sessions []*session
		var clients sync.WaitGroup
		for c := range all.run.Clients {
			s := &session{world: all, client: c + 1, random: rand.New(rand.NewPCG(1, uint64(c)))}
			sessions = append(sessions, s)
			clients.Go(func() {
				for s.now() < runEnds {
					time.Sleep(time.Duration(s.random.IntN(40_000)) * time.Microsecond)
					w.Step(t.Context(), s)
				}
			})
		}
		clients.Wait()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		errs := make([]error, len(sessions))
		for i, s := range sessions {
			s.final = true
			clients.Go(func() { errs[i] = w.Final(ctx, s) })
		}
		clients.Wait()
		out.run, out.finalErr = &all.run, errors.Join(errs...)
		out.Checked = w.Check(t.Context(), out.run)
	})
	out.verdict = verdict.Judge(out.Case)
	out.text = strings.Join(append(out.Explanations, out.verdict.Reasons[len(out.Explanations):]...), "\n")
	require.NoError(t, out.Write(out.dir, Page{Title: t.Name(), Verdict: out.verdict}))
	t.Log(out.Summary + "\n" + out.text)
	return out
}

func oneFault(began time.Time) *events.Log {
	log := events.NewLog(100)
	for node := 1; node <= 3; node++ {
		log.Add(events.Event{At: began.Add(-time.Second).UnixNano(), Kind: events.Up, Node: node})
	}
	log.Add(events.Event{At: began.Add(faultBegins).UnixNano(), Kind: events.Fault, Fault: 1, Name: "partition", Targets: []int{1}})
	log.Add(events.Event{At: began.Add(faultEnds).UnixNano(), Kind: events.FaultEnd, Fault: 1, Count: 1})
	return log
}

// is asserts the verdict, and that the explanation has some phrases.
func (o *outcome) is(t *testing.T, want verdict.Outcome, phrases ...string) *outcome {
	t.Helper()
	require.Equal(t, want, o.verdict.Outcome)
	for _, phrase := range phrases {
		require.Contains(t, o.text, phrase)
	}
	return o
}

func (o *outcome) file(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(o.dir, name))
	require.NoError(t, err)
	return string(data)
}

// flaky makes a server as unreliable as it may be: some requests fail, and some time out before or
// after they take effect.
func flaky(serve server) server {
	return func(s *session, op driver.Op) (driver.Result, error) {
		switch s.random.IntN(30) {
		case 0:
			return driver.Result{}, driver.Failed(errors.New("refused"), driver.NotSent)
		case 1:
			_, _ = serve(s, op)
			fallthrough
		case 2:
			return driver.Result{}, errTimeout
		}
		return serve(s, op)
	}
}
