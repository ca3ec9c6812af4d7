package style

import (
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Bytes shows a key or a value to a person (STYLE-3). It may have several lines.
func Bytes(b []byte) string { return show(string(b), "\n\t") }

// Line shows a key or a value as a part of one line (STYLE-3).
func Line(b []byte) string { return show(string(b), "") }

// show quotes text that the output would otherwise alter. It also quotes text that looks quoted, so
// that text in double quotes with a backslash between them is always a Go string literal.
func show(text, allowed string) string {
	breaks := func(r rune) bool { return breaks(r) && !strings.ContainsRune(allowed, r) }
	quoted := len(text) > 2 && text[0] == '"' && text[len(text)-1] == '"' && strings.Contains(text, `\`)
	if quoted || !utf8.ValidString(text) || strings.ContainsFunc(text, breaks) || turns(text) {
		return Quote(text)
	}
	return text
}

// breaks reports whether a character ends a line or controls a terminal. unicode.IsPrint is not
// suitable: it is false for the joiners of Persian, Hindi and emoji, for all spaces but one, and
// for letters that are newer than its tables.
func breaks(r rune) bool { return unicode.IsControl(r) || r == '\u2028' || r == '\u2029' }

// turns reports whether the text leaves a change of writing direction open, so that a terminal
// would reverse the rest of the line.
func turns(text string) bool {
	embedded, isolated := 0, 0
	for _, r := range text {
		switch r {
		case '\u202a', '\u202b', '\u202d', '\u202e':
			embedded++
		case '\u202c':
			embedded = max(embedded-1, 0)
		case '\u2066', '\u2067', '\u2068':
			isolated++
		case '\u2069':
			isolated = max(isolated-1, 0)
		}
	}
	return embedded+isolated > 0
}

// Quote writes a text as a Go string literal that escapes only what show quotes for.
func Quote(text string) string {
	var b strings.Builder
	b.WriteByte('"')
	for i := 0; i < len(text); {
		r, size := utf8.DecodeRuneInString(text[i:])
		switch {
		case r == utf8.RuneError && size == 1:
			b.WriteString(`\x` + strconv.FormatUint(uint64(text[i])|0x100, 16)[1:])
		case r == '"' || r == '\\':
			b.WriteByte('\\')
			b.WriteRune(r)
		case breaks(r) || r >= '\u202a' && r <= '\u202e' || r >= '\u2066' && r <= '\u2069':
			escaped := strconv.QuoteRuneToASCII(r)
			b.WriteString(escaped[1 : len(escaped)-1])
		default:
			b.WriteRune(r)
		}
		i += size
	}
	b.WriteByte('"')
	return b.String()
}
