package jepsen

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// maxDepth bounds how deep forms are nested, and so the stack.
const maxDepth = 200

// maxForms bounds the forms in one operation, each of which can take more memory than its text.
const maxForms = 4_000_000

var (
	errEnd   = errors.New("the input ends in the middle of a form: the file was cut off, or a quote or bracket is never closed")
	errForms = fmt.Errorf("an operation has more than %d elements, or a bracket is never closed", maxForms)
	errOdd   = errors.New("a map has a key without a value")
)

// parser translates EDN or JSON to the normalized text of a form.
//
// Clojure prints more than EDN allows: objects as #object[java.lang.Object 0x5e91993f "..."],
// regular expressions, ##NaN. An operation's :error is full of them, so the parser accepts every
// token that Clojure prints, and leaves it to the caller which ones make sense as a key or a value.
type parser struct {
	text []byte
	at   int
	// out receives the forms that are read.
	out []byte
	// line is the line of the next form, after a call of space.
	line  int
	depth int
	// forms counts the forms of the current operation.
	forms int
	// json is set if operations are JSON objects. Then a colon separates, and null is nil.
	json bool
}

// delimiters are the bytes that end a token.
var delimiters = func() (table [256]bool) {
	for c := range table {
		table[c] = c <= ' ' || strings.IndexByte(`,;"()[]{}`, byte(c)) >= 0
	}
	return table
}()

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
		case c == '#' && p.at+1 < len(p.text) && p.text[p.at+1] == '_':
			p.at += 2
			if err := p.skip(); err != nil {
				return false, err
			}
		default:
			return true, nil
		}
	}
	return false, nil
}

// peek returns the first byte of the next form or closing bracket. The end is an error.
func (p *parser) peek() (byte, error) {
	if more, err := p.space(); !more {
		return 0, cmp.Or(err, errEnd)
	}
	return p.text[p.at], nil
}

// skip reads the next form and discards it.
func (p *parser) skip() error {
	begin := len(p.out)
	err := p.form()
	p.out = p.out[:begin]
	return err
}

// next reads the next form and returns its text, which is valid until out is truncated.
func (p *parser) next() ([]byte, error) {
	begin := len(p.out)
	err := p.form()
	return p.out[begin:], err
}

// form appends the next form to out. The end is an error.
func (p *parser) form() error {
	p.forms++
	if p.forms > maxForms {
		return errForms
	}
	if p.depth == maxDepth {
		return fmt.Errorf("forms are nested deeper than %d", maxDepth)
	}
	p.depth++
	c, err := p.peek()
	if err == nil {
		err = p.formAt(c)
	}
	p.depth--
	return err
}

// formAt reads the form whose first byte is c.
func (p *parser) formAt(c byte) error {
	switch c {
	case '(', '[':
		_, err := p.collection("[", closing(c), ']')
		return err
	case '{':
		n, err := p.collection("{", '}', '}')
		if err == nil && n%2 == 1 {
			return errOdd
		}
		return err
	case '"':
		return p.string()
	case '#':
		return p.dispatch()
	case '^':
		p.at++
		if err := p.skip(); err != nil { // metadata
			return err
		}
		return p.form()
	case '\\':
		return p.character()
	case ')', ']', '}':
		return fmt.Errorf("there is a %q where a value or another bracket is expected", c)
	}
	p.scalar()
	return nil
}

func closing(open byte) byte {
	if open == '(' {
		return ')'
	}
	return open + 2 // [ and ], { and }
}

// collection reads from an opening bracket to the bracket end, writes the items between left and
// right, and returns their number.
func (p *parser) collection(left string, end, right byte) (n int, err error) {
	p.at++
	p.out = append(p.out, left...)
	for ; ; n++ {
		c, err := p.peek()
		switch {
		case err != nil:
			return n, err
		case c == end:
			p.at++
			p.out = append(p.out, right)
			return n, nil
		case n > 0:
			p.out = append(p.out, ' ')
		}
		if err := p.form(); err != nil {
			return n, err
		}
	}
}

// dispatch reads a form that begins with #.
func (p *parser) dispatch() error {
	p.at++
	if p.at == len(p.text) {
		return errEnd
	}
	switch p.text[p.at] {
	case '{':
		_, err := p.collection("#{", '}', '}')
		return err
	case '"', '(', '\'': // a regular expression, a function, a var
		return p.form()
	case '<':
		return p.unreadable()
	case '#': // ##NaN
		p.out = append(append(p.out, '#'), p.token()...)
		return nil
	}
	tag := p.token()
	if len(tag) == 0 {
		return errors.New("there is a # without a tag: comments begin with a semicolon")
	}
	if bytes.HasSuffix(tag, []byte(".Tuple")) || bytes.HasSuffix(tag, []byte(".MapEntry")) {
		return p.tuple()
	}
	begin := len(p.out)
	p.out = append(append(append(p.out, '#'), tag...), ' ')
	tagged, err := p.next()
	if err == nil && tagged[0] == '{' { // A record is read as a map.
		p.out = append(p.out[:begin], tagged...)
	}
	return err
}

