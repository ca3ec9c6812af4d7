package lua

import "strings"

const (
	maxCaptures = 32
	// maxPatternDepth bounds the recursion of the matcher, which grows with the number of
	// quantifiers and captures in the pattern, and not with the subject.
	maxPatternDepth = 200

	// noMatch stands in place of an offset.
	noMatch = -1
	// These stand in place of the length of a capture.
	unfinishedCapture = -1
	positionCapture   = -2
)

// matcher matches Lua's patterns by backtracking, and charges for every step. In its methods, s is
// an offset in the subject and p an offset in the pattern.
type matcher struct {
	frame
	subject, pattern string
	level, depth     int
	captures         [maxCaptures]struct{ start, length int }
}

func newMatcher(f frame) matcher {
	return matcher{frame: f, subject: f.string(1), pattern: f.string(2)}
}

// cutAnchor removes a leading ^ from the pattern, and reports whether there was one.
func (m *matcher) cutAnchor() (anchored bool) {
	m.pattern, anchored = strings.CutPrefix(m.pattern, "^")
	return anchored
}

// findPlain returns the offset at which the pattern next occurs literally. It searches for a short
// prefix, because strings.Index can take quadratic time for a long needle.
func (m *matcher) findPlain(from int) int {
	prefix := m.pattern[:min(len(m.pattern), 16)]
	for {
		i := strings.Index(m.subject[from:], prefix)
		if i < 0 {
			m.scan(len(m.subject) - from)
			return noMatch
		}
		m.step(1 + (i+len(m.pattern))/bytesPerStep)
		if strings.HasPrefix(m.subject[from+i:], m.pattern) {
			return from + i
		}
		from += i + 1
	}
}

// find returns the first match at or after from.
func (m *matcher) find(from int, anchored bool) (start, end int) {
	for start = from; start <= len(m.subject); start++ {
		m.level = 0
		if end = m.match(start, 0); end != noMatch {
			return start, end
		}
		if anchored {
			break
		}
	}
	return noMatch, noMatch
}

// match returns the end of the match of pattern[p:] at s.
func (m *matcher) match(s, p int) int {
	m.depth++
	if m.depth > maxPatternDepth {
		m.fail("pattern too complex")
	}
	for s != noMatch && p < len(m.pattern) {
		m.step(1)
		s, p = m.item(s, p)
	}
	m.depth--
	return s
}

// item matches the item at p, and returns where to continue. An item that may have to backtrack
// matches the rest of the pattern, too.
func (m *matcher) item(s, p int) (int, int) {
	done := len(m.pattern)
	switch c, next := m.pattern[p], byteAt(m.pattern, p+1); {
	case c == '(' && next == ')':
		return m.openCapture(s, p+2, positionCapture), done
	case c == '(':
		return m.openCapture(s, p+1, unfinishedCapture), done
	case c == ')':
		return m.closeCapture(s, p+1), done
	case c == '$' && p+1 == done:
		if s != len(m.subject) {
			return noMatch, done
		}
		return s, done
	case c == '%' && next == 'b':
		return m.balanced(s, p+2), p + 4
	case c == '%' && next == 'f':
		return m.frontier(s, p+2)
	case c == '%' && isDigit(next):
		return m.backReference(s, int(next)-'1'), p + 2
	}
	end := m.classEnd(p)
	switch byteAt(m.pattern, end) {
	case '?':
		if m.accepts(s, p, end) {
			if result := m.match(s+1, end+1); result != noMatch {
				return result, done
			}
		}
		return s, end + 1
	case '*':
		return m.longest(s, p, end, 0), done
	case '+':
		return m.longest(s, p, end, 1), done
	case '-':
		return m.shortest(s, p, end), done
	}
	if !m.accepts(s, p, end) {
		return noMatch, done
	}
	return s + 1, end
}

func (m *matcher) longest(s, p, end, atLeast int) int {
	n := 0
	for m.accepts(s+n, p, end) {
		m.step(n & 1) // These steps are small.
		n++
	}
	for ; n >= atLeast; n-- {
		if result := m.match(s+n, end+1); result != noMatch {
			return result
		}
	}
	return noMatch
}

func (m *matcher) shortest(s, p, end int) int {
	for ; ; s++ {
		if result := m.match(s, end+1); result != noMatch || !m.accepts(s, p, end) {
			return result
		}
	}
}

func (m *matcher) openCapture(s, p, kind int) int {
	if m.level == maxCaptures {
		m.fail("too many captures")
	}
	m.captures[m.level].start, m.captures[m.level].length = s, kind
	m.level++
	result := m.match(s, p)
	if result == noMatch {
		m.level--
	}
	return result
}

func (m *matcher) closeCapture(s, p int) int {
	for i := m.level - 1; i >= 0; i-- {
		if c := &m.captures[i]; c.length == unfinishedCapture {
			c.length = s - c.start
			result := m.match(s, p)
			if result == noMatch {
				c.length = unfinishedCapture
			}
			return result
		}
	}
	return m.fail("invalid pattern capture")
}

