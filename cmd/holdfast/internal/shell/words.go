package shell

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// maxWords bounds the words of a line, each of which takes more memory than its text.
const maxWords = 100_000

// Words splits a line into words at white space. Words may be quoted: single quotes take everything
// literally, double quotes allow Go's escapes (\n, \", \\, \xff, \u00fc). Elsewhere only white
// space, and a quote at the beginning of a word, are special, so that most URLs and JSON need no
// quoting. A word that begins with # begins a comment.
//
// go-shellwords is not used: it silently ends at ; & | < and >, which would truncate values.
func Words(line string) ([]string, error) {
	var words []string
	for rest := strings.TrimLeft(line, " \t\r\n"); rest != "" && rest[0] != '#'; rest = strings.TrimLeft(rest, " \t\r\n") {
		word, after, err := nextWord(rest)
		if err != nil {
			return nil, err
		}
		if after != "" && !strings.ContainsRune(" \t\r\n", rune(after[0])) {
			return nil, fmt.Errorf("expected a space after the quoted argument %.40s", rest[:len(rest)-len(after)])
		}
		words, rest = append(words, word), after
		if len(words) > maxWords {
			return nil, fmt.Errorf("the line has more than %d arguments", maxWords)
		}
	}
	return words, nil
}

func nextWord(text string) (word, rest string, err error) {
	switch text[0] {
	case '\'':
		end := strings.IndexByte(text[1:], '\'')
		if end < 0 {
			return "", "", errors.New("missing closing quote (')")
		}
		return text[1 : 1+end], text[2+end:], nil
	case '"':
		quoted, err := strconv.QuotedPrefix(text)
		if err != nil {
			return "", "", fmt.Errorf("missing closing quote (\") or unknown escape in %.40s; write \\\\ for \\, or use single quotes", text)
		}
		word, err := strconv.Unquote(quoted)
		return word, text[len(quoted):], err
	}
	if end := strings.IndexAny(text, " \t\r\n"); end >= 0 {
		return text[:end], text[end:], nil
	}
	return text, "", nil
}
