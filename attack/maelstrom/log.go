package maelstrom

import "bytes"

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
