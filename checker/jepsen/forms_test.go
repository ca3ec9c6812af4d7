package jepsen

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/linear"
)

// read reads a history that must be readable, and says whether it is linearizable.
func read(t *testing.T, text string, o Options) (h *history.History, notes string, legal bool) {
	t.Helper()
	h, list, err := ReadWith(strings.NewReader(text), o)
	require.NoError(t, err, text)
	return h, strings.Join(list, "\n"), len(linear.Check(h, linear.Options{}).Findings) == 0
}

// Goal: all common forms of histories are read. Method: each form of a lost write, and of the same
// without the loss.
func TestFormsOfOneHistory(t *testing.T) {
	edn := "{:process 0, :type :invoke, :f :write, :value 1}\n{:process 0, :type :ok, :f :write, :value 1}\n" +
		"{:process 1, :type :invoke, :f :read, :value nil}\n{:process 1, :type :ok, :f :read, :value nil}\n"
	for name, text := range map[string]string{
		"EDN":                edn,
		"one vector":         "[" + edn + "]",
		"one list":           "(" + edn + ")",
		"records":            strings.ReplaceAll(edn, "{", "#jepsen.history.Op{"),
		"comments":           "; a run\n#_{:not this}" + edn,
		"the line ends CRLF": strings.ReplaceAll(edn, "\n", "\r\n"),
		"names as strings":   strings.NewReplacer(":invoke", `"invoke"`, ":ok", `"ok"`, ":read", `"read"`).Replace(edn),
		"history.txt":        "0\t:invoke\t:write\t1\n:nemesis\t:info\t:start\tnil\n0\t:ok\t:write\t1\n1\t:invoke\t:read\tnil\n1\t:ok\t:read\tnil\n",
		"remarks above":      "# Exported: today\n0\t:invoke\t:write\t1\n0\t:ok\t:write\t1\n1\t:invoke\t:read\tnil\n1\t:ok\t:read\tnil\n",
		"old Mac":            "0\t:invoke\t:write\t1\r0\t:ok\t:write\t1\r1\t:invoke\t:read\tnil\r1\t:ok\t:read\tnil\r",
		"an old jepsen.log": "INFO  jepsen.core - Running test\nINFO  jepsen.util - 0\t:invoke\t:write\t1\nINFO  jepsen.util - 0\t:ok\t:write\t1\n" +
			"INFO  jepsen.util - 1\t:invoke\t:read\tnil\nINFO  jepsen.util - 1\t:ok\t:read\tnil\n",
		"a new jepsen.log": "2026-01-01 10:00:00,123{GMT}\tINFO\t[jepsen worker 0] jepsen.util: 0\t:invoke\t:write\t1\n" +
			"2026-01-01 10:00:00,123{GMT}\tINFO\t[jepsen worker 0] jepsen.util: 0\t:ok\t:write\t1\n" +
			"2026-01-01 10:00:00,123{GMT}\tINFO\t[jepsen worker 1] jepsen.util: 1\t:invoke\t:read\tnil\n" +
			"2026-01-01 10:00:00,123{GMT}\tINFO\t[jepsen worker 1] jepsen.util: 1\t:ok\t:read\tnil\n",
		"JSON lines": `{"process":0,"type":"invoke","f":"write","value":1}` + "\n" + `{"process":0,"type":"ok","f":"write","value":1}` + "\n" +
			`{"process":1,"type":"invoke","f":"read","value":null}` + "\n" + `{"process":1,"type":"ok","f":"read","value":null}`,
	} {
		h, notes, legal := read(t, text, Options{})
		require.Empty(t, notes, name)
		require.False(t, legal, name)
		require.Len(t, h.Operations, 2, name)
		h, _, legal = read(t, text, Options{NilIsUnknown: true})
		require.True(t, legal, name)
		require.Equal(t, history.Unknown, h.Operations[1].Outcome, name)
		at := strings.LastIndex(text, "nil")
		if at < 0 {
			at = strings.LastIndex(text, "null")
		}
		_, _, legal = read(t, text[:at]+"1"+strings.TrimLeft(text[at:], "nul i"), Options{})
		require.True(t, legal, name)
	}
}

// Goal: Clojure objects inside an operation do not matter. Method: unreadable objects of old and
// new versions, as the :error.
func TestUnreadableErrorsAreSkipped(t *testing.T) {
	for _, cause := range []string{
		`#object[java.lang.Object 0x5e91993f "java.lang.Object@5e91993f"]`, `#<Object java.lang.Object@5e91993f>`, `#error {:cause "}" :via [{:type a.B}]}`,
		`#"a\(b"`, `[:timeout \) \newline 1/2 ##Inf]`, `#inst "2026-01-01"`, `#'a/b`, `{[1 2] #{3}}`, `^{:line 1} x`, `@x`, `"several
lines \u00e4\ud83d\ude00"`,
	} {
		h, _, _ := read(t, `{:type :invoke, :f :write, :value 3, :process 0} {:type :info, :f :write, :value 3, :error `+cause+`, :process 0}`, Options{})
		require.Len(t, h.Operations, 1, cause)
		require.NotEmpty(t, h.Operations[0].Error)
	}
}

