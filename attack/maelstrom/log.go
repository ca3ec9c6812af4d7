package maelstrom

import (
	"bytes"
	"os"
	"sync"

	"github.com/holdfastdb/holdfast/attack/process"
)

const (
	// maxLog is the size at which a node's log is rotated (MAEL-4).
	maxLog = 32 << 20
	// maxRecent is the number of bytes that are kept in memory for error messages.
	maxRecent = 8 << 10
)

// nodeLog receives the standard error of all processes of one node. A full file is renamed with the
// suffix ".1", which replaces the previous one.
type nodeLog struct {
	path   string
	limit  int
	recent process.LastBytes

	mu   sync.Mutex
	file *os.File
	size int
}

func newNodeLog(path string, limit int) (*nodeLog, error) {
	file, err := os.Create(path)
	if err != nil {
		return nil, err
	}
	return &nodeLog{path: path, limit: limit, recent: process.LastBytes{Max: maxRecent}, file: file}, nil
}

// Write never fails, because a full disk must not break the node's pipe.
func (l *nodeLog) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.size+len(p) > l.limit {
		_ = l.file.Close()
		_ = os.Rename(l.path, l.path+".1")
		l.file, _ = os.Create(l.path) // The methods of a nil file only return errors.
		l.size = 0
	}
	_, _ = l.file.Write(p)
	l.size += len(p)
	return l.recent.Write(p)
}

func (l *nodeLog) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	_ = l.file.Close()
}

// lineWriter passes an excerpt of each line to a function.
type lineWriter struct {
	show func(string)
	line []byte
}

func (w *lineWriter) Write(p []byte) (int, error) {
	for part := range bytes.Lines(p) {
		text, complete := bytes.CutSuffix(part, []byte("\n"))
		// One byte beyond the limit tells excerpt that the line was longer.
		w.line = append(w.line, text[:min(len(text), maxExcerpt+1-len(w.line))]...)
		if complete {
			w.flush()
		}
	}
	return len(p), nil
}

// flush shows the current line, unless it is empty.
func (w *lineWriter) flush() {
	if line := bytes.TrimSuffix(w.line, []byte("\r")); len(line) > 0 {
		w.show(excerpt(line))
	}
	w.line = w.line[:0]
}
