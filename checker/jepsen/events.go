package jepsen

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/internal/bounded"
)

// event is one line of a Jepsen history: what a client did.
type event struct {
	line           int
	kind, function string
	// process is the client as it is printed: 0 and "0" are different.
	process string
	value   any
	time    int64
	message string
}

// pending has the position of the operation that each process has begun.
type pending map[string]int

func (p pending) begin(process string, operation int) error {
	if i, busy := p[process]; busy {
		return fmt.Errorf("process %s begins an operation before the one before has ended, its operation %d: give each client a :process of its own", process, i+1)
	}
	p[process] = operation
	return nil
}

func (p pending) end(process string) (operation int, err error) {
	operation, open := p[process]
	if !open {
		return 0, fmt.Errorf("process %s ends an operation that it never began: the history may lack its beginning", process)
	}
	delete(p, process)
	return operation, nil
}

// at adds the line to an error.
func at(line int, err error) error { return fmt.Errorf("jepsen: line %d: %w", line, err) }

// eventList collects events. It checks at once that calls and returns alternate, so that a file
// that repeats one event is rejected before it fills the memory.
type eventList struct {
	events bounded.List[event]
	open   pending
	calls  int
}

func (l *eventList) add(e event) (err error) {
	if e.kind == "invoke" {
		err = l.open.begin(e.process, l.calls)
		l.calls++
	} else {
		_, err = l.open.end(e.process)
	}
	l.events.Add(e)
	return wrap(e.line, err)
}

// readEvents returns the clients' events, without the nemesis.
func readEvents(in io.Reader) ([]event, error) {
	s := &source{parser: parser{line: 1}, in: in}
	return s.events()
}

// events recognizes the format of the input, and reads it.
func (s *source) events() ([]event, error) {
	var more, lines bool
	err := s.step(func() (err error) {
		if more, err = s.space(); err != nil || !more {
			return wrap(s.line, err)
		}
		lines = !strings.ContainsRune("[({#^", rune(s.text[s.at])) || strings.HasPrefix(s.text[s.at:], "# ")
		return nil
	})
	switch {
	case err != nil || !more:
		return nil, err
	case lines:
		return s.logLines()
	}
	s.json = strings.HasPrefix(strings.TrimLeft(s.text[s.at:], "[{ \t\r\n"), `"`)
	return s.operations()
}

// operations reads operations, single or in one vector.
func (s *source) operations() ([]event, error) {
	var end byte
	if open := s.text[s.at]; open == '[' || open == '(' {
		s.at++
		end = closing(open)
	}
	list := eventList{open: pending{}}
	for {
		var next element
		err := s.step(func() (err error) {
			next, err = s.element(end)
			return wrap(next.line, err)
		})
		switch {
		case err != nil:
			return nil, err
		case next.last:
			return list.events.Slice(), nil
		case next.closes:
			end = 0
			continue
		}
		m, ok := next.form.(fields)
		if !ok {
			return nil, at(next.line, fmt.Errorf("%.200s is not an operation: a map like {:process 0, :type :invoke, :f :read, :value nil} is expected", show(next.form)))
		}
		e, client, err := toEvent(m)
		if err != nil {
			return nil, at(next.line, err)
		}
		if e.line = next.line; client {
			if err := list.add(e); err != nil {
				return nil, err
			}
		}
	}
}

// element is a form at the top level of a history, the bracket that closes the history, or the end
// of the input.
type element struct {
	line         int
	form         any
	closes, last bool
}

// element reads the next element. end is the bracket that closes the history, or 0.
func (p *parser) element(end byte) (e element, err error) {
	p.forms = 0
	more, err := p.space()
	switch e.line = p.line; {
	case err != nil:
	case !more && end != 0:
		err = errEnd
	case !more:
		e.last = true
	case p.text[p.at] == end:
		p.at++
		e.closes = true
	default:
		e.form, err = p.form()
	}
	return e, err
}

func wrap(line int, err error) error {
	if err != nil {
		return at(line, err)
	}
	return nil
}

