package check

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/consistency"
	"github.com/holdfastdb/holdfast/checker/objects"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
)

// serial returns a Jepsen history of operations that do not overlap. Each operation is written as
// "function argument", followed by " -> answer" if the answer differs from the argument.
func serial(ops ...string) string {
	var b strings.Builder
	for i, op := range ops {
		function, rest, _ := strings.Cut(op, " ")
		argument, answer, differs := strings.Cut(rest, " -> ")
		if !differs {
			answer = argument
		}
		fmt.Fprintf(&b, "{:process %d, :type :invoke, :f :%s, :value %s}\n", i, function, argument)
		fmt.Fprintf(&b, "{:process %d, :type :ok, :f :%s, :value %s}\n", i, function, answer)
	}
	return b.String()
}

var (
	staleRegister = serial("write 1", "write 2", "read nil -> 1")
	staleSet      = serial("add 1", "read nil -> []", "read nil -> [1]")
	staleCounter  = serial("add 5", "read nil -> 0", "read nil -> 5")
	goodQueue     = serial("enqueue 1", "dequeue nil -> 1")
	goodBank      = serial("read nil -> {0 7, 1 3}", "transfer {:from 0, :to 1, :amount 2}", "read nil -> {0 5, 1 5}")
	readsZero     = serial("txn [[:r :x nil]] -> [[:r :x 0]]")
)

// expectation is one run of the command, with its exit code and a part of what it prints.
type expectation struct {
	history, flags string
	code           int
	out, talk      string
}

func expect(t *testing.T, runs ...expectation) {
	t.Helper()
	for _, e := range runs {
		code, out, talk := checkHistory(t, e.history, strings.Fields(e.flags)...)
		require.Equal(t, e.code, code, "%s\n%s%s%s", e.flags, e.history, out, talk)
		require.Contains(t, out, e.out, e.flags)
		require.Contains(t, talk, e.talk, e.flags)
	}
}

// Goal: --consistency selects the level, which the output names and explains. Method: histories
// that satisfy one level but not the next.
func TestLevelsAreCheckedAndNamed(t *testing.T) {
	expect(t,
		expectation{skewed, "--consistency snapshot-isolation", exit.OK, "pass (snapshot-isolation): 2 transactions", ""},
		expectation{skewed, "--consistency Snapshot_Isolation", exit.OK, "write skew and stale reads are allowed", ""},
		expectation{skewed, "--consistency serializable", exit.Violation, "satisfies is snapshot-isolation", ""},
		expectation{staleRegister, "--consistency linearizable", exit.Violation, "violation: 3 operations", ""},
		expectation{staleRegister, "--consistency serializable", exit.OK, "pass (serializable): 3 operations", ""},
		expectation{staleCounter, "--model counter", exit.Violation, "satisfies is eventual", ""},
		expectation{staleCounter, "--model counter --consistency eventual", exit.OK, "earlier reads may be stale", ""},
	)
	_, out, _ := checkHistory(t, skewed, "json", "--consistency", "serializable")
	v, err := verdict.Decode(strings.NewReader(out))
	require.NoError(t, err)
	require.Equal(t, consistency.Serializable, v.Consistency)
	require.Equal(t, consistency.SnapshotIsolation, v.Satisfies)

	// Released decoders reject unknown fields, so a command line that they know must not cause any.
	_, out, _ = checkHistory(t, skewed, "json")
	require.NotContains(t, out, `"consistency"`)
	require.NotContains(t, out, `"satisfies"`)
}

// Goal: the workload names of other tools select a model and its usual level. Method: stale reads,
// which only eventual consistency allows.
func TestWorkloadNamesSelectModels(t *testing.T) {
	expect(t,
		expectation{staleSet, "--model broadcast", exit.OK, "pass (eventual): 3 operations on 1 set", "checked for eventual consistency"},
		expectation{staleSet, "--model g-set --consistency linearizable", exit.Violation, "violation: ", ""},
		expectation{staleSet, "--model set-full", exit.Violation, "satisfies is eventual", ""},
		expectation{staleCounter, "--model pn-counter", exit.OK, "pass (eventual): ", ""},
		expectation{serial("acquire nil", "acquire nil"), "--model mutex", exit.Violation, "on 1 lock", ""},
		expectation{staleRegister, "--model cas-register", exit.Violation, "on 1 key", ""},
		expectation{skewed, "--model rw-register", exit.Violation, "2 transactions", ""},
	)
}

