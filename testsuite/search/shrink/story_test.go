package shrink

import (
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim"
)

// stale is a plan that fails on the clean code: clocks drift further than the leases allow for
// (docs/internals/testing.md).
func stale(t *testing.T) *plan.Plan {
	p, _, err := sim.ReadPlan("../../testdata/lease/drift-beyond-the-bound.json")
	require.NoError(t, err)
	p.Seed = 1
	return p
}

// shrunkLease shrinks that plan; it is not fair, so what is tried need not be.
func shrunkLease(t *testing.T) *Report {
	p := stale(t)
	require.Error(t, p.Fair())
	r, err := Minimize(p, Options{Probe: Simulation(p), Runs: 250, Workers: 2})
	require.NoError(t, err)
	return r
}

// Goal: a real run is shrunk, keeps its fingerprint, and replays (SHRINK-1); its directory is
// complete, and the generated test is Go. Method: a plan that breaks leases, with a bound on the
// runs; the result is executed again.
func TestARealRunIsShrunkAndTold(t *testing.T) {
	r := shrunkLease(t)
	require.Less(t, r.After.Operations, 12)
	require.LessOrEqual(t, r.After.Faults, r.Before.Faults)
	dir := filepath.Join(t.TempDir(), "shrunk")
	require.NoError(t, r.Write(dir, ""))

	p, hash, err := sim.ReadPlan(dir)
	require.NoError(t, err)
	require.Equal(t, r.Plan, p)
	for range 3 {
		again := sim.Execute(p, sim.Options{})
		require.Equal(t, hash, again.Summarize().TraceHash)
		require.Equal(t, r.Fingerprint, again.Verdict.Violations[0].Fingerprint)
	}
	for _, file := range []string{"run.json", "history.jsonl", "verdict.json", "trace.txt", "shrink.json"} {
		info, err := os.Stat(filepath.Join(dir, file))
		require.NoError(t, err)
		require.Positive(t, info.Size(), file)
	}
	text := func(name string) string {
		b, err := os.ReadFile(filepath.Join(dir, name))
		require.NoError(t, err)
		return string(b)
	}
	story := text("story.txt")
	for _, words := range []string{
		r.Fingerprint, "becomes leader in term", "starts an election for term", "FAULT: ", "VIOLATION of ", "THE SAME AS A DIAGRAM", "node 1", "client 1", "# LEADS t",
	} {
		require.Contains(t, story, words)
	}
	require.Contains(t, text("REPLAY.txt"), "sim replay "+dir)
	require.NotContains(t, text("REPLAY.txt"), "--from", "no seed gives this plan")
	_, err = parser.ParseFile(token.NewFileSet(), TestFile, text(TestFile), parser.AllErrors)
	require.NoError(t, err)
	require.NoError(t, r.Write(dir, "COMM-01"))
	require.Contains(t, text("REPLAY.txt"), "--mutant COMM-01")
}

// Goal: the story is sorted by time, and ends with the violation (ORA-2, RUN-2). Method: the times
// of its steps.
func TestTheStoryEndsWithTheViolation(t *testing.T) {
	s := narrate(stale(t))
	last := time.Duration(0)
	for _, st := range s.steps {
		require.GreaterOrEqual(t, st.at, last)
		last = st.at
	}
	require.Contains(t, s.steps[len(s.steps)-1].text, "VIOLATION")
	require.EqualValues(t, s.result.Verdict.Violations[len(s.result.Verdict.Violations)-1].At, last)
}

// Goal: in a sharded cluster each group has its name. Method: the story of a drawn run, and the
// names.
func TestGroupsHaveNames(t *testing.T) {
	s := narrate(plan.DrawSharded(3))
	of, where, short := s.groupNames(2)
	require.Equal(t, []string{" of group 2", " in group 2", "g2 "}, []string{of, where, short})
	require.True(t, slices.ContainsFunc(s.steps, func(st step) bool { return strings.Contains(st.text, "becomes leader of the metadata group in term") }))
	require.True(t, slices.ContainsFunc(s.steps, func(st step) bool { return strings.Contains(st.text, " starts an election in group 1 for term") }))
}

// Goal: every kind of fault has its description. Method: all kinds that are drawn.
func TestEachFaultHasWords(t *testing.T) {
	seen, sentence := make(map[plan.FaultKind]bool), regexp.MustCompile(`^[A-Z][^{}]+\.$`)
	for seed := range uint64(600) {
		for _, p := range []*plan.Plan{plan.Draw(seed), plan.DrawSharded(seed)} {
			for i := range p.Faults {
				f := &p.Faults[i]
				seen[f.Kind] = true
				if text := f.Describe(1); !sentence.MatchString(text) {
					t.Fatalf("the description of a fault of kind %s is not a sentence: %q", f.Kind, text)
				}
			}
		}
	}
	require.Greater(t, len(seen), 30)
}

// Goal: answers are described correctly. Method: made-up operations.
func TestAnswersAreTold(t *testing.T) {
	for _, c := range []struct {
		op          history.Operation
		long, short string
	}{
		{history.Operation{Input: history.Input{Kind: history.Get}, Outcome: history.OK, Result: history.Result{Found: true, Value: "x", Version: 3, Node: 2}}, "x at version 3, from node 2", "x"},
		{history.Operation{Input: history.Input{Kind: history.Get}, Outcome: history.OK}, "not found", "nothing"},
		{history.Operation{Input: history.Input{Kind: history.Put}, Outcome: history.OK, Result: history.Result{Index: 7, Partition: 2}}, "done, index 7 of partition 2", "ok"},
		{history.Operation{Input: history.Input{Kind: history.CASValue}, Outcome: history.OK, Result: history.Result{Found: true, Value: "a b", Version: 1}}, `condition not met, the value is "a b" at version 1`, "refused"},
		{history.Operation{Input: history.Input{Kind: history.PutIfAbsent}, Outcome: history.OK, Result: history.Result{Swapped: true}}, "done", "ok"},
	} {
		require.Equal(t, c.long, answered(&c.op))
		require.Equal(t, c.short, brief(&c.op))
	}
}

// Goal: the diagram shows the leader, and its lines are whole. Method: rows of a made-up story.
func TestLanesShowStates(t *testing.T) {
	s := &story{plan: &plan.Plan{Nodes: 2, Clients: 1}, steps: []step{
		{at: time.Second, lane: 1, mark: "starts", state: stateUp},
		{at: 2 * time.Second, lane: 1, mark: "LEADS t2", state: stateLeads},
		{at: 3 * time.Second, lane: 2, mark: "a mark that is far too long"},
		{at: 4 * time.Second, lane: 1, mark: "down", state: stateDown},
		{at: 5 * time.Second, mark: "all is healed"},
	}}
	var b strings.Builder
	s.draw(&b)
	_, rows, _ := strings.Cut(b.String(), "client 1")
	require.Equal(t, []string{
		"  1.000000s | starts                      .",
		"  2.000000s # LEADS t2                    .",
		"  3.000000s #                a mark that~ .",
		"  4.000000s   down                        .",
		"  5.000000s --- all is healed ---------------------------",
	}, strings.Split(strings.Trim(strings.TrimLeft(rows, " "), "\n"), "\n"))
}