func toEvent(m fields) (e event, client bool, err error) {
	kind, typed := name(m["type"])
	function, known := name(m["f"])
	process, there := m["process"]
	switch {
	case !typed:
		return e, false, errors.New("the operation has no :type; known are :invoke, :ok, :fail and :info")
	case !there:
		return e, false, errors.New("the operation has no :process: give each client a number of its own")
	case !known:
		if process == atom(":nemesis") {
			return e, false, nil
		}
		if txnShaped(m["value"]) {
			function = txnFunction
			break
		}
		return e, false, errors.New("the operation has no :f; known are :read, :write and :cas, and :txn")
	}
	e.kind, e.function, e.process, e.value = kind, function, show(process), m["value"]
	if t, ok := m["time"].(atom); ok {
		e.time, _ = strconv.ParseInt(string(t), 10, 64) // for people only
	}
	if cause := m["error"]; cause != nil {
		e.message = show(cause)
	}
	return e, isClient(process, kind), nil
}

// isClient reports whether the event is a client's; all of the nemesis are :info.
func isClient(process any, kind string) bool {
	p, ok := process.(atom)
	return !ok || !strings.HasPrefix(string(p), ":") || p != ":nemesis" && kind != "info"
}

// logged is an operation in history.txt or jepsen.log: process, type, function, and value with
// error, between tabs.
var logged = regexp.MustCompile(`(?:^|\s)(\d+|:nemesis)\s+:(invoke|ok|fail|info)\s+:(\S+)(?:\s+(.*))?$`)

const (
	// maxLogStart bounds the messages before the first operation of a log, and maxLogGap those after
	// any other operation, which include the results of Jepsen's own analysis.
	maxLogStart = 32 << 20
	maxLogGap   = 1 << 30
)

var errNoHistory = errors.New("this is no history: operations in EDN ({:process 0, :type :invoke, ...}), " +
	"lines of Jepsen's history.txt, or JSON lines with a header are expected")

// logLines reads history.txt or jepsen.log. Other lines are messages of the log, or errors of
// several lines.
func (s *source) logLines() ([]event, error) {
	list := eventList{open: pending{}}
	for found, skipped := false, 0; ; {
		n := s.line
		line, err := s.nextLine()
		skipped += len(line)
		switch {
		case err != nil:
			return nil, err
		case !found && (line == "" || skipped > maxLogStart):
			return nil, at(1, errNoHistory)
		case line == "":
			return list.events.Slice(), nil
		case skipped > maxLogGap:
			return nil, at(n, fmt.Errorf("there was no operation in the last %d MiB", maxLogGap>>20))
		case !mentionsType(line):
			continue
		}
		// The copy keeps the event from holding on to the whole window.
		parts := logged.FindStringSubmatch(strings.Clone(strings.TrimRight(line, "\r\n")))
		if parts == nil {
			continue
		}
		if found, skipped = true, 0; parts[1] == ":nemesis" {
			continue
		}
		e := event{line: n, process: parts[1], kind: parts[2], function: parts[3]}
		p := &parser{text: parts[4]}
		if more, err := p.space(); err != nil {
			return nil, at(n, err)
		} else if more {
			if e.value, err = p.form(); err != nil {
				return nil, at(n, err)
			}
			e.message = strings.TrimSpace(p.text[p.at:])
		}
		if err := list.add(e); err != nil {
			return nil, err
		}
	}
}

// mentionsType reports whether a line can match logged, much faster than the regular expression.
func mentionsType(line string) bool {
	return strings.Contains(line, ":invoke") || strings.Contains(line, ":ok") || strings.Contains(line, ":fail") || strings.Contains(line, ":info")
}

// show prints a form for people.
func show(form any) string {
	switch v := form.(type) {
	case nil:
		return "nil"
	case str:
		return fmt.Sprintf("%q", string(v))
	case atom:
		return string(v)
	case list:
		parts := make([]string, len(v))
		for i, x := range v {
			parts[i] = show(x)
		}
		return "[" + strings.Join(parts, " ") + "]"
	case tagged:
		if v.form == nil {
			return "#" + v.tag
		}
		return "#" + v.tag + " " + show(v.form)
	}
	return "a map"
}
