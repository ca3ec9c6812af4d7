package planted

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim"
)

// Goal: no new bug of Raft or of transactions escapes the count. Method: the packages of its edits.
func TestBugsOfRaftAndTransactionsAreClassified(t *testing.T) {
	all, err := All()
	require.NoError(t, err)
	for _, m := range all {
		assert.Equal(t, m.needsClassification(), m.Specification.Class != "",
			"%s: exactly the bugs in %v and in the families %v have the field `specification`; see docs/internals/planted-bugs.md",
			m.ID, classifiedPackages, classifiedFamilies)
	}
}

// Goal: each plan that is kept for the specification is valid and in use. Method: compare the
// directory with the catalogue.
func TestPlansOfRejectionsAreInUse(t *testing.T) {
	all, err := All()
	require.NoError(t, err)
	var claimed []string
	for _, m := range all {
		if c := &m.Specification; c.Rule != "" && c.Test.Run == "" {
			claimed = append(claimed, m.planFile())
		}
	}
	files, err := filepath.Glob(filepath.Join("../../..", rejectionPlansDir, "*"))
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, file := range files {
		assert.Contains(t, claimed, filepath.Base(file), "delete the plans of bugs that no simulated run is said to reject")
		_, _, err := sim.ReadPlan(file)
		assert.NoError(t, err)
	}
}

// Goal: only the rule that a mutant names confirms its claim, in a run or in a test (MUT-6).
// Method: a small tree whose hunter and tests fail in different ways.
func TestOnlyTheNamedRuleIsARejection(t *testing.T) {
	testsize.Require(t, testsize.Full)
	b := newSmallBoard(t)
	const rule = "Commit/own-term"
	for _, c := range []struct {
		id, fingerprint string
		claim           Classification
		alone, gate     string
	}{
		{"SLOW", "specification/" + rule, Classification{Rule: rule}, "rejected", "found"},
		{"SLOW", "specification/Commit/proposed", Classification{Rule: rule}, "NOT REJECTED", "NOT REJECTED"},
		{"SLOW", "crash/panic", Classification{Rule: rule}, "error", "error"},
		{"SLOW", "specification/" + rule, Classification{Class: Covered}, "rejected", "found"},
		{"HARMLESS", "", Classification{Class: Covered}, "missed", "NOT FOUND"},
		{"HARMLESS", "", Classification{Class: Outside}, "outside", "NOT FOUND"},
		{"TestSum", "", Classification{Rule: rule, Test: Directed{Package: "./store", Run: "TestRejection"}}, "rejected (test)", "found (directed)"},
		{"TestSum", "", Classification{Rule: rule, Test: Directed{Package: "./store", Run: "TestSum"}}, "NOT REJECTED", "NOT REJECTED"},
		{"TestSum", "", Classification{Rule: rule, Test: Directed{Package: "./store", Run: "TestBlind"}}, "NOT REJECTED", "NOT REJECTED"},
	} {
		t.Setenv("REJECTION", c.fingerprint)
		picked, err := pick(b.all, []string{c.id})
		require.NoError(t, err)
		picked[0].Specification = c.claim
		alone, gate := b.score(t, &Options{Specification: true}, c.id)[0], b.score(t, &Options{}, c.id)[0]
		require.Equal(t, c.alone, alone.Status(), "%+v", c)
		require.Equal(t, c.gate, gate.Status(), "%+v", c)
		require.Equal(t, c.alone != "NOT REJECTED" && c.alone != "error", alone.Found(), "%+v", c)
		require.Equal(t, strings.HasPrefix(c.gate, "found"), gate.Found(), "%+v", c)
	}
}

// Goal: a rejection that takes many seeds gets a kept plan, and a stale plan only costs a search.
// Method: record a plan, then change its seed.
func TestPlansOfRejectionsAreReplayed(t *testing.T) {
	testsize.Require(t, testsize.Full)
	b := newSmallBoard(t)
	t.Setenv("REJECTION", "specification/Commit/own-term")
	m := &b.all[0]
	m.Specification = Classification{Class: Covered, Rule: "Commit/own-term"}
	reject := func(o *Options) *Rejection {
		o.Specification = true
		s := b.score(t, o, m.ID)[0]
		require.Equal(t, "rejected", s.Status(), s.Err)
		return s.Rejection
	}
	require.EqualValues(t, 50, reject(&Options{Replay: true}).Runs)
	reject(&Options{Record: true})
	require.EqualValues(t, 1, reject(&Options{Replay: true}).Runs)
	require.EqualValues(t, 50, reject(&Options{}).Runs, "without --replay the search starts from nothing")

	dir := filepath.Join(b.root, rejectionPlansDir)
	require.NoError(t, savePlan(dir, m.planFile(), plan.Swarm(1000, false)))
	require.True(t, reject(&Options{Replay: true}).StalePlan)
	require.True(t, b.score(t, &Options{Specification: true, Replay: true, NoSearch: true}, m.ID)[0].Undecided())
	reject(&Options{Replay: true, Record: true})
	require.Equal(t, &Rejection{Rule: "Commit/own-term", Runs: 1}, reject(&Options{Replay: true}))

	require.NoError(t, savePlan(dir, m.planFile(), plan.Swarm(666, false)))
	require.ErrorContains(t, b.score(t, &Options{Specification: true, Replay: true}, m.ID)[0].Err, "fails without the planted bug too")
}

// Goal: the totals separate simulated runs from tests, and covered bugs from all. Method: made-up
// scores.
func TestRejectionsAreSummedUp(t *testing.T) {
	score := func(class Class, r *Rejection) *Score {
		return &Score{Mutant: &Mutant{Specification: Classification{Class: class}}, Rejection: r}
	}
	require.Equal(t, "of 4 safety bugs, the specification rejects 1 (25 %) in simulated runs, and 2 (50 %) with tests\n"+
		"of 3 that it covers, the specification rejects 1 (33 %) in simulated runs, and 2 (66 %) with tests",
		RejectionSummary([]*Score{
			score(Covered, &Rejection{Rule: "A/b"}), score(Covered, &Rejection{Rule: "A/b", InTest: true}),
			score(Covered, nil), score(Outside, &Rejection{}),
		}))
}
