package cli_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
)

// CLI-1 and CLI-2: a transaction is applied or not, says what it did, and exits like the commands
// for one key.
func TestTransactionsFromTheCommandLine(t *testing.T) {
	p := newProgram(t)
	for _, c := range []struct {
		args  []string
		fault fault
		code  int
		out   string
		talk  string
	}{
		{[]string{"if k1 = a", "put k1 x", "get k2", "INCR n 5", "delete k3"}, nil, 0, "OK k1 (version <k1>)\nk2\t\"b\\tc\"\nn\t5\nDeleted k3\n", ""},
		{[]string{"put 'a b' \"x\\n\"", "get none", "del nothing"}, nil, 0, "OK a b (version <a b>)\n", "value not found: none, nothing\n"},
		{[]string{"if k1 version <k1>", "if none absent", "put k9 x"}, nil, 0, "OK k9 (version <k9>)\n", ""},
		{[]string{"if k1 = b", "put k1 x"}, nil, exit.ConditionFailed, "", `condition not met, nothing was written: k1 is at version <k1>, value "a"`},
		{[]string{"if k1 absent", "if k3 version 999999", "put k1 x"}, nil, exit.ConditionFailed, "", `k1 is at version <k1>, value "a", k3 is at version <k3>, value "d"`},
		{[]string{"if none version 1", "put k1 x"}, nil, exit.ConditionFailed, "", "none does not exist"},
		{[]string{"if none version 1", "if k1 = a", "put k1 x"}, nil, exit.ConditionFailed, "", "none or k1 does not exist"},
		{[]string{"put k1 x"}, lostWrites, exit.Unknown, "", "outcome unknown: execute the transaction"},
		{[]string{"put k1 x"}, unreachable, exit.NotApplied, "", "the write was not applied"},
		{[]string{"put", "k1", "x"}, nil, exit.Usage, "", "usage: put KEY VALUE [--ttl TTL | --keep-ttl]; the whole operation is one argument"},
		{[]string{"scan k1"}, nil, exit.Usage, "", `unknown operation "scan"`},
		{[]string{"put k1 x", "if k1 > 3"}, nil, exit.Usage, "", "the condition must be"},
		{[]string{"put k1 x", "if k1 version 0"}, nil, exit.Usage, "", "is not a version"},
		{[]string{"put '' x"}, nil, exit.Usage, "", "the key is empty"},
		{[]string{"put k1 'x"}, nil, exit.Usage, "", "missing closing quote"},
		{[]string{" # nothing"}, nil, exit.Usage, "", "the transaction is empty"},
		{[]string{"get k1", "-o", "raw"}, nil, exit.Usage, "", "use -o json"},
		{nil, nil, exit.Usage, "", "requires at least 1 argument"},
	} {
		p.Reset(fiveKeys...)
		p.fault = c.fault
		args := []string{"txn"}
		for _, arg := range c.args {
			args = append(args, p.Versions(arg))
		}
		code, out, talk := p.run(args...)
		require.Equal(t, c.code, code, "%q: %s", c.args, talk)
		require.Equal(t, p.Versions(c.out), out, "%q", c.args)
		require.Contains(t, talk, p.Versions(c.talk), "%q", c.args)
		if code != 0 {
			require.Equal(t, "a", string(p.Get("k1").Value), "%q: nothing is written", c.args)
		}
	}
}

// The operations may be lines, and the output JSON.
func TestTransactionFromLines(t *testing.T) {
	p := newProgram(t)
	p.Put(fiveKeys...)
	p.input = "# a purchase\nif k1 = a\n\nput k1 b\nincr n\nget k1\ndelete none\n"
	out, _ := p.succeed(t, "txn", "-", "-o", "json")
	require.JSONEq(t, p.Versions(`{"applied":true,"results":[{"key":"k1","version":<k1>},{"key":"n","value":1,"version":<n>},
		{"key":"k1","found":true,"value":"b","version":<k1>},{"key":"none","found":false}]}`), out)
	code, out, _ := p.run("txn", "-", "-o", "json")
	require.Equal(t, exit.ConditionFailed, code)
	require.JSONEq(t, p.Versions(`{"applied":false,"unmet":[{"key":"k1","found":true,"value":"b","version":<k1>}]}`), out)
}
