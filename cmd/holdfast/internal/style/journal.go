package style

import (
	"log/slog"
	"strings"

	"github.com/coreos/go-systemd/v22/journal"
)

// intoJournal reports whether the standard error of this process is systemd's journal.
func intoJournal() bool {
	is, err := journal.StderrIsJournalStream()
	return is && err == nil
}

// Priority returns the prefix of a line for the journal, so that `journalctl -p warning` finds the
// line (sd-daemon(3)).
func Priority(level slog.Level) string {
	switch {
	case level >= slog.LevelError:
		return "<3>"
	case level >= slog.LevelWarn:
		return "<4>"
	case level >= slog.LevelInfo:
		return "<6>"
	}
	return "<7>"
}

// Report is Talk for errors and warnings: in the journal each line has its priority.
func (s *Streams) Report(level slog.Level, text string) {
	if s.Journal {
		text = Priority(level) + strings.ReplaceAll(text, "\n", "\n"+Priority(level))
	}
	s.Talk("%s", text)
}
