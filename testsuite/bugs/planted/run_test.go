package planted

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/overlay"
	"github.com/holdfastdb/holdfast/internal/schedule"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim"
)

// smallTree is a source tree that builds in a moment. Its hunter stops at the first seed for which
// store.Fails is true.
var smallTree = map[string]string{
	"go.mod": "module example.com/tree\n\ngo 1.26\n",
	"store/store.go": `package store

func Fails(seed uint64) bool { return seed == 666 }

func Sum(a, b int) int { return a + b }
`,
	"store/store_test.go": `package store

import "testing"

func TestSum(t *testing.T) {
	if Sum(2, 3) != 5 {
		t.Fail()
	}
}

func TestRejection(t *testing.T) {
	if Sum(2, 3) != 5 {
		t.Fatal("specification/Commit/own-term: the message")
	}
}

func TestBlind(t *testing.T)   {}
func TestBroken(t *testing.T)  { t.Fail() }
func TestSkipped(t *testing.T) { t.Skip() }

func TestNotStarted(t *testing.T) { t.Fatal("` + schedule.NotStarted + `") }
`,
	"testsuite/bugs/planted/hunter/main.go": `package main

import (
	"encoding/json"
	"os"

	"example.com/tree/store"
)

func main() {
	var t struct {
		From, Seeds uint64
		Plan        map[string]any
		Oracles     string
		Shrink      *struct{}
	}
	json.NewDecoder(os.Stdin).Decode(&t)
	if t.Plan == nil {
		text, _ := os.ReadFile(os.Getenv("DRAWN_PLAN"))
		json.Unmarshal(text, &t.Plan)
	}
	r, fingerprint := make(map[string]any), "liveness/stuck"
	if t.Oracles == "only-specification" {
		fingerprint = os.Getenv("REJECTION")
	}
	for seed := t.From; seed < t.From+t.Seeds && r["found"] == nil; seed++ {
		if r["runs"] = seed - t.From + 1; store.Fails(seed) {
			t.Plan["seed"] = seed
			r["found"] = map[string]any{"seed": seed, "fingerprint": fingerprint, "plan": t.Plan}
			if t.Shrink != nil {
				r["shrunk_plan"] = t.Plan
			}
		}
	}
	json.NewEncoder(os.Stdout).Encode(r)
}
`,
}

// smallCatalogue has mutants for smallTree.
func smallCatalogue() []Mutant {
	bySeeds := func(id, condition string) Mutant {
		edit := overlay.Edit{Package: "store", Func: "Fails", Old: "seed == 666", New: condition}
		return Mutant{ID: id, Oracles: []string{"liveness"}, Seeds: 100, Edits: []overlay.Edit{edit}}
	}
	byTest := func(test string) Mutant {
		edit := overlay.Edit{Package: "store", Func: "Sum", Old: "+", New: "-"}
		return Mutant{ID: test, Directed: Directed{Package: "./store", Run: test}, Edits: []overlay.Edit{edit}}
	}
	moved := bySeeds("MOVED", "true")
	moved.Edits[0].Func = "Sum"
	return []Mutant{
		bySeeds("SLOW", "seed == 50 || seed == 666"), bySeeds("HARMLESS", "false"), moved,
		byTest("TestSum"), byTest("TestBlind"), byTest("TestBroken"), byTest("TestSkipped"), byTest("TestMissing"),
		byTest("TestNotStarted"),
	}
}

// smallBoard scores the mutants of smallCatalogue.
type smallBoard struct {
	*Builder
	all []Mutant
}

