package cli_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
)

// CLI-1: one command reads or writes several keys, with their exit codes. Mistakes are usage errors
// before anything is sent.
func TestExitCodesOfManyKeys(t *testing.T) {
	requireExits(t, []exitCase{
		{"get user1 user1", nil, exit.OK, ""},
		{"get user1 nobody", nil, exit.NotFound, "value not found: nobody"},
		{"get user1 b", unreachable, exit.NotApplied, "cannot get user1, b: timed out"},
		{"get a b -o raw", nil, exit.Usage, "-o raw prints one value, got 2 keys"},
		{"get a b --any --stale", nil, exit.Usage, "only one of --any and --stale"},
		{"put a 1 b 2", nil, exit.OK, ""},
		{"put a 1 b", nil, exit.Usage, `odd number of arguments: key "b" is missing its value`},
		{"put a 1 a 2", nil, exit.Usage, `duplicate key "a"`},
		{"put a - b -", nil, exit.Usage, "only one value can be read from standard input"},
		{"put a - b - --literal", nil, exit.OK, ""},
		{"put a 1 b @/nonexistent", nil, exit.Usage, "--literal"},
		{"put a 1 b 2", unreachable, exit.NotApplied, "cannot put a, b: timed out after 20ms: no node returned the routing table: no node replied (the write was not applied)"},
		{"put a 1 b 2", lostWrites, exit.Unknown, "outcome unknown: put a, b: "},
		{"put a 1 b 2", rejectedWrites, exit.Denied, "not applied"},
		{"scan", nil, exit.OK, ""},
		{"scan --prefix none", nil, exit.OK, ""},
		{"scan", unreachable, exit.NotApplied, "cannot continue the scan after 0 keys: timed out"},
		{"scan --limit -1", nil, exit.Usage, "--limit must not be negative, got -1"},
		{"scan --cursor ?", nil, exit.Usage, `--cursor "?" is not valid`},
		{"scan -o raw", nil, exit.Usage, "-o raw prints one value"},
		{"scan user", nil, exit.Usage, "takes no arguments"},
	})
	offline(t).fail(t, exit.Usage, "the key is empty", "get", "a", "")
	offline(t).fail(t, exit.Usage, "the key is empty", "put", "a", "1", "", "2")
}

// fiveKeys are k1 to k5 with their values.
var fiveKeys = []string{"k1", "a", "k2", "b\tc", "k3", "d", "k4", "e", "k5", "f"}

// CLI-2 for several keys, in each form.
func TestOutputsOfManyKeys(t *testing.T) {
	p := newProgram(t)
	p.fault = intercepting(testnode.SmallPages)
	for _, c := range []struct {
		line, want string
		code       int
	}{
		{"get k2 none k1", "k2\t\"b\\tc\"\nk1\ta\n", exit.NotFound},
		{"get k1 none -o json", `[{"key":"k1","found":true,"value":"a","version":<k1>},{"key":"none","found":false}]`, exit.NotFound},
		{"put k1 x k9 y", "OK k1 (version <k1>)\nOK k9 (version <k9>)\n", 0},
		{"put k1 x k9 y -o raw", "<k1>\n<k9>\n", 0},
		{"put k1 x k9 y -o json", `[{"key":"k1","version":<k1>},{"key":"k9","version":<k9>}]`, 0},
		{"scan --prefix k1", "k1\ta\n", 0},
		{"scan", "k1\ta\nk2\t\"b\\tc\"\nk3\td\nk4\te\nk5\tf\n", 0},
		{"scan --limit 0 --prefix k4 -o json", `{"pairs":[{"key":"k4","value":"e","version":<k4>}]}`, 0},
		{"scan --prefix none -o json", `{"pairs":[]}`, 0},
		{"scan --prefix none", "", 0},
	} {
		p.Reset(fiveKeys...)
		code, out, talk := p.run(strings.Fields(c.line)...)
		c.want = p.Versions(c.want)
		require.Equal(t, c.code, code, talk)
		if strings.HasSuffix(c.line, "json") {
			require.JSONEq(t, c.want, out, c.line)
			continue
		}
		require.Equal(t, c.want, out, c.line)
	}
}

// A scan continues over pages up to its limit, and from a cursor that it printed.
func TestScanResumesFromItsCursor(t *testing.T) {
	p := newProgram(t)
	p.Put(fiveKeys...)
	p.fault = intercepting(testnode.SmallPages)
	_, out, talk := p.run("scan", "--limit", "4")
	require.Equal(t, 4, strings.Count(out, "\n"))
	require.Regexp(t, "^more keys available; continue with --cursor \\S+\\n$", talk)
	cursor := strings.Fields(talk)[len(strings.Fields(talk))-1]
	_, out, talk = p.run("scan", "--cursor", cursor)
	require.Equal(t, "k5\tf\n", out)
	require.Empty(t, talk)
	var list struct {
		Pairs []struct{ Key, Value string }
		Next  string
	}
	seen := ""
	for next := ""; ; next = list.Next {
		_, out, _ = p.run("scan", "--limit", "2", "-o", "json", "--cursor", next)
		list.Next = ""
		require.NoError(t, json.Unmarshal([]byte(out), &list), out)
		for _, pair := range list.Pairs {
			seen += pair.Key + " "
		}
		if list.Next == "" {
			break
		}
	}
	require.Equal(t, "k1 k2 k3 k4 k5 ", seen)
	require.Equal(t, "leader", p.readMode("scan"))
	require.Equal(t, "stale", p.readMode("scan", "--stale"))
	require.Equal(t, "follower", p.readMode("get", "a", "b", "--any"))
}
