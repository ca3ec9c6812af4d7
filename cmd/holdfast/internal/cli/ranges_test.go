package cli_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
)

func TestScanSelectsARange(t *testing.T) {
	p := newProgram(t)
	p.succeed(t, "put", "b", "2", "a", "1", "c", "3", "d", "4")
	for args, want := range map[string]string{
		"--from b --to d":                 "b\t2\nc\t3\n",
		"--to c --reverse --keys-only":    "b\na\n",
		"--from b --count --limit 1":      "3\n",
		"--prefix none --count -o raw":    "0\n",
		"--prefix c --from a --keys-only": "c\n",
	} {
		out, _ := p.succeed(t, append([]string{"scan"}, strings.Fields(args)...)...)
		require.Equal(t, want, out, args)
	}
	out, _ := p.succeed(t, "scan", "--prefix", "a", "--keys-only", "-o", "json")
	require.JSONEq(t, p.Versions(`{"pairs":[{"key":"a","version":<a>}]}`), out)
	out, _ = p.succeed(t, "scan", "--count", "-o", "json")
	require.JSONEq(t, `{"count":4}`, out)
	p.fail(t, exit.Usage, "give the lower key as --from", "scan", "--from", "d", "--to", "a", "--reverse")
}

func TestDeleteRemovesAPrefix(t *testing.T) {
	p := newProgram(t)
	var rows strings.Builder
	for i := range 2500 {
		fmt.Fprintf(&rows, "many/%d,x\n", i)
	}
	p.input = rows.String() + "few/1,x\nfew/2,x\nfew,x\nmany0,x\n"
	p.succeed(t, "import", "-")
	for _, args := range [][]string{{"delete"}, {"delete", "--prefix", ""}, {"delete", "few", "--prefix", "few/"}, {"delete", "few", "--in-steps"}} {
		code, _, _ := p.run(args...)
		require.Equal(t, exit.Usage, code, args)
	}
	out, _ := p.succeed(t, "delete", "--prefix", "many/")
	require.Equal(t, "Deleted 2500 keys\n", out)
	out, _ = p.succeed(t, "delete", "--prefix", "few/", "--in-steps", "-o", "json")
	require.JSONEq(t, `{"prefix":"few/","deleted":2}`, out)
	out, _ = p.succeed(t, "delete", "--prefix", "few/")
	require.Equal(t, "Deleted 0 keys\n", out)
	out, _ = p.succeed(t, "scan", "--keys-only")
	require.Equal(t, "few\nmany0\n", out)
}
