package cluster

import (
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/attack/process"
)

// maxLogBytes is the size at which a log is rotated.
const maxLogBytes = 32 << 20

// logFile is the output of a node. When it is full, it replaces the file with the suffix ".1".
type logFile struct {
	path  string
	limit int

	mu   sync.Mutex
	file *os.File
	size int
	// recent is the end of the output, whether or not the file could be written.
	recent process.LastBytes
}

func createLog(path string, limit int) (*logFile, error) {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return nil, err
	}
	return &logFile{path: path, limit: limit, file: file, recent: process.LastBytes{Max: maxOutput}}, nil
}

// Write drops what the file does not take. An error would close the node's pipe, and the node would
// seem to have crashed.
func (l *logFile) Write(p []byte) (int, error) {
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

func (l *logFile) rotate() error {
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

// note adds a line about what was done to the node.
func (l *logFile) note(format string, args ...any) {
	_, _ = fmt.Fprintf(l, "holdfast: %s %s\n", time.Now().Format("15:04:05.000"), fmt.Sprintf(format, args...))
}

func (l *logFile) tail() string { return process.LastLines(l.recent.String()) }

func (l *logFile) close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.file.Close()
}
