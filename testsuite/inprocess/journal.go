package inprocess

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"
)

// maxJournalLines is how many of the newest lines a journal keeps at least.
const maxJournalLines = 10_000

// journal is the common log of all nodes and faults, with virtual times.
type journal struct {
	began time.Time

	mu    sync.Mutex
	lines []string
}

func (j *journal) add(text string) {
	line := fmt.Sprintf("%11.6fs %s", time.Since(j.began).Seconds(), strings.TrimSpace(text))
	j.mu.Lock()
	defer j.mu.Unlock()
	if len(j.lines) == 2*maxJournalLines {
		j.lines = append(j.lines[:0], j.lines[maxJournalLines:]...)
	}
	j.lines = append(j.lines, line)
}

func (j *journal) String() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return strings.Join(j.lines, "\n") + "\n"
}

// logger returns a logger that writes to the journal until alive ends.
func (j *journal) logger(alive context.Context) *slog.Logger {
	withoutTime := func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey {
			return slog.Attr{}
		}
		return a
	}
	return slog.New(slog.NewTextHandler(journalWriter{j, alive}, &slog.HandlerOptions{ReplaceAttr: withoutTime}))
}

type journalWriter struct {
	journal *journal
	alive   context.Context
}

func (w journalWriter) Write(line []byte) (int, error) {
	if w.alive.Err() == nil {
		w.journal.add(string(line))
	}
	return len(line), nil
}
