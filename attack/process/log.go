package process

import (
	"fmt"
	"os"
	"regexp"
	"sort"
	"sync"
	"time"
)

// maxLogBytes is the size at which a log is rotated.
const maxLogBytes = 32 << 20

// Log is a file with the output of programs. When it is full, it replaces the file with the suffix
// ".1". It is safe for concurrent use.
type Log struct {
	path  string
	limit int

	mu   sync.Mutex
	file *os.File
	size int
	// recent is the end of the output, whether or not the file could be written.
	recent LastBytes
	// marks say when the parts of the file were written.
	marks []mark
}

// mark is the offset of a write, and its time.
type mark struct {
	at     time.Time
	offset int
}

// markGap is the least time between two marks.
const markGap = 20 * time.Millisecond

// CreateLog creates a log in a file that does not exist yet.
func CreateLog(path string) (*Log, error) {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return nil, err
	}
	return &Log{path: path, limit: maxLogBytes, file: file, recent: LastBytes{Max: 2 * tailBytes}}, nil
}

// Write drops what the file does not take. An error would close the node's pipe, and the node would
// seem to have crashed.
func (l *Log) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	_, _ = l.recent.Write(p)
	if l.size+len(p) > l.limit && l.rotate() != nil {
		return len(p), nil
	}
	if now := time.Now(); len(l.marks) == 0 || now.Sub(l.marks[len(l.marks)-1].at) >= markGap {
		l.marks = append(l.marks, mark{now, l.size})
	}
	n, _ := l.file.Write(p)
	l.size += n
	return len(p), nil
}

func (l *Log) rotate() error {
	if err := os.Rename(l.path, l.path+".1"); err != nil {
		return err
	}
	file, err := os.Create(l.path)
	if err != nil {
		return err
	}
	old := l.file
	l.file, l.size, l.marks = file, 0, nil
	return old.Close()
}

// notePrefix begins the lines of Note.
const notePrefix = "holdfast: "

var notes = regexp.MustCompile(`(?m)^` + notePrefix + `.*$`)

// WithoutNotes returns what the programs themselves have written to a part of a log.
func WithoutNotes(output string) string { return notes.ReplaceAllString(output, "") }

// Note adds a line about what was done to the node.
func (l *Log) Note(format string, args ...any) {
	_, _ = fmt.Fprintf(l, notePrefix+"%s %s\n", time.Now().Format("15:04:05.000"), fmt.Sprintf(format, args...))
}

// Tail returns the last lines.
func (l *Log) Tail() string { return LastLines(l.recent.String()) }

// Between returns the last lines that were written between two times, as LastLines does.
func (l *Log) Between(from, to time.Time) string { return LastLines(l.read(from, to, 2*tailBytes)) }

// FatalLine returns the FatalLine of what was written since a time.
func (l *Log) FatalLine(since time.Time) string {
	const longestTrace = 256 << 10
	return FatalLine(l.read(since, time.Now(), longestTrace))
}

// read returns the last bytes that were written between two times.
func (l *Log) read(from, to time.Time, limit int) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	offsetAt := func(t time.Time) int {
		if i := sort.Search(len(l.marks), func(i int) bool { return l.marks[i].at.After(t) }); i < len(l.marks) {
			return l.marks[i].offset
		}
		return l.size
	}
	end := offsetAt(to)
	begin := max(offsetAt(from.Add(-markGap)), end-limit)
	file, err := os.Open(l.path)
	if err != nil {
		return ""
	}
	defer file.Close()
	data := make([]byte, max(0, end-begin))
	n, _ := file.ReadAt(data, int64(begin))
	return string(data[:n])
}

// Close closes the file.
func (l *Log) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.file.Close()
}
