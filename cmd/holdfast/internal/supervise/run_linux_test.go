package supervise

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/creack/pty"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// The first variable makes the test binary a caller of Run, with the value as the lease's TTL. The
// second one is the grace period.
const ttlVariable, graceVariable = "SUPERVISE_TEST_TTL", "SUPERVISE_TEST_GRACE"

func TestMain(m *testing.M) {
	if code, isHelper := Helper(); isHelper {
		syscall.Exit(code) // os.Exit sleeps for a second under the race detector
	}
	if ttl, err := time.ParseDuration(os.Getenv(ttlVariable)); err == nil {
		syscall.Exit(callerMain(ttl))
	}
	os.Exit(m.Run())
}

// callerMain renews its lease for as long as it runs. SIGUSR1 takes the lease away.
func callerMain(ttl time.Duration) int {
	lost, _ := signal.NotifyContext(context.Background(), syscall.SIGUSR1)
	grace, _ := time.ParseDuration(os.Getenv(graceVariable))
	c := Command{
		Args: os.Args[1:], Env: os.Environ(), Deadline: func() time.Time { return time.Now().Add(ttl) },
		Notice: ttl / 5, Grace: cmp.Or(grace, time.Hour), Lost: lost.Done(), Signals: make(chan os.Signal, 8),
	}
	signal.Notify(c.Signals, StopSignals()...)
	r, err := Run(c)
	switch {
	case err != nil || r.Expired:
		return 1
	case r.Interrupted:
		Reraise()
	}
	return r.Code
}

// caller is a process that runs a command under supervision.
type caller struct {
	t   *testing.T
	cmd *exec.Cmd
	out *bufio.Reader
}

func newCaller(t *testing.T, args ...string) *caller {
	c := &caller{t: t, cmd: exec.Command(os.Args[0], args...)}
	c.cmd.Env = append(os.Environ(), ttlVariable+"=1h")
	t.Cleanup(func() { _ = c.cmd.Process.Kill() })
	return c
}

// start starts the caller in a new session without a terminal.
func (c *caller) start(env ...string) *caller {
	r, w, err := os.Pipe()
	require.NoError(c.t, err)
	defer w.Close()
	c.t.Cleanup(func() { r.Close() })
	c.cmd.Env, c.cmd.Stdout, c.cmd.SysProcAttr = append(c.cmd.Env, env...), w, &syscall.SysProcAttr{Setsid: true}
	c.out = bufio.NewReader(r)
	require.NoError(c.t, c.cmd.Start())
	return c
}

// startOnTerminal returns the keyboard of the caller's new terminal.
func (c *caller) startOnTerminal() io.Writer {
	terminal, err := pty.Start(c.cmd)
	require.NoError(c.t, err)
	c.t.Cleanup(func() { terminal.Close() })
	c.out = bufio.NewReader(terminal)
	return terminal
}

// await reads the output up to a line that contains the text, and returns the rest of that line.
func (c *caller) await(text string) string {
	c.t.Helper()
	for seen := ""; ; {
		line, err := c.out.ReadString('\n')
		if _, rest, found := strings.Cut(line, text); found {
			return strings.TrimSpace(rest)
		}
		seen += line
		require.NoError(c.t, err, "the output has %q and not %q", seen, text)
	}
}

// pid reads a process ID that the command prints after a label.
func (c *caller) pid(label string) int {
	c.t.Helper()
	pid, err := strconv.Atoi(c.await(label))
	require.NoError(c.t, err)
	return pid
}

func (c *caller) exitCode() int {
	_ = c.cmd.Wait()
	return c.cmd.ProcessState.ExitCode()
}

// awaitEnd returns when all processes that share the output have exited.
func (c *caller) awaitEnd() { _, _ = io.Copy(io.Discard, c.out) }

func exists(pid int) bool { return syscall.Kill(pid, 0) == nil }

// stubborn is a script whose worker ignores signals, and has left both its parent and its session.
const stubborn = `ulimit -c 0; (setsid sh -c 'trap "" TERM INT HUP QUIT; echo worker $$; exec sleep 3600' &); exec sleep 3600`

