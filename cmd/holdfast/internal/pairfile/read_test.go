package pairfile

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding/unicode"

	"github.com/holdfastdb/holdfast/internal/race"
	"github.com/holdfastdb/holdfast/internal/testsize"
)

// largeInputs enables the cases that parse megabytes. The race detector makes parsing about 20
// times slower, and has nothing to find in it: a Reader starts no goroutine.
const largeInputs = !race.Enabled

// read returns the pairs in a text as "line key=value", and the error after them.
func read(text string, o Options) (pairs []string, err error) {
	for p, err := range NewReader(strings.NewReader(text), o).Pairs() {
		if err != nil {
			return pairs, err
		}
		line := fmt.Sprintf("%d %s=%s", p.Line, p.Key, p.Value)
		if p.Lease != NoLease {
			line += " leased"
		}
		if p.TTL != 0 {
			line += " for " + p.TTL.String()
		}
		pairs = append(pairs, line)
	}
	return pairs, nil
}

// All forms are read, with the lines of the pairs.
func TestFormsAreRead(t *testing.T) {
	for _, c := range []struct {
		text string
		o    Options
		want []string
	}{
		{"", Options{}, nil},
		{"\n", Options{}, nil},
		{`{"key":"a","value":"1","version":7}` + "\n" + `{"key":{"base64":"/w=="},"value":""}` + "\n\n" + `{"value":"\u00fc","key":"c"}`, Options{}, []string{"1 a=1", "2 \xff=", "4 c=ü"}},
		{"{\n  \"pairs\": [\n    {\"key\":\"a\",\"value\":\"1\",\"version\":7},\n    {\"key\":\"b\",\"value\":\"2\",\"version\":8}\n  ]\n}\n", Options{}, []string{"3 a=1", "4 b=2"}},
		{`[{"key":"a","value":"1"}]`, Options{}, []string{"1 a=1"}},
		{"# made by hand, today\r\n\n// x\n" + `{"key":"#a","value":"//"}` + "\n  # {\n" + `{"key":"b",` + "\n" + `"value":"2"}` + "\n#", Options{}, []string{"4 #a=//", "6 b=2"}},
		{"#a,1\nb,2\n", Options{Header: No}, []string{"1 #a=1", "2 b=2"}},
		{`{"header":{"cluster_id":1,"revision":5},"kvs":[{"key":"Zm9v","create_revision":2,"mod_revision":2,"version":1,"value":"YmFy"},` +
			`{"key":"Zg==","create_revision":3,"mod_revision":3,"version":1,"lease":77}],"count":2}` + "\n", Options{}, []string{"1 foo=bar", "1 f= leased"}},
		{`{"cluster_id":1,"id":7587863094121533705,"ttl":42,"granted-ttl":60,"keys":null}` + "\n" + `{"id":5,"ttl":-1,"granted-ttl":0}` + "\n" +
			`{"kvs":[{"key":"YQ==","lease":"7587863094121533705"},{"key":"Yg==","lease":5},{"key":"Yw==","lease":"0"}]}`, Options{}, []string{"3 a= leased for 42s", "3 b= leased", "3 c="}},
		{`{"key":"a","value":"1","version":7,"ttl_ms":1500}{"key":"b","value":"2","ttl_ms":1,"leased":true}`, Options{}, []string{"1 a=1 for 1.5s", "1 b=2 leased for 1ms"}},
		{strings.Repeat("\n", 5000) + `{"key":"a","value":"1"}`, Options{}, []string{"5001 a=1"}},
		{`{"key":"Zm9v","create_revision":2,"mod_revision":2,"version":1,"value":"YmFy"}`, Options{}, []string{"1 foo=bar"}},
		{`{"header":{"cluster_id":1,"revision":1}}`, Options{}, nil},
		{"a,1\r\nb,\"x,\"\"y\"\"\nz\"\r\nc,3\r\n", Options{}, []string{"1 a=1", "2 b=x,\"y\"\nz", "4 c=3"}},
		{"key,value\na,1", Options{}, []string{"2 a=1"}},
		{"a;1,5", Options{Separator: ';'}, []string{"1 a=1,5"}},
		{"{tag}a,1\n", Options{}, []string{"1 {tag}a=1"}},
		{`C:\a,1`, Options{}, []string{`1 C:\a=1`}},
		{`"C:\new",1`, Options{Escapes: EscapesNone}, []string{`1 C:\new=1`}},
		{`"a\"\x00\n","1"` + "\n" + `b,2`, Options{Escapes: EscapesRedis}, []string{"1 a\"\x00\n=1", "2 b=2"}},
	} {
		got, err := read(c.text, c.o)
		require.NoError(t, err, c.text)
		require.Equal(t, c.want, got, c.text)
	}
}

