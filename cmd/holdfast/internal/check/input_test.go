package check

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/binary"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
)

const (
	lostInEDN = `{:process 0, :type :invoke, :f :write, :value 1}
{:process 0, :type :ok, :f :write, :value 1}
{:process 0, :type :invoke, :f :read, :value nil}
{:process 0, :type :ok, :f :read, :value nil}
`
	lostInJSON = head + put + lost + `{"end":true,"operations":2}` + "\n"
	lostInText = "0\t:invoke\t:write\t1\n0\t:ok\t:write\t1\n0\t:invoke\t:read\tnil\n0\t:ok\t:read\tnil\n"
)

func zipped(text string) string {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	_, _ = w.Write([]byte(text))
	_ = w.Close()
	return b.String()
}

func inUTF16(text string) string {
	b := []byte{0xff, 0xfe}
	for _, unit := range utf16.Encode([]rune(text)) {
		b = binary.LittleEndian.AppendUint16(b, unit)
	}
	return string(b)
}

// The content of a file decides how it is read. A lost write is encoded in each form, on standard
// input and in files with any name.
func TestFormatIsDetectedByContent(t *testing.T) {
	for _, text := range []string{lostInEDN, lostInJSON, lostInText} {
		for _, data := range []string{text, "\ufeff" + text, inUTF16(text), zipped(text), zipped("\ufeff" + text), "\n" + text + "\n\n"} {
			code, out, talk := checkHistory(t, data)
			require.Equal(t, exit.Violation, code, "%q: %s", data, talk)
			require.Contains(t, out, "violation: 2 operations")
		}
		path := testnode.File(t, "HISTORY.EDN", text)
		code, _, talk := checkHistory(t, "", "at", path)
		require.Equal(t, exit.Violation, code, talk)
	}
	store := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(store, "history.txt"), []byte(lostInText), 0o600))
	code, _, _ := checkHistory(t, "", "at", store)
	require.Equal(t, exit.Violation, code)
}

// CHECK-2: a file that is not a history is rejected with advice: files found beside histories, and
// damaged ones.
func TestOtherFilesAreNamed(t *testing.T) {
	for data, want := range map[string]string{
		"":                                   "the input is empty",
		"JEPSEN\x00\x01":                     "use the history.edn beside it",
		"PK\x03\x04":                         "zip archive",
		zipped(lostInEDN)[:40]:               "the compressed file is truncated",
		zipped(lostInEDN)[:5]:                "the compressed file is truncated",
		zipped(lostInEDN) + "and more bytes": "the compressed file is damaged",
		`{:valid? true, :count 3}`:           "use the history.edn beside it",
		inUTF16(lostInEDN)[2:]:               "save it as UTF-8",
		"hello\n":                            "this is no history",
		`{"a":1}`:                            "not a history",
		"[" + head + "]":                     "one object per line",
		lostInEDN[:len(lostInEDN)-5]:         "cut off",
		lostInJSON[:len(lostInJSON)-5]:       "line 4",
	} {
		code, out, talk := checkHistory(t, data)
		require.Equal(t, exit.Failure, code, "%q", data)
		require.Empty(t, out)
		require.Contains(t, talk, want)
	}
	code, _, talk := checkHistory(t, "", "at", t.TempDir())
	require.Equal(t, exit.Failure, code)
	require.Contains(t, talk, "without a history.edn")
}

// The meaning of a read of nil is set by the flag.
func TestNilReadsMeanWhatTheFlagSays(t *testing.T) {
	code, _, _ := checkHistory(t, lostInEDN, "--nil", "unknown")
	require.Equal(t, exit.OK, code)
	code, _, talk := checkHistory(t, lostInEDN, "--nil", "none")
	require.Equal(t, exit.Usage, code)
	require.Contains(t, talk, "--nil unknown")
}

// Jepsen's histories pass if they have a linear order, and the reason says if that shows little.
func TestJepsenHistoryWithoutResponsesPasses(t *testing.T) {
	code, out, _ := checkHistory(t, `{:process 0, :type :invoke, :f :write, :value 1}`)
	require.Equal(t, exit.OK, code)
	require.Contains(t, out, "shows nothing")
}

// Goal: JSON is Jepsen's or Holdfast's by its fields, whatever their order. Method: first objects
// of both formats, also with nested objects and with a value that is longer than the head.
func TestJSONFormatIsDetectedByItsFields(t *testing.T) {
	for text, want := range map[string]bool{
		`{"value":{"from":1,"to":2},"f":"transfer","type":"invoke","process":0}`: true,
		`{"type":"ok","value":[["r",1,null]]}`:                                   true,
		`{"format":"v2","process":0}`:                                            true,
		`{"value":[` + strings.Repeat("1,", 100):                                 true,
		`{"process" 0, "type" :ok}`:                                              true,
		`[{"index":0}]`:                                                          true,
		`{"version":1,"type":"x","format":"holdfast-history"}`:                   false,
		`{"format":"holdfast-history","labels":[{"process":"x"}]}`:               false,
		`{"id":1,"kind":"put","key":"k","value":"v","index":3}`:                  false,
		`{}`: false,
	} {
		require.Equal(t, want, isJepsen([]byte(text)), text)
	}
}

// Goal: reading ends with its context. Method: cancel once the reader has taken the first bytes of
// a pipe that stays open.
func TestReadingEndsWithItsContext(t *testing.T) {
	r, w := io.Pipe()
	defer w.Close()
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		_, _ = io.WriteString(w, lostInEDN)
		cancel()
	}()
	_, err := readInput(ctx, &style.Streams{In: r}, "-")
	require.ErrorIs(t, err, context.Canceled)
}

// Goal: a file that fits in memory only before its conversion is rejected. Method: limits that are
// far below and far above the heap of the test.
func TestConversionNeedsRoom(t *testing.T) {
	require.ErrorContains(t, roomToConvert(1<<10), "too large")
	require.NoError(t, roomToConvert(1<<50))
}
