package check

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
)

// skewed has two transactions of which each missed the other's write.
const skewed = `{"format":"holdfast-history","version":2}
{"id":1,"client":1,"ops":[{"kind":"get","key":"a"},{"kind":"put","key":"b","value":"1"}],"call":1,"return":3,"outcome":"ok"}
{"id":2,"client":2,"ops":[{"kind":"get","key":"b"},{"kind":"put","key":"a","value":"2"}],"call":2,"return":4,"outcome":"ok"}
{"end":true,"operations":0,"transactions":2}
`

// CHECK-1, CHECK-2: histories with transactions have the same exit codes, in both formats, and a
// violation names the transactions and the reasons.
func TestTransactionsAreChecked(t *testing.T) {
	code, out, _ := checkHistory(t, skewed)
	require.Equal(t, exit.Violation, code)
	require.Equal(t, `violation: 2 transactions on 2 keys: 2 ok, 0 failed, 0 indeterminate

G2: transactions missed each other's effects
  transaction 1, client 1: get "a" = missing, put "b" "1"
  transaction 2, client 2: get "b" = missing, put "a" "2"
  - transaction 1 read "a" before transaction 2 wrote it
  - transaction 2 read "b" before transaction 1 wrote it

The strongest level that this history satisfies is snapshot-isolation.
`, out)
	code, out, _ = checkHistory(t, skewed, "json")
	require.Equal(t, exit.Violation, code)
	require.Contains(t, out, `"fingerprint": "serializability/G2"`)

	code, _, _ = checkHistory(t, `{:process 0, :type :invoke, :f :txn, :value [[:append 1 1]]} {:process 0, :type :ok, :f :txn, :value [[:append 1 1]]}`)
	require.Equal(t, exit.OK, code)
	code, out, _ = checkHistory(t, `{:process 0, :type :invoke, :f :txn, :value [[:append 1 1] [:w 1 1]]} {:process 0, :type :ok, :f :txn, :value [[:append 1 1] [:w 1 1]]}`)
	require.Equal(t, verdict.ExitUnknown, code)
	require.Contains(t, out, "both as a list and as a single value")
}

// A history with transactions has a report and pictures, too, also with output in JSON.
func TestTransactionsAreDrawn(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "r.html")
	code, _, talk := checkHistory(t, skewed, "json", "--report", file, "--pictures", filepath.Join(dir, "p"))
	require.Equal(t, exit.Violation, code)
	for _, name := range []string{file, filepath.Join(dir, "p", "transactions-001-G2.html")} {
		require.Contains(t, talk, name)
		page, err := os.ReadFile(name)
		require.NoError(t, err)
		require.Contains(t, string(page), `read &#34;a&#34; before the other wrote`)
	}
	code, _, talk = checkHistory(t, skewed, "--pictures", filepath.Join(file, "p"))
	require.Equal(t, exit.Violation, code)
	require.Contains(t, talk, "directory for the pictures")
}
