package shell

import (
	"bytes"
	"context"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
	"github.com/holdfastdb/holdfast/internal/property"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/server/servertest"
)

// Lines are split as HELP says.
func TestWordsSplitsLines(t *testing.T) {
	for line, want := range map[string][]string{
		"":                                    nil,
		"   \t ":                              nil,
		"# PUT a b":                           nil,
		"PUT user1 john":                      {"PUT", "user1", "john"},
		"  PUT\ta   b # why\r\n":              {"PUT", "a", "b"},
		`PUT a 'x "y" \n'`:                    {"PUT", "a", `x "y" \n`},
		`PUT a "x\ty\xff\u00fc"`:              {"PUT", "a", "x\ty\xffü"},
		`PUT a ''`:                            {"PUT", "a", ""},
		`PUT u http://a/?b=1&c=2;d|e>f`:       {"PUT", "u", "http://a/?b=1&c=2;d|e>f"},
		`PUT j {"a":1,"b":[2]}`:               {"PUT", "j", `{"a":1,"b":[2]}`},
		`PUT n O'Neill`:                       {"PUT", "n", "O'Neill"},
		`PUT tag a#b`:                         {"PUT", "tag", "a#b"},
		`SPLIT 1 | 2 3`:                       {"SPLIT", "1", "|", "2", "3"},
		"PUT k \u2003x":                       {"PUT", "k", "\u2003x"},
		`PUT back \n`:                         {"PUT", "back", `\n`},
		`PUT "key with blanks" 'a' "b" 'c'  `: {"PUT", "key with blanks", "a", "b", "c"},
	} {
		got, err := Words(line)
		require.NoError(t, err, line)
		require.Equal(t, want, got, line)
	}
	for line, reason := range map[string]string{
		`PUT a 'b`:   "missing closing quote (')",
		`PUT a "b`:   `missing closing quote (")`,
		`PUT a "\q"`: "unknown escape",
		`PUT a 'b'c`: "expected a space after",
	} {
		_, err := Words(line)
		require.ErrorContains(t, err, reason, line)
	}
}

// SHELL-3: every byte string can be written.
func TestEveryByteStringCanBeWritten(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		var line strings.Builder
		var want []string
		for _, word := range rapid.SliceOf(rapid.SliceOf(rapid.Byte())).Draw(t, "words") {
			want = append(want, string(word))
			line.WriteString(strconv.Quote(string(word)) + " ")
		}
		got, err := Words(line.String())
		require.NoError(t, err)
		require.Equal(t, want, got)
	})
}

// renumber replaces the versions in a text with their ranks, starting at 1. Real versions are log
// indexes, which a test cannot predict.
func renumber(text string) string {
	version := regexp.MustCompile(`(version |"version":)(\d+)`)
	var all []int
	for _, match := range version.FindAllStringSubmatch(text, -1) {
		n, _ := strconv.Atoi(match[2])
		all = append(all, n)
	}
	all = slices.Compact(slices.Sorted(slices.Values(all)))
	return version.ReplaceAllStringFunc(text, func(match string) string {
		parts := version.FindStringSubmatch(match)
		n, _ := strconv.Atoi(parts[2])
		return parts[1] + strconv.Itoa(slices.Index(all, n)+1)
	})
}

// talk runs a script and returns both outputs and the error. cl may be nil if the script sends no
// request.
func talk(t *testing.T, cl *client.Client, script string, change func(*Session)) (said, complaints string, err error) {
	t.Helper()
	var out, talk bytes.Buffer
	session := &Session{Streams: &style.Streams{In: strings.NewReader(script), Out: &out, Err: &talk}, Client: cl, Format: style.Text}
	if change != nil {
		change(session)
	}
	err = session.Run(context.Background())
	return out.String(), talk.String(), err
}

// SHELL-1: the output of a session is as documented, byte for byte.
func TestClassicDialogue(t *testing.T) {
	out, talked, err := talk(t, testnode.Start(t).Client, `
PUT user1 john
GET user1
get user1
Erase user1
GET user1
ERASE user1
put greeting "hello\nworld\x00"
GET greeting
CAS user1 jane ABSENT
CAS user1 june VALUE jane
CAS user1 joan VERSION 99
CAS nobody x VALUE y
INCR visits
incr visits -5
EXIT
PUT never reached
`, nil)
	out = renumber(out)
	require.NoError(t, err)
	require.Empty(t, talked)
	require.Equal(t, `OK (version 1)
Value found: john
Value found: john
Deleted
Value not found
Value not found
OK (version 2)
Value found: "hello\nworld\x00"
OK (version 3)
OK (version 4)
Not changed: the key is at version 4, value "june"
Not changed: the key does not exist
1
-4
`, out)
}

// In JSON each result is one line.
func TestDialogueInJSON(t *testing.T) {
	out, _, _ := talk(t, testnode.Start(t).Client, "PUT a \"\\xff\"\nGET a\nGET b\nERASE a\nCAS a v VERSION 3\nSTATUS\nBAD\n", func(s *Session) { s.Format = style.JSON })
	require.Equal(t, `{"key":"a","version":1}
{"key":"a","found":true,"value":{"base64":"/w=="},"version":1}
{"key":"b","found":false}
{"key":"a","found":true}
{"key":"a","swapped":false}
[]
{"error":"unknown command BAD\nnext: HELP shows the commands","exit_code":64}
`, renumber(out))
}