// PAIRS-1, PAIRS-2: errors name the line and what to do.
func TestErrorsNameTheLine(t *testing.T) {
	type mistake struct{ text, want string }
	mistakes := []mistake{
		{"{\"key\":\"a\",\"value\":\"1\"}\n{\"key\":\"b\"}", "line 2: no pair"},
		{"{\"key\":\"a\",\"value\":\"1\"}\n{\"key\":\"b\",\"value\":2}", "line 2: value: not a string"},
		{"{\"key\":\"a\",\"value\":\"1\"}\n{\"key\":\"b\",\"value\":\"2", "line 2: the file ends in the middle"},
		{"{\"key\":\"a\",\"value\":\"1\"}\n{\"key\":\"b\" \"value\":\"2\"}\n", "line 2: not valid JSON"},
		{"{\"key\":\"a\",\"value\":\"1\"}\nb,2\n", "line 2: not valid JSON"},
		{"{\"key\":\"a\",\"value\":\"1\"}\n/*\n{\"key\":\"b\",\"value\":\"2\"}\n*/\n", "line 2: not valid JSON"},
		{"{\"key\":\"a\",\"value\":\"\xff\"}", "line 1: not UTF-8"},
		{`{"key":"a","value":"\udc00"}`, "line 1: value: the string is not valid text"},
		{`{"key":"a","value":{"base64":"?"}}`, "line 1: value: binary data"},
		{`{"kvs":[{"key":"YQ==","mod_revision":2,"value":"YQ=="}],"more":true,"count":9}`, "only 1 of the 9 keys"},
		{`{"pairs":[{"key":"a","value":"1"}],"next":"abc"}`, "only a part of the keys"},
		{`{"kvs":[{"key":"YQ=="}],"count":3}{"kvs":[{"key":"Yg=="},{"key":"Yw=="}],"count":2}{"kvs":[],"count":1}`, "only 3 of the 4 keys"},
		{`{"key":"a","value":"1","value":"2"}`, `line 1: the object has the field "value" twice`},
		{`{"key":"a","value":"1","ttl_ms":-1}`, "line 1: ttl_ms must be"},
		{`{"key":"a","value":"1","ttl_ms":9223372036854775807}`, "line 1: ttl_ms must be"},
		{`[{"key":"a","flags":0,"value":"MQ=="}]`, "a Consul export"},
		{`["a","1"]`, "line 1: no pair"},
		{`[1,2]`, "line 1: no pair"},
		{`{'key': 'a', 'value': '1'}`, "line 1: not valid JSON"},
		{"PK\x03\x04\x00", "save the sheet as CSV"},
		{"a,1\nb\n", "line 2: it has 1 column instead of 2"},
		{"\"a\",\"1\"\n\"b\\n\",2", "line 2: a backslash between quotes"},
		{"\"a\\\"\",1", "line 1: extraneous or missing"},
		{"a\x00b", "this is not text"},
	}
	if largeInputs {
		large := strings.Repeat("x", maxPair+1<<20)
		mistakes = append(mistakes,
			mistake{"\"a,1\n" + large, "more than 16 MiB"},
			mistake{`{"key":"a","value":"` + large + `"}`, "line 1: a pair of more than 16 MiB"})
	}
	for _, c := range mistakes {
		_, err := read(c.text, Options{})
		require.ErrorContains(t, err, c.want, "%.60s", c.text)
	}
	_, err := read("\"a\"x,1", Options{Escapes: EscapesRedis})
	require.ErrorContains(t, err, "line 1: extraneous or missing")
}

