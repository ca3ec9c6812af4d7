package lua

import (
	"strconv"
	"strings"
)

// gotoName replaces the name goto while a script is parsed, because the parser reserves that word.
const gotoName = "goto_as_in_Lua_5_1"

// realName undoes that replacement.
func realName(name string) string {
	if name == gotoName {
		return "goto"
	}
	return name
}

// respell rewrites the tokens of Lua 5.1 that gopher-lua's scanner would reject. It keeps the
// lines, and leaves all errors to the parser.
func respell(source string) string {
	var out strings.Builder
	for source != "" {
		size, text := nextToken(source)
		out.WriteString(text)
		source = source[size:]
	}
	return out.String()
}

// nextToken returns the size of the token, comment or other byte that s begins with, and its new
// spelling.
func nextToken(s string) (size int, text string) {
	size = 1
	switch c := s[0]; {
	case c == '\f' || c == '\v':
		return 1, " "
	case c == '[':
		size = max(longBracket(s), 1)
	case strings.HasPrefix(s, "--"):
		size = 2 + longBracket(s[2:])
		if size == 2 { // The scanner takes --[= for a long comment.
			return span(s, func(c byte) bool { return c != '\n' && c != '\r' }), " "
		}
	case c == '"' || c == '\'':
		for ; size < len(s) && s[size] != c; size++ {
			if s[size] == '\\' {
				size++
			}
		}
		size = min(size+1, len(s))
	case isNameByte(c):
		size = span(s, isNameByte)
		if s[:size] == "goto" {
			return size, gotoName
		}
		if word := strings.ToLower(s[:size]); strings.HasPrefix(word, "0x") && strings.Contains(word, "p") {
			if n, ok := parseNumber(word); ok && isFinite(n) {
				return size, strconv.FormatFloat(n, 'e', -1, 64)
			}
		}
	}
	return size, s[:size]
}

// longBracket returns the size of the string such as [==[...]==] that s begins with, or 0. A string
// that is not closed takes the rest of s.
func longBracket(s string) int {
	if byteAt(s, 0) != '[' {
		return 0
	}
	level := span(s[1:], func(c byte) bool { return c == '=' })
	if byteAt(s, 1+level) != '[' {
		return 0
	}
	// Each run of equals signs is read once, so that the search takes linear time (LUA-5).
	for i := level + 2; i < len(s); i++ {
		if s[i] == ']' && span(s[i+1:], func(c byte) bool { return c == '=' }) == level && byteAt(s, i+1+level) == ']' {
			return i + level + 2
		}
	}
	return len(s)
}

// span returns the length of the longest prefix of s whose bytes are all accepted.
func span(s string, accept func(byte) bool) (n int) {
	for n < len(s) && accept(s[n]) {
		n++
	}
	return n
}

func isNameByte(c byte) bool { return c == '_' || isDigit(c) || 'a' <= c|0x20 && c|0x20 <= 'z' }