// SCAN lists the keys with a prefix, over several pages, up to its limit.
func TestScanLists(t *testing.T) {
	n := testnode.Start(t)
	m := servertest.Dial(t, n.Proxy(testnode.SmallPages))
	script := "PUT user1 john\nPUT user2 \"a\\tb\"\nPUT user3 c\nPUT user4 d\nPUT other x\n"
	out, _, err := talk(t, m, script+"SCAN user\nscan none\nSCAN\n", nil)
	require.NoError(t, err)
	users := "user1\tjohn\nuser2\t\"a\\tb\"\nuser3\tc\nuser4\td\n"
	require.True(t, strings.HasSuffix(out, n.Versions("(version <other>)\n")+users+"No keys\nother\tx\n"+users), out)
	out, _, _ = talk(t, m, "SCAN other\nSCAN none", func(s *Session) { s.Format = style.JSON })
	require.Equal(t, n.Versions(`{"pairs":[{"key":"other","value":"x","version":<other>}],"more":false}`)+"\n"+`{"pairs":[],"more":false}`+"\n", out)
	for i := range scanMost {
		_, err := m.Put(context.Background(), []byte("z"+strconv.Itoa(i)), nil)
		require.NoError(t, err)
	}
	out, _, _ = talk(t, m, "SCAN", nil)
	require.Equal(t, scanMost+1, strings.Count(out, "\n"))
	require.True(t, strings.HasSuffix(out, "... first 100 keys; `holdfast scan --limit 0` lists all\n"), out)
	_, talked, err := talk(t, servertest.Dial(t, n.Proxy(testnode.Unreachable)), "SCAN", func(s *Session) { s.Cluster.Timeout = 20 * time.Millisecond })
	require.Equal(t, exit.NotApplied, exit.Code(err))
	require.Contains(t, talked, "cannot scan: timed out after 20ms")
}

// A command may have a longer timeout than others. A command that only explains why it cannot be
// used is not listed.
func TestExtraCommandsMayTakeLongerAndBeHidden(t *testing.T) {
	var left time.Duration
	run := func(ctx context.Context, _ *Session, _ []string) error {
		deadline, _ := ctx.Deadline()
		left = time.Until(deadline)
		return nil
	}
	for least, want := range map[time.Duration]time.Duration{0: time.Minute, time.Second: time.Minute, time.Hour: time.Hour} {
		out, _, err := talk(t, nil, "MOVE\nHELP", func(s *Session) {
			s.Cluster.Timeout, s.Extra = time.Minute, []Command{{Name: "MOVE", Least: least, Hidden: true, Run: run}}
		})
		require.NoError(t, err)
		require.InDelta(t, want.Seconds(), left.Seconds(), 30)
		require.NotContains(t, out, "MOVE")
	}
}

// SHELL-2: failures do not end the shell, and the first one decides the exit code.
func TestFirstFailureDecidesTheExitCode(t *testing.T) {
	n := testnode.Start(t)
	for script, want := range map[string]struct {
		code int
		talk string
	}{
		"GETT a\nPUT a b":   {exit.Usage, "did you mean GET?"},
		"PUT a\nPUT a b":    {exit.Usage, "PUT requires 2 arguments, got 1\nnext: usage: PUT KEY VALUE"},
		"PUT a b c":         {exit.Usage, "quote arguments that contain spaces"},
		"PUT a 'b":          {exit.Usage, "syntax error: missing closing quote"},
		"CAS a b VERSION":   {exit.Usage, "the condition must be"},
		"CAS a b VERSION 0": {exit.Usage, "is not a version"},
		"TIMING maybe":      {exit.Usage, "neither ON nor OFF"},
		"HELP ME":           {exit.Usage, "unknown command ME"},
	} {
		_, talked, err := talk(t, n.Client, script, nil)
		require.Equal(t, want.code, exit.Code(err), script)
		require.Contains(t, talked, want.talk, script)
		require.Empty(t, exit.Text(err), "the message has been printed already")
	}
	// Closing the client while its write is in flight leaves the outcome unknown.
	var cl atomic.Pointer[client.Client]
	cl.Store(servertest.Dial(t, n.Proxy(testnode.LoseWrites(func() { _ = cl.Load().Close() }))))
	_, talked, err := talk(t, cl.Load(), "PUT a b\nBAD\n", nil)
	require.Equal(t, exit.Unknown, exit.Code(err))
	require.Contains(t, talked, "outcome unknown: put a: ")
	require.Contains(t, talked, "unknown command BAD")
}

// HELP lists every command. TIMING shows times on the error stream.
func TestHelpAndTiming(t *testing.T) {
	out, talked, err := talk(t, testnode.Start(t).Client, "HELP\nHELP put\nTIMING on\nGET a\n", nil)
	require.NoError(t, err)
	for _, c := range builtin() {
		require.Contains(t, out, c.signature())
	}
	require.Contains(t, out, "PUT KEY VALUE [--ttl TTL | --keep-ttl]: store a value\n")
	require.Regexp(t, `^\(\S+\)\n\(\S+, node 1\)\n$`, talked)
}

// Completion offers commands in the case that the user types, and used keys.
func TestCompletionOffersCommandsAndKeys(t *testing.T) {
	s := &Session{commands: builtin()}
	s.remember("user1")
	s.remember("user 2")
	s.remember("other")
	require.Equal(t, []string{"PUT ", "PERSIST "}, s.complete("P"))
	require.Equal(t, []string{"erase ", "expire ", "exit "}, s.complete("e"))
	require.Equal(t, []string{"get user1 "}, s.complete("get u"))
	require.Empty(t, s.complete("timing u"))
	require.Empty(t, s.complete("nothing u"))
}
