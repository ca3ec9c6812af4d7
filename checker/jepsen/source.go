package jepsen

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"unicode/utf8"
)

const (
	// maxOperation bounds the text of one operation, including the space and comments before it.
	maxOperation = 32 << 20
	// The amount of input that is read at a time grows from firstWindow to windowBytes.
	firstWindow = 4 << 10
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
	// window is the amount of input to read next.
	window int
	// started is set at the first line ending, and crLines if that is a CR alone, as on old Macs.
	started, crLines bool
}

// step runs parse at the current position. If the result may depend on text beyond the window, it
// extends the window and runs parse again, so parse must have no effects outside the parser.
func (s *source) step(parse func() error) error {
	for {
		begin, line := s.at, s.line
		err := parse()
		if s.ended || errors.Is(err, errForms) || len(s.text)-s.at > lookahead {
			if invalid := checkUTF8(s.text[begin:s.at], line); invalid != nil {
				return invalid
			}
			return err
		}
		s.at, s.line = begin, line
		if err := s.extend(); err != nil {
			return atLine(s.line, err)
		}
	}
}

// extend drops the consumed text from the window, and appends more input.
func (s *source) extend() error {
	kept := len(s.text) - s.at
	if kept >= maxOperation {
		return errLong
	}
	size := min(kept+max(s.window, 3*kept, firstWindow), maxOperation)
	s.window = min(2*size, windowBytes)
	s.text, s.at = slices.Grow(append(s.text[:0], s.text[s.at:]...), size-kept), 0
	for len(s.text) < size && !s.ended {
		n, err := s.in.Read(s.text[len(s.text):size])
		s.text, s.ended = s.text[:len(s.text)+n], err == io.EOF
		if err != nil && !s.ended {
			return err
		}
	}
	more := s.text[kept:]
	if !s.started {
		// A CR in the last byte may be the first half of a CRLF.
		s.started = bytes.IndexByte(more, '\n') >= 0
		s.crLines = !s.started && bytes.IndexByte(more[:max(len(more)-1, 0)], '\r') >= 0
		s.started = s.started || s.crLines
	}
	if s.crLines {
		copy(more, bytes.ReplaceAll(more, []byte("\r"), []byte("\n")))
	}
	return nil
}

// nextLine returns the next line including its line ending, or nothing at the end of the input.
// The line is valid until the next read.
func (s *source) nextLine() (line []byte, err error) {
	err = s.step(func() error {
		line = s.text[s.at:]
		if end := bytes.IndexByte(line, '\n'); end >= 0 {
			line = line[:end+1]
		}
		s.at += len(line)
		s.line++
		return nil
	})
	return line, err
}

// checkUTF8 checks text that begins on the given line.
func checkUTF8(text []byte, line int) error {
	if utf8.Valid(text) {
		return nil
	}
	for l := range bytes.Lines(text) {
		if !utf8.Valid(l) {
			break
		}
		line++
	}
	return atLine(line, errUTF8)
}
