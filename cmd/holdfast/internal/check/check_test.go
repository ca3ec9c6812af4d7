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

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
)

const (
	head = `{"format":"holdfast-history","version":1}` + "\n"
	put  = `{"id":1,"kind":"put","key":"k","value":"v","call":1,"return":2,"outcome":"ok"}` + "\n"
	lost = `{"id":2,"kind":"get","key":"k","call":3,"return":4,"outcome":"ok"}` + "\n"
)

func checkHistory(t *testing.T, text string, args ...string) (int, string, string) {
	t.Helper()
	format := style.Text
	if len(args) > 0 && args[0] == "json" {
		format, args = style.JSON, args[1:]
	}
	from := "-"
	if len(args) > 1 && args[0] == "at" {
		from, args = args[1], args[2:]
	}
	return testnode.Execute(t.Context(), text, append([]string{from}, args...), func(s *style.Streams) *cobra.Command {
		return HistoryCommand(s, &format)
	})
}

// hard is a history with so many overlapping writes before an impossible read that all orders must
// be tried.
func hard(writes int) string {
	var b strings.Builder
	b.WriteString(head)
	for i := 1; i <= writes; i++ {
		fmt.Fprintf(&b, `{"id":%d,"kind":"put","key":"k","value":"v%d","call":%d,"return":%d,"outcome":"ok"}`+"\n", i, i, i, 1000+i)
	}
	fmt.Fprintf(&b, `{"id":%d,"kind":"get","key":"k","call":2001,"return":2002,"outcome":"ok"}`+"\n", writes+1)
	fmt.Fprintf(&b, `{"end":true,"operations":%d}`, writes+1)
	return b.String()
}

// CHECK-1, CHECK-2: each kind of history has its exit code and text.
func TestVerdictsHaveTheirExitCodes(t *testing.T) {
	code, out, _ := checkHistory(t, head+put+`{"end":true,"operations":1}`)
	require.Equal(t, 0, code)
	require.Equal(t, "pass: 1 operation on 1 key: 1 ok, 0 failed, 0 indeterminate\n"+
		"  no read succeeded, so this pass proves nothing: a system that loses every write would pass too\n", out)

	code, out, _ = checkHistory(t, head+put+lost+`{"end":true,"operations":2}`)
	require.Equal(t, exit.Violation, code)
	require.Contains(t, out, "violation: 2 operations")
	require.Contains(t, out, "no linear order")

	code, out, _ = checkHistory(t, head+`{"end":true,"operations":0}`)
	require.Equal(t, exit.Undecided, code)
	require.Contains(t, out, "inconclusive: ")

	code, out, _ = checkHistory(t, hard(40), "--key-timeout", "1ns")
	require.Equal(t, exit.Undecided, code, out)
	require.Contains(t, out, "unknown: 41 operations")
	require.Contains(t, out, "not decided")

	code, out, talk := checkHistory(t, head+put)
	require.Equal(t, exit.Failure, code)
	require.Empty(t, out)
	require.Contains(t, talk, "cut off")
}

// The output in JSON is a verdict that can be decoded.
func TestVerdictInJSONReadsBack(t *testing.T) {
	code, out, _ := checkHistory(t, head+put+lost+`{"end":true,"operations":2}`, "json")
	require.Equal(t, exit.Violation, code)
	v, err := verdict.Decode(strings.NewReader(out))
	require.NoError(t, err)
	require.Equal(t, verdict.Violated, v.Outcome)
}

// Pictures show the violation.
func TestPicturesAreDrawn(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "p")
	code, _, talk := checkHistory(t, head+put+lost+`{"end":true,"operations":2}`, "--pictures", dir)
	require.Equal(t, exit.Violation, code)
	files, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Len(t, files, 1)
	require.Contains(t, talk, files[0].Name())
}

// A history has a report with its pictures. An unwritable report is an error, but
// keeps the exit code of a violation.
func TestReportOfAHistory(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "h.html")
	text := head + put + lost + `{"end":true,"operations":2}`
	code, _, talk := checkHistory(t, text, "--report", file, "--pictures", filepath.Join(dir, "p"))
	require.Equal(t, exit.Violation, code)
	require.Contains(t, talk, "report: "+file)
	page, err := os.ReadFile(file)
	require.NoError(t, err)
	for _, want := range []string{"violation", "no order explains", `href="p/key-001-k.html"`, `"unit":"event"`} {
		require.True(t, bytes.Contains(page, []byte(want)), want)
	}
	code, _, talk = checkHistory(t, text, "--report", filepath.Join(dir, "none", "h.html"))
	require.Equal(t, exit.Violation, code)
	require.Contains(t, talk, "cannot write the report")
}
