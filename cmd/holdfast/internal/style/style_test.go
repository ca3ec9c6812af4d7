package style_test

import (
	"bytes"
	"encoding/json"
	"io"
	"log/slog"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/internal/property"
)

// Durations and counts are short, and precise enough to compare.
func TestNumbersAreShort(t *testing.T) {
	for d, want := range map[time.Duration]string{
		0: "0ns", 147 * time.Microsecond: "147µs", 1620 * time.Microsecond: "1.62ms",
		99960 * time.Microsecond: "100ms", 9999 * time.Microsecond: "10.0ms", 2030 * time.Millisecond: "2.03s",
		90 * time.Second: "90.0s", 999: "999ns",
	} {
		require.Equal(t, want, style.Duration(d))
	}
	for n, want := range map[int64]string{0: "0", 999: "999", 1000: "1,000", -1234567: "-1,234,567"} {
		require.Equal(t, want, style.Count(n))
	}
}

// STYLE-3: a terminal never gets control bytes, and JSON keeps all bytes.
func TestBytesAreShownSafelyAndKeptInJSON(t *testing.T) {
	require.Equal(t, "grüße", style.Bytes([]byte("grüße")))
	require.Equal(t, `"\x1b[2J"`, style.Bytes([]byte("\x1b[2J")))
	require.Equal(t, `"\xff\x00"`, style.Bytes([]byte{0xff, 0}))
	for in, want := range map[string]string{"a\"b": `"a\"b"`, "\xff\x00": `{"base64":"/wA="}`, "": `""`} {
		got, err := json.Marshal(style.Blob(in))
		require.NoError(t, err)
		require.Equal(t, want, string(got))
	}
}

