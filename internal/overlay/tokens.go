package overlay

import (
	"go/scanner"
	"go/token"
)

// lexeme is a token, and the range of bytes that it occupies.
type lexeme struct {
	text       string
	start, end int
	// optional marks a comma before a closing bracket, which only a line break makes necessary.
	optional bool
}

// scan returns the tokens of a fragment of Go, without comments and line breaks.
func scan(fragment string) ([]lexeme, error) {
	var (
		s        scanner.Scanner
		problems scanner.ErrorList
		list     []lexeme
	)
	file := token.NewFileSet().AddFile("", -1, len(fragment))
	s.Init(file, []byte(fragment), problems.Add, 0)
	for {
		pos, kind, text := s.Scan()
		switch {
		case kind == token.EOF:
			return list, problems.Err()
		case kind == token.SEMICOLON && text == "\n":
			continue
		case text == "":
			text = kind.String()
		}
		closes := kind == token.RPAREN || kind == token.RBRACE || kind == token.RBRACK
		if last := len(list) - 1; closes && last >= 0 && list[last].text == "," {
			list[last].optional = true
		}
		start := file.Offset(pos)
		list = append(list, lexeme{text: text, start: start, end: start + len(text)})
	}
}

// span is a range of bytes.
type span struct{ start, end int }

// occurrences returns every place where the tokens of pattern occur in code. The pattern must not
// be empty.
func occurrences(code, pattern []lexeme) []span {
	var found []span
	for i := range code {
		if code[i].text != pattern[0].text {
			continue
		}
		if n, ok := matchPrefix(code[i:], pattern); ok {
			found = append(found, span{code[i].start, code[i+n-1].end})
		}
	}
	return found
}

// matchPrefix reports whether code begins with pattern, and how many tokens of code that takes.
func matchPrefix(code, pattern []lexeme) (n int, ok bool) {
	for len(pattern) > 0 {
		switch {
		case n == len(code):
			return 0, false
		case code[n].text == pattern[0].text:
			n, pattern = n+1, pattern[1:]
		case code[n].optional:
			n++
		case pattern[0].optional:
			pattern = pattern[1:]
		default:
			return 0, false
		}
	}
	return n, true
}
