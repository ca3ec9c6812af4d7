package jepsen

import (
	"bytes"
	"errors"
	"fmt"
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
func (p *parser) fields(e *event) error {
	for {
		c, err := p.peek()
		switch {
		case err != nil:
			return err
		case c == '}':
			p.at++
			return nil
		case c == '{':
			return errors.New("the operation lacks its closing brace, or the value of a field")
		}
		name, err := p.next()
		if err == nil {
			c, err = p.peek()
		}
		switch {
		case err != nil:
			return err
		case c == '}':
			return errOdd
		}
		switch into := e.field(bare(name)); {
		case into == nil:
			err = p.skip()
		case *into != nil:
			err = fmt.Errorf("the operation has the field %s twice", form(name))
		default:
			*into, err = p.next()
		}
		if err != nil {
			return err
		}
	}
}
