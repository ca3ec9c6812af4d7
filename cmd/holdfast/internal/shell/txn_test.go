package shell

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
)

// SHELL-5: a transaction shows its own writes, and others see them after COMMIT, atomically.
func TestTransactionDialogue(t *testing.T) {
	n := testnode.Start(t)
	m := n.Client
	script := `
PUT stock 3
BEGIN
GET stock
PUT stock 2
GET stock
GET order
PUT order john
INCR visits 5
DELETE order7
`
	out, talked, err := talk(t, m, script+"COMMIT\nGET order\nBEGIN\nGET order\nGET stock\nCOMMIT\nBEGIN\nPUT order x\nROLLBACK\nGET order\n", nil)
	require.NoError(t, err)
	require.Empty(t, talked)
	require.Equal(t, `OK (version 1)
Transaction begun
Value found: 3
Queued
Value found: 2
Value not found
Queued
Queued
Queued
OK stock (version 2)
OK order (version 2)
visits	5
Value found: john
Transaction begun
Value found: john
Value found: 2
OK
Transaction begun
Queued
Rolled back
Value found: john
`, renumber(out))
	out, _, err = talk(t, m, "BEGIN\nINCR visits\nCOMMIT\nBEGIN\nROLLBACK\nBEGIN\nCOMMIT\n", func(s *Session) { s.Format = style.JSON })
	require.NoError(t, err)
	require.Equal(t, n.Versions(`{"begun":true}
{"key":"visits","queued":true}
{"applied":true,"results":[{"key":"visits","value":6,"version":<visits>}]}
{"begun":true}
{"applied":false}
{"begun":true}
{"applied":true}
`), out)
}

// SHELL-5: COMMIT fails if a key that was read has changed, whether the transaction writes or not.
func TestCommitFailsAfterAChange(t *testing.T) {
	n := testnode.Start(t)
	interfere := Command{Name: "INTERFERE", Run: func(context.Context, *Session, []string) error {
		n.Put("a", "new")
		return nil
	}}
	for _, script := range []string{"PUT b 1\n", "GET b\n"} {
		n.Reset()
		_, talked, err := talk(t, n.Client, "BEGIN\nGET a\nINTERFERE\n"+script+"COMMIT\nGET b", func(s *Session) { s.Extra = []Command{interfere} })
		require.Equal(t, exit.ConditionFailed, exit.Code(err))
		require.Contains(t, talked, "not applied: a key that the transaction read has changed")
		require.False(t, n.Get("b").Found)
	}
}

// SHELL-5: no half of a script's transaction is applied.
func TestMistakesEndATransaction(t *testing.T) {
	n := testnode.Start(t)
	for script, want := range map[string]string{
		"BEGIN\nPUT a 1\nPUT b 'x\nCOMMIT":         "since a command in it failed",
		"BEGIN\nPUT a 1\nSCAN\nCOMMIT":             "only GET, PUT, DELETE and INCR are allowed",
		"BEGIN\nPUT a 1\nINCR a\nGET a\nCOMMIT":    "COMMIT shows the sum",
		"BEGIN\nPUT a 1\nBEGIN":                    "COMMIT or ROLLBACK ends the transaction",
		"BEGIN\nPUT a 1":                           "the last transaction was not applied",
		"BEGIN\nPUT a 1\nEXIT":                     "end it with COMMIT",
		"BEGIN\nPUT a 1\nROLLBACK\nCOMMIT":         "there is no transaction",
		"BEGIN\nPUT a 1\nINCR b much\nCOMMIT\nEND": `integer, got "much"`,
	} {
		_, talked, err := talk(t, n.Client, script, nil)
		require.Equal(t, exit.Usage, exit.Code(err), script)
		require.Contains(t, talked, want, script)
		require.False(t, n.Get("a").Found, script)
	}
}
