package planted

import (
	"cmp"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/race"
	"github.com/holdfastdb/holdfast/testsuite/search/explore"
	"github.com/holdfastdb/holdfast/testsuite/search/hunt"
	"github.com/holdfastdb/holdfast/testsuite/sim"
	"github.com/holdfastdb/holdfast/testsuite/sim/oracle"
	"github.com/holdfastdb/holdfast/testsuite/sim/rules"
)

// Goal: every mutant of the catalogue still applies (MUT-1) and is still Go. Method: plant them all
// in the source tree. `holdfast sim mutants` compiles the result.
func TestEveryMutantApplies(t *testing.T) {
	race.SkipSequential(t)
	all, err := All()
	require.NoError(t, err)
	require.GreaterOrEqual(t, len(all), 100)
	b, err := NewBuilder("../../..", all)
	require.NoError(t, err)
	defer b.Close()
	for i := range all {
		assert.NoError(t, b.Check(&all[i]))
	}
}

// Goal: each mutant that CI replays has a valid plan, and there are no other plans. Method: compare
// the directory with the catalogue.
func TestSlowMutantsHaveKeptPlans(t *testing.T) {
	all, err := All()
	require.NoError(t, err)
	dir := filepath.Join("../../..", plansDir)
	var want []string
	for _, m := range all {
		if m.needsPlan() {
			want = append(want, filepath.Join(dir, cmp.Or(m.SharedPlan, m.ID)+".json"))
			_, _, err := sim.ReadPlan(want[len(want)-1])
			assert.NoError(t, err, "run `holdfast sim mutants --record %s`, or mark the mutant as quick", m.ID)
		}
	}
	files, err := filepath.Glob(filepath.Join(dir, "*.json"))
	require.NoError(t, err)
	require.Subset(t, want, files, "delete the plans of mutants that are quick, directed or gone, and the field `plan` of those that have their own")
}

// Goal: a mistake in a file of the catalogue is an error. Method: change a valid file.
func TestInvalidMutantsAreRejected(t *testing.T) {
	const valid = "id: X-1\ntitle: t\norigin: own\nsource: s\noracles: [crash]\nedits: [{package: p, func: f, old: a, new: b}]\n"
	m, err := parse("X-1.yaml", []byte(valid))
	require.NoError(t, err)
	require.EqualValues(t, DefaultSeeds, m.Seeds)
	for _, c := range []struct{ old, replacement, want string }{
		{"X-1", "X-2", "its id is"},
		{"origin: own\n", "", "origin must be"},
		{"origin: own", "origin: etcd", "origin must be"},
		{"source: s\n", "", "source and edits are needed"},
		{"oracles: [crash]\n", "", "either oracles or a directed test"},
		{"oracles: [crash]", "sharded: true\ndirected: {package: ./p, run: T}", "has no seeds"},
		{"edits:", "specification: {class: safety}\nedits:", "class must be"},
		{"edits:", "specification: {class: covered}\nedits:", "either the rule that rejects it, or the reason"},
		{"edits:", "specification: {class: not-safety, rule: A/b}\nedits:", "only a safety bug has a rule"},
		{"edits:", "specification: {class: covered, rule: A/b, test: {run: T}}\nedits:", "a test needs a package"},
		{"package: p", "file: p/a.go", "field file not found"},
	} {
		_, err := parse("X-1.yaml", []byte(strings.Replace(valid, c.old, c.replacement, 1)))
		require.ErrorContains(t, err, c.want)
	}
}

// Goal: the scoreboard counts the origins separately. Method: made-up scores.
func TestOriginsAreCountedSeparately(t *testing.T) {
	external, own := &Mutant{Origin: External}, &Mutant{Origin: Own}
	var b strings.Builder
	require.NoError(t, WriteMarkdown(&b, []*Score{
		{Mutant: external, Directed: true}, {Mutant: external, Directed: true}, {Mutant: external}, {Mutant: own, Directed: true},
	}))
	require.Contains(t, b.String(), "found 2 of 3 bugs that were reported in other systems, and 1 of 1 of Holdfast's own")
}