// STYLE-3: readable text of any script is unchanged, text that would break the line or the terminal
// is quoted, and quoted text is unambiguous. All texts are decoded again by the rule in
// docs/reference/cli.md.
func TestOnlyWhatBreaksTheLineIsQuoted(t *testing.T) {
	for _, text := range []string{
		"می\u200cخواهم", "क्\u200dष", "👨\u200d👩\u200d👧", "🏴\U000e0067\U000e0062\U000e0065\U000e006e\U000e0067\U000e007f", "10\u00a0000 €", "全角\u3000空白", "soft\u00adhyphen",
		"\u200fעברית\u200e", "\u2068name\u2069", "\ufeffbom", "\ue000 private", "\U0001fae9 newer than Go's tables", `"john"`, `say "a\b"`, `{"a":"b\n"}`, `C:\x`, `"`, "",
	} {
		require.Equal(t, text, style.Line([]byte(text)))
	}
	for text, want := range map[string]string{
		"a\tb": `"a\tb"`, `"a\tb"`: `"\"a\\tb\""`, "می\u200cخ\n": "\"می\u200cخ\\n\"", "a\u2028b": `"a\u2028b"`, "\u202eabc": `"\u202eabc"`, "\u0085": `"\u0085"`, "\x9b1m": `"\x9b1m"`,
		"\x7f": `"\x7f"`, "ü\xff\x00": `"ü\xff\x00"`,
	} {
		require.Equal(t, want, style.Line([]byte(text)))
	}
	require.Equal(t, "two\nlines", style.Bytes([]byte("two\nlines")))
	property.Check(t, func(t *rapid.T) {
		text := rapid.OneOf(rapid.String(), rapid.StringOfN(rapid.SampledFrom([]rune("\"\\nx\n\u200d\u202e")), 0, 8, -1),
			rapid.Map(rapid.SliceOf(rapid.Byte()), func(b []byte) string { return string(b) })).Draw(t, "text")
		shown := style.Line([]byte(text))
		require.NotContains(t, shown, "\n")
		if len(shown) > 1 && shown[0] == '"' && shown[len(shown)-1] == '"' && strings.Contains(shown, `\`) {
			var err error
			shown, err = strconv.Unquote(shown)
			require.NoError(t, err)
		}
		require.Equal(t, text, shown)
	})
}

// STYLE-4: the first error is kept, and nothing is written after a gap.
func TestOutputKeepsItsFirstError(t *testing.T) {
	w := &failsOnce{}
	out := style.Checked(w)
	require.Same(t, out, style.Checked(out))
	s := &style.Streams{Out: out}
	s.Data("a")
	require.NoError(t, s.Lost())
	w.err = io.ErrClosedPipe
	s.Data("b")
	s.Data("c")
	require.ErrorIs(t, s.Lost(), io.ErrClosedPipe)
	require.Equal(t, "a\n", w.String())
}

type failsOnce struct {
	bytes.Buffer
	err error
}

func (f *failsOnce) Write(b []byte) (int, error) {
	if err := f.err; err != nil {
		f.err = nil
		return 0, err
	}
	return f.Buffer.Write(b)
}

// STYLE-2: colours need a terminal, and no NO_COLOR.
func TestColoursFollowTerminalAndNoColor(t *testing.T) {
	env := map[string]string{}
	s := &style.Streams{OutTerminal: true, LookupEnv: func(k string) (string, bool) { v, ok := env[k]; return v, ok }}
	require.Equal(t, "\x1b[31mx\x1b[0m", s.OutPaint().Bad("x"))
	require.Equal(t, "x", s.ErrPaint().Bad("x"))
	env["NO_COLOR"] = "1"
	require.Equal(t, "x", s.OutPaint().Bad("x"))
}

// An unknown output format is rejected.
func TestFormatTakesOnlyItsNames(t *testing.T) {
	var f style.Format
	for _, name := range []string{"text", "json", "raw"} {
		require.NoError(t, f.Set(name))
		require.Equal(t, name, f.String())
	}
	require.ErrorContains(t, f.Set("yaml"), "text, json, raw")
}

// In systemd's journal each line of an error has its priority. Elsewhere there is none.
func TestErrorsInTheJournalHaveTheirPriority(t *testing.T) {
	var out bytes.Buffer
	s := &style.Streams{Err: &out, Journal: true}
	s.Report(slog.LevelError, "error: 100%\nnext: rest")
	s.Report(slog.LevelWarn, "odd")
	s.Journal = false
	s.Report(slog.LevelError, "plain")
	require.Equal(t, "<3>error: 100%\n<3>next: rest\n<4>odd\nplain\n", out.String())
}

// Without a terminal a line is printed only for news. On a terminal the line changes and is ended
// once.
func TestProgressIsALineThatChangesOrLinesWithNews(t *testing.T) {
	var out strings.Builder
	l := (&style.Streams{Err: &out}).Live()
	for _, text := range []string{"a 1", "a 1", "a 2", "b 2", "b 3"} {
		l.Show(text[:1], text)
	}
	l.End()
	require.Equal(t, "a 1\nb 2\n", out.String())
	l.Show("b", "b 3")
	require.Equal(t, "a 1\nb 2\nb 3\n", out.String(), "what comes after the end is news")
	out.Reset()
	l = (&style.Streams{Err: &out, ErrTerminal: true}).Live()
	l.Show("a", "a 1")
	l.Show("a", "a 2")
	l.End()
	l.End()
	require.Equal(t, "\r\x1b[Ka 1\r\x1b[Ka 2\n", out.String())
}

// Sizes are parsed with their units.
func TestSizesAreRead(t *testing.T) {
	for text, want := range map[string]int64{
		"0": 0, "512": 512, "1KiB": 1024, "2 GiB": 2 << 30,
		"1.5MiB": 3 << 19, "8GB": 8e9, "2Gi": 2 << 30, "500M": 5e8, "64kb": 64e3, ".5TiB": 1 << 39, "010": 10, "7B": 7, "0.1KiB": 102,
	} {
		got, err := style.ParseSize(text)
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
	for _, text := range []string{"", "GiB", "2iB", "1,5GiB", "1.5", "1.", "0.0001KB", "0x10", "-1", "1e9", "99999999999TiB"} {
		_, err := style.ParseSize(text)
		require.Error(t, err, text)
	}
}
