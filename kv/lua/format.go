package lua

import (
	"fmt"
	"strconv"
	"strings"
)

// conversion is one conversion of string.format, such as %-8.3f.
type conversion struct {
	flags string
	// Lua allows two digits for each of these. The precision is -1 if there is none.
	width, precision int
	verb             byte
}

func stringFormat(f frame) int {
	format, out := f.string(1), f.newBuffer()
	for arg := 2; ; {
		text, rest, found := strings.Cut(format, "%")
		out.add(text)
		if !found {
			return f.push(out.value())
		}
		f.step(8)
		if strings.HasPrefix(rest, "%") {
			out.addByte('%')
			format = rest[1:]
			continue
		}
		if arg > f.count() {
			return f.badArgument(arg, "no value")
		}
		var c conversion
		format = c.parse(f, rest)
		c.write(f, arg, &out)
		arg++
	}
}

// parse reads what follows a %, and returns the rest of the format.
func (c *conversion) parse(f frame, format string) string {
	i := 0
	for i < len(format) && strings.IndexByte("-+ #0", format[i]) >= 0 {
		i++
		if i > 5 {
			f.fail("invalid format (repeated flags)")
		}
	}
	c.flags, c.precision = format[:i], -1
	twoDigits := func() (n int) {
		for end := i + 2; i < end && isDigit(byteAt(format, i)); i++ {
			n = 10*n + int(format[i]-'0')
		}
		return n
	}
	c.width = twoDigits()
	if byteAt(format, i) == '.' {
		i++
		c.precision = twoDigits()
	}
	if c.verb = byteAt(format, i); isDigit(c.verb) {
		f.fail("invalid format (width or precision too long)")
	}
	return format[min(i+1, len(format)):]
}

func (c conversion) has(flag string) bool { return strings.Contains(c.flags, flag) }

func (c conversion) write(f frame, arg int, out *buffer) {
	switch c.verb {
	case 'd', 'i':
		digits, negative := strings.CutPrefix(strconv.FormatInt(toInt64(f.number(arg)), 10), "-")
		c.writeInteger(c.sign(negative), digits, out)
	case 'u', 'o', 'x', 'X':
		c.writeUnsigned(toUint64(f.number(arg)), out)
	case 'e', 'E', 'f', 'g', 'G':
		f.step(20)
		c.writeFloat(f.number(arg), out)
	case 'c':
		c.pad(cString(string([]byte{byte(f.int(arg))})), out)
	case 's':
		s := f.string(arg)
		if c.precision >= 0 {
			s = s[:min(len(s), c.precision)]
		}
		c.pad(s, out)
	case 'q':
		quote(f.string(arg), out)
	default:
		f.fail("invalid option '%%%s' to 'format'", cString(string([]byte{c.verb})))
	}
}

// sign returns what precedes the digits of a signed number.
func (c conversion) sign(negative bool) string {
	switch {
	case negative:
		return "-"
	case c.has("+"):
		return "+"
	case c.has(" "):
		return " "
	}
	return ""
}

func (c conversion) writeUnsigned(n uint64, out *buffer) {
	prefix, digits := "", strconv.FormatUint(n, 16)
	switch c.verb {
	case 'u':
		digits = strconv.FormatUint(n, 10)
	case 'o':
		digits = strconv.FormatUint(n, 8)
	case 'X':
		digits = strings.ToUpper(digits)
	}
	if c.has("#") && n != 0 && c.verb|0x20 == 'x' {
		prefix = "0" + string(c.verb)
	}
	c.writeInteger(prefix, digits, out)
}

// writeInteger follows C, from which package fmt differs for zero and for a prefix such as 0x.
func (c conversion) writeInteger(prefix, digits string, out *buffer) {
	least := c.precision
	if least < 0 && c.has("0") && !c.has("-") {
		least = c.width - len(prefix)
	}
	if c.precision == 0 && digits == "0" {
		digits = ""
	}
	if c.verb == 'o' && c.has("#") && digits != "0" {
		least = max(least, len(digits)+1)
	}
	c.pad(prefix+strings.Repeat("0", max(least-len(digits), 0))+digits, out)
}

func (c conversion) writeFloat(n float64, out *buffer) {
	if isFinite(n) {
		if c.precision < 0 {
			c.precision = 6
		}
		out.add(fmt.Sprintf("%"+c.flags+"*.*"+string(c.verb), c.width, c.precision, n))
		return
	}
	text, negative := strings.CutPrefix(formatNumber(n, luaDigits), "-")
	if c.verb < 'a' {
		text = strings.ToUpper(text)
	}
	c.pad(c.sign(negative)+text, out)
}

// pad counts bytes, where package fmt would count runes.
func (c conversion) pad(s string, out *buffer) {
	padding := strings.Repeat(" ", max(c.width-len(s), 0))
	if c.has("-") {
		s, padding = padding, s
	}
	out.add(padding)
	out.add(s)
}

func quote(s string, out *buffer) {
	out.addByte('"')
	for i := range len(s) {
		switch c := s[i]; c {
		case '"', '\\', '\n':
			out.addByte('\\')
			out.addByte(c)
		case '\r':
			out.add(`\r`)
		case 0:
			out.add(`\000`)
		default:
			out.addByte(c)
		}
	}
	out.addByte('"')
}
