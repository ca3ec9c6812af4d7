package maelstrom

import (
	"io"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/attack/process"
)

// MAEL-7
func TestAKillDoesNotHideAnExit(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("nodes cannot be started on Windows")
	}
	o := Defaults()
	s := newSystem(&o, t.TempDir())
	t.Cleanup(func() { require.NoError(t, s.Close(false)) })
	// Nothing watches these processes, so the system has not yet noticed if they have ended.
	start := func(id uint64, script string) *proc {
		group, err := process.Spawn(process.Command{Shell: script})
		require.NoError(t, err)
		s.procs[id] = &proc{id: id, box: newMailbox(), group: group}
		return s.procs[id]
	}
	start(1, "sleep 3600")
	require.NoError(t, s.Kill(t.Context(), 1))
	require.Empty(t, s.Exits())

	<-start(2, "exit 3").group.Done()
	require.ErrorContains(t, s.Kill(t.Context(), 2), "is down")

	// This process exits between the announcement of a kill and the signal.
	p := start(3, "exit 4")
	p.doom = "killed"
	s.watch(p)
	require.Equal(t, []process.Exit{{Node: 2, Status: "exit status 3"}, {Node: 3, Status: "exit status 4"}}, s.Exits())
	require.Empty(t, s.Running())
}

// MAEL-4
func TestShownLinesAreBounded(t *testing.T) {
	var shown []string
	w, long := &lineWriter{show: func(line string) { shown = append(shown, line) }}, strings.Repeat("x", maxExcerpt)
	for _, text := range []string{"a", "b\r\nc\n", long, long, long + "\nlast"} {
		_, err := io.WriteString(w, text)
		require.NoError(t, err)
	}
	w.flush()
	require.Equal(t, []string{"ab", "c", long + "…", "last"}, shown)
}
