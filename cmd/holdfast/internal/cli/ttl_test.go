package cli_test

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/internal/testsize"
)

func TestExitCodesOfTTLCommands(t *testing.T) {
	requireExits(t, []exitCase{
		{"ttl nobody", nil, exit.NotFound, "value not found: nobody"},
		{"ttl user1", unreachable, exit.NotApplied, "cannot read the TTL of user1"},
		{"expire nobody 1h", nil, exit.NotFound, "value not found: nobody"},
		{"expire user1", nil, exit.Usage, "requires 2 arguments"},
		{"expire user1 30", nil, exit.Usage, `with a unit (ms, s, m or h), got "30"`},
		{"expire user1 0s", nil, exit.Usage, "`persist` removes a TTL"},
		{"expire -- user1 -1s", nil, exit.Usage, "must be positive"},
		{"expire user1 87600h", nil, exit.OK, ""},
		{"expire user1 2000000h", nil, exit.Usage, "TTL must be at most"},
		{"expire user1 1h", lostWrites, exit.Unknown, "outcome unknown: change the TTL of user1"},
		{"persist nobody", nil, exit.NotFound, "value not found: nobody"},
		{"persist user1", rejectedWrites, exit.Denied, "the write was not applied"},
	})
}

// A TTL is set, read and removed without a change to the value, and makes the key expire.
func TestTTLIsSetReadAndRemoved(t *testing.T) {
	p := newProgram(t)
	p.Put("k", "v")
	run := func(line string) string {
		_, out, _ := p.run(strings.Fields(line)...)
		return out
	}
	expect := func(line, want string) {
		t.Helper()
		out := run(line)
		if strings.HasSuffix(line, "json") {
			require.JSONEq(t, p.Versions(want), out, line)
		} else {
			require.Equal(t, p.Versions(want), out, line)
		}
	}
	expect("ttl k", "No expiry\n")
	expect("ttl k -o raw", "0\n")
	expect("ttl none -o json", `{"key":"none","found":false}`)
	expect("expire none 1h -o json", `{"key":"none","found":false,"changed":false}`)
	expect("expire k 100h", "OK (version <k>)\n")
	ttl, err := time.ParseDuration(strings.TrimSpace(run("ttl k")))
	require.NoError(t, err)
	require.InDelta(t, 100, ttl.Hours(), 2)
	ms, err := strconv.Atoi(strings.TrimSpace(run("ttl k -o raw")))
	require.NoError(t, err)
	require.InEpsilon(t, ttl.Milliseconds(), ms, 0.02)
	require.Regexp(t, `"ttl_ms": 3\d{8},`, run("ttl k -o json"))

	expect("persist k -o json", `{"key":"k","found":true,"changed":true,"version":<k>}`)
	expect("persist k", "Not changed: the key has no TTL\n")
	expect("persist k -o raw", "0\n")
	expect("ttl k -o json", `{"key":"k","found":true,"version":<k>}`)
	expect("get k", "v\n")

	run("expire k 1us")
	require.Eventually(t, func() bool { return run("get k") == "" }, 5*time.Minute, 10*time.Millisecond)
}

func TestTTLInTheShell(t *testing.T) {
	p := newProgram(t)
	p.Put("k", "v")
	p.input = "TTL k\nEXPIRE k 100h\nttl k\nPERSIST k\nTTL k\nTTL none\nEXPIRE none 1s\nEXPIRE k 5\n"
	code, out, talk := p.run("shell")
	require.Equal(t, exit.Usage, code)
	require.Regexp(t, `^No expiry\nOK \(version \d+\)\n\d+h\S+\nOK \(version \d+\)\nNo expiry\nValue not found\nValue not found\n$`, out)
	require.Contains(t, talk, "TTL must be a number with a unit")
}

// hoursLeft returns the TTL of a key in whole hours, and 0 if it has none.
func (p *program) hoursLeft(key string) int {
	code, out, talk := p.run("ttl", key, "-o", "raw")
	require.Zero(p.t, code, talk)
	ms, err := strconv.Atoi(strings.TrimSpace(out))
	require.NoError(p.t, err)
	return int((time.Duration(ms) * time.Millisecond).Round(time.Hour).Hours())
}

// The key has a TTL of 100 hours before each write.
func TestEveryWriteSetsKeepsOrRemovesTheTTL(t *testing.T) {
	testsize.Require(t, testsize.Full)
	p := newProgram(t)
	check := func(hours int, input string, args ...string) {
		t.Helper()
		p.run("put", "k", "1", "--ttl", "100h")
		p.input = input
		code, _, talk := p.run(args...)
		require.Zero(t, code, "%v %s: %s", args, input, talk)
		require.Equal(t, hours, p.hoursLeft("k"), "%v %s", args, input)
		_, value, _ := p.run("get", "k")
		require.Equal(t, "2\n", value, "%v %s", args, input)
	}
	for option, hours := range map[string]int{"": 0, "--ttl 50h": 50, "--ttl=50h": 50, "--keep-ttl": 100} {
		flags := strings.Fields(option)
		for _, args := range [][]string{
			{"put", "k", "2"},
			{"put", "other", "1", "k", "2"},
			{"cas", "k", "2", "--expect-value", "1"},
			{"incr", "k"},
			{"txn", "if k = 1", "put k 2", "delete other"},
			{"txn", "incr k", "incr other", "get k"},
		} {
			check(hours, "", append(args, flags...)...)
		}
		check(hours, "k,2\n", append([]string{"import", "-"}, flags...)...)
		check(hours, "", "txn", "incr k 1 "+option)
		for _, line := range []string{"PUT k 2", "CAS k 2 VALUE 1", "INCR k"} {
			check(hours, line, append([]string{"shell"}, flags...)...)
			check(hours, line+" "+option, "shell")
		}
		check(hours, "PUT "+option+" k 2", "shell")
		check(hours, "BEGIN\nGET k\nPUT k 2 "+option+"\nCOMMIT", "shell")
		check(hours, "BEGIN\nINCR k 3 "+option+"\nINCR k -2 --keep-ttl\nCOMMIT", "shell")
	}
	check(2, "SET k 2 EX 7200", "shell")
	check(2, "set k 2 px 7200000", "shell")
	check(100, "SET k 2 KEEPTTL", "shell", "--ttl", "1h")
	check(3, "", "txn", "put k 2 --ttl 3h", "--keep-ttl")
	check(0, "BEGIN\nDELETE k\nPUT k 2 --keep-ttl\nCOMMIT", "shell")
	check(2, `{"key":"k","value":"2","ttl_ms":7200000}`, "import", "-", "--ttl", "50h")

	_, out, _ := p.run("incr", "k", "--ttl", "1h", "-o", "json")
	require.JSONEq(t, p.Versions(`{"key":"k","value":3,"version":<k>}`), out)
	p.input = "PUT k --keep-ttl\nCAS k KEEPTTL VALUE --keep-ttl\nGET k"
	_, out, _ = p.run("shell")
	require.Contains(t, out, "Value found: KEEPTTL", "a value is not an option")
	code, _, _ := p.run("incr", "k", "--ttl", "5h")
	require.Equal(t, exit.Denied, code)
	require.Zero(t, p.hoursLeft("k"), "a failed increment sets no TTL")
}
