package lang

import (
	"fmt"
	"strings"
)

// maxDepth limits the nesting of lists, and with it the depth of every recursion over a term.
const maxDepth = 200

// Error is a mistake in a specification.
type Error struct {
	File    string
	Line    int
	Message string
}

func (e *Error) Error() string { return fmt.Sprintf("%s:%d: %s", e.File, e.Line, e.Message) }

// fail abandons parsing. Parse recovers the error and returns it.
func fail(line int, format string, args ...any) {
	panic(&Error{Line: line, Message: fmt.Sprintf(format, args...)})
}

// sexpr is an atom or, if atom is empty, a list.
type sexpr struct {
	atom string
	list []*sexpr
	line int
}

// head returns the atom with which a list begins, or "".
func (e *sexpr) head() string {
	if len(e.list) == 0 {
		return ""
	}
	return e.list[0].atom
}

// describe names e in an error message.
func (e *sexpr) describe() string {
	switch {
	case e.atom != "":
		return fmt.Sprintf("%q", e.atom)
	case e.head() != "":
		return fmt.Sprintf("(%s ...)", e.head())
	}
	return "a list"
}

// expect fails unless the condition holds. The usage shows the correct form of e.
func (e *sexpr) expect(ok bool, usage string) {
	if !ok {
		fail(e.line, "expected %s", usage)
	}
}

// read splits a text into its top-level expressions.
func read(text string) []*sexpr {
	open := []*sexpr{{}}
	for line := 1; text != ""; {
		top, length := open[len(open)-1], 1
		switch text[0] {
		case ' ', '\t', '\r':
		case '\n':
			line++
		case ';':
			length = lengthUntil(text, "\n")
		case '(':
			if len(open) > maxDepth {
				fail(line, "lists are nested more than %d deep: move a part into a define", maxDepth)
			}
			e := &sexpr{line: line}
			top.list, open = append(top.list, e), append(open, e)
		case ')':
			if len(open) == 1 {
				fail(line, "this closing parenthesis has no opening one: remove it")
			}
			open = open[:len(open)-1]
		default:
			length = lengthUntil(text, " \t\r\n;()")
			top.list = append(top.list, &sexpr{atom: text[:length], line: line})
		}
		text = text[length:]
	}
	if len(open) > 1 {
		fail(open[1].line, "%s is not closed: add a closing parenthesis", open[1].describe())
	}
	return open[0].list
}

func lengthUntil(text, delimiters string) int {
	if i := strings.IndexAny(text, delimiters); i >= 0 {
		return i
	}
	return len(text)
}
