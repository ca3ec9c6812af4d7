package cli_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Goal: what `export` writes, `import` reads. Method: all bytes in keys and values, and more keys
// than are written at once.
func TestExportsCanBeImported(t *testing.T) {
	from := newProgram(t)
	var puts []client.Item
	put := func(key, value string) {
		puts = append(puts, client.Item{Kind: client.KindPut, Key: []byte(key), Value: []byte(value)})
	}
	for i := range 256 {
		put(string([]byte{byte(i)}), string([]byte{'\n', byte(i), '"'}))
	}
	for i := range 2500 {
		put(fmt.Sprintf("user%04d", i), "")
	}
	for some := range slices.Chunk(puts, 1000) {
		_, err := from.Client.MultiPut(t.Context(), some)
		require.NoError(t, err)
	}
	all, _ := from.succeed(t, "export")
	require.Equal(t, 2756, strings.Count(all, "\n"))
	require.Contains(t, all, fmt.Sprintf(`{"key":{"base64":"/w=="},"value":{"base64":"Cv8i"},"version":%d}`+"\n", from.Get("\xff").Version))
	code, some, _ := from.run("export", "--prefix", "user0")
	require.Zero(t, code)
	require.True(t, strings.HasPrefix(some, from.Versions(`{"key":"user0000","value":"","version":<user0000>}`)+"\n"))
	require.Equal(t, 1000, strings.Count(some, "\n"))

	to := newProgram(t)
	to.input = all
	for range 2 { // it may be repeated
		out, _ := to.succeed(t, "import", "-")
		require.Equal(t, "imported 2756 keys\n", out)
	}
	_, again, _ := to.run("export")
	withoutVersions := func(text string) string {
		lines := strings.Split(text, "\n")
		for i := range lines {
			lines[i], _, _ = strings.Cut(lines[i], `,"version":`)
		}
		return strings.Join(lines, "\n")
	}
	require.Equal(t, withoutVersions(all), withoutVersions(again))
}

// A file with a mistake changes nothing. From standard input, the lines before the mistake are
// written. If a key occurs several times, its last value wins.
func TestImportsEndAtTheFirstMistake(t *testing.T) {
	p := newProgram(t)
	p.input = "a,1\nb,1\na,2\n" + strings.Repeat("k", 5000) + ",1\n"
	file := testnode.File(t, "bad.csv", p.input)
	p.fail(t, exit.Denied, "line 4: the key has 5000 bytes, more than 4096 (nothing was written)", "import", file)
	_, out, _ := p.run("export")
	require.Empty(t, out)
	p.fail(t, exit.Unknown, "line 4: the key has 5000 bytes, more than 4096 (the 3 keys before it were written)", "import", "-")
	_, out, _ = p.run("scan", "--sorted")
	require.Equal(t, "a\t2\nb\t1\n", out)

	// The client splits 129 keys into two requests, of which the second is rejected.
	p.fault = intercepting(testnode.OnWrite(func(req *kvpb.Request) *kvpb.Response {
		if len(req.Ops) > 1 {
			return nil
		}
		return testnode.Reject("reason")
	}))
	p.input = ""
	for i := range 129 {
		p.input += fmt.Sprintf("k%d,1\n", i)
	}
	code, _, talk := p.run("import", "-")
	require.Equal(t, exit.Unknown, code)
	require.Regexp(t, `from line 129 on \(0 keys were written\): .*reason.*\nnext: repeat the import`, talk)
	for _, args := range []string{"--escapes all", "--separator ab", "--separator \"", "--escapes none extra"} {
		code, _, _ = p.run(append([]string{"import", "-"}, strings.Fields(args)...)...)
		require.Equal(t, exit.Usage, code, args)
	}
}

// Scans are in order in both directions, up to their limit.
func TestScansInOrder(t *testing.T) {
	p := newProgram(t)
	p.input = "b,2\na,1\nc,3\nd,4\n"
	_, _, _ = p.run("import", "-")
	_, out, talk := p.run("scan", "--reverse", "--limit", "2")
	require.Equal(t, "d\t4\nc\t3\n", out)
	require.Contains(t, talk, "more keys available")
	_, out, talk = p.run("scan", "--sorted", "--limit", "4", "-o", "json")
	require.Contains(t, out, p.Versions(`{"key":"a","value":"1","version":<a>},`))
	require.NotContains(t, out, "next")
	require.Empty(t, talk)
	for _, args := range []string{"--sorted --stale", "--reverse --cursor YQ"} {
		code, _, _ := p.run(append([]string{"scan"}, strings.Fields(args)...)...)
		require.Equal(t, exit.Usage, code)
	}
	p.fault = unreachable
	code, _, talk := p.run("export")
	require.Equal(t, exit.NotApplied, code, talk)
}