// SUPER-2: when the caller exits, the worker is gone.
func TestEveryStopEndsAllProcesses(t *testing.T) {
	for s, code := range map[syscall.Signal]int{syscall.SIGTERM: 143, syscall.SIGINT: 130, syscall.SIGHUP: 129, syscall.SIGQUIT: 131, syscall.SIGUSR1: 1} {
		t.Run(s.String(), func(t *testing.T) {
			t.Parallel()
			if signal.Ignored(s) && s == syscall.SIGHUP {
				t.Skip("the tests run under nohup")
			}
			c := newCaller(t, "sh", "-c", stubborn).start(graceVariable + "=50ms")
			worker := c.pid("worker")
			require.NoError(t, c.cmd.Process.Signal(s))
			require.Contains(t, []int{code, 137}, c.exitCode(), "137 if the grace period was too short for this machine")
			require.False(t, exists(worker))
		})
	}
}

// SUPER-1: the command's processes end, although the caller is dead or suspended and the grace
// period is an hour. The test hangs otherwise.
func TestProcessesEndWithoutTheCaller(t *testing.T) {
	for name, disable := range map[string]func(pid int) error{
		"killed":          func(pid int) error { return syscall.Kill(pid, syscall.SIGKILL) },
		"group killed":    func(pid int) error { return syscall.Kill(-pid, syscall.SIGKILL) },
		"suspended":       func(pid int) error { return syscall.Kill(pid, syscall.SIGSTOP) },
		"group suspended": func(pid int) error { return syscall.Kill(-pid, syscall.SIGSTOP) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var worker, supervisor int
			var c *caller
			for ttl := 300 * time.Millisecond; worker == 0; ttl *= 2 { // a slow machine needs a longer lease
				c = newCaller(t, "sh", "-c", "echo $PPID; "+stubborn).start(ttlVariable + "=" + ttl.String())
				_, _ = fmt.Fscanf(c.out, "%d\nworker %d\n", &supervisor, &worker)
			}
			for exists(supervisor) && !leadsSession(supervisor) {
				time.Sleep(time.Millisecond)
			}
			_ = disable(c.cmd.Process.Pid) // it fails if the lease has expired already
			for exists(worker) {
				time.Sleep(5 * time.Millisecond)
			}
			_ = syscall.Kill(-c.cmd.Process.Pid, syscall.SIGCONT)
			require.NotZero(t, c.exitCode())
			c.awaitEnd()
		})
	}
}

func leadsSession(pid int) bool {
	session, _ := unix.Getsid(pid)
	return session == pid
}

func TestCallerKillsTheCommandIfTheSupervisorDies(t *testing.T) {
	c := newCaller(t, "sh", "-c", "echo supervisor $PPID; "+stubborn).start()
	supervisor, worker := c.pid("supervisor"), c.pid("worker")
	require.NoError(t, syscall.Kill(supervisor, syscall.SIGKILL))
	require.Equal(t, 1, c.exitCode())
	require.False(t, exists(worker))
}

// SUPER-2: the two exceptions.
func TestBackgroundProcessesOfACommandThatExits(t *testing.T) {
	for code, jobStays := range map[int]bool{0: true, 3: false} {
		c := newCaller(t, "sh", "-c", `sleep 3600 & echo job $!; echo $(setsid sh -c 'echo daemon $$; exec sleep 3600 >&-' &); exit `+strconv.Itoa(code)).start()
		job, daemon := c.pid("job"), c.pid("daemon")
		require.Equal(t, code, c.exitCode())
		require.NoError(t, syscall.Kill(daemon, syscall.SIGKILL))
		require.Equal(t, jobStays, exists(job))
		if jobStays {
			require.NoError(t, syscall.Kill(job, syscall.SIGKILL))
		}
	}
}

