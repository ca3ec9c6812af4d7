package process

import (
	"os"
	"regexp"
	"strings"
	"sync"
	"unicode"
)

// The limits of what Tail and LastLines return.
const (
	tailLines = 20
	tailBytes = 4 << 10
)

// colors matches the escape sequences that color a terminal's text.
var colors = regexp.MustCompile("\x1b\\[[0-9;]*m")

// Tail returns the last lines of a file, as LastLines does, or "" if the file cannot be read.
func Tail(file string) string {
	f, err := os.Open(file)
	if err != nil {
		return ""
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return ""
	}
	data := make([]byte, 2*tailBytes)
	n, _ := f.ReadAt(data, max(0, info.Size()-int64(len(data))))
	return LastLines(string(data[:n]))
}

// LastLines returns the end of a program's output, without the final newline, and without control
// characters that a terminal would interpret.
func LastLines(output string) string {
	output = strings.TrimRightFunc(colors.ReplaceAllString(output, ""), unicode.IsSpace)
	lines := strings.Split(output[max(0, len(output)-tailBytes):], "\n")
	if len(output) > tailBytes && len(lines) > 1 {
		lines = lines[1:] // The first line has lost its beginning.
	}
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) && r != '\n' && r != '\t' {
			return -1
		}
		return r
	}, strings.Join(lines[max(0, len(lines)-tailLines):], "\n"))
}

// LastBytes is a writer that keeps the end of a program's output. It is safe for concurrent use.
type LastBytes struct {
	// Max is the number of bytes to keep.
	Max int

	mu   sync.Mutex
	data []byte
}

func (b *LastBytes) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.data = append(b.data, p[max(0, len(p)-b.Max):]...)
	b.data = b.data[max(0, len(b.data)-b.Max):]
	return len(p), nil
}

func (b *LastBytes) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return string(b.data)
}