func (m *matcher) backReference(s, i int) int {
	if i < 0 || i >= m.level || m.captures[i].length == unfinishedCapture {
		m.fail("invalid capture index")
	}
	c := m.captures[i]
	m.scan(max(c.length, 0))
	if c.length == positionCapture || !strings.HasPrefix(m.subject[s:], m.subject[c.start:c.start+c.length]) {
		return noMatch
	}
	return s + c.length
}

func (m *matcher) balanced(s, p int) int {
	if p+1 >= len(m.pattern) {
		m.fail("unbalanced pattern")
	}
	if s == len(m.subject) || m.subject[s] != m.pattern[p] {
		return noMatch
	}
	for open := 1; s+1 < len(m.subject); {
		s++
		m.step(s & 1)
		switch m.subject[s] {
		case m.pattern[p+1]:
			open--
			if open == 0 {
				return s + 1
			}
		case m.pattern[p]:
			open++
		}
	}
	return noMatch
}

func (m *matcher) frontier(s, p int) (int, int) {
	if byteAt(m.pattern, p) != '[' {
		m.fail("missing '[' after '%%f' in pattern")
	}
	end := m.classEnd(p)
	var previous byte
	if s > 0 {
		previous = m.subject[s-1]
	}
	if set := m.pattern[p+1 : end-1]; inSet(previous, set) || !inSet(byteAt(m.subject, s), set) {
		return noMatch, end
	}
	return s, end
}

// classEnd returns the end of the character class that begins at p.
func (m *matcher) classEnd(p int) int {
	switch m.pattern[p] {
	case '%':
		if p+1 == len(m.pattern) {
			m.fail("malformed pattern (ends with '%%')")
		}
		return p + 2
	case '[':
		first := p + 1
		if byteAt(m.pattern, first) == '^' {
			first++
		}
		for i := first; i < len(m.pattern); i++ {
			if m.pattern[i] == '%' {
				i++
			} else if m.pattern[i] == ']' && i > first {
				m.step((i - p) / 8)
				return i + 1
			}
		}
		m.scan(len(m.pattern))
		m.fail("malformed pattern (missing ']')")
	}
	return p + 1
}

// accepts reports whether the subject has a character at s that is in the class pattern[p:end].
func (m *matcher) accepts(s, p, end int) bool {
	if s >= len(m.subject) {
		return false
	}
	switch c := m.subject[s]; m.pattern[p] {
	case '.':
		return true
	case '%':
		return inClass(c, m.pattern[p+1])
	case '[':
		m.step((end - p) / 8)
		return inSet(c, m.pattern[p+1:end-1])
	default:
		return c == m.pattern[p]
	}
}

// inSet reports whether c is in a set, which is given without its brackets.
func inSet(c byte, set string) bool {
	set, negated := strings.CutPrefix(set, "^")
	for i := 0; i < len(set); i++ {
		var found bool
		switch {
		case set[i] == '%':
			i++
			found = inClass(c, byteAt(set, i))
		case i+2 < len(set) && set[i+1] == '-':
			found = set[i] <= c && c <= set[i+2]
			i += 2
		default:
			found = set[i] == c
		}
		if found {
			return !negated
		}
	}
	return negated
}

// inClass reports whether c is in the class that is written as % and the given character.
func inClass(c, class byte) bool {
	const lowercase = 'a' - 'A'
	letter := 'a' <= c|lowercase && c|lowercase <= 'z'
	var found bool
	switch class | lowercase {
	case 'a':
		found = letter
	case 'c':
		found = c < ' ' || c == 0x7f
	case 'd':
		found = isDigit(c)
	case 'l':
		found = letter && c >= 'a'
	case 'p':
		found = ' ' < c && c < 0x7f && !letter && !isDigit(c)
	case 's':
		found = c == ' ' || '\t' <= c && c <= '\r'
	case 'u':
		found = letter && c < 'a'
	case 'w':
		found = letter || isDigit(c)
	case 'x':
		found = isDigit(c) || letter && c|lowercase <= 'f'
	case 'z':
		found = c == 0
	default:
		return c == class
	}
	return found == (class&lowercase != 0)
}

// capture returns capture i of a match. The whole match stands in if the pattern has no captures.
func (m *matcher) capture(i, start, end int) value {
	if i >= m.level {
		if i > 0 {
			m.fail("invalid capture index")
		}
		return str(m.subject[start:end])
	}
	c := m.captures[i]
	switch c.length {
	case unfinishedCapture:
		m.fail("unfinished capture")
	case positionCapture:
		return number(c.start + 1)
	}
	return str(m.subject[c.start : c.start+c.length])
}

func (m *matcher) pushCaptures(start, end int) int {
	n := max(m.level, 1)
	m.step(2 * n)
	for i := range n {
		m.push(m.capture(i, start, end))
	}
	return n
}
