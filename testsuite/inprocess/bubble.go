package inprocess

import (
	"regexp"
	"runtime"
	"strings"
)

// maxStacks is the number of goroutines that a violation shows.
const maxStacks = 12

var bubbleHeader = regexp.MustCompile(`synctest bubble \d+\b`)

// bubbleStacks returns the stacks of some other goroutines of the caller's bubble, newest first. It
// only explains violations, and no verdict depends on it.
func bubbleStacks() string {
	buffer := make([]byte, 1<<20)
	stacks := strings.Split(string(buffer[:runtime.Stack(buffer, true)]), "\n\n")
	own := bubbleHeader.FindString(stacks[0])
	var shown []string
	for i := len(stacks) - 1; i > 0 && len(shown) < maxStacks; i-- {
		if s := stacks[i]; bubbleHeader.FindString(s) == own && !strings.Contains(s, "synctest.Run") && !strings.Contains(s, "testingSynctestTest(") {
			shown = append(shown, s)
		}
	}
	return strings.Join(shown, "\n\n")
}