// Goal: CHECK-6, each flag takes effect, is rejected, or causes a note. Method: a table of flags,
// on histories to which they apply and on others.
func TestNoFlagIsIgnoredSilently(t *testing.T) {
	overdrawn := serial("read nil -> {0 -1, 1 11}")
	expect(t,
		expectation{readsZero, "", exit.Violation, "", ""},
		expectation{readsZero, "--initial 0", exit.OK, "", ""},
		expectation{goodBank, "--model bank --total 10", exit.OK, "every read shows the same total", ""},
		expectation{goodBank, "--model bank --total 0", exit.Violation, "", ""},
		expectation{overdrawn, "--model bank", exit.Violation, "", ""},
		expectation{overdrawn, "--model bank --negative-balances", exit.OK, "", ""},

		expectation{skewed, "--total 1", exit.Usage, "", "use --model bank"},
		expectation{goodQueue, "--model queue --initial 1", exit.Usage, "", "not for the queue model"},
		expectation{skewed, "--consistency eventual", exit.Usage, "", "use strict-serializable, serializable, snapshot-isolation, read-committed or read-uncommitted"},
		expectation{staleSet, "--model set --consistency serializable", exit.Usage, "", "use strict-serializable or eventual"},
		expectation{goodBank, "--model bank --consistency serializable", exit.Usage, "", "checks an invariant"},
		expectation{skewed, "--consistency causal", exit.Usage, "", `unknown --consistency "causal"`},
		expectation{goodQueue, "--model queu", exit.Usage, "", "did you mean --model queue?"},
		expectation{skewed, "--model serializable", exit.Usage, "", "did you mean --consistency serializable?"},
		expectation{skewed, "--max-steps 0", exit.Usage, "", "must be positive"},
		expectation{skewed, "--timeout -1s", exit.Usage, "", "must not be negative"},

		expectation{skewed, "--key-timeout 1m", exit.Violation, "", "note: --key-timeout has no effect"},
		expectation{skewed, "--max-memory 64", exit.Violation, "", "note: --max-memory has no effect"},
		expectation{skewed, "--nil unknown", exit.Violation, "", "note: --nil has no effect"},
		expectation{goodQueue, "--model queue --nil unknown", exit.OK, "", "note: --nil has no effect"},
		expectation{staleRegister, "--model list-append", exit.Violation, "", "only single operations"},
		expectation{skewed, "--model cas-register", exit.Violation, "", "the history has transactions"},
	)
}

// Goal: CHECK-2, a file of another model is an error that names the right model, and strings need
// no --model. Method: each kind of history under a wrong model.
func TestRightModelIsSuggested(t *testing.T) {
	text := serial(`append "a", :key "k"`, `get nil, :key "k" -> "a", :key "k"`)
	expect(t,
		expectation{goodQueue, "", exit.Failure, "", "use --model queue"},
		expectation{goodQueue, "--model lock", exit.Failure, "", "use --model queue"},
		expectation{goodBank, "--model queue", exit.Failure, "", "use --model bank"},
		expectation{staleRegister, "--model queue", exit.Failure, "", "leave out --model"},
		expectation{skewed, "--model queue", exit.Failure, "", "leave out --model"},
		expectation{text, "", exit.OK, "on 1 string", "fits only --model string"},
		expectation{text, "--model register", exit.Failure, "", "use --model string"},
		expectation{text, "--consistency serializable", exit.Usage, "", "the string model cannot be checked"},
	)
}

// Goal: a pass without a successful read says that it proves nothing. Method: histories of each
// checker with only writes, and with one read.
func TestPassWithoutReadsSaysSo(t *testing.T) {
	for _, c := range []struct{ model, write, read string }{
		{"register", "write 1", "read nil -> 1"},
		{"register", "write 1", "cas [1 2]"},
		{"txn", "txn [[:w :x 1]]", "txn [[:r :x nil]] -> [[:r :x 1]]"},
		{"queue", "enqueue 1", "dequeue nil -> 1"},
	} {
		code, out, _ := checkHistory(t, serial(c.write), "json", "--model", c.model)
		require.Equal(t, exit.OK, code)
		require.Contains(t, out, "proves nothing", c.model)
		code, out, _ = checkHistory(t, serial(c.write, c.read), "json", "--model", c.model)
		require.Equal(t, exit.OK, code)
		require.NotContains(t, out, "proves nothing", c.model)
	}
}

