package disk

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/holdfastdb/holdfast/attack/sandbox"
	"github.com/holdfastdb/holdfast/internal/crash"
)

// longRecord covers several sectors, so that it can be torn.
var longRecord = strings.Repeat("r", 4*crash.SectorSize)

// These programs change the file f, most of them with a classic mistake.
func init() {
	syncDirectory := func() { must(unix.Fsync(check(unix.Open(".", unix.O_RDONLY, 0)))) }
	programs["replaces safely"] = func() {
		synced("temporary", "new")
		must(os.Rename("temporary", "f"))
		syncDirectory()
	}
	programs["renames before it syncs"] = func() {
		write(open("temporary", 0), "new")
		must(os.Rename("temporary", "f"))
		syncDirectory()
	}
	programs["never syncs the directory"] = func() {
		fd := synced("temporary", "new")
		must(os.Rename("temporary", "f"))
		must(unix.Fsync(fd))
	}
	programs["rewrites in place"] = func() {
		fd := open("f", unix.O_TRUNC)
		write(fd, "new")
		must(unix.Fsync(fd))
	}
	programs["appends"] = func() {
		fd := open("f", unix.O_APPEND)
		write(fd, longRecord)
		must(unix.Fsync(fd))
	}
}

// syncBlocker lets a number of syncs complete, and blocks the next one.
type syncBlocker struct {
	blockWatcher
	completed int64
}

func (b syncBlocker) Handle(c *sandbox.Call) sandbox.Action {
	b.mu.Lock()
	b.points.stalled = b.seen.Syncs >= b.completed
	b.mu.Unlock()
	return b.blockWatcher.Handle(c)
}

// Goal: the styles that a run draws include the crash state that exposes each mistake, and none of
// these states harms the safe program. Method: the program is killed in a chosen sync, and loses
// power in a chosen style, so nothing is left to chance.
func TestChosenCrashStatesExposeClassicMistakes(t *testing.T) {
	const atTheEnd = -1
	var (
		lost      = crash.Style{}
		kept      = crash.Style{Keep: 1}
		truncated = crash.Style{Truncation: 1}
		torn      = crash.Style{Prefix: true, Partial: true, Growth: 1}
	)
	for _, c := range []struct {
		program string
		// completed is the number of syncs before the one in which the program is killed.
		completed   int64
		posix       bool
		data, names crash.Style
		want        string
	}{
		{"replaces safely", 0, true, truncated, kept, "^old$"},
		{"replaces safely", 1, true, truncated, lost, "^old$"},
		{"replaces safely", 1, true, truncated, kept, "^new$"},
		{"replaces safely", atTheEnd, true, lost, lost, "^new$"},
		{"renames before it syncs", 0, false, lost, kept, "^$"},
		{"never syncs the directory", atTheEnd, true, lost, lost, "^old$"},
		{"never syncs the directory", atTheEnd, false, lost, lost, "^new$"},
		{"rewrites in place", 0, false, truncated, kept, "^$"},
		{"appends", 0, false, lost, kept, "^old$"},
		{"appends", 0, false, torn, kept, "^oldr+\x00+$"},
	} {
		t.Run(c.program, func(t *testing.T) {
			require.Contains(t, dataStyles, c.data)
			require.Contains(t, nameStyles, c.names)
			d := newDisk(t)
			d.names.posix = c.posix
			require.NoError(t, os.WriteFile(filepath.Join(d.dir, "f"), []byte("old"), 0o600))
			if c.completed == atTheEnd {
				run(t, d, c.program)
			} else {
				b := syncBlocker{blockWatcher{d, make(chan struct{}, 100)}, c.completed}
				p := start(t, d.dir, b, c.program)
				<-b.blocked
				require.NoError(t, p.Program.Kill())
				check(p.Wait())
			}
			_, err := d.lose(c.data, c.names)
			require.NoError(t, err)
			require.Regexp(t, c.want, read(t, d, "f"))
		})
	}
}
