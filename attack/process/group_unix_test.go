//go:build unix

package process

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/holdfastdb/holdfast/attack/sandbox"
)

var starters = map[string]func(sandbox.Config) (Tree, error){"native": startTree, "pgroup": startProcessGroup}

// family has a grandchild, and prints a line when that runs.
const family = `sh -c 'sleep 1000 & echo ready; wait' & wait`

func TestMain(m *testing.M) {
	if len(os.Args) == 3 && os.Args[1] == "caller" {
		g, err := spawn(Command{Shell: family, Stdout: os.Stdout}, starters[os.Args[2]])
		if err != nil {
			panic(err)
		}
		<-g.Done()
		return
	}
	goleak.VerifyTestMain(m)
}

// eachStarter runs a test with this system's implementation, and with that of macOS.
func eachStarter(t *testing.T, test func(t *testing.T, start func(Command) *Group)) {
	for name, starter := range starters {
		t.Run(name, func(t *testing.T) {
			if _, err := exec.LookPath("ps"); err != nil && name == "pgroup" {
				t.Skip(err)
			}
			test(t, func(c Command) *Group {
				g, err := spawn(c, starter)
				require.NoError(t, err)
				t.Cleanup(func() { require.NoError(t, g.Kill()) })
				return g
			})
		})
	}
}

func TestInputOutputAndStatus(t *testing.T) {
	eachStarter(t, func(t *testing.T, start func(Command) *Group) {
		dir := t.TempDir()
		require.NoError(t, os.WriteFile(filepath.Join(dir, "script"), []byte("#!/bin/sh\nread x; echo $x $1 $V; exit 3\n"), 0o755))
		// The input never ends, which must not keep the Group from ending.
		open, w := io.Pipe()
		defer w.Close()
		var out bytes.Buffer
		g := start(Command{
			Argv: []string{"./script", "b"}, Dir: dir, Env: []string{"V=c"},
			Stdin: io.MultiReader(strings.NewReader("a\n"), open), Stdout: &out,
		})
		<-g.Done()
		require.Equal(t, "a b c\n", out.String())
		require.Equal(t, "exit status 3", g.Status())
		require.ErrorIs(t, g.Pause(t.Context()), os.ErrProcessDone)
	})
}

// GROUP-1: the pipe ends only when the last process has died.
func TestKillEndsGrandchildren(t *testing.T) {
	eachStarter(t, func(t *testing.T, start func(Command) *Group) {
		r, w, err := os.Pipe()
		require.NoError(t, err)
		defer r.Close()
		g := start(Command{Shell: family, Stdout: w})
		require.NoError(t, w.Close())
		_, err = bufio.NewReader(r).ReadString('\n')
		require.NoError(t, err)
		require.Len(t, g.PIDs(), 3)
		require.NoError(t, g.Pause(t.Context()))
		require.NoError(t, g.Kill())
		require.Equal(t, "signal: killed", g.Status())
		_, err = io.ReadAll(r)
		require.NoError(t, err)
	})
}

func TestStopLetsProgramsEndByThemselves(t *testing.T) {
	eachStarter(t, func(t *testing.T, start func(Command) *Group) {
		trapping := func(action string) *Group {
			r, w, err := os.Pipe()
			require.NoError(t, err)
			defer r.Close()
			g := start(Command{Shell: "trap '" + action + "' TERM; sleep 1000 & echo ready; wait", Stdout: w})
			require.NoError(t, w.Close())
			_, err = bufio.NewReader(r).ReadString('\n')
			require.NoError(t, err)
			return g
		}
		graceful, failing := trapping("exit 0"), trapping("exit 5")
		require.NoError(t, Stop(t.Context(), graceful, failing))
		require.True(t, graceful.Succeeded())
		require.Equal(t, 5, failing.ExitCode())
		require.NoError(t, Stop(t.Context(), graceful), "it has already ended")

		deaf := trapping("")
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		require.ErrorIs(t, Stop(ctx, deaf), context.Canceled)
		require.True(t, deaf.Killed())
	})
}

// GROUP-2
func TestNothingSurvivesTheCaller(t *testing.T) {
	eachStarter(t, func(t *testing.T, _ func(Command) *Group) {
		caller := exec.Command(os.Args[0], "caller", filepath.Base(t.Name()))
		out, err := caller.StdoutPipe()
		require.NoError(t, err)
		require.NoError(t, caller.Start())
		_, err = bufio.NewReader(out).ReadString('\n')
		require.NoError(t, err)
		require.NoError(t, caller.Process.Kill())
		_, err = io.ReadAll(out)
		require.NoError(t, err)
		require.Error(t, caller.Wait())
	})
}

// GROUP-3: the writers are new processes all the time, so some fork while they are being paused.
func TestPauseStopsProcessesThatFork(t *testing.T) {
	eachStarter(t, func(t *testing.T, start func(Command) *Group) {
		file := filepath.Join(t.TempDir(), "file")
		require.NoError(t, os.WriteFile(file, nil, 0o644))
		size := func() int {
			data, _ := os.ReadFile(file)
			return len(data)
		}
		const writer = `while :; do sh -c 'echo >> file'; done`
		g := start(Command{Shells: []string{writer, writer}, Dir: filepath.Dir(file)})
		paused := 0
		for range 5 {
			require.Eventually(t, func() bool { return size() > paused }, time.Minute, time.Millisecond)
			require.NoError(t, g.Pause(t.Context()))
			paused = size()
			time.Sleep(20 * time.Millisecond)
			// Each writer may have been waiting for the disk inside its write.
			require.LessOrEqual(t, size(), paused+2)
			paused += 2
			require.NoError(t, g.Resume(t.Context()))
		}
	})
}

func TestFirstExitEndsCommandsSideBySide(t *testing.T) {
	var out bytes.Buffer
	err := Run(t.Context(), Command{Shells: []string{"sleep 1000", "exit 4"}, Stderr: &out})
	require.EqualError(t, err, "exit status 4")
	require.Contains(t, out.String(), "command 2 of 2 ended")
}

func TestRunEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	require.ErrorIs(t, Run(ctx, Command{Shell: "sleep 1000"}), context.DeadlineExceeded)
}

func TestBadCommandsAreErrors(t *testing.T) {
	for want, c := range map[string]Command{
		"exactly one":       {Shell: "true", Argv: []string{"true"}},
		"not found":         {Argv: []string{"no-such-program-anywhere"}},
		"working directory": {Shell: "true", Dir: filepath.Join(t.TempDir(), "missing")},
	} {
		_, err := Spawn(c)
		require.ErrorContains(t, err, want)
	}
}

func TestTailIsShortAndPrintable(t *testing.T) {
	file := filepath.Join(t.TempDir(), "log")
	require.Empty(t, Tail(file))
	require.NoError(t, os.WriteFile(file, []byte(strings.Repeat("line\n", 10000)+"\x1blast\r\n"), 0o644))
	require.Equal(t, strings.Repeat("line\n", tailLines-1)+"last", Tail(file))
	require.Len(t, LastLines(strings.Repeat("x", 1<<20)), tailBytes)
}
