package jepsen

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// Clojure prints more than EDN allows: objects as #object[java.lang.Object 0x5e91993f "..."],
// regular expressions, ##NaN. An operation's :error is full of them, so this parser accepts every
// token that Clojure prints, and leaves it to the caller which ones make sense as a key or a value.
// It also knows the line of each form.

type (
	// str is a string, atom any other scalar as it is printed: 1, :ok, true, \a. nil is nil.
	str  string
	atom string
	// list is a vector, a list or a set.
	list []any
	// fields is a map by the names of its keys, which have no colon. Other keys are left out.
	fields map[string]any
	// tagged is a tag with a form that is no map: #inst "2026-01-01".
	tagged struct {
		tag  string
		form any
	}
)

// maxDepth bounds how deep forms are nested, and so the stack.
const maxDepth = 200

// maxForms bounds the forms in one operation, each of which takes more memory than its text.
const maxForms = 4_000_000

var (
	errEnd   = errors.New("the input ends in the middle of a form: the file was cut off")
	errForms = fmt.Errorf("an operation has more than %d elements, or a bracket is never closed", maxForms)
)

type parser struct {
	text string
	at   int
	// line is the line of the next form, after a call of space.
	line  int
	depth int
	// forms counts the forms of the current operation.
	forms int
	// json: operations are JSON objects. Then a colon separates, and null is nil.
	json bool
}

// space skips blanks, commas, comments and discarded forms, and reports whether anything follows.
func (p *parser) space() (more bool, err error) {
	for p.at < len(p.text) {
		switch c := p.text[p.at]; {
		case c == '\n':
			p.line++
			p.at++
		case c <= ' ', c == ',', c == ':' && p.json:
			p.at++
		case c == ';':
			for p.at < len(p.text) && p.text[p.at] != '\n' {
				p.at++
			}
		case strings.HasPrefix(p.text[p.at:], "#_"):
			p.at += 2
			if _, err := p.form(); err != nil {
				return false, err
			}
		default:
			return true, nil
		}
	}
	return false, nil
}

// form reads the next form; the end is an error.
func (p *parser) form() (any, error) {
	if p.depth++; p.depth > maxDepth {
		return nil, fmt.Errorf("forms are nested deeper than %d", maxDepth)
	}
	defer func() { p.depth-- }()
	if p.forms++; p.forms > maxForms {
		return nil, errForms
	}
	if more, err := p.space(); err != nil || !more {
		return nil, errors.Join(err, errEnd)
	}
	switch c := p.text[p.at]; c {
	case '(', '[':
		p.at++
		return p.list(closing(c))
	case '{':
		p.at++
		return p.fields()
	case '"':
		return p.string()
	case '#':
		p.at++
		return p.dispatch()
	case '^':
		p.at++
		if _, err := p.form(); err != nil { // metadata
			return nil, err
		}
		return p.form()
	case ')', ']', '}':
		return nil, fmt.Errorf("there is a %q that closes nothing", c)
	}
	return p.scalar(), nil
}

func closing(open byte) byte {
	if open == '(' {
		return ')'
	}
	return open + 2 // [ and ], { and }
}

func (p *parser) list(end byte) (list, error) {
	l := list{}
	for {
		more, err := p.space()
		switch {
		case err != nil:
			return nil, err
		case !more:
			return nil, errEnd
		case p.text[p.at] == end:
			p.at++
			return l, nil
		}
		x, err := p.form()
		if err != nil {
			return nil, err
		}
		l = append(l, x)
	}
}

func (p *parser) fields() (fields, error) {
	l, err := p.list('}')
	if err != nil {
		return nil, err
	}
	if len(l)%2 == 1 {
		return nil, errors.New("a map has a key without a value")
	}
	m := make(fields, len(l)/2)
	for i := 0; i < len(l); i += 2 {
		if key, ok := name(l[i]); ok {
			m[key] = l[i+1]
		}
	}
	return m, nil
}

