package pairfile

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"strconv"
	"unicode/utf8"
)

// maxColumns is the width of a sheet in Excel and LibreOffice.
const maxColumns = 16384

// field is one cell of a CSV record.
type field struct {
	// text is the content without the enclosing quotes. Backslash escapes are not yet resolved.
	text   []byte
	quoted bool
	// indented reports whether the field began with a space outside of quotes.
	indented bool
}

// record is one row of CSV.
type record struct {
	line   int
	fields []field
}

// blank reports whether the row has no content.
func (r record) blank() bool {
	if f := r.fields[0]; len(r.fields) == 1 && !f.quoted {
		return len(bytes.TrimSpace(f.text)) == 0
	}
	return r.width() == 0
}

// width returns the number of columns without the empty ones at the end.
func (r record) width() int {
	n := len(r.fields)
	for n > 0 && len(r.fields[n-1].text) == 0 {
		n--
	}
	return n
}

// syntax is what a scanner needs to know to split text into fields.
type syntax struct {
	separator rune
	// redis selects backslash escapes instead of doubled quotes.
	redis bool
	trim  bool
}

// scanner splits CSV into records. Outside of quotes, LF, CRLF and CR all end a record.
//
// encoding/csv is not used because it replaces CRLF with LF inside quoted fields (PAIRS-4), does
// not accept CR as a line ending, and does not report whether a field was quoted.
type scanner struct {
	syntax
	in *bufio.Reader
	// line is the number of the current line, and offset the number of bytes consumed.
	line   int
	offset int64
	// limit is the offset at which the current record becomes too large.
	limit int64
}

func newScanner(in io.Reader, s syntax) *scanner {
	return &scanner{syntax: s, in: bufio.NewReader(in), line: 1}
}

// maxBlankBytes bounds a run of empty rows, so that endless input ends in an error. It leaves room
// for the million empty rows that Excel saves when whole columns are formatted.
const maxBlankBytes = 32 << 20

// next returns the next record that is not blank, or io.EOF.
func (s *scanner) next() (record, error) {
	var r record
	for start, line := s.offset, s.line; s.offset-start < maxBlankBytes; {
		r = record{line: s.line, fields: r.fields[:0]}
		if err := s.record(&r); err != nil || !r.blank() {
			return r, err
		}
		r.line = line
	}
	return r, fmt.Errorf("line %d: more than %d MiB of empty rows follow", r.line, maxBlankBytes>>20)
}

func (s *scanner) record(r *record) error {
	s.limit = s.offset + maxPair
	if _, err := s.in.Peek(1); err != nil {
		return err
	}
	for more := true; more; {
		if len(r.fields) == maxColumns {
			return fmt.Errorf("line %d: it has more than %d columns", r.line, maxColumns)
		}
		var f field
		var err error
		if more, err = s.field(&f); err != nil {
			if ambiguity, ok := err.(*AmbiguityError); ok {
				ambiguity.Line = r.line
				return ambiguity
			}
			return fmt.Errorf("line %d: %w", r.line, err)
		}
		r.fields = append(r.fields, f)
	}
	return nil
}

// field reads one field and the delimiter after it, and reports whether the record continues.
func (s *scanner) field(f *field) (more bool, err error) {
	for padding := true; ; {
		c, err := s.read()
		switch {
		case err == io.EOF:
			s.finish(f)
			return false, nil
		case err != nil:
			return false, err
		case c == '\n' || c == '\r':
			s.endLine(c)
			s.finish(f)
			return false, nil
		case s.isSeparator(c):
			s.finish(f)
			return true, nil
		case c == ' ' && s.trim && (padding || f.quoted):
			f.indented = f.indented || padding
		case f.quoted:
			return false, s.quoteError()
		case c == '"' && len(f.text) == 0:
			f.quoted, padding = true, false
			if err := s.quoted(f); err != nil {
				return false, err
			}
		case c == '"' && padding:
			return false, &AmbiguityError{
				Problem: "there is a space before an opening quote",
				Fix:     "use --trim-spaces to ignore spaces around fields, or put the whole field in quotes",
			}
		default:
			padding = padding && c == ' '
			f.indented = f.indented || padding
			f.text = append(f.text, c)
		}
	}
}

func (s *scanner) finish(f *field) {
	if s.trim && !f.quoted {
		f.text = bytes.TrimRight(f.text, " ")
	}
}

// quoted reads up to and including the closing quote.
func (s *scanner) quoted(f *field) error {
	for escaped := false; ; {
		c, err := s.read()
		switch {
		case err == io.EOF:
			return s.quoteError()
		case err != nil:
			return err
		case c == '"' && !escaped && (s.redis || !s.skip("\"")):
			return nil
		case c == '\n' || c == '\r' && !s.follows("\n"):
			s.line++
		}
		escaped = s.redis && c == '\\' && !escaped
		f.text = append(f.text, c)
	}
}

func (s *scanner) quoteError() error {
	fix := `write a quote inside a quoted field as ""; if redis-cli wrote the file, use --escapes redis`
	if s.redis {
		fix = "if redis-cli did not write the file, use --escapes none"
	}
	return &AmbiguityError{Problem: `extraneous or missing " in a quoted field`, Fix: fix}
}

func (s *scanner) read() (byte, error) {
	s.offset++
	if s.offset > s.limit {
		return 0, errLarge
	}
	return s.in.ReadByte()
}

// follows reports whether the input continues with text.
func (s *scanner) follows(text string) bool {
	next, _ := s.in.Peek(len(text)) // The next read reports the error again.
	return string(next) == text
}

// skip consumes text if the input continues with it.
func (s *scanner) skip(text string) bool {
	if !s.follows(text) {
		return false
	}
	n, _ := s.in.Discard(len(text))
	s.offset += int64(n)
	return true
}

// isSeparator reports whether c begins the separator, and if so consumes the rest of it.
func (s *scanner) isSeparator(c byte) bool {
	if s.separator < utf8.RuneSelf || c < utf8.RuneSelf {
		return rune(c) == s.separator
	}
	encoded := string(s.separator)
	return c == encoded[0] && s.skip(encoded[1:])
}

// endLine completes the line ending that begins with c.
func (s *scanner) endLine(c byte) {
	if c == '\r' {
		s.skip("\n")
	}
	s.line++
}

// unescape resolves the backslash escapes of redis-cli. All other bytes are preserved.
func unescape(text []byte) ([]byte, error) {
	out := make([]byte, 0, len(text))
	for {
		at := bytes.IndexByte(text, '\\')
		if at < 0 {
			return append(out, text...), nil
		}
		out = append(out, text[:at]...)
		escape := string(text[at:min(len(text), at+len(`\U0010ffff`))])
		r, multibyte, tail, err := strconv.UnquoteChar(escape, '"')
		if err != nil {
			return nil, fmt.Errorf("%q is not an escape that redis-cli writes", escape[:min(len(escape), 2)])
		}
		if multibyte {
			out = utf8.AppendRune(out, r)
		} else {
			out = append(out, byte(r))
		}
		text = text[at+len(escape)-len(tail):]
	}
}
