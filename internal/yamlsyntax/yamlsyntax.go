package yamlsyntax

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"sort"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

// Locate returns the line, from 1, that most likely has the mistake, and describes the mistake. It
// returns 0 if the text is valid.
func Locate(text []byte) (line int, problem string) {
	lines := strings.SplitAfter(string(text), "\n")
	at, problem := firstFailure(lines)
	if problem == "" {
		return 0, ""
	}
	// The parser may notice a mistake only in the next line, as after a missing colon. The earlier
	// line is to blame if the parser gets further without it.
	before := previous(lines, at)
	if before >= 0 && !opensBlock(lines[before]) && reachWithout(lines, before) > reachWithout(lines, at) {
		at, before = before, at
	}
	problem = position.ReplaceAllString(problem, "")
	switch indent := indentation(lines[at]); {
	case !utf8.ValidString(lines[at]):
		problem = "the line is not UTF-8"
	case strings.Contains(indent, "\t"):
		problem = "the line is indented with a tab: use spaces"
	case strings.Contains(lines[at], "\u00a0"):
		problem = "the line has a no-break space: replace it by a space"
	case before >= 0 && !opensBlock(lines[min(at, before)]) && indent != indentation(lines[before]):
		problem += fmt.Sprintf(" (the line is not indented like line %d)", before+1)
	}
	return at + 1, problem
}

// position matches the beginning of the parser's errors.
var position = regexp.MustCompile(`^yaml: (line [0-9]+: )?`)

// firstFailure returns the parser's error, and the index of the line with which that error first
// occurs. For valid lines it returns their number.
func firstFailure(lines []string) (at int, problem string) {
	problem = parse(lines)
	if problem == "" {
		return len(lines), ""
	}
	return sort.Search(len(lines)-1, func(i int) bool { return parse(lines[:i+1]) == problem }), problem
}

// reachWithout returns how far the parser gets if one line is empty.
func reachWithout(lines []string, i int) int {
	lines = slices.Clone(lines)
	lines[i] = "\n"
	at, _ := firstFailure(lines)
	return at
}

// parse returns the text of the parser's error, or "".
func parse(lines []string) string {
	for dec := yaml.NewDecoder(bytes.NewBufferString(strings.Join(lines, ""))); ; {
		var doc yaml.Node
		if err := dec.Decode(&doc); errors.Is(err, io.EOF) {
			return ""
		} else if err != nil {
			return err.Error()
		}
	}
}

// previous returns the index of the last line before i that is neither empty nor a comment, or -1.
func previous(lines []string, i int) int {
	for i--; i >= 0 && content(lines[i]) == ""; {
		i--
	}
	return i
}

func content(line string) string {
	line, _, _ = strings.Cut(" "+line, " #")
	return strings.TrimSpace(line)
}

// opensBlock reports whether a line is a name whose value follows in the next lines.
func opensBlock(line string) bool { return strings.HasSuffix(content(line), ":") }

func indentation(line string) string { return line[:len(line)-len(strings.TrimLeft(line, " \t"))] }