// name is a keyword, symbol or string without the colon.
func name(x any) (string, bool) {
	switch v := x.(type) {
	case str:
		return string(v), true
	case atom:
		return strings.TrimPrefix(string(v), ":"), true
	}
	return "", false
}

// dispatch reads what follows a #.
func (p *parser) dispatch() (any, error) {
	if p.at == len(p.text) {
		return nil, errEnd
	}
	switch p.text[p.at] {
	case '{':
		p.at++
		return p.list('}')
	case '"', '(', '\'': // a regular expression, a function, a var
		return p.form()
	case '<':
		return p.unreadable()
	}
	tag := string(p.token())
	more, err := p.space()
	if err != nil || !more || strings.HasPrefix(tag, "#") {
		return atom("#" + tag), err // ##NaN
	}
	form, err := p.form()
	if m, ok := form.(fields); ok {
		return m, err // a record
	}
	return tagged{tag, form}, err
}

// unreadable reads #<Object java.lang.Object@5e91993f>, as old versions of Clojure print objects.
func (p *parser) unreadable() (any, error) {
	begin := p.at
	for open := 0; p.at < len(p.text); p.at++ {
		switch p.text[p.at] {
		case '<':
			open++
		case '\n':
			p.line++
		case '>':
			if open--; open == 0 {
				p.at++
				return tagged{tag: strings.Clone(p.text[begin:p.at])}, nil
			}
		}
	}
	return nil, errEnd
}

func (p *parser) scalar() any {
	switch t := p.token(); {
	case t == "nil", t == "null" && p.json:
		return nil
	default:
		return t
	}
}

// token reads up to the next delimiter, but at least one character.
func (p *parser) token() atom {
	begin := p.at
	if p.text[p.at] == '\\' {
		p.at++ // \( is a character
	}
	if p.at < len(p.text) {
		_, size := utf8.DecodeRuneInString(p.text[p.at:])
		p.at += size
	}
	for p.at < len(p.text) && p.text[p.at] > ' ' && !strings.ContainsRune(`,;"()[]{}`, rune(p.text[p.at])) {
		if p.json && p.text[p.at] == ':' {
			break
		}
		p.at++
	}
	return atom(strings.Clone(p.text[begin:p.at])) // A substring would keep all of p.text in memory.
}

func (p *parser) string() (any, error) {
	var b strings.Builder
	for p.at++; p.at < len(p.text); p.at++ {
		switch c := p.text[p.at]; c {
		case '"':
			p.at++
			return str(b.String()), nil
		case '\\':
			p.at++
			if err := p.escaped(&b); err != nil {
				return nil, err
			}
		case '\n':
			p.line++
			fallthrough
		default:
			b.WriteByte(c)
		}
	}
	return nil, errEnd
}

// escaped reads what follows a backslash, and stops at its last byte.
func (p *parser) escaped(b *strings.Builder) error {
	if p.at == len(p.text) {
		return errEnd
	}
	c := p.text[p.at]
	if c != 'u' {
		if at := strings.IndexByte(`"\/ntrbf`, c); at >= 0 {
			b.WriteByte("\"\\/\n\t\r\b\f"[at])
			return nil
		}
		b.WriteByte('\\') // in a regular expression
		b.WriteByte(c)
		return nil
	}
	unit, err := p.unit()
	if err != nil {
		return err
	}
	if utf16.IsSurrogate(unit) && strings.HasPrefix(p.text[p.at+1:], `\u`) {
		p.at += 2
		low, err := p.unit()
		if err != nil {
			return err
		}
		unit = utf16.DecodeRune(unit, low)
	}
	b.WriteRune(unit)
	return nil
}

// unit reads the four digits after a u.
func (p *parser) unit() (rune, error) {
	if p.at+4 >= len(p.text) {
		return 0, errEnd
	}
	n, err := strconv.ParseUint(p.text[p.at+1:p.at+5], 16, 16)
	if err != nil {
		return 0, fmt.Errorf(`a string has the escape \u%s, which is not hexadecimal`, p.text[p.at+1:p.at+5])
	}
	p.at += 4
	return rune(n), nil
}