// Goal: the value of the :ok counts, as in Knossos. Method: a write and a :cas with another value
// in the answer.
func TestAnswersCarryTheValue(t *testing.T) {
	h, _, legal := read(t, `
{:type :invoke, :f :write, :value nil, :process 0} {:type :ok, :f :write, :value 2, :process 0}
{:type :invoke, :f :cas, :value [1 3], :process 0} {:type :ok, :f :cas, :value [2 4], :process 0}
{:type :invoke, :f :read, :process 0} {:type :ok, :f :read, :value 4, :process 0}`, Options{})
	require.True(t, legal)
	require.Equal(t, "2", h.Operations[0].Value)
	require.Equal(t, "2", h.Operations[1].ExpectValue)
	// An answer without a value changes nothing.
	h, _, _ = read(t, `{:type :invoke, :f :write, :value ["x" 2], :process 0} {:type :ok, :f :write, :process 0}`, Options{})
	require.Equal(t, "2", h.Operations[0].Value)
}

// Goal: EDN-4, a number and a string are different keys and values. Method: both in one history.
func TestNumbersAndStringsAreTwo(t *testing.T) {
	h, _, legal := read(t, `
{:type :invoke, :f :write, :value [1 "a"], :process 0} {:type :ok, :f :write, :value [1N "a"], :process 0}
{:type :invoke, :f :read, :value ["1" nil], :process 0} {:type :ok, :f :read, :value ["1" nil], :process 0}`, Options{})
	require.True(t, legal)
	require.Equal(t, []string{"1", `"1"`}, []string{h.Operations[0].Key, h.Operations[1].Key})
	require.Equal(t, "a", h.Operations[0].Value)
	_, _, legal = read(t, `{:type :invoke, :f :write, :value 1, :process 0} {:type :ok, :f :write, :value 1, :process 0}
{:type :invoke, :f :read, :process 0} {:type :ok, :f :read, :value "1", :process 0}`, Options{})
	require.False(t, legal)
}

// Goal: keys are found where some are left out, and the notes say so. Method: an :info without its
// key, a :cas of three, clients with names.
func TestKeysAndClients(t *testing.T) {
	h, notes, legal := read(t, `{:process "a" :type :invoke :f :write :value [7 1]}
{:process "a" :type :ok :f :write :value [7 1]}
{:process :b :type :invoke :f :write :value [8 4]}
{:process :b :type :info :f :write :value :timed-out}
{:process :nemesis :type :info :f :kill :value nil}
{:process "a" :type :invoke :f :cas :value [7 1 2]}
{:process "a" :type :ok :f :cas :value [7 1 2]}`, Options{})
	require.True(t, legal)
	require.Contains(t, notes, `line 1: the :process "a" is not a number`)
	require.Equal(t, []string{"7", "8", "7"}, []string{h.Operations[0].Key, h.Operations[1].Key, h.Operations[2].Key})
	require.Equal(t, "2", h.Operations[2].Value)
	_, notes, _ = read(t, "{:process 0 :type :invoke :f :write :value [8 4]}\n{:process 0 :type :fail :f :write :value :timed-out}", Options{})
	require.Contains(t, notes, "line 2: the :fail has no key")
}

// Goal: a write of nil is a delete. Method: one on an empty register, and one whose effect is not
// seen.
func TestWriteOfNilErases(t *testing.T) {
	write := `{:type :invoke, :f :write, :value nil, :process 0} {:type :ok, :f :write, :value nil, :process 0}` + "\n"
	one := strings.ReplaceAll(write, "nil", "1")
	saw := func(value string) string {
		return `{:type :invoke, :f :read, :process 0} {:type :ok, :f :read, :value ` + value + `, :process 0}` + "\n"
	}
	for text, want := range map[string]bool{
		write + saw("nil"): true, one + write + saw("nil"): true, one + write + saw("1"): false, write + one + saw("1"): true, write + one + saw("nil"): false,
	} {
		_, _, legal := read(t, text, Options{})
		require.Equal(t, want, legal, text)
	}
}

// Goal: Knossos gets one register, and a read of nil says nothing. Method: a write that is not
// seen, and a key that is deleted, read back as Knossos does.
func TestKnossosSeesAbsence(t *testing.T) {
	put := history.Operation{ID: 1, Call: 1, Return: 2, Outcome: history.OK, Input: history.Input{Kind: history.Put, Key: "k", Value: "a"}}
	erase := history.Operation{ID: 2, Call: 3, Return: 4, Outcome: history.OK, Input: history.Input{Kind: history.Erase, Key: "k"}, Result: history.Result{Found: true}}
	miss := history.Operation{ID: 3, Call: 5, Return: 6, Outcome: history.OK, Input: history.Input{Kind: history.Get, Key: "k"}}
	for _, legal := range []bool{false, true} {
		h := &history.History{Operations: []history.Operation{put, miss}}
		if legal {
			h.Operations = []history.Operation{put, erase, miss}
		}
		var out strings.Builder
		_, err := Write(&out, h, Knossos)
		require.NoError(t, err)
		require.True(t, strings.HasPrefix(out.String(), "{:index 0, :type :invoke, :process 0, :f :write, :value :absent, :time 0}\n"), out.String())
		require.Contains(t, out.String(), `:f :write, :value "a"`)
		_, _, got := read(t, out.String(), Options{NilIsUnknown: true})
		require.Equal(t, legal, got)
	}
}
