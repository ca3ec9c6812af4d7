package process

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
)

var (
	// A program prints a line with one of the fatalWords and then a stack trace, which may have more
	// of them. A file such as panic.go does not count. Lines with the troubleWords also occur while
	// it works, so the last one counts.
	fatalWords   = regexp.MustCompile(`(?i)\b(panic|panicked|fatal|boot failed|assertion|segmentation fault|unhandled)(\.\W|[^.\w]|\.?$)`)
	troubleWords = regexp.MustCompile(`(?i)error|exception|corrupt|damage|invalid|\b(fail\w*|cannot|can't|could not|unable|bad)\b`)
	stackFrame   = regexp.MustCompile(`^(\t|\s+(at|File|raise|in function|in call from) )`)
)

// FatalLine returns the line of a program's output that most likely says why it has exited, or "".
// A short heading is returned with the lines that follow it.
func FatalLine(output string) string {
	const shortLine, longLine = 50, 400
	lines := slices.DeleteFunc(strings.Split(WithoutNotes(colors.ReplaceAllString(output, "")), "\n"), func(line string) bool {
		return !strings.ContainsFunc(line, unicode.IsLetter)
	})
	at := slices.IndexFunc(lines, fatalWords.MatchString)
	for i := len(lines) - 1; at < 0 && i >= 0; i-- {
		if troubleWords.MatchString(lines[i]) && !stackFrame.MatchString(lines[i]) {
			at = i
		}
	}
	if at < 0 {
		return ""
	}
	text := lines[at]
	for _, next := range lines[at+1:] {
		if len(text) >= shortLine {
			break
		}
		text += " " + next
	}
	return LastLines(strings.ToValidUTF8(strings.Join(strings.Fields(text[:min(len(text), longLine)]), " "), ""))
}
