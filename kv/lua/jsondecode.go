package lua

import (
	"regexp"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	glua "github.com/yuin/gopher-lua"
)

// The kinds of tokens, as cjson's errors name them. An invalid token's kind says what is wrong.
const (
	jsonObjectBegin = "T_OBJ_BEGIN"
	jsonObjectEnd   = "T_OBJ_END"
	jsonArrayBegin  = "T_ARR_BEGIN"
	jsonArrayEnd    = "T_ARR_END"
	jsonColon       = "T_COLON"
	jsonComma       = "T_COMMA"
	jsonString      = "T_STRING"
	jsonEnd         = "T_END"
)

var jsonPunctuation = [256]string{
	'{': jsonObjectBegin, '}': jsonObjectEnd, '[': jsonArrayBegin, ']': jsonArrayEnd,
	':': jsonColon, ',': jsonComma, 0: jsonEnd,
}

// jsonNumber matches what C's strtod consumes, which cjson accepts although JSON does not.
var jsonNumber = regexp.MustCompile(`^(?i)[-+]?(inf(inity)?|nan|0x[0-9a-f]+|(\d+\.?\d*|\.\d+)(e[-+]?\d+)?)`)

// jsonDecoder parses JSON as cjson does. Package encoding/json would change strings that are not
// UTF-8, and word its errors differently.
type jsonDecoder struct {
	frame
	text string
	next int

	// The current token: its kind, its offset, and its value if it has one.
	kind   string
	offset int
	scalar value
}

func jsonDecode(f frame) int {
	if f.count() != 1 {
		return f.badArgument(1, "expected 1 argument")
	}
	d := jsonDecoder{frame: f, text: f.string(1)}
	if len(d.text) >= 2 && (d.text[0] == 0 || d.text[1] == 0) {
		return f.fail("JSON parser does not support UTF-16 or UTF-32")
	}
	f.step(len(d.text) / 8)
	d.advance()
	v := d.value(1)
	d.expect(jsonEnd, "the end")
	return f.push(v)
}

func (d *jsonDecoder) unexpected(want string) {
	d.fail("Expected %s but found %s at character %d", want, d.kind, d.offset+1)
}

func (d *jsonDecoder) expect(kind, want string) {
	if d.kind != kind {
		d.unexpected(want)
	}
	d.advance()
}

// value parses the value that begins with the current token.
func (d *jsonDecoder) value(depth int) value {
	if v := d.scalar; v != nil {
		d.advance()
		return v
	}
	end, want := jsonArrayEnd, "comma or array end"
	if d.kind == jsonObjectBegin {
		end, want = jsonObjectEnd, "comma or object end"
	} else if d.kind != jsonArrayBegin {
		d.unexpected("value")
	}
	if depth > d.json.decodeDepth {
		d.fail("Found too many nested data structures (%d) at character %d", depth, d.next)
	}
	t := d.newTable(0, 0)
	d.advance()
	for n := 1; d.kind != end; n++ {
		if n > 1 {
			d.expect(jsonComma, want)
		}
		if end == jsonArrayEnd {
			d.setIndex(t, n, d.value(depth+1))
			continue
		}
		key := d.scalar
		d.expect(jsonString, "object key string")
		d.expect(jsonColon, "colon")
		d.set(t, key, d.value(depth+1))
	}
	d.advance()
	return t
}

// advance reads the next token.
func (d *jsonDecoder) advance() {
	d.step(2)
	rest := strings.TrimLeft(d.text[min(d.next, len(d.text)):], " \t\r\n")
	d.offset, d.scalar = len(d.text)-len(rest), nil
	size := 1
	switch c := byteAt(rest, 0); {
	case jsonPunctuation[c] != "":
		d.kind = jsonPunctuation[c]
	case c == '"':
		size = d.readString(rest)
	case strings.HasPrefix(rest, "true"):
		d.kind, d.scalar, size = "T_BOOLEAN", glua.LTrue, len("true")
	case strings.HasPrefix(rest, "false"):
		d.kind, d.scalar, size = "T_BOOLEAN", glua.LFalse, len("false")
	case strings.HasPrefix(rest, "null"):
		d.kind, d.scalar, size = "T_NULL", d.null, len("null")
	default:
		size = d.readNumber(rest)
	}
	d.next = d.offset + size
}

func (d *jsonDecoder) readNumber(rest string) (size int) {
	const longest = 1024
	literal := rest[:min(len(rest), longest)]
	if end := strings.IndexAny(literal, ",]} \t\r\n"); end >= 0 {
		literal = literal[:end]
	}
	d.step(len(literal))
	n, ok := parseNumber(literal)
	if !ok || literal[0] == '.' {
		literal = jsonNumber.FindString(literal)
		n, ok = parseNumber(literal)
	}
	switch {
	case ok && literal[0] != '.':
		d.kind, d.scalar = "T_NUMBER", number(n)
	case rest[0] == '-' || rest[0] == '+':
		d.kind = "invalid number"
	default:
		d.kind = "invalid token"
	}
	return len(literal)
}

// readString reads the string at the start of rest, and returns its size there.
func (d *jsonDecoder) readString(rest string) (size int) {
	out := d.newBuffer()
	for i := 1; ; {
		start := i
		for i < len(rest) && rest[i] != '"' && rest[i] != '\\' && rest[i] != 0 {
			i++
		}
		if byteAt(rest, i) == '"' && start == 1 {
			d.kind, d.scalar = jsonString, str(rest[1:i])
			return i + 1
		}
		out.add(rest[start:i])
		d.kind = "unexpected end of string"
		switch byteAt(rest, i) {
		case '"':
			d.kind, d.scalar = jsonString, out.value()
			return i + 1
		case '\\':
			if n := d.readEscape(rest[i:], &out); n > 0 {
				i += n
				continue
			}
		}
		d.offset += i
		return 0
	}
}

// readEscape appends the meaning of the escape sequence at the start of s and returns its size, or
// sets the kind of the token and returns 0.
func (d *jsonDecoder) readEscape(s string, out *buffer) (size int) {
	d.step(1)
	if i := strings.IndexByte(jsonEscapeLetters, byteAt(s, 1)); i >= 0 {
		out.addByte(jsonEscaped[i])
		return 2
	}
	if byteAt(s, 1) != 'u' {
		d.kind = "invalid escape code"
		return 0
	}
	r, size := codeUnit(s), unicodeEscapeSize
	if utf16.IsSurrogate(r) {
		r, size = utf16.DecodeRune(r, codeUnit(s[size:])), 2*size
		if r == utf8.RuneError {
			r = -1
		}
	}
	if r < 0 {
		d.kind = "invalid unicode escape code"
		return 0
	}
	out.add(string(r))
	return size
}

const unicodeEscapeSize = len(`\u0000`)

// codeUnit returns the value of the \u escape at the start of s, or -1.
func codeUnit(s string) rune {
	if len(s) < unicodeEscapeSize || !strings.HasPrefix(s, `\u`) {
		return -1
	}
	n, err := strconv.ParseUint(s[2:unicodeEscapeSize], 16, 16)
	if err != nil {
		return -1
	}
	return rune(n)
}