// tuple reads a key and a value that were printed as a record, and writes them as [key value].
func (p *parser) tuple() error {
	begin := len(p.out)
	if err := p.form(); err != nil || p.out[begin] != '{' {
		return err
	}
	var key, value form
	for field, x := range form(p.out[begin:]).entries() {
		switch field.name() {
		case "key", "k":
			key = x
		case "value", "val", "v":
			value = x
		}
	}
	if key != "" && value != "" {
		p.out = append(p.out[:begin], "["+key+" "+value+"]"...)
	}
	return nil
}

// unreadable reads #<Object java.lang.Object@5e91993f>, as old versions of Clojure print objects.
func (p *parser) unreadable() error {
	p.out = append(p.out, `#object ["`...)
	for open := 0; p.at < len(p.text); p.at++ {
		c := p.text[p.at]
		p.stringByte(c)
		switch c {
		case '<':
			open++
		case '\n':
			p.line++
		case '>':
			open--
			if open == 0 {
				p.at++
				p.out = append(p.out, `"]`...)
				return nil
			}
		}
	}
	return errEnd
}

// scalar reads a number, keyword or symbol.
func (p *parser) scalar() {
	t := p.token()
	if last := len(t) - 1; t[last] == 'N' && isDigits(bytes.TrimPrefix(t[:last], []byte("-"))) {
		t = t[:last] // 1N is 1.
	} else if p.json && string(t) == "null" {
		t = []byte(null)
	}
	p.out = append(p.out, t...)
}

func isDigits(text []byte) bool {
	for _, c := range text {
		if c < '0' || c > '9' {
			return false
		}
	}
	return len(text) > 0
}

// character reads a character such as \a, \newline or \(.
func (p *parser) character() error {
	p.at++
	if p.at == len(p.text) {
		return errEnd
	}
	if c := p.text[p.at]; delimiters[c] || c == ':' {
		p.at++
		p.out = fmt.Appendf(p.out, `\u%04x`, c)
		return nil
	}
	p.out = append(append(p.out, '\\'), p.token()...)
	return nil
}

// token reads up to the next delimiter.
func (p *parser) token() []byte {
	text, begin, end := p.text, p.at, p.at
	for end < len(text) && !delimiters[text[end]] && (text[end] != ':' || !p.json) {
		end++
	}
	p.at = end
	return text[begin:end]
}

func (p *parser) string() error {
	p.out = append(p.out, '"')
	for p.at++; p.at < len(p.text); p.at++ {
		begin, end := p.at, p.at
		for end < len(p.text) && p.text[end] != '"' && p.text[end] != '\\' && p.text[end] != '\n' {
			end++
		}
		p.out, p.at = append(p.out, p.text[begin:end]...), end
		switch {
		case end == len(p.text):
			return errEnd
		case p.text[end] == '"':
			p.at++
			p.out = append(p.out, '"')
			return nil
		case p.text[end] == '\n':
			p.line++
			p.out = append(p.out, '\n')
		default:
			p.at++
			if err := p.escaped(); err != nil {
				return err
			}
		}
	}
	return errEnd
}

// stringByte appends one byte of a string's content.
func (p *parser) stringByte(c byte) {
	if c == '"' || c == '\\' {
		p.out = append(p.out, '\\')
	}
	p.out = append(p.out, c)
}

// escaped reads what follows a backslash in a string, and stops at its last byte.
func (p *parser) escaped() error {
	if p.at == len(p.text) {
		return errEnd
	}
	c := p.text[p.at]
	if c != 'u' {
		if at := strings.IndexByte(`"\/ntrbf`, c); at >= 0 {
			p.stringByte("\"\\/\n\t\r\b\f"[at])
			return nil
		}
		p.stringByte('\\') // in a regular expression
		p.stringByte(c)
		return nil
	}
	unit, err := p.unit()
	if err != nil {
		return err
	}
	if utf16.IsSurrogate(unit) && bytes.HasPrefix(p.text[p.at+1:], []byte(`\u`)) {
		p.at += 2
		low, err := p.unit()
		if err != nil {
			return err
		}
		unit = utf16.DecodeRune(unit, low)
	}
	if unit < utf8.RuneSelf {
		p.stringByte(byte(unit))
	} else {
		p.out = utf8.AppendRune(p.out, unit)
	}
	return nil
}

// unit reads the four digits after a u.
func (p *parser) unit() (rune, error) {
	if p.at+4 >= len(p.text) {
		return 0, errEnd
	}
	digits := string(p.text[p.at+1 : p.at+5])
	n, err := strconv.ParseUint(digits, 16, 16)
	if err != nil {
		return 0, fmt.Errorf(`a string has the escape \u%s, which is not hexadecimal`, form(digits))
	}
	p.at += 4
	return rune(n), nil
}
