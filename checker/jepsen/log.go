package jepsen

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
)

const (
	// maxLogStart bounds the messages before the first operation of a log, and maxLogGap those
	// after any other operation, which include the results of Jepsen's own analysis.
	maxLogStart = 32 << 20
	maxLogGap   = 1 << 30
)

var errNoHistory = errors.New("this is no history: operations in EDN ({:process 0, :type :invoke, ...}), " +
	"lines of Jepsen's history.txt, or JSON lines with a header are expected, and EDN or JSON must not follow other text")

// startsLikeLog reports whether text begins with a timestamp or a log level in brackets, or with
// the rest of a color code, and not with a vector.
var startsLikeLog = regexp.MustCompile(`^\[(\d{4}-\d\d-\d\d|\d\d:\d\d:|(INFO|WARN|DEBUG|ERROR)\b|[\d;]+m)`).Match

// colorCode matches the escape sequences in a log that was captured from a terminal.
var colorCode = regexp.MustCompile(`\x1b\[[\d;]*m`)

// logLines reads history.txt or jepsen.log. Lines without an event are messages of the log, or the
// rest of an error that has several lines.
func (s *source) logLines(b *builder) error {
	var values parser
	for found, skipped := false, 0; ; {
		n := s.line
		line, err := s.nextLine()
		skipped += len(line)
		switch {
		case err != nil:
			return err
		case !found && (len(line) == 0 || skipped > maxLogStart):
			return atLine(1, errNoHistory)
		case len(line) == 0:
			return nil
		case skipped > maxLogGap:
			return atLine(n, fmt.Errorf("there was no operation in the last %d MiB", maxLogGap>>20))
		}
		if bytes.IndexByte(line, 0x1b) >= 0 {
			line = colorCode.ReplaceAll(line, nil)
		}
		e, rest, ok := splitLogLine(line)
		if !ok {
			continue
		}
		found, skipped, e.line = true, 0, n
		if !isNemesis(e.process) {
			values = parser{text: rest, out: values.out[:0]}
			if err := values.logged(&e, line[len(line)-1] == '\n'); err != nil {
				return atLine(n, err)
			}
		}
		if err := b.add(&e); err != nil {
			return err
		}
	}
}

// splitLogLine finds the process and the type of an event in a line, and returns the text after
// them. Between tabs, as Jepsen writes them, the process can be any word. Between spaces it must be
// a number or :nemesis, and a keyword must follow, so that messages are not mistaken for events.
func splitLogLine(line []byte) (e event, rest []byte, ok bool) {
	var previous []byte
	for rest = line; len(rest) > 0; {
		blanks := 0
		for blanks < len(rest) && rest[blanks] <= ' ' {
			blanks++
		}
		end := blanks
		for end < len(rest) && rest[end] > ' ' {
			end++
		}
		word, afterTab := rest[blanks:end], blanks == 1 && rest[0] == '\t'
		rest = rest[end:]
		switch string(word) {
		case ":invoke", ":ok", ":fail", ":info":
			tabs := afterTab && len(previous) > 0 && bytes.HasPrefix(rest, []byte("\t"))
			keyword := bytes.HasPrefix(bytes.TrimLeft(rest, " \t"), []byte(":"))
			if tabs || keyword && (isDigits(previous) || string(previous) == ":nemesis") {
				return event{process: previous, kind: word}, rest, true
			}
		}
		previous = word
	}
	return e, nil, false
}

// logged reads the function, the value and the error of an event in a log. whole is set if the line
// has its line ending.
func (p *parser) logged(e *event, whole bool) (err error) {
	more := false
	if e.function, err = p.next(); err == nil {
		more, err = p.space()
	}
	if err == nil && (more || !whole) {
		e.value, err = p.next()
		e.cause = bytes.TrimSpace(p.text[p.at:])
	}
	return err
}
