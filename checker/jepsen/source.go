package jepsen

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"
)

const (
	// maxOperation bounds the text of one operation, including the space and comments before it.
	maxOperation = 32 << 20
	// windowBytes is the least amount of input that is read at a time.
	windowBytes = 1 << 20
	// lookahead is more than the number of bytes that the parser inspects beyond its position.
	lookahead = 16
)

var (
	errLong = fmt.Errorf("an operation or a line is longer than %d MiB, or a quote or bracket is never closed", maxOperation>>20)
	errUTF8 = errors.New("not valid UTF-8: convert the file, for example with iconv -t UTF-8")
)

// source feeds a parser from a stream. The parser's text is a window of the input, so that memory
// depends on the operations of a history and not on the size of its file.
type source struct {
	parser
	in    io.Reader
	ended bool
	// started is set after the first read, and crLines if lines end with CR alone, as on old Macs.
	started, crLines bool
}

// step runs parse at the current position. If the result may depend on text beyond the window, it
// extends the window and runs parse again, so parse must have no effects outside the parser.
func (s *source) step(parse func() error) error {
	for {
		before := s.parser
		err := parse()
		if s.ended || errors.Is(err, errForms) || len(s.text)-s.at > lookahead {
			if invalid := before.checkUTF8(s.at); invalid != nil {
				return invalid
			}
			return err
		}
		s.parser = before
		if err := s.extend(); err != nil {
			return at(s.line, err)
		}
	}
}

// extend drops the consumed text from the window, and appends more input.
func (s *source) extend() error {
	rest := s.text[s.at:]
	if len(rest) >= maxOperation {
		return errLong
	}
	more, err := io.ReadAll(io.LimitReader(s.in, int64(min(max(windowBytes, 3*len(rest)), maxOperation-len(rest)))))
	if err != nil {
		return err
	}
	if !s.started {
		s.started, s.crLines = true, bytes.IndexByte(more, '\n') < 0 && bytes.IndexByte(more, '\r') >= 0
	}
	if s.crLines {
		more = bytes.ReplaceAll(more, []byte("\r"), []byte("\n"))
	}
	s.text, s.at, s.ended = rest+string(more), 0, len(more) == 0
	return nil
}

// nextLine returns the next line including its line ending, or "" at the end of the input.
func (s *source) nextLine() (line string, err error) {
	err = s.step(func() error {
		line = s.text[s.at:]
		if end := strings.IndexByte(line, '\n'); end >= 0 {
			line = line[:end+1]
		}
		s.at += len(line)
		s.line++
		return nil
	})
	return line, err
}

// checkUTF8 checks the text between the parser's position and end.
func (p *parser) checkUTF8(end int) error {
	text := p.text[p.at:min(end, len(p.text))]
	if utf8.ValidString(text) {
		return nil
	}
	line := p.line
	for l := range strings.Lines(text) {
		if !utf8.ValidString(l) {
			break
		}
		line++
	}
	return at(line, errUTF8)
}
