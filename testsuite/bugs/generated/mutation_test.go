package generated

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/overlay"
	"github.com/holdfastdb/holdfast/testsuite/bugs/generated/switches"
)

// Goal: each switch makes exactly its change, and none has an effect while it is off (MTN-2).
// Method: a small program is built with all its mutants, and run with each.
func TestEachSwitchMakesItsChange(t *testing.T) {
	const victim = "./testsuite/bugs/generated/testdata/victim"
	root, err := overlay.RealPath("../../..")
	require.NoError(t, err)
	all, err := Generate(t.Context(), root, []string{victim})
	require.NoError(t, err)
	all = slices.DeleteFunc(all, func(m *Mutant) bool { return m.Func == "main" })

	dir := t.TempDir()
	mutated, replacements, program := filepath.Join(dir, "main.go"), filepath.Join(dir, "overlay.json"), filepath.Join(dir, "victim.exe")
	original := all[0].source.path
	require.NoError(t, os.WriteFile(mutated, []byte(render(all)[original]), 0o600))
	encoded, err := json.Marshal(map[string]any{"Replace": map[string]string{original: mutated}})
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(replacements, encoded, 0o600))
	_, err = output(t.Context(), root, "go", "build", "-overlay", replacements, "-o", program, victim)
	require.NoError(t, err)

	printed := map[string]string{}
	for on := -1; on < len(all); on++ {
		name, state, record := "none", bytes.Repeat([]byte{'0'}, len(all)), filepath.Join(dir, fmt.Sprint("reached", on))
		if on >= 0 {
			name, state[on] = fmt.Sprint(all[on].Operator, " ", all[on].Code), '1'
		}
		require.NoError(t, os.WriteFile(record, nil, 0o600))
		cmd := exec.CommandContext(t.Context(), program)
		cmd.Env = append(os.Environ(), switches.StateVariable+"="+string(state), switches.ReachedVariable+"="+record)
		out, err := cmd.Output()
		require.NoError(t, err)
		printed[name] = string(bytes.TrimSpace(out))
		reached, err := readReached(record)
		require.NoError(t, err)
		require.True(t, on < 0 || slices.Contains(reached, on), name)
	}
	require.Equal(t, map[string]string{
		"none":                              "{-1 0} {0 0} {0 3} {0 0} {0 0}",
		"ignore the error in if err != nil": "{0 0} {0 0} {0 3} {0 0} {0 0}",
		"drop the operand size != 0":        "{-1 0} {0 3} {0 3} {0 0} {0 0}",
		"drop the operand size < limit":     "{-1 0} {0 0} {0 3} {0 3} {0 3}",
		"move the bound of size < limit":    "{-1 0} {0 0} {0 3} {0 3} {0 0}",
		"delete found = item{limit: limit}": "{-1 0} {0 0} {0 0} {0 0} {0 0}",
		"omit the field limit: limit":       "{-1 0} {0 0} {0 0} {0 0} {0 0}",
	}, printed)
}

func numbered(n int) (list []*Mutant) {
	for i := range n {
		list = append(list, &Mutant{Code: fmt.Sprint(i)})
	}
	identify("p", list)
	return list
}

// searchWith searches 8 seeds, in which all mutants but number 0 are reached.
func searchWith(t *testing.T, mutants int, fails func(seed uint64, on []int) bool) *Report {
	execute := func(_ context.Context, trial Trial, on []int) (result outcome, err error) {
		result.reached = without(on, []int{0})
		if fails(trial.Seed, on) {
			result.failure = &Failure{Trial: trial}
		}
		return result, nil
	}
	s := newSearch(numbered(mutants), execute, func(*Result) {})
	require.NoError(t, s.tryAll(t.Context(), Options{Seeds: map[Testbed]uint64{Simulation: 8}, Workers: 1, Begin: func(Testbed) {}}))
	return &s.report
}

// Goal: only a mutant that fails a run alone counts as found (MTN-1). Method: two mutants fail
// alone, one of them in a single seed, and two others fail only together.
func TestTheSearchBlamesOnlyMutantsThatFailAlone(t *testing.T) {
	report := searchWith(t, 100, func(seed uint64, on []int) bool {
		has := func(number int) bool { return slices.Contains(on, number) }
		return has(7) || has(55) && seed == 2 || has(20) && has(21) && seed == 5
	})
	for number, result := range report.Results {
		want := map[int]string{0: NeverReached, 7: Found, 55: Found}[number]
		if want == "" {
			want = NotNoticed
		}
		require.Equal(t, want, result.Status(), "mutant %d", number)
	}
	require.Empty(t, report.Unmodified)
	require.Less(t, report.Runs, 100, "one run for each mutant and seed would be 800")
}

func TestASeedThatAlwaysFailsBlamesNoMutant(t *testing.T) {
	report := searchWith(t, 10, func(seed uint64, _ []int) bool { return seed == 3 })
	require.Len(t, report.Unmodified, 1)
	require.False(t, slices.ContainsFunc(report.Results, func(r *Result) bool { return r.Found != nil }))
}

// Goal: a sample can be measured again after other code was deleted (MTN-3).
func TestASampleKeepsItsMutants(t *testing.T) {
	all := numbered(1000)
	sample := Sample(all, 50, 1)
	require.Len(t, sample, 50)
	require.NotEqual(t, sample, Sample(all, 50, 2))
	remaining := slices.DeleteFunc(slices.Clone(sample), func(m *Mutant) bool { return slices.Contains(all[:100], m) })
	require.Subset(t, Sample(all[100:], 50, 1), remaining)
}

func TestChangedLines(t *testing.T) {
	const diff = "--- a.go\n+++ a.go\n@@ -3 +3,2 @@ func f() int { return a + b }\n-old\n+new\n+new\n@@ -9,2 +9,0 @@\n-old\n-old\n" +
		"--- /dev/null\n+++ kv/b.go\n@@ -0,0 +1 @@\n+new\n"
	require.Equal(t, map[line]bool{{"a.go", 3}: true, {"a.go", 4}: true, {"kv/b.go", 1}: true}, changedLines(diff))
}
