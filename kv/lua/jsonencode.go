package lua

import (
	"fmt"
	"math"

	glua "github.com/yuin/gopher-lua"
)

// jsonSettings are the settings of cjson. Unlike in Redis, they last only for one run.
type jsonSettings struct {
	digits, encodeDepth, decodeDepth int
	// An array is excessively sparse if its largest index exceeds both sparseSafe and sparseRatio
	// times the number of its items. It is then an error, or an object if sparseConvert is set.
	sparseConvert           bool
	sparseRatio, sparseSafe int
}

var defaultJSON = jsonSettings{
	digits: luaDigits, encodeDepth: MaxDepth, decodeDepth: MaxDepth, sparseRatio: 2, sparseSafe: 10,
}

func (s *sandbox) openJSON() *table {
	t := s.open(library{
		"encode": jsonEncode, "decode": jsonDecode, "encode_sparse_array": jsonSparseArray,
		"encode_number_precision": func(f frame) int { return f.setting(1, &f.json.digits, 1, luaDigits) },
		"encode_max_depth":        func(f frame) int { return f.setting(1, &f.json.encodeDepth, 1, MaxDepth) },
		"decode_max_depth":        func(f frame) int { return f.setting(1, &f.json.decodeDepth, 1, MaxDepth) },
		"encode_keep_buffer":      func(f frame) int { return f.push(glua.LFalse) },
	})
	t.RawSetString("null", s.null)
	return t
}

// setting sets a setting to an optional argument, and pushes its value.
func (f frame) setting(i int, setting *int, low, high int) int {
	n := f.intOr(i, *setting)
	if n < low || n > high {
		return f.badArgument(i, fmt.Sprintf("expected integer between %d and %d", low, high))
	}
	*setting = n
	return f.push(number(n))
}

func jsonSparseArray(f frame) int {
	f.L.SetTop(3)
	if !f.absent(1) {
		f.json.sparseConvert = f.arg(1) == glua.LTrue || f.arg(1) == str("on")
	}
	return f.push(boolean(f.json.sparseConvert)) +
		f.setting(2, &f.json.sparseRatio, 0, math.MaxInt32) + f.setting(3, &f.json.sparseSafe, 0, math.MaxInt32)
}

type jsonEncoder struct {
	frame
	out buffer
}

func jsonEncode(f frame) int {
	if f.count() != 1 {
		return f.badArgument(1, "expected 1 argument")
	}
	e := jsonEncoder{f, f.newBuffer()}
	e.value(f.arg(1), 1)
	return f.push(e.out.value())
}

func (e *jsonEncoder) value(v value, depth int) {
	e.step(2)
	switch v := v.(type) {
	case str:
		e.quote(string(v))
	case number:
		if !isFinite(float64(v)) {
			e.fail("Cannot serialise number: must not be NaN or Inf")
		}
		e.out.add(formatNumber(float64(v), e.json.digits))
	case boolean:
		e.out.add(v.String())
	case *table:
		if depth > e.json.encodeDepth {
			e.fail("Cannot serialise, excessive nesting (%d)", depth)
		}
		if n := e.arrayLength(v); n > 0 {
			e.array(v, n, depth+1)
		} else {
			e.object(v, depth+1)
		}
	case *glua.LNilType, *glua.LUserData:
		e.out.add("null")
	default:
		e.fail("Cannot serialise %s: type not supported", v.Type())
	}
}

// arrayLength returns the length of t as an array, or 0 if it is an object.
func (e *jsonEncoder) arrayLength(t *table) int {
	items, largest, onlyIndexes := e.countKeys(t)
	if !onlyIndexes {
		return 0
	}
	if ratio := e.json.sparseRatio; ratio > 0 && largest > items*ratio && largest > e.json.sparseSafe {
		if !e.json.sparseConvert {
			e.fail("Cannot serialise table: excessively sparse array")
		}
		return 0
	}
	return largest
}

func (e *jsonEncoder) array(t *table, n, depth int) {
	e.out.addByte('[')
	for i := range n {
		if i > 0 {
			e.out.addByte(',')
		}
		e.value(index(t, i+1), depth)
	}
	e.out.addByte(']')
}

func (e *jsonEncoder) object(t *table, depth int) {
	e.out.addByte('{')
	separator := ""
	e.each(t, func(key, v value) {
		name, ok := e.toString(key)
		if !ok {
			e.fail("Cannot serialise %s: table key must be a number or string", key.Type())
		}
		e.out.add(separator)
		e.quote(name)
		e.out.addByte(':')
		e.value(v, depth)
		separator = ","
	})
	e.out.addByte('}')
}

// jsonEscapes has the escape sequence of each byte that needs one. All others are copied, whether
// or not they are valid UTF-8.
var jsonEscapes = func() (escapes [256]string) {
	for c := range escapes {
		if c < ' ' || c == 0x7f {
			escapes[c] = fmt.Sprintf(`\u%04x`, c)
		}
	}
	for i, c := range []byte(jsonEscaped) {
		escapes[c] = `\` + jsonEscapeLetters[i:i+1]
	}
	return escapes
}()

const jsonEscaped, jsonEscapeLetters = "\"\\/\b\f\n\r\t", `"\/bfnrt`

func (e *jsonEncoder) quote(s string) {
	e.step(len(s) / 8)
	e.out.grow(len(s) + 2)
	e.out.addByte('"')
	for i := range len(s) {
		if escape := jsonEscapes[s[i]]; escape != "" {
			e.out.add(escape)
		} else {
			e.out.addByte(s[i])
		}
	}
	e.out.addByte('"')
}
