package serve

import (
	"context"
	"io"
	"log/slog"
	"sync"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
)

// journalLog writes a log for systemd's journal: each line begins with its priority.
func journalLog(w io.Writer, format, level string) (*slog.Logger, error) {
	out := &lineWriter{w: w}
	log, err := Logger(out, format, level)
	if err != nil {
		return nil, err
	}
	return slog.New(&journalHandler{Handler: log.Handler(), out: out}), nil
}

// journalHandler passes the level of the next line to the writer below the wrapped handler.
type journalHandler struct {
	slog.Handler
	out *lineWriter
}

// Handle implements slog.Handler.
func (h *journalHandler) Handle(ctx context.Context, r slog.Record) error {
	h.out.mu.Lock()
	defer h.out.mu.Unlock()
	h.out.level = r.Level
	return h.Handler.Handle(ctx, r)
}

// WithAttrs implements slog.Handler.
func (h *journalHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return &journalHandler{Handler: h.Handler.WithAttrs(attrs), out: h.out}
}

// WithGroup implements slog.Handler.
func (h *journalHandler) WithGroup(name string) slog.Handler {
	return &journalHandler{Handler: h.Handler.WithGroup(name), out: h.out}
}

// lineWriter gets one line with each Write, as slog's handlers write them.
type lineWriter struct {
	w     io.Writer
	mu    sync.Mutex
	level slog.Level
}

// Write implements io.Writer. The caller holds mu.
func (l *lineWriter) Write(line []byte) (int, error) {
	_, err := l.w.Write(append([]byte(style.Priority(l.level)), line...))
	return len(line), err
}
