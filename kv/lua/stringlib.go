package lua

import (
	"slices"
	"strings"

	glua "github.com/yuin/gopher-lua"
)

func stringLibrary() library {
	return library{
		"byte": stringByte, "char": stringChar, "rep": stringRep, "sub": stringSub, "format": stringFormat,
		"find": stringFind, "match": stringMatch, "gmatch": stringGmatch, "gfind": stringGmatch, "gsub": stringGsub,
		"len":     func(f frame) int { return f.push(number(len(f.string(1)))) },
		"lower":   transform(func(b []byte) { flipCase(b, 'A', 'Z') }),
		"upper":   transform(func(b []byte) { flipCase(b, 'a', 'z') }),
		"reverse": transform(slices.Reverse[[]byte]),
	}
}

func transform(change func([]byte)) func(frame) int {
	return func(f frame) int {
		out := f.newBuffer()
		out.add(f.string(1))
		change(out.data)
		return f.push(out.value())
	}
}

func flipCase(b []byte, first, last byte) {
	for i, c := range b {
		if first <= c && c <= last {
			b[i] ^= 'a' - 'A'
		}
	}
}

// absolute resolves a position that counts from the end of s if it is negative.
func absolute(s string, position int) int {
	if position < 0 {
		return max(position+len(s)+1, 0)
	}
	return position
}

func substring(s string, first, last int) string {
	first, last = max(absolute(s, first), 1), min(absolute(s, last), len(s))
	if first > last {
		return ""
	}
	return s[first-1 : last]
}

// stringSub is free of charge, because a substring shares the memory of its string.
func stringSub(f frame) int { return f.push(str(substring(f.string(1), f.int(2), f.intOr(3, -1)))) }

func stringByte(f frame) int {
	s, first := f.string(1), f.intOr(2, 1)
	s = substring(s, first, f.intOr(3, first))
	if len(s) >= maxResults {
		return f.fail("stack overflow (string slice too long)")
	}
	f.step(len(s))
	for i := range len(s) {
		f.push(number(s[i]))
	}
	return len(s)
}

func stringChar(f frame) int {
	f.allocate(stringCost + f.count())
	out := make([]byte, f.count())
	for i := range out {
		c := f.int(i + 1)
		if c < 0 || c > 255 {
			return f.badArgument(i+1, "invalid value")
		}
		out[i] = byte(c)
	}
	return f.push(str(out))
}

func stringRep(f frame) int {
	s, n := f.string(1), f.int(2)
	if s == "" || n <= 0 {
		return f.push(str(""))
	}
	n = min(n, f.limits.memory/len(s)+1) // Still too many, but the product cannot overflow.
	f.allocate(stringCost + n*len(s))
	return f.push(str(strings.Repeat(s, n)))
}

// searchStart returns the offset at which find and match begin.
func searchStart(f frame, s string) int { return min(max(absolute(s, f.intOr(3, 1))-1, 0), len(s)) }

func stringFind(f frame) int {
	m := newMatcher(f)
	from := searchStart(f, m.subject)
	f.scan(len(m.pattern))
	if glua.LVAsBool(f.arg(4)) || !strings.ContainsAny(m.pattern, "^$*+?.([%-") {
		start := m.findPlain(from)
		if start < 0 {
			return f.push(glua.LNil)
		}
		return f.push(number(start+1), number(start+len(m.pattern)))
	}
	start, end := m.find(from, m.cutAnchor())
	if start < 0 {
		return f.push(glua.LNil)
	}
	f.push(number(start+1), number(end))
	if m.level == 0 {
		return 2
	}
	return 2 + m.pushCaptures(start, end)
}

func stringMatch(f frame) int {
	m := newMatcher(f)
	start, end := m.find(searchStart(f, m.subject), m.cutAnchor())
	if start < 0 {
		return f.push(glua.LNil)
	}
	return m.pushCaptures(start, end)
}

func stringGmatch(f frame) int {
	subject, pattern, from := f.string(1), f.string(2), 0
	f.allocate(4 * closureCost)
	return f.push(f.newFunction("gmatch", func(f frame) int {
		m := matcher{frame: f, subject: subject, pattern: pattern}
		start, end := m.find(from, false)
		if start < 0 {
			return 0
		}
		from = max(end, start+1)
		return m.pushCaptures(start, end)
	}))
}

func stringGsub(f frame) int {
	m := newMatcher(f)
	replacement := f.arg(3)
	switch replacement.(type) {
	case *table, *function, str:
	case number:
		replacement = str(f.string(3))
	default:
		return f.badArgument(3, "string/function/table expected")
	}
	limit, anchored := f.intOr(4, len(m.subject)+1), m.cutAnchor()
	if anchored {
		limit = min(limit, 1)
	}
	out := f.newBuffer()
	n, copied := 0, 0
	for from := 0; n < limit; n++ {
		f.step(1) // An empty pattern matches without taking a step.
		start, end := m.find(from, anchored)
		if start < 0 {
			break
		}
		out.add(m.subject[copied:start])
		m.replace(&out, replacement, start, end)
		copied, from = end, max(end, start+1)
	}
	out.add(m.subject[copied:])
	return f.push(out.value(), number(n))
}

// replace appends what gsub puts in place of a match.
func (m *matcher) replace(out *buffer, replacement value, start, end int) {
	var result value
	switch r := replacement.(type) {
	case str:
		m.expand(out, string(r), start, end)
		return
	case *table:
		result = m.L.GetTable(r, m.capture(0, start, end))
	default:
		m.push(r)
		m.L.Call(m.pushCaptures(start, end), 1)
		result = m.L.Get(-1)
		m.L.Pop(1)
	}
	if text, ok := m.toString(result); ok {
		out.add(text)
	} else if glua.LVIsFalse(result) {
		out.add(m.subject[start:end])
	} else {
		m.fail("invalid replacement value (a %s)", result.Type())
	}
}

func (m *matcher) expand(out *buffer, template string, start, end int) {
	m.step(len(template))
	for i := 0; i < len(template); i++ {
		if template[i] != '%' {
			out.addByte(template[i])
			continue
		}
		i++
		switch c := byteAt(template, i); {
		case c == '0':
			out.add(m.subject[start:end])
		case isDigit(c):
			text, _ := m.toString(m.capture(int(c-'1'), start, end))
			out.add(text)
		default:
			out.addByte(c)
		}
	}
}

// byteAt returns s[i], or zero beyond the end, like a string in C.
func byteAt(s string, i int) byte {
	if i < len(s) {
		return s[i]
	}
	return 0
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }
