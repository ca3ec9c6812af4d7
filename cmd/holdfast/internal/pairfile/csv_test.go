package pairfile

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding/unicode"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/textfile"
)

func TestFilesFromSpreadsheetsAreRead(t *testing.T) {
	unicodeText, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String("Key\tValue\r\nü\t1,5 \ufffd😀\r\n")
	require.NoError(t, err)
	for name, c := range map[string]struct {
		text string
		o    Options
		want []string
	}{
		"line endings in quotes": {"a,\"1\r\n\r2\n\"\r\nb,2\r\n", Options{}, []string{"1 a=1\r\n\r2\n", "5 b=2"}},
		"CR line endings":        {"key,value\ra,1\rb,\"2\r3\"\r", Options{}, []string{"2 a=1", "3 b=2\r3"}},
		"header in any case":     {"\ufeffKEY ,\"Value\"\r\na, 1 \r\n", Options{}, []string{"2 a= 1 "}},
		"padded with spaces":     {"key, value\na, 1\nb , \" 2\"\n", Options{}, []string{"2 a=1", "3 b= 2"}},
		"padding kept":           {"key, value\na, 1\n", Options{TrimSpaces: No}, []string{"2 a= 1"}},
		"swapped columns":        {"Value,Key\n1,a\n", Options{}, []string{"2 a=1"}},
		"empty first column":     {",,\n,key,value\n,a,1\n", Options{}, []string{"3 a=1"}},
		"sep line":               {"sep=,\r\nb,2;3\r\n", Options{}, []string{"2 b=2;3"}},
		"other sep line":         {"\"SEP=|\"\r\nkey|value\r\nb|2,3\r\n", Options{}, []string{"3 b=2,3"}},
		"decimal commas":         {"Key;Value\r\nprice;1,50\r\n", Options{}, []string{"2 price=1,50"}},
		"only semicolons fit":    {"price;1,50\r\nname;john\r\n", Options{}, []string{"1 price=1,50", "2 name=john"}},
		"only commas fit":        {"path,/bin;/usr/bin\nname,john\n", Options{}, []string{"1 path=/bin;/usr/bin", "2 name=john"}},
		"semicolons in a value":  {"db,host=a;port=1;user=b\n", Options{}, []string{"1 db=host=a;port=1;user=b"}},
		"quoted comma":           {"a;\"1,5\"\n", Options{}, []string{"1 a=1,5"}},
		"tabs without quoting":   {"a\t{\"x\":1}\nb\t5\" disk\n", Options{}, []string{`1 a={"x":1}`, `2 b=5" disk`}},
		"Excel's Unicode text":   {unicodeText, Options{}, []string{"2 ü=1,5 \ufffd😀"}},
		"empty rows and columns": {"key,value,,\r\na,1,,\r\n,,,\r\nb,,,\r\n  \r\n,,,\r\n", Options{}, []string{"2 a=1", "4 b="}},
		"PowerShell":             {"#TYPE System.Object\r\n\"Id\",\"Path\"\r\n\"a\",\"C:\\new\"\r\n", Options{}, []string{`3 a=C:\new`}},
		"PowerShell hash table":  {"\"Name\",\"Key\",\"Value\"\r\n\"a\",\"a\",\"1\"\r\n", Options{}, []string{"2 a=1"}},
		"data like a header":     {"key1,value1\nname,john\n", Options{}, []string{"1 key1=value1", "2 name=john"}},
		"no header":              {"key,value\n", Options{Header: No}, []string{"1 key=value"}},
		"wide separator":         {"a§ü\n", Options{Separator: '§'}, []string{"1 a=ü"}},
		"columns by number":      {"1;a;x\n2;b;y\n", Options{KeyColumn: "2", ValueColumn: "1"}, []string{"1 a=1", "2 b=2"}},
		"binary":                 {"\xff\xfe,\x00\n", Options{Encoding: textfile.Binary}, []string{"1 \xff\xfe=\x00"}},
		"binary from redis-cli":  {"\"key\",\"value\"\n\"a\",\"\xff\\n\"\n", Options{Encoding: textfile.Binary, Escapes: EscapesRedis}, []string{"1 key=value", "2 a=\xff\n"}},
	} {
		got, err := read(c.text, c.o)
		require.NoError(t, err, name)
		require.Equal(t, c.want, got, name)
	}
}

