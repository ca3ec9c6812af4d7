package keyops

import (
	"strings"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
)

// NotePattern prints a note if a prefix looks like a pattern of Redis or of the shell.
func NotePattern(streams *style.Streams, prefix string) {
	if start, _, found := strings.Cut(prefix, "*"); found {
		streams.Talk("note: a prefix is not a pattern, so * stands for itself; the prefix %q selects all keys that begin with it", start)
	}
}
