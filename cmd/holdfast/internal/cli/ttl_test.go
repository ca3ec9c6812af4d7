package cli_test

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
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