// PAIRS-1: the error names a flag, and the corresponding option makes the file readable.
func TestAmbiguitiesNameTheOptionThatSettlesThem(t *testing.T) {
	for _, c := range []struct {
		text, flag string
		o          Options
		want       []string
	}{
		{"price;1,50\r\ntax;0,19\r\n", "--separator ';'", Options{Separator: ';'}, []string{"1 price=1,50", "2 tax=0,19"}},
		{"Smith, John\t42\n", `--separator '\t'`, Options{Separator: '\t'}, []string{"1 Smith, John=42"}},
		{"price;1,50;EUR\n", "--separator ';'", Options{Separator: ';', KeyColumn: "1", ValueColumn: "2"}, []string{"1 price=1,50"}},
		{"a,b;\"x\ny,z\"\n", "--separator ';'", Options{Separator: ';'}, []string{"1 a,b=x\ny,z"}},
		{"Name,Value\na,1\n", "--header", Options{Header: Yes}, []string{"2 a=1"}},
		{"Schlüssel;Wert\na;x\n", "--header", Options{Header: Yes}, []string{"2 a=x"}},
		{"user_id,E-Mail\n", "--no-header", Options{Header: No}, []string{"1 user_id=E-Mail"}},
		{"Settings,\n,\nKey,Value\na,1\n", "--skip-lines 2", Options{SkipLines: 2}, []string{"4 a=1"}},
		{"key,value\na,1\nkey,value\n", "--header", Options{Header: Yes}, []string{"2 a=1", "3 key=value"}},
		{"key,ttl,value\na,60,1\n", "--columns", Options{KeyColumn: "Key", ValueColumn: "value"}, []string{"2 a=1"}},
		{"a, \"x\"\n", "--trim-spaces", Options{TrimSpaces: Yes}, []string{"1 a=x"}},
		{"caf\xe9,5 \x80\n", "--encoding windows-1252", Options{Encoding: "windows-1252"}, []string{"1 café=5 €"}},
		{"a\x00,\x001\x00", "--encoding utf-16le", Options{Encoding: textfile.UTF16LE}, []string{"1 a=1"}},
		{"\"a\",NULL\n", "--escapes none", Options{Escapes: EscapesNone}, []string{"1 a=NULL"}},
		{"a,1\n\ufeffb,2\n", "--encoding binary", Options{Encoding: textfile.Binary}, []string{"1 a=1", "2 \ufeffb=2"}},
	} {
		_, err := read(c.text, Options{})
		ambiguity, is := errors.AsType[*AmbiguityError](err)
		require.True(t, is, "%q: %v", c.text, err)
		require.Contains(t, ambiguity.Fix, c.flag, c.text)
		got, err := read(c.text, c.o)
		require.NoError(t, err, c.text)
		require.Equal(t, c.want, got, c.text)
	}
}

// PAIRS-4: text that is invalid in its encoding is not replaced with U+FFFD.
func TestInvalidTextIsRejected(t *testing.T) {
	_, err := read("\xff\xfea\x00,\x00\x00\xd8\n\x00", Options{})
	require.ErrorContains(t, err, "is not valid utf-16le")
	_, err = read("a,1\nb,\x82\n", Options{Encoding: "shift_jis"})
	require.ErrorContains(t, err, "line 2:")
}

func TestDoubtsAreNoted(t *testing.T) {
	for text, want := range map[string]string{
		"fruit,weight\napple,1\npear,2\n":  "use --header",
		"country,capital\nFrance,Paris\n":  "use --header",
		"1\ta\\nb\n2\t\\N\n":               "backslashes are kept",
		"a,1\nkey,value\n":                 "line 2 looks like a header",
		"Report,\n,\na,x\n":                "use --skip-lines 1",
		"a, 1\nb, 2\n":                     "--trim-spaces removes it",
		`{"key":"a","value":"1","ttl":60}`: `the field "ttl" is ignored`,
		`{"kvs":[{"key":"YQ=="}]}`:         "--keys-only",
	} {
		r := NewReader(strings.NewReader(text), Options{})
		for _, err := range r.Pairs() {
			require.NoError(t, err, text)
		}
		require.Len(t, r.Layout.Notes, 1, text)
		require.Contains(t, r.Layout.Notes[0], want)
	}
}

func TestOtherOutputOfEtcdNamesTheFormatToUse(t *testing.T) {
	for _, text := range []string{
		strings.Repeat("\x00", 8) + "\x04" + strings.Repeat("\x00", 7) + "\xed\xda\x0c\xed\x02\x00\x00\x00",
		"\"ClusterID\" : 14841639068965178418\n\"MemberID\" : 10276657743932975437\n",
		"svc/a\n{\"host\":\"a\",\"port\":1}\nsvc/b\n2\n",
	} {
		_, err := read(text, Options{})
		require.Error(t, err, text)
		advice := err.Error()
		if ambiguity, is := errors.AsType[*AmbiguityError](err); is {
			advice = ambiguity.Fix
		}
		require.Contains(t, advice, "-w json", text)
	}
}

// PAIRS-4: any key and value survive being written as CSV. With nothing but the encoding given, the
// file is either read correctly or rejected as ambiguous.
func FuzzCSVRoundTrip(f *testing.F) {
	f.Add("a", "1\r\n2\r", uint8(0))
	f.Add("price", "1,50", uint8(1))
	f.Add(" \"k\"", "\t;\xff", uint8(5))
	f.Fuzz(func(t *testing.T, key, value string, dialect uint8) {
		separator, ending := separators[dialect%3], []string{"\n", "\r\n", "\r"}[dialect/3%3]
		quote := func(field string) string {
			if strings.ContainsAny(field, "\"\r\n"+string(separator)) {
				return `"` + strings.ReplaceAll(field, `"`, `""`) + `"`
			}
			return field
		}
		if strings.Contains(strings.ToLower(key+value), "value") {
			t.Skip("the row may be a header")
		}
		// The prefix keeps the row from being JSON, gzip or a sep= line.
		key = "k:" + key
		text := quote(key) + string(separator) + quote(value) + ending
		want := []string{fmt.Sprintf("1 %s=%s", key, value)}
		o := Options{Encoding: textfile.Binary, Escapes: EscapesNone}
		if got, err := read(text, o); err == nil {
			require.Equal(t, want, got)
		} else {
			require.ErrorAs(t, err, new(*AmbiguityError))
		}
		o.Separator = separator
		got, err := read(text, o)
		require.NoError(t, err)
		require.Equal(t, want, got)
	})
}
