package cli_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

func TestExitCodesOfDeletingSeveralKeys(t *testing.T) {
	requireExits(t, []exitCase{
		{"delete user1 user1", nil, exit.OK, ""},
		{"delete a user1 b", nil, exit.NotFound, "value not found: a, b"},
		{"delete a b --prefix c", nil, exit.Usage, "either a key or --prefix"},
		{"delete a b", unreachable, exit.NotApplied, "cannot delete 2 keys: timed out"},
		{"delete a b", lostWrites, exit.Unknown, "outcome unknown: delete 2 keys"},
		{"delete a b", rejectedWrites, exit.Denied, "not applied"},
	})
	offline(t).fail(t, exit.Usage, "the key is empty", "delete", "a", "")
}

// CLI-4: the command and the shell report each key, and delete only the keys that were named.
func TestOutputsOfDeletingSeveralKeys(t *testing.T) {
	p := newProgram(t)
	for _, c := range []struct{ line, input, want string }{
		{"delete k2 none k1", "", "Deleted k2\nDeleted k1\n"},
		{"delete k2 none k1 -o raw", "", "k2\nk1\n"},
		{"delete k2 none k1 -o json", "", `[{"key":"k2","found":true},{"key":"none","found":false},{"key":"k1","found":true}]`},
		{"shell", "DEL k2 none k1", "Deleted k2\nValue not found: none\nDeleted k1\n"},
		{"shell -o json", "DEL k2 k1", `[{"key":"k2","found":true},{"key":"k1","found":true}]`},
		{"shell", "BEGIN\nDEL k1 k2\nGET k2\nCOMMIT", "Transaction begun\nQueued\nValue not found\nDeleted k1\nDeleted k2\n"},
	} {
		p.Reset("k1", "a", "k2", "b", "k3", "c")
		p.input = c.input
		_, out, talk := p.run(strings.Fields(c.line)...)
		if strings.HasSuffix(c.line, "json") {
			require.JSONEq(t, c.want, out, talk)
		} else {
			require.Equal(t, c.want, out, talk)
		}
		left, _ := p.succeed(t, "scan")
		require.Equal(t, "k3\tc\n", left, c)
	}
}

// CLI-4: more keys than one request takes are deleted in steps. After a failure, every key is
// accounted for.
func TestDeletingThousandsOfKeys(t *testing.T) {
	p := newProgram(t)
	args := []string{"delete"}
	for i := range 3000 {
		args = append(args, fmt.Sprint("k", i))
	}
	p.Put("k0", "a", "k1500", "b", "k2999", "c")
	p.fault = intercepting(testnode.OnWrite(func(req *kvpb.Request) *kvpb.Response {
		for _, op := range req.Ops {
			if string(op.Key) == "k1500" {
				return testnode.Reject("reason")
			}
		}
		return nil
	}))
	code, out, talk := p.run(args...)
	require.Equal(t, exit.Unknown, code)
	require.Equal(t, "Deleted k0\n", out)
	require.Contains(t, talk, "\n  k1500: reason (not applied)\n")
	require.Contains(t, talk, "\n  the last 952 keys: not tried\n")

	p.fault = nil
	code, out, _ = p.run(args...)
	require.Equal(t, exit.NotFound, code)
	require.Equal(t, "Deleted k1500\nDeleted k2999\n", out)
}