// Goal: every model has a report and pictures, and the report repeats the flags. Method: a
// violation of each model, in a file whose name needs quotes.
func TestEveryModelIsDrawn(t *testing.T) {
	violations := map[objects.Model]string{
		objects.Counter:  staleCounter,
		objects.Set:      staleSet,
		objects.Queue:    serial("enqueue 1", "dequeue nil -> 2"),
		objects.Lock:     serial("acquire nil", "acquire nil"),
		objects.List:     serial("append 1", "read nil -> [2]"),
		objects.Bank:     serial("read nil -> {0 7, 1 3}", "read nil -> {0 7, 1 4}"),
		objects.Comments: serial("write 1", "write 2", "read nil -> [2]"),
		objects.String:   serial(`append "a"`, `get nil -> "b"`),
	}
	for _, m := range objects.Models {
		dir := t.TempDir()
		file, page, pictures := filepath.Join(dir, "my history"), filepath.Join(dir, "r.html"), filepath.Join(dir, "p")
		require.NoError(t, os.WriteFile(file, []byte(violations[m]), 0o600))
		code, _, talk := checkHistory(t, "", "at", file, "--model", string(m), "--key-timeout", "1h", "--report", page, "--pictures", pictures)
		require.Equal(t, exit.Violation, code, "%s: %s", m, talk)
		text, err := os.ReadFile(page)
		require.NoError(t, err)
		require.True(t, bytes.Contains(text, fmt.Appendf(nil, "my history&#39; --model %s --key-timeout 1h0m0s", m)), m)
		drawn, err := os.ReadDir(pictures)
		require.NoError(t, err)
		require.Len(t, drawn, 1, m)
	}
}

// Goal: CHECK-7, an unwritable report is noticed before the check and hides no verdict, and a
// report never replaces the history. Method: a missing directory, and the history's own name.
func TestUnwritableReportIsNoticedFirst(t *testing.T) {
	dir := t.TempDir()
	code, out, talk := checkHistory(t, goodQueue, "--model", "queue", "--report", filepath.Join(dir, "none", "r.html"))
	require.Equal(t, exit.Failure, code)
	require.Contains(t, out, "pass: ")
	require.Regexp(t, `(?s)^warning: the report cannot be written.*checked in.*cannot write the report`, talk)

	file := filepath.Join(dir, "h.edn")
	require.NoError(t, os.WriteFile(file, []byte(staleRegister), 0o600))
	code, _, talk = checkHistory(t, "", "at", file, "--report", file)
	require.Equal(t, exit.Usage, code)
	require.Contains(t, talk, "would overwrite the history")

	code, _, _ = checkHistory(t, goodQueue, "--model", "queue", "--pictures", filepath.Join(dir, "p"))
	require.Equal(t, exit.OK, code)
	left, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Len(t, left, 1, "probing and a pass leave no files behind")
}

// Goal: the text stays readable when thousands of objects are wrong, and the JSON has all of them.
// Method: more bad counters than are shown.
func TestManyViolationsAreSummedUp(t *testing.T) {
	var ops []string
	for i := range maxShown + 3 {
		ops = append(ops, fmt.Sprintf("add [%d 1]", i), fmt.Sprintf("read [%d nil] -> [%[1]d 9]", i))
	}
	expect(t, expectation{serial(ops...), "--model counter", exit.Violation, "and 3 more violations", ""})
	_, out, _ := checkHistory(t, serial(ops...), "json", "--model", "counter")
	require.Equal(t, maxShown+3, strings.Count(out, `"fingerprint"`))
}

// Goal: shells complete the models and the levels. Method: cobra's completion request.
func TestModelsAndLevelsAreCompleted(t *testing.T) {
	for flag, want := range map[string]string{"--model": "\nbroadcast\n", "--consistency": "\nread-committed\n"} {
		var out bytes.Buffer
		root := &cobra.Command{Use: "check"}
		root.AddCommand(HistoryCommand(&style.Streams{}, new(style.Text)))
		root.SetOut(&out)
		root.SetErr(&out)
		root.SetArgs([]string{cobra.ShellCompRequestCmd, "history", flag, ""})
		require.NoError(t, root.Execute())
		require.Contains(t, out.String(), want)
	}
}