func TestExitCodesAreThoseOfAShell(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "plain"), []byte("exit 9\n"), 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "text"), nil, 0o600))
	for name, code := range map[string]int{"plain": 9, "text": 126, "missing": 127} {
		require.Equal(t, code, newCaller(t, filepath.Join(dir, name)).start().exitCode(), name)
	}
	require.Equal(t, 137, newCaller(t, "sh", "-c", "kill -KILL $$").start().exitCode())
	c := newCaller(t, "sh", "-c", `trap "exit 0" TERM; echo ready; while :; do sleep 0.01; done`).start()
	c.await("ready")
	require.NoError(t, c.cmd.Process.Signal(syscall.SIGTERM))
	require.Zero(t, c.exitCode())
}

// SUPER-3.
func TestCommandInheritsOpenFiles(t *testing.T) {
	r, w, err := os.Pipe()
	require.NoError(t, err)
	defer r.Close()
	c := newCaller(t, "sh", "-c", "echo three >&3")
	c.cmd.ExtraFiles = []*os.File{w}
	c.start()
	w.Close()
	written, err := io.ReadAll(r)
	require.NoError(t, err)
	require.Equal(t, "three\n", string(written))
	require.Zero(t, c.exitCode())
}

// echoes is an interactive command that survives Ctrl-C. It ends with its terminal, so that it does
// not spin after a test that was killed.
const echoes = `trap 'echo interrupted' INT; test -t 0 -a -t 1 && echo "rea"dy; until [ "$line" = quit ] || ! test -t 0; do read line </dev/tty && echo "got:$line"; done; exit 4`

// SUPER-3: Ctrl-C does not start a stop, which would kill the command at once.
func TestInteractiveCommandSurvivesCtrlC(t *testing.T) {
	c := newCaller(t, "sh", "-c", echoes)
	c.cmd.Env = append(c.cmd.Env, graceVariable+"=1ns")
	keyboard := c.startOnTerminal()
	c.await("ready")
	fmt.Fprint(keyboard, "\x03")
	fmt.Fprintln(keyboard, "one") // a shell that was not reading yet runs its trap only after the read
	c.await("interrupted")
	fmt.Fprintln(keyboard, "quit")
	require.Equal(t, 4, c.exitCode())
}

func TestOnlyCtrlCIsReraised(t *testing.T) {
	if signal.Ignored(syscall.SIGINT) {
		t.Skip("the tests run in the background of a script")
	}
	for _, ctrlC := range []bool{true, false} {
		c := newCaller(t, "sh", "-c", `trap '' INT; sleep 3600 & trap - INT; echo job $!; exec sleep 3600`)
		keyboard := c.startOnTerminal()
		job := c.pid("job")
		if ctrlC {
			fmt.Fprint(keyboard, "\x03")
		} else {
			require.NoError(t, c.cmd.Process.Signal(syscall.SIGINT))
		}
		require.Equal(t, map[bool]int{true: -1, false: 130}[ctrlC], c.exitCode())
		require.False(t, exists(job))
	}
}

// SUPER-3: a shell with job control suspends and resumes the caller and the command as one job.
func TestJobControl(t *testing.T) {
	c := newCaller(t)
	env := c.cmd.Env
	c.cmd = exec.Command("sh", "-mc", `"$0" sh -c "$1"; echo "suspended:$?"; fg; echo "ended:$?"`, os.Args[0], echoes)
	c.cmd.Env = env
	keyboard := c.startOnTerminal()
	c.await("ready")
	fmt.Fprint(keyboard, "\x1a")
	require.Equal(t, 128+int(syscall.SIGTSTP), c.pid("suspended:"))
	fmt.Fprintln(keyboard, "quit")
	require.Equal(t, 4, c.pid("ended:"))
	require.Zero(t, c.exitCode())
}

func TestStatIsParsedWhateverTheProgramIsCalled(t *testing.T) {
	stat := "7 (a) S 1 (b) R 5 6 6 0 -1 0 0 0 0 0 0 0 0 0 20 0 1 0 4711 0"
	p, ok := parseStat(7, []byte(stat))
	require.True(t, ok)
	require.Equal(t, process{identity: identity{pid: 7, started: 4711}, parent: 5, group: 6}, p)
	for n := range strings.Index(stat, "4711") {
		_, ok := parseStat(7, []byte(stat[:n]))
		require.False(t, ok, stat[:n])
	}
}
