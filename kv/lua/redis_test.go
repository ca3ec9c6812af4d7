package lua

import (
	"bytes"
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/resp"
)

var record = flag.String("record", "", "rewrite testdata/*.txt with the replies of the empty Redis 7.2 at this `address`")

// emptyStore answers a few commands as an empty Redis does.
func emptyStore(args [][]byte, v resp.Version) ([]byte, error) {
	switch name := string(args[0]); {
	case name == "ping":
		return resp.AppendSimple(nil, "PONG"), nil
	case name == "echo" && len(args) == 2:
		return resp.AppendBulk(nil, args[1]), nil
	case name == "get":
		return v.AppendNull(nil), nil
	case name == "mget":
		return append(resp.AppendArray(nil, len(args)-1), bytes.Repeat(v.AppendNull(nil), len(args)-1)...), nil
	case name == "pttl":
		return resp.AppendInt(nil, -2), nil
	case name == "hgetall":
		return v.AppendMap(nil, 0), nil
	}
	return resp.AppendError(nil, "ERR Unknown Redis command called from script"), nil
}

func testCall(v resp.Version) Call {
	return Call{
		Keys: [][]byte{[]byte("key")}, Args: [][]byte{[]byte("3"), []byte("two")},
		Version: v, Command: emptyStore,
	}
}

func mustCompile(t testing.TB, source string) *Script {
	t.Helper()
	script, err := Compile([]byte(source))
	require.NoError(t, err)
	return script
}

// eval returns the reply to EVAL.
func eval(t testing.TB, source string, v resp.Version) string {
	t.Helper()
	script, err := Compile([]byte(source))
	if err != nil {
		return string(resp.AppendError(nil, err.Error()))
	}
	reply, err := script.Run(t.Context(), testCall(v))
	require.NoError(t, err, source)
	return string(reply)
}

// evalInRedis returns the reply of a real server.
func evalInRedis(t *testing.T, source string, v resp.Version) string {
	conn, err := net.Dial("tcp", *record)
	require.NoError(t, err)
	defer conn.Close()
	var request []byte
	for _, command := range [][]string{
		{"HELLO", strconv.Itoa(int(v))}, {"PING", "begin"}, {"EVAL", source, "1", "key", "3", "two"}, {"QUIT"},
	} {
		request = resp.AppendArray(request, len(command))
		for _, arg := range command {
			request = resp.AppendBulk(request, arg)
		}
	}
	_, err = conn.Write(request)
	require.NoError(t, err)
	replies, err := io.ReadAll(conn)
	require.NoError(t, err)
	_, reply, _ := strings.Cut(string(replies), "begin\r\n")
	return strings.TrimSuffix(reply, "+OK\r\n")
}

// recordedScripts returns the scripts of a file in testdata, and the lines that follow each. A
// script is one line, in which ¶ stands for a newline.
func recordedScripts(t testing.TB, path string) (scripts, replies []string) {
	data, err := os.ReadFile(path)
	require.NoError(t, err)
	for line := range strings.Lines(string(data)) {
		if strings.HasPrefix(line, "\t") {
			replies[len(replies)-1] += line
			continue
		}
		scripts = append(scripts, strings.ReplaceAll(strings.TrimSuffix(line, "\n"), "¶", "\n"))
		replies = append(replies, "")
	}
	return scripts, replies
}

// transcript returns a line with the reply in RESP2, and another if the reply in RESP3 differs.
func transcript(source string, eval func(v resp.Version) string) string {
	line := func(v resp.Version) string {
		return fmt.Sprintf("\t%q\n", strings.ReplaceAll(eval(v), sha1Hex([]byte(source)), "SHA"))
	}
	v2, v3 := line(resp.V2), line(resp.V3)
	if v2 == v3 {
		return v2
	}
	return v2 + v3
}

// The replies in testdata were recorded from Redis 7.2.11 on amd64.
func TestRepliesMatchRedis(t *testing.T) {
	paths, err := filepath.Glob("testdata/*.txt")
	require.NoError(t, err)
	require.NotEmpty(t, paths)
	for _, path := range paths {
		t.Run(filepath.Base(path), func(t *testing.T) {
			scripts, replies := recordedScripts(t, path)
			var file []byte
			for i, source := range scripts {
				if *record != "" {
					replies[i] = transcript(source, func(v resp.Version) string { return evalInRedis(t, source, v) })
					file = fmt.Appendf(file, "%s\n%s", strings.ReplaceAll(source, "\n", "¶"), replies[i])
				}
				got := transcript(source, func(v resp.Version) string { return eval(t, source, v) })
				if got != replies[i] {
					t.Errorf("%s\nwant %sgot  %s", source, replies[i], got)
				}
			}
			if *record != "" {
				require.NoError(t, os.WriteFile(path, file, 0o644))
			}
		})
	}
}

func TestEachTypeOfReplySurvivesTheRoundTripThroughLua(t *testing.T) {
	script := mustCompile(t, "redis.setresp(3) return redis.pcall('x')")
	for _, reply := range []string{
		"+OK\r\n", "-WRONGTYPE no\r\n", ":-7\r\n", "$4\r\na\r\n\x00\r\n", "_\r\n", "#t\r\n", "#f\r\n", ",1.5\r\n",
		",-inf\r\n", "(123456789012345678901234567890\r\n", "=7\r\ntxt:abc\r\n", "~1\r\n:4\r\n",
		"%2\r\n$1\r\na\r\n*2\r\n:1\r\n*0\r\n$1\r\nb\r\n-ERR inner\r\n",
	} {
		got, err := script.Run(t.Context(), Call{Version: resp.V3, Command: replyWith(reply)})
		require.NoError(t, err)
		assert.Equal(t, reply, string(got))
	}
	for _, reply := range []string{"", "\r\n", ":x\r\n", "$5\r\nab\r\n", "*2\r\n:1\r\n", "?0\r\n", "*999999999999\r\n"} {
		_, err := script.Run(t.Context(), Call{Version: resp.V3, Command: replyWith(reply)})
		assert.ErrorIs(t, err, errMalformedReply, "%q", reply)
	}
}

func replyWith(reply string) func([][]byte, resp.Version) ([]byte, error) {
	return func([][]byte, resp.Version) ([]byte, error) { return []byte(reply), nil }
}
