package pairfile

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"regexp"
	"unicode/utf8"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/textfile"
	"github.com/holdfastdb/holdfast/internal/plural"
)

// csvFile turns the records of a CSV file into pairs.
type csvFile struct {
	options Options
	layout  *Layout
	syntax  syntax
	columns columns
	header  bool
	// checkRepeats reports whether a later row that looks like a header is suspicious.
	checkRepeats bool
}

// readCSV reads a CSV file, which begins with head.
func readCSV(in io.Reader, head []byte, o Options, layout *Layout, emit func(Pair) error) error {
	layout.Format = FormatCSV
	before, err := readPreamble(head, o.SkipLines)
	if err != nil {
		return err
	}
	f := &csvFile{options: o, layout: layout, checkRepeats: o.Header == Infer && o.Escapes != EscapesRedis}
	if err := f.infer(before, sample{text: head[before.bytes:], line: before.lines + 1, truncated: len(head) == sampleBytes}); err != nil {
		return err
	}
	if _, err := io.CopyN(io.Discard, in, int64(before.bytes)); err != nil {
		return err
	}
	records := newScanner(in, f.syntax)
	records.line += before.lines
	for first := true; ; first = false {
		r, err := records.next()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		if first && f.header {
			for _, name := range r.fields[:r.width()] {
				layout.Header = append(layout.Header, string(name.text))
			}
			continue
		}
		p, err := f.pair(r)
		if err == nil {
			err = emit(p)
		}
		if err != nil {
			return err
		}
	}
}

// infer determines everything that the options leave open.
func (f *csvFile) infer(before preamble, s sample) (err error) {
	o := &f.options
	if before.powerShell && o.Header == Infer {
		o.Header = Yes
	}
	if before.powerShell || before.separator != 0 {
		o.Escapes = cmp.Or(o.Escapes, EscapesNone) // redis-cli writes neither line
	}
	f.syntax = syntax{separator: cmp.Or(o.Separator, before.separator), redis: o.Escapes == EscapesRedis, trim: o.TrimSpaces == Yes}
	if f.syntax.separator == 0 {
		if f.syntax.separator, err = inferSeparator(s, *o); err != nil {
			return err
		}
	}
	rows, _ := s.rows(f.syntax)
	if f.header, f.columns, err = inferHeader(rows, *o, f.layout); err != nil {
		return err
	}
	if o.TrimSpaces == Infer && allIndented(rows) {
		// Only a padded header shows that the spaces are layout rather than data.
		f.syntax.trim = f.header
		if f.syntax.trim {
			f.layout.note("the header and the rows have a space after the separator, so spaces around fields are removed; --trim-spaces=false keeps them")
		} else {
			f.layout.note("the values begin with a space, which is kept; --trim-spaces removes it")
		}
	}
	f.layout.Separator = string(f.syntax.separator)
	f.layout.KeyColumn, f.layout.ValueColumn = f.columns.key+1, f.columns.value+1
	return nil
}

func (f *csvFile) pair(r record) (p Pair, err error) {
	if err := f.checkColumns(r); err != nil {
		return p, err
	}
	key, value := r.fields[f.columns.key], r.fields[f.columns.value]
	ambiguous := func(problem, fix string) error { return &AmbiguityError{Line: r.line, Problem: problem, Fix: fix} }
	switch {
	case hasBareQuote(key):
		return p, ambiguous("the key contains a quote, but is not in quotes", `check --separator, or put the key in quotes and write the quote as ""`)
	case key.quoted && !value.quoted && f.options.Escapes != EscapesNone && (string(value.text) == "NULL" || string(value.text) == "NIL"):
		return p, ambiguous(string(value.text)+" without quotes may stand for a missing value", "remove the line, or use --escapes none to import the word")
	case f.checkRepeats && isHeader(r) && f.header:
		return p, ambiguous("the header is repeated, as if two files had been joined", "remove the line, or use --header to import it as a key")
	case f.checkRepeats && isHeader(r):
		f.layout.note("line %d looks like a header, but is read as a key and its value; --skip-lines ignores the lines above a header", r.line)
	case bytes.HasPrefix(key.text, []byte("\ufeff")) && f.layout.Encoding != textfile.Binary:
		return p, ambiguous("the key begins with a byte-order mark, as if two files had been joined", "import the files one by one, or use --encoding binary to keep the mark")
	}
	p.Line = r.line
	if p.Key, err = f.content(r.line, key); err == nil {
		p.Value, err = f.content(r.line, value)
	}
	return p, err
}

// checkColumns rejects a row that lacks the key or the value, or whose other columns would be lost.
func (f *csvFile) checkColumns(r record) error {
	c, separator := f.columns, flagValue(f.syntax.separator)
	if needed := max(c.key, c.value) + 1; len(r.fields) < needed {
		return &AmbiguityError{
			Line: r.line, Problem: fmt.Sprintf("it has %s instead of %d, with the separator %s", plural.Of(len(r.fields), "column"), needed, separator),
			Fix: "put values with line breaks in quotes, set another --separator, or skip a title with --skip-lines; if etcdctl wrote the file, " + useEtcdJSON,
		}
	}
	for i := range r.fields {
		if c.exclusive && i != c.key && i != c.value && len(r.fields[i].text) > 0 {
			return &AmbiguityError{
				Line: r.line, Problem: fmt.Sprintf("it has %d columns instead of 2, with the separator %s", max(r.width(), 3), separator),
				Fix: "put values that contain the separator in quotes, set another --separator, or select the key and the value with --columns, such as --columns 1,2",
			}
		}
	}
	return nil
}

// databaseEscape matches the escapes in the tab-separated files of MySQL and PostgreSQL.
var databaseEscape = regexp.MustCompile(`\\[nrt0N\\]`)

// content returns the bytes that a field stands for.
func (f *csvFile) content(line int, x field) ([]byte, error) {
	if e := f.layout.Encoding; e != textfile.Binary && !utf8.Valid(x.text) {
		return nil, &AmbiguityError{
			Line: line, Problem: fmt.Sprintf("%s is not valid %s", excerpt(x.text), e),
			Fix: "name the file's encoding, such as --encoding windows-1252 for Excel in Western Europe and the Americas, " +
				"or use --encoding binary to import the bytes as they are",
		}
	}
	if !x.quoted && f.syntax.separator == '\t' && f.options.Escapes == EscapesUnknown && databaseEscape.Match(x.text) {
		f.layout.note(`backslashes are kept as they are; if the file is from mysql or COPY, where \n, \t, \\ and \N are escapes, export it as CSV instead`)
	}
	if !x.quoted || f.options.Escapes == EscapesNone || bytes.IndexByte(x.text, '\\') < 0 {
		return x.text, nil
	}
	if f.options.Escapes != EscapesRedis {
		return nil, &AmbiguityError{
			Line: line, Problem: "a backslash between quotes may be an escape or stand for itself",
			Fix: "use --escapes redis if redis-cli wrote the file, and otherwise --escapes none",
		}
	}
	text, err := unescape(x.text)
	if err != nil {
		return nil, &AmbiguityError{Line: line, Problem: err.Error(), Fix: "if redis-cli did not write the file, use --escapes none"}
	}
	return text, nil
}