func newSmallBoard(t *testing.T) *smallBoard {
	root := t.TempDir()
	for name, text := range smallTree {
		path := filepath.Join(root, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
		require.NoError(t, os.WriteFile(path, []byte(text), 0o644))
	}
	require.NoError(t, sim.WriteFiles(root, sim.File{Name: "drawn.json", Write: plan.Swarm(1, false).Encode}))
	t.Setenv("DRAWN_PLAN", filepath.Join(root, "drawn.json"))
	// A switch in the caller's environment must not reach the runs without a mutant.
	t.Setenv(overlay.SwitchVariable, "SLOW")
	all := smallCatalogue()
	b, err := NewBuilder(root, all)
	require.NoError(t, err)
	t.Cleanup(b.Close)
	return &smallBoard{b, all}
}

func (b *smallBoard) score(t *testing.T, o *Options, ids ...string) []*Score {
	picked, err := pick(b.all, ids)
	require.NoError(t, err)
	var scores []*Score
	for _, m := range picked {
		scores = append(scores, &Score{Mutant: m})
	}
	o.scoreAll(t.Context(), b.Builder, scores)
	return scores
}

// Goal: a mutant counts as found only if its edits apply (MUT-1), and if what finds it passes
// without it (MUT-3). Method: a small tree with one mutant for each result, and parallel workers.
func TestEachResultIsReported(t *testing.T) {
	want := map[string]string{
		"SLOW": "found", "HARMLESS": "NOT FOUND", "TestSum": "found (directed)", "TestBlind": "NOT FOUND",
		"MOVED":       "mutant MOVED: edit 1: the old code does not occur in Sum: the old code is in Fails",
		"TestBroken":  "fails without the planted bug too",
		"TestSkipped": "neither passed nor failed", "TestMissing": "neither passed nor failed",
		"TestNotStarted": "neither passed nor failed",
	}
	scores := newSmallBoard(t).score(t, &Options{Workers: 4})
	require.Len(t, scores, len(want))
	for _, s := range scores {
		id := s.Mutant.ID
		if s.Err != nil {
			require.ErrorContains(t, s.Err, want[id])
		} else {
			require.Equal(t, want[id], s.Status(), id)
		}
		require.Equal(t, id == "SLOW" || id == "TestSum", s.Found(), id)
	}
}

func TestABugThatDoesNotApplyOrCompileIsNamed(t *testing.T) {
	b := newSmallBoard(t)
	require.NoError(t, b.Compile(t.Context(), b.all[:2]))
	require.ErrorContains(t, b.Compile(t.Context(), b.all), "mutant MOVED")

	b.all[0].Edits[0].New = "unknown"
	misspelled, err := NewBuilder(b.root, b.all)
	require.NoError(t, err)
	defer misspelled.Close()
	require.ErrorContains(t, misspelled.Compile(t.Context(), b.all[:2]), "store.go[SLOW]")
}

// Goal: a kept plan replaces the search while it exposes its mutant with any nearby seed; without
// such a plan the mutant is still hunted. Method: record a plan, then change its seed.
func TestKeptPlansAreReplayed(t *testing.T) {
	testsize.Require(t, testsize.Full)
	b := newSmallBoard(t)
	file := filepath.Join(b.root, plansDir, "SLOW.json")
	score := func(o *Options) *Score { return b.score(t, o, "SLOW")[0] }
	keep := func(seed uint64) { require.NoError(t, b.keep(&b.all[0], plan.Swarm(seed, false))) }
	keptSeed := func() uint64 {
		p, _, err := sim.ReadPlan(file)
		require.NoError(t, err)
		return p.Seed
	}

	s := score(&Options{Replay: true})
	require.Equal(t, "found", s.Status())
	require.True(t, s.StalePlan)
	require.NoFileExists(t, file)

	require.Equal(t, "found", score(&Options{Record: true}).Status())
	s = score(&Options{Replay: true})
	require.Equal(t, "found (replayed)", s.Status())
	require.EqualValues(t, 1, s.Replayed.Runs)
	seeds, _ := score(&Options{}).Seeds()
	require.EqualValues(t, 50, seeds, "the scoreboard searches from nothing")

	keep(41)
	require.EqualValues(t, 10, score(&Options{Replay: true}).Replayed.Runs)
	require.EqualValues(t, 41, keptSeed())
	require.NoError(t, score(&Options{Replay: true, Record: true}).Err)
	require.EqualValues(t, 50, keptSeed())

	keep(1000)
	s = score(&Options{Replay: true, NoSearch: true})
	require.Equal(t, "stale plan", s.Status())
	require.Empty(t, s.Hunts)
	require.False(t, s.Found())
	require.True(t, s.Undecided())
	s = score(&Options{Replay: true})
	require.Equal(t, "found", s.Status())
	require.True(t, s.StalePlan)
	require.False(t, score(&Options{Replay: true, Record: true}).StalePlan)
	require.EqualValues(t, 50, keptSeed())

	// A bug that shares a plan is exposed by it.
	require.NoError(t, os.Rename(file, filepath.Join(b.root, plansDir, "OTHER.json")))
	b.all[0].SharedPlan = "OTHER"
	require.Equal(t, "found (replayed)", score(&Options{Replay: true}).Status())

	keep(666)
	s = score(&Options{Replay: true, NoSearch: true})
	require.False(t, s.Undecided())
	require.ErrorContains(t, s.Err, "seed 666 fails without the planted bug too")
	require.False(t, s.Found())
	saved := filepath.Join(b.root, "runs", "without-SLOW", "plan.json")
	require.ErrorContains(t, s.Err, "sim replay "+saved)
	require.FileExists(t, saved)
}

// Goal: a run with all switches off must have the trace hash of the clean program (MUT-4). Method:
// made-up reports.
func TestSwitchesThatChangeARunAreAnError(t *testing.T) {
	require.NoError(t, compareControls(&Report{TraceHash: 1}, &Report{TraceHash: 1}))
	require.ErrorContains(t, compareControls(&Report{TraceHash: 1}, &Report{TraceHash: 2}), "with all bugs switched off")
}
