package pairfile

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"math"
	"regexp"
	"slices"
	"unicode/utf8"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
)

// sampleRows bounds the rows from which the dialect is inferred.
const sampleRows = 1000

// separators lists the separators that spreadsheets use, with the default first.
var separators = []rune{',', ';', '\t'}

// preamble is what precedes the first row of a CSV file.
type preamble struct {
	bytes, lines int
	// separator is the character in a sep= line, or 0.
	separator rune
	// powerShell reports whether there was a #TYPE line, which is always followed by a header.
	powerShell bool
}

// separatorLine matches Excel's way to declare the separator. Spreadsheets that save such a file
// again pad the line with empty columns.
var separatorLine = regexp.MustCompile(`^(?i:sep=([^"])|"sep=([^"])")[,;\t ]*$`)

// readPreamble finds the lines to skip, and the sep= and #TYPE lines after them.
func readPreamble(sample []byte, skip int) (preamble, error) {
	var p preamble
	for p.bytes < len(sample) {
		line, size := firstLine(sample[p.bytes:])
		switch m := separatorLine.FindSubmatch(line); {
		case p.lines < skip, len(line) == 0:
		case m != nil && p.separator == 0:
			p.separator, _ = utf8.DecodeRune(append(slices.Clip(m[1]), m[2]...))
		case bytes.HasPrefix(line, []byte("#TYPE ")) && !p.powerShell:
			p.powerShell = true
		default:
			return p, nil
		}
		p.bytes += size
		p.lines++
	}
	if len(sample) == sampleBytes {
		return p, fmt.Errorf("there is no row in the first %d MiB", sampleBytes>>20)
	}
	return p, nil
}

// firstLine returns the first line of text without its line ending, and its size with it.
func firstLine(text []byte) (line []byte, size int) {
	end := bytes.IndexAny(text, "\r\n")
	switch {
	case end < 0:
		return text, len(text)
	case bytes.HasPrefix(text[end:], []byte("\r\n")):
		return text[:end], end + 2
	}
	return text[:end], end + 1
}

// sample is the beginning of a CSV file, after its preamble.
type sample struct {
	text []byte
	// line is the number of its first line. truncated reports whether the file may continue.
	line      int
	truncated bool
}

// noMistake stands for the line of the first mistake if there is none.
const noMistake = math.MaxInt

// rows returns the first rows, up to the first syntax error, and the line of that error. Spaces are
// trimmed, so that padded files can be recognized.
func (s sample) rows(x syntax) (rows []record, mistake int) {
	const maxFields = 100_000 // bounds the memory for very wide files
	x.trim = true
	in := newScanner(bytes.NewReader(s.text), x)
	in.line = s.line
	for fields := 0; len(rows) < sampleRows && fields < maxFields; {
		r, err := in.next()
		switch {
		case s.truncated && in.offset > int64(len(s.text)): // The row is incomplete.
			return rows, noMistake
		case err == io.EOF:
			return rows, noMistake
		case err != nil:
			return rows, r.line
		}
		rows = append(rows, r)
		fields += len(r.fields)
	}
	return rows, noMistake
}

// candidate is the result of reading the sample with one separator.
type candidate struct {
	separator rune
	rows      []record
	// fitting is the number of rows, from the first, that have the expected columns.
	fitting int
	// mistake is the line of the first row that does not. Lines are compared instead of rows,
	// because a wrong separator may split a quoted value into several rows.
	mistake int
}

// inferSeparator returns the only separator that gives each row a key and a value. If the sample
// contains a mistake, it returns the separator that gets furthest, so that the error is reported at
// the right line.
func inferSeparator(s sample, o Options) (rune, error) {
	var candidates []candidate
	for _, separator := range separators {
		c := candidate{separator: separator}
		c.rows, c.mistake = s.rows(syntax{separator: separator, redis: o.Escapes == EscapesRedis})
		if len(c.rows) > 0 && namesColumns(c.rows[0], o) {
			return separator, nil
		}
		for c.fitting < len(c.rows) && fits(c.rows[c.fitting], o) {
			c.fitting++
		}
		if c.fitting < len(c.rows) {
			c.mistake = c.rows[c.fitting].line
		}
		candidates = append(candidates, c)
	}
	best := slices.MaxFunc(candidates, func(a, b candidate) int {
		return cmp.Or(cmp.Compare(a.mistake, b.mistake), cmp.Compare(a.widest(), b.widest()))
	})
	for _, rival := range candidates {
		if rival.separator != best.separator && best.fitting > 0 && (rival.mistake == best.mistake || best.keysContain(rival.separator)) {
			return 0, separatorAmbiguity(best, rival)
		}
	}
	return best.separator, nil
}

// fits reports whether a row has a key and a value, and nothing else unless columns are selected.
func fits(r record, o Options) bool {
	return len(r.fields) >= 2 && (r.width() <= 2 || o.KeyColumn != "") && !hasBareQuote(r.fields[0])
}

// hasBareQuote reports whether an unquoted field contains a quote. In a key, this usually means
// that the row was split at the wrong separator.
func hasBareQuote(f field) bool { return !f.quoted && bytes.IndexByte(f.text, '"') >= 0 }

func (c candidate) widest() (columns int) {
	for _, r := range c.rows {
		columns = max(columns, len(r.fields))
	}
	return columns
}

// keysContain reports whether another separator occurs in every key, outside of quotes. The file
// may then have more than two columns, as in "price;1,50;EUR".
func (c candidate) keysContain(separator rune) bool {
	return !slices.ContainsFunc(c.rows[:c.fitting], func(r record) bool {
		return r.fields[0].quoted || !bytes.ContainsRune(r.fields[0].text, separator)
	})
}

func separatorAmbiguity(a, b candidate) error {
	reading := func(c candidate) string {
		if len(c.rows) == 0 {
			return flagValue(c.separator)
		}
		return fmt.Sprintf("%s (the first key is then %s)", flagValue(c.separator), excerpt(c.rows[0].fields[0].text))
	}
	return &AmbiguityError{
		Line:    a.rows[0].line,
		Problem: fmt.Sprintf("the separator could be %s or %s", reading(a), reading(b)),
		Fix:     fmt.Sprintf("use --separator %s or --separator %s", flagValue(a.separator), flagValue(b.separator)),
	}
}

// flagValue formats a separator as the argument of --separator.
func flagValue(separator rune) string { return fmt.Sprintf("%q", separator) }

// excerpt quotes the beginning of a field for a message.
func excerpt(text []byte) string {
	const most = 40
	if len(text) > most {
		return style.Quote(string(text[:most])) + "..."
	}
	return style.Quote(string(text))
}

// allIndented reports whether every row has a space after its first separator.
func allIndented(rows []record) bool {
	return len(rows) > 0 && !slices.ContainsFunc(rows, func(r record) bool {
		return len(r.fields) < 2 || !r.fields[1].indented && len(r.fields[1].text) > 0
	}) && rows[0].fields[1].indented
}