// Goal: bugs listed as impossible are not planted, nor listed twice. Method: the ids in the first
// column of the table.
func TestUnplantedBugsAreNotPlanted(t *testing.T) {
	all, err := All()
	require.NoError(t, err)
	seen := make(map[string]bool)
	for _, row := range regexp.MustCompile(`(?m)^\| ([A-Z]+-[0-9]+[^|:]*)`).FindAllString(unplanted, -1) {
		for _, id := range regexp.MustCompile(`[A-Z]+-[0-9]+`).FindAllString(row, -1) {
			require.False(t, seen[id], id)
			seen[id] = true
		}
	}
	require.NotEmpty(t, seen)
	for _, m := range all {
		require.False(t, seen[m.ID], m.ID)
	}
}

// Goal: ids of released versions are still accepted. Method: an old one and new ones.
func TestOldIdsAreAccepted(t *testing.T) {
	m := &Mutant{ID: "DISK-11"}
	for id, ok := range map[string]bool{"DISK-11": true, "WAL-11": true, "WAL-1": false, "11": false, "LIVE-11": false} {
		require.Equal(t, ok, m.named(id), id)
	}
}

// Goal: a mistyped ID is not ignored because others are right. Method: one of each.
func TestUnknownIDsAreRejected(t *testing.T) {
	_, err := Run(t.Context(), &Options{Root: "../../..", Only: []string{"COMM-01", "COMM-1"}})
	require.ErrorContains(t, err, `there is no mutant "COMM-1"`)
}

// Goal: only oracles that a mutant names count (MUT-2). Method: made-up scores.
func TestOnlyNamedOraclesCount(t *testing.T) {
	m := &Mutant{Oracles: []string{"election-safety"}}
	report := func(fingerprint string) *Report {
		r := new(Report)
		if fingerprint != "" {
			r.Found = &hunt.Found{Fingerprint: fingerprint}
		}
		return r
	}
	for fingerprint, status := range map[string]string{
		"election-safety/two-leaders": "found", "liveness/no-progress": "found otherwise", "": "NOT FOUND",
	} {
		s := Score{Mutant: m, Hunts: []*Report{report("election-safety/two-leaders"), report(fingerprint)}}
		require.Equal(t, status, s.Status())
		require.Equal(t, status == "found", s.Found())
	}
}

// Goal: a sharded mutant is hunted in sharded clusters only, and marked on the scoreboard. Method:
// the task of its hunter, and its row.
func TestShardedMutantsAreHuntedInShardedClusters(t *testing.T) {
	for _, sharded := range []bool{false, true} {
		m := &Mutant{ID: "X-1", Title: "t", Source: "s", Seeds: 5, Sharded: sharded}
		require.Equal(t, Task{From: 7, Seeds: 5, Strategy: explore.All, Sharded: sharded, Oracles: OnlyHarm}, m.search(7, explore.All))
		var b strings.Builder
		require.NoError(t, WriteMarkdown(&b, []*Score{{Mutant: m}}))
		require.Equal(t, sharded, strings.Contains(b.String(), "| X-1 (sharded) | t (s) |"))
		require.Equal(t, !sharded, strings.Contains(b.String(), "| X-1 | t (s) |"))
	}
}

// Goal: the specification hunts only the mutants that name it (MUT-5). Method: the oracles that the
// task of a search mutes.
func TestTheSpecificationIsOffUnlessItIsNamed(t *testing.T) {
	for named, muted := range map[string]bool{"liveness": true, "specification": false, "specification/Restart": false} {
		m := &Mutant{Oracles: []string{"crash", named}}
		on := m.search(1, explore.All).Oracles
		require.Equal(t, muted, on.Mutes(oracle.Specification), named)
		require.False(t, on.Mutes(sim.OracleCrash), named)
	}
	for named, muted := range map[string]bool{"liveness": true, "rules": false, "rules/timer": false} {
		require.Equal(t, muted, (&Mutant{Oracles: []string{named}}).search(1, explore.All).Oracles.Mutes(rules.Oracle), named)
	}
	for _, name := range oracles {
		require.False(t, AllOracles.Mutes(name), name)
		require.Equal(t, name != oracle.Specification, OnlySpecification.Mutes(name), name)
	}
}
