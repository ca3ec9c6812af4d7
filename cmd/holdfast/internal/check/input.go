package check

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/flate"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/jepsen"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/textfile"
)

// input is a history file after parsing. Exactly one of its fields is set.
type input struct {
	native *history.History
	jepsen *jepsen.File
}

// readInput reads a history in any format that docs/test-your-system/history-format.md lists,
// whatever the file's name. If the context ends first, it returns the context's error at once.
func readInput(ctx context.Context, streams *style.Streams, path string) (*input, error) {
	// Opening or reading a pipe cannot be canceled. After the context has ended, the abandoned call
	// stops at its next read.
	in, err := exit.Interruptible(ctx, func() (*input, error) {
		in := &input{}
		return in, readFile(streams, path, func(b *bufio.Reader, head []byte) (err error) {
			if from := (contextReader{ctx, b}); isJepsen(head) {
				if in.jepsen, err = jepsen.Parse(from); err == nil {
					err = roomToConvert(availableMemory())
				}
			} else {
				in.native, err = history.Read(from)
			}
			return err
		})
	})
	if err := cmp.Or(ctx.Err(), err); err != nil {
		return nil, err
	}
	return in, nil
}

// contextReader is a reader that fails once its context has ended.
type contextReader struct {
	ctx context.Context
	in  io.Reader
}

// Read implements io.Reader.
func (r contextReader) Read(p []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	return r.in.Read(p)
}

// readHistory reads a history of registers or transactions, and prints the reader's notes.
func readHistory(ctx context.Context, streams *style.Streams, path string) (*history.History, error) {
	in, err := readInput(ctx, streams, path)
	if err != nil {
		return nil, err
	}
	if in.native != nil {
		return in.native, nil
	}
	h, notes, err := in.jepsen.History(jepsen.Options{})
	if err != nil {
		return nil, unreadable(path, err)
	}
	for _, note := range notes {
		streams.Talk("note: %s", note)
	}
	return h, nil
}

// unreadable adds the file's name and advice to an error in its content.
func unreadable(path string, err error) error {
	return exit.With(exit.Failure, fmt.Errorf("cannot check %s: %w", path, err), "docs/test-your-system/history-format.md describes the format")
}

// readFile opens a history and passes it to the decoder, together with its first bytes (head).
// Errors name the file.
func readFile(streams *style.Streams, path string, decode func(b *bufio.Reader, head []byte) error) error {
	in := streams.In
	if path != "-" {
		f, err := openHistory(path)
		if err != nil {
			return exit.With(exit.Failure, fmt.Errorf("cannot read the history: %w", err), "use a file written by `holdfast bench --record` or by Jepsen, or - for standard input")
		}
		defer f.Close()
		in = f
	}
	b, head, err := plainText(in)
	if err == nil {
		err = decode(bufio.NewReaderSize(&memoryGuard{in: b, available: availableMemory()}, peeked), head)
	}
	if err != nil {
		return unreadable(path, explainCompression(err))
	}
	return nil
}

// explainCompression replaces the errors of a damaged gzip file, which do not say what is wrong.
func explainCompression(err error) error {
	var corrupt flate.CorruptInputError
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF):
		return errors.New("the compressed file is truncated: copy or download it again")
	case errors.Is(err, gzip.ErrChecksum), errors.Is(err, gzip.ErrHeader), errors.As(err, &corrupt):
		return errors.New("the compressed file is damaged: copy or download it again")
	}
	return err
}

// openHistory opens a file, or the history in a Jepsen result directory.
func openHistory(path string) (*os.File, error) {
	info, err := os.Stat(path)
	if err == nil && info.IsDir() {
		for _, name := range []string{"history.edn", "history.txt", "history.jsonl", "history.json"} {
			if f, err := os.Open(filepath.Join(path, name)); err == nil {
				return f, nil
			}
		}
		return nil, fmt.Errorf("%s is a directory without a history.edn, history.txt, history.jsonl or history.json", path)
	}
	return os.Open(path)
}

// peeked is how much of a file is read to recognize its format.
const peeked = 64 << 10

// notHistories are files that are mistaken for histories, by their first bytes.
var notHistories = []struct{ magic, what string }{
	{"JEPSEN", "this is Jepsen's binary test file: use the history.edn beside it"},
	{"PK\x03\x04", "this is a zip archive: unpack it and use the history in it"},
	{"\x28\xb5\x2f\xfd", "this is compressed with zstd: unpack it with zstd -d"},
	{"\xfd7zXZ\x00", "this is compressed with xz: unpack it with xz -d"},
	{"BZh", "this is compressed with bzip2: unpack it with bzip2 -d"},
}

// plainText decompresses a text file and converts it to UTF-8. It also returns the first bytes.
func plainText(in io.Reader) (b *bufio.Reader, head []byte, err error) {
	if b, err = textfile.Unpack(in, peeked); err != nil {
		return nil, nil, err
	}
	head, err = b.Peek(512)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, nil, err
	}
	for _, f := range notHistories {
		if bytes.HasPrefix(head, []byte(f.magic)) {
			return nil, nil, errors.New(f.what)
		}
	}
	if len(head) > 262 && string(head[257:262]) == "ustar" {
		return nil, nil, errors.New("this is a tar archive: unpack it and use the history in it")
	}
	b = textfile.Decode(b, peeked)
	head, err = b.Peek(peeked)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, nil, err
	}
	if bytes.IndexByte(head, 0) >= 0 {
		return nil, nil, errors.New("this is not text: if it is UTF-16 without a byte-order mark, save it as UTF-8")
	}
	if inArray.Match(head) {
		return nil, nil, errors.New("this is a JSON array: use one object per line, e.g. with jq -c '.[]'")
	}
	return b, head, nil
}

// inArray matches Holdfast's own format in one JSON array.
var inArray = regexp.MustCompile(`^\s*\[\s*\{[^{}]*"format"\s*:\s*"holdfast-history"`)

// isJepsen reports whether a file that begins with head is Jepsen's, and not in Holdfast's own
// format. For JSON the fields of the first object decide, in whatever order they are.
func isJepsen(head []byte) bool {
	text := bytes.TrimSpace(head)
	if len(text) == 0 {
		return false
	}
	if inside := bytes.TrimSpace(text[1:]); text[0] != '{' || len(inside) > 0 && inside[0] != '"' && inside[0] != '}' {
		return true
	}
	dec := json.NewDecoder(bytes.NewReader(text))
	_, _ = dec.Token() // the opening brace
	jepsens := false
	for dec.More() {
		name, err := dec.Token()
		if err != nil {
			break
		}
		field, _ := name.(string)
		switch strings.TrimPrefix(field, ":") {
		case "process", "type", "f":
			jepsens = true
		}
		var value json.RawMessage
		if err := dec.Decode(&value); err != nil {
			// The head may end inside a long value, or this may be EDN with strings as keys.
			return jepsens || field == "value" || field == "index" || field == "time"
		}
		if field == "format" && string(value) == strconv.Quote(history.Format) {
			return false
		}
	}
	return jepsens
}
