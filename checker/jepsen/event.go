package jepsen

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"
	"strings"
)

// event is an invocation or a completion as the file has it. Its fields are normalized forms, or
// empty if the file omits them. They are valid until the next event is read.
type event struct {
	line                                                           int
	kind, function, process, key, value, cause, time, index, final []byte
	// others are the names of the fields that the reader does not know.
	others [][]byte
}

// field returns where the value of a field belongs, or nil if the value is not needed.
func (e *event) field(name []byte) *[]byte {
	switch string(name) {
	case "type":
		return &e.kind
	case "f":
		return &e.function
	case "process":
		return &e.process
	case "key":
		return &e.key
	case "value":
		return &e.value
	case "error":
		return &e.cause
	case "time":
		return &e.time
	case "index":
		return &e.index
	case "final?", "final":
		return &e.final
	case "exception", "node", "op-index", "debug": // These never affect the meaning.
	default:
		if len(e.others) < maxIgnored {
			e.others = append(e.others, name)
		}
	}
	return nil
}

// bare is form.name for a form that is still in the parser's buffer.
func bare(text []byte) []byte {
	if len(text) > 1 && text[0] == '"' {
		text = text[1 : len(text)-1]
	}
	if len(text) > 0 && text[0] == ':' {
		return text[1:]
	}
	return text
}

// isMissing reports whether a field is missing or nil.
func isMissing(text []byte) bool { return len(text) == 0 || string(text) == string(null) }

// events recognizes the syntax of the input, and passes each event to b.
func (s *source) events(b *builder) error {
	var more, lines bool
	err := s.step(func() (err error) {
		if more, err = s.space(); err != nil || !more {
			return atLine(s.line, err)
		}
		rest := s.text[s.at:]
		lines = !strings.Contains("[({#^", string(rest[:1])) || bytes.HasPrefix(rest, []byte("# ")) || startsLikeLog(rest)
		if lines && s.at > 0 && s.text[s.at-1] == 0x1b {
			s.at-- // The escape character of a color code was skipped as a blank.
		}
		opened := bytes.TrimLeft(rest, "[{ \t\r\n")
		s.json = !lines && len(opened) > 0 && opened[0] == '"'
		if len(opened) == 0 && !s.ended && len(rest) < windowBytes {
			s.at = len(s.text) // This makes step extend the window and try again.
		}
		return nil
	})
	switch {
	case err != nil || !more:
		return err
	case lines:
		return s.logLines(b)
	}
	return s.maps(b)
}

// maps reads events that are maps, in sequence or in one vector.
func (s *source) maps(b *builder) error {
	var end byte
	if open := s.text[s.at]; open == '[' || open == '(' {
		s.at++
		end = closing(open)
	}
	var e event
	var found element
	next := func() (err error) {
		found, err = s.element(&e, end)
		return b.unparsed(e.line, err)
	}
	for {
		if err := s.step(next); err != nil {
			return err
		}
		switch found {
		case endOfInput:
			return nil
		case endOfVector:
			end = 0
		case anEvent:
			if err := b.add(&e); err != nil {
				return err
			}
		}
	}
}

// element is what can come next at the top level of a history.
type element uint8

const (
	anEvent element = iota
	endOfVector
	endOfInput
)

// element reads the next element, and fills in e if that is an event. end is the bracket that
// closes the history, or 0.
func (p *parser) element(e *event, end byte) (element, error) {
	p.forms, p.out = 0, p.out[:0]
	more, err := p.space()
	*e = event{line: p.line, others: e.others[:0]}
	switch {
	case err != nil:
		return 0, err
	case !more && end != 0:
		return 0, errEnd
	case !more:
		return endOfInput, nil
	case p.text[p.at] == end:
		p.at++
		return endOfVector, nil
	}
	if err := p.openMap(); err != nil {
		return 0, err
	}
	return anEvent, p.fields(e)
}

// openMap reads up to the first field of an event, past metadata and the tag of a record.
func (p *parser) openMap() error {
	for {
		c, err := p.peek()
		switch {
		case err != nil:
			return err
		case c == '{':
			p.at++
			return nil
		case c == '^':
			p.at++
			err = p.skip()
		case c == '#' && p.at+1 < len(p.text) && !delimiters[p.text[p.at+1]]:
			p.token()
		default:
			var found []byte
			if found, err = p.next(); err == nil {
				err = fmt.Errorf("%s is not an operation: a map like {:process 0, :type :invoke, :f :read, :value nil} is expected", form(found))
			}
		}
		if err != nil {
			return err
		}
	}
}

// fields reads the fields of an event and its closing brace.
func (p *parser) fields(e *event) (err error) {
	for {
		name := p.plain()
		if name == nil {
			if name, err = p.item(); name == nil {
				return err
			}
			if name[0] == '{' {
				return errors.New("the operation lacks its closing brace, or the name of a field")
			}
		}
		value := p.plain()
		if value == nil {
			if value, err = p.item(); value == nil {
				return cmp.Or(err, errOdd)
			}
		}
		if into := e.field(bare(name)); into != nil {
			if *into != nil {
				return fmt.Errorf("the operation has the field %s twice", form(name))
			}
			*into = value
		}
	}
}

// item reads the next form of a map. It returns nil at an error, and after the closing brace.
func (p *parser) item() (text []byte, err error) {
	c, err := p.peek()
	if c == '}' {
		p.at++
		return nil, nil
	}
	if err == nil {
		text, err = p.next()
	}
	if err != nil {
		return nil, err
	}
	return text, nil
}

// plain is the fast path for nearly all names and values of fields: a keyword, an integer or a
// string that is already normalized, on the current line. It returns that part of the input without
// copying it, or nil if the next form is anything else.
func (p *parser) plain() []byte {
	text, begin := p.text, p.at
	for begin < len(text) && (text[begin] == ' ' || text[begin] == ',' || p.json && text[begin] == ':') {
		begin++
	}
	if begin == len(text) || p.forms >= maxForms {
		return nil
	}
	end := begin + 1
	switch c := text[begin]; {
	case c == ':':
		for end < len(text) && !delimiters[text[end]] {
			end++
		}
	case c-'0' <= 9:
		for end < len(text) && text[end]-'0' <= 9 {
			end++
		}
		if end == len(text) || !delimiters[text[end]] {
			return nil
		}
	case c == '"':
		for end < len(text) && text[end] != '"' && text[end] != '\\' && text[end] != '\n' {
			end++
		}
		if end == len(text) || text[end] != '"' {
			return nil
		}
		end++
	default:
		return nil
	}
	p.at = end
	p.forms++
	return text[begin:end]
}

// natural returns the value of a field that is a non-negative integer.
func natural(text []byte) (n int64, ok bool) {
	for _, c := range text {
		if c-'0' > 9 || n > (math.MaxInt64-9)/10 {
			return 0, false
		}
		n = 10*n + int64(c-'0')
	}
	return n, len(text) > 0
}