// Files from Windows and packed ones are read.
func TestEncodingsAreRead(t *testing.T) {
	const text = "{\"key\":\"ü\",\"value\":\"1\"}\r\n{\"key\":\"b\",\"value\":\"2\"}\r\n"
	utf16, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text)
	require.NoError(t, err)
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	_, err = z.Write([]byte(text))
	require.NoError(t, err)
	require.NoError(t, z.Close())
	for _, x := range []string{text, "\ufeff" + text, utf16, packed.String()} {
		got, err := read(x, Options{})
		require.NoError(t, err)
		require.Equal(t, []string{"1 ü=1", "2 b=2"}, got)
	}
}

// lines repeats a line so many times.
type lines struct {
	line string
	left int
	rest string
}

// Read implements io.Reader.
func (l *lines) Read(b []byte) (int, error) {
	if l.rest == "" {
		if l.left == 0 {
			return 0, io.EOF
		}
		l.left--
		l.rest = l.line
	}
	n := copy(b, l.rest)
	l.rest = l.rest[n:]
	return n, nil
}

// PAIRS-3: memory does not grow with the input. Method: 20 MB in each form.
func TestMemoryIsBounded(t *testing.T) {
	testsize.Require(t, testsize.Full)
	value, pairs := strings.Repeat("x", 1000), 20_000
	if !largeInputs {
		pairs = 200
	}
	for _, c := range []struct{ begin, line string }{
		{"", `{"key":"a","value":"` + value + `"}` + "\n"},
		{`{"kvs":[{"key":"YQ==","value":""}`, `,{"key":"YQ==","value":"` + value + `"}`},
		{"", "a," + value + "\n"},
	} {
		n := 0
		for _, err := range NewReader(io.MultiReader(strings.NewReader(c.begin), &lines{line: c.line, left: pairs}), Options{}).Pairs() {
			if err != nil { // the list has no end
				require.NotEmpty(t, c.begin, err)
				break
			}
			n++
			if n%(pairs/4) == 0 {
				runtime.GC()
				var m runtime.MemStats
				runtime.ReadMemStats(&m)
				require.Less(t, m.HeapAlloc, uint64(16<<20))
			}
		}
		require.GreaterOrEqual(t, n, pairs)
	}
}

// PAIRS-3: endless input without pairs ends in an error.
func TestEndlessInputIsRejected(t *testing.T) {
	type input struct{ begin, repeated, want string }
	inputs := []input{
		{"", "\x00", "not text"},
		{`{"key":`, "[", "line 1: not valid JSON"},
	}
	if largeInputs {
		inputs = append(inputs,
			input{"", "\n", "only white space"},
			input{"a,1\n", ",", "line 2: it has more than 16384 columns"},
			input{"a,1\n", strings.Repeat(" ", 1000) + "\n", "line 2: more than 32 MiB of empty rows"},
			input{`{"key":"a","value":"1"}`, "\n", "more than 16 MiB"})
	}
	for _, c := range inputs {
		endless := &lines{line: strings.Repeat(c.repeated, 1000), left: -1}
		var err error
		for _, err = range NewReader(io.MultiReader(strings.NewReader(c.begin), endless), Options{}).Pairs() {
		}
		require.ErrorContains(t, err, c.want)
	}
}

// No input makes it panic, and pairs have lines.
func FuzzRead(f *testing.F) {
	f.Add(`{"key":"a","value":"1"}`+"\n", "", int32(','))
	f.Add(`{"kvs":[{"key":"YQ==","mod_revision":2}]}`, "", int32(0))
	f.Add("a,1\n\"b\",2", "none", int32(';'))
	f.Add(`"a\n","1"`, "redis", int32(','))
	f.Add("#TYPE T\r\nsep=;\r\n\"Name\";Key; Value;\r\na;a; \"1\r\n\";\r;;\r", "", int32(0))
	f.Add("\xff\xfea\x00\t\x00\x00\xd8", "", int32(0))
	f.Fuzz(func(t *testing.T, text, escapes string, separator int32) {
		for _, o := range []Options{{}, {KeyColumn: "key", ValueColumn: "3", TrimSpaces: Yes, SkipLines: 1, Encoding: "shift_jis"}} {
			o.Escapes, o.Separator = Escapes(escapes), separator
			for p, err := range NewReader(strings.NewReader(text), o).Pairs() {
				require.True(t, err != nil || p.Line > 0)
			}
		}
	})
}
