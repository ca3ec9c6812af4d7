package template

import (
	"regexp"
	"strings"
)

// quoting follows the quotes of a shell command.
type quoting struct {
	// quote is the open quote, or 0.
	quote byte
	// outer has the quote around each open parenthesis. Quoting starts afresh inside "$(…)".
	outer []byte
	// escaped is set after a backslash, and dollar after a $ that the shell interprets.
	escaped, dollar bool
	// comment is set from a # at the beginning of a word to the end of its line, and inWord while
	// a # would not begin a comment.
	comment, inWord bool
}

func (q *quoting) follow(text string) {
	for _, c := range []byte(text) {
		afterDollar := q.dollar
		q.dollar = false
		switch {
		case q.comment:
			q.comment = c != '\n'
		case q.escaped:
			q.escaped = false
		case c == '\\' && q.quote != '\'':
			q.escaped = true
		case c == '$' && q.quote != '\'':
			q.dollar = true
		case c == '(' && (q.quote == 0 || afterDollar):
			q.outer, q.quote = append(q.outer, q.quote), 0
		case c == ')' && q.quote == 0 && len(q.outer) > 0:
			last := len(q.outer) - 1
			q.outer, q.quote = q.outer[:last], q.outer[last]
		case q.quote != 0:
			if c == q.quote {
				q.quote = 0
			}
		case c == '\'' || c == '"':
			q.quote = c
		case c == '#' && !q.inWord:
			q.comment = true
		}
		q.inWord = c != ' ' && c != '\t' && c != '\n'
	}
}

var (
	plainWord     = regexp.MustCompile(`^[A-Za-z0-9_./:+-]+$`)
	inSingleQuote = strings.NewReplacer(`'`, `'\''`)
	inDoubleQuote = strings.NewReplacer(`\`, `\\`, `"`, `\"`, `$`, `\$`, "`", "\\`")
)

// protect returns what the shell reads as value at this place (TEMPLATE-2).
func (q *quoting) protect(value string) string {
	switch {
	case q.comment:
		return strings.ReplaceAll(value, "\n", " ")
	case q.quote == '\'':
		return inSingleQuote.Replace(value)
	case q.quote == '"':
		return inDoubleQuote.Replace(value)
	}
	return Quote(value)
}

// Quote returns a value as one word of a shell command.
func Quote(value string) string {
	if plainWord.MatchString(value) {
		return value
	}
	return "'" + inSingleQuote.Replace(value) + "'"
}
