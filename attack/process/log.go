package process

import (
	"fmt"
	"os"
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
}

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
	l.file, l.size = file, 0
	return old.Close()
}

// Note adds a line about what was done to the node.
func (l *Log) Note(format string, args ...any) {
	_, _ = fmt.Fprintf(l, "holdfast: %s %s\n", time.Now().Format("15:04:05.000"), fmt.Sprintf(format, args...))
}

// Tail returns the last lines.
func (l *Log) Tail() string { return LastLines(l.recent.String()) }

// Close closes the file.
func (l *Log) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.file.Close()
}
