//go:build amd64 || arm64

package sandbox

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"
	"golang.org/x/sys/unix"
)

// programs are what this test binary does if its arguments are "program" and a name.
var programs = map[string]func(){
	"calls": func() {
		for _, flags := range []uintptr{0, 1, 2, 3} {
			unix.Syscall(unix.SYS_FSYNC, 1000, flags, 0)
		}
		fmt.Print(unix.Fdatasync(1000))
		unix.Exit(7)
	},
	"interrupted": interrupted,
	"tree": func() {
		child := exec.Command(os.Args[0], "program", "daemon")
		child.Stdout, child.SysProcAttr = os.Stdout, &syscall.SysProcAttr{Setsid: true}
		_ = child.Run()
	},
	"daemon": func() {
		fmt.Println(os.Getpid())
		time.Sleep(time.Hour)
	},
	"caller": func() {
		p, err := Start(program("tree", nil, os.Stdout))
		if err == nil {
			_, _ = p.Wait()
		}
	},
	"check": func() { fmt.Print(Check()) },
}

func TestMain(m *testing.M) {
	if len(os.Args) == 3 && os.Args[1] == "program" {
		programs[os.Args[2]]()
		unix.Exit(0)
	}
	goleak.VerifyTestMain(m)
}

const interruptedThreads, interruptedCalls = 4, 200

// interrupted makes calls on several threads, while Go's preemption signal rains on them. Each call
// has its own number as an argument, and must end with the kernel's own result.
func interrupted() {
	var all sync.WaitGroup
	for thread := range interruptedThreads {
		all.Go(func() {
			runtime.LockOSThread()
			tid := unix.Gettid()
			for i := range interruptedCalls {
				go unix.Tgkill(os.Getpid(), tid, unix.SIGURG)
				if _, _, errno := unix.Syscall(unix.SYS_FSYNC, 1000, uintptr(thread*interruptedCalls+i), 0); errno != unix.EBADF {
					unix.Exit(1)
				}
			}
		})
	}
	all.Wait()
}

type recorder struct {
	rules  []Rule
	handle func(*Call) Action
	exited atomic.Int32
}

func (r *recorder) Rules() []Rule         { return r.rules }
func (r *recorder) Handle(c *Call) Action { return r.handle(c) }
func (r *recorder) Exited()               { r.exited.Add(1) }

func program(name string, h Handler, out io.Writer) Config {
	return Config{Path: os.Args[0], Args: []string{"program", name}, Handler: h, Stdout: out, Stderr: os.Stderr}
}

func requireAvailable(t *testing.T) {
	t.Helper()
	if err := Check(); err != nil {
		require.ErrorIs(t, err, ErrUnavailable)
		t.Skip(err)
	}
}

// run starts a program, and returns its output, which ends when no process has it open any more.
func run(t *testing.T, name string, h Handler) (*Process, *bufio.Reader) {
	t.Helper()
	requireAvailable(t)
	r, w, err := os.Pipe()
	require.NoError(t, err)
	defer w.Close()
	p, err := Start(program(name, h, w))
	require.NoError(t, err)
	t.Cleanup(func() {
		_ = p.Program.Kill()
		_, _ = p.Wait()
		_ = r.Close()
	})
	return p, bufio.NewReader(r)
}

func wait(t *testing.T, p *Process) syscall.WaitStatus {
	t.Helper()
	status, err := p.Wait()
	require.NoError(t, err)
	return status
}

// SANDBOX-1: rules select calls by number and flags, and can reject them.
func TestHandlerSeesTheCallsThatItsRulesSelect(t *testing.T) {
	seen := map[uint64]bool{}
	h := &recorder{
		rules:  []Rule{{Number: unix.SYS_FSYNC, Arg: 1, Flags: 2}, {Number: unix.SYS_FDATASYNC, Reject: unix.ENOSPC}},
		handle: func(c *Call) Action { seen[c.Args[1]] = c.Waiting(); return Continue },
	}
	p, out := run(t, "calls", h)
	require.Equal(t, 7, wait(t, p).ExitStatus())
	require.Equal(t, map[uint64]bool{2: true, 3: true}, seen)
	text, err := io.ReadAll(out)
	require.NoError(t, err)
	require.Equal(t, unix.ENOSPC.Error(), string(text))
	require.EqualValues(t, 1, h.exited.Load())
}

// SANDBOX-1: no call is lost or fails when signals interrupt it, or stop and continue the program.
func TestSignalsDoNotHideCalls(t *testing.T) {
	seen := map[uint64]bool{}
	h := &recorder{rules: []Rule{{Number: unix.SYS_FSYNC}}, handle: func(c *Call) Action {
		if !seen[c.Args[1]] && c.Args[1]%20 == 0 {
			// The ID of any thread stands for its process.
			_ = unix.Kill(c.Thread, unix.SIGSTOP)
			runtime.Gosched()
			_ = unix.Kill(c.Thread, unix.SIGCONT)
		}
		seen[c.Args[1]] = true
		return Continue
	}}
	p, _ := run(t, "interrupted", h)
	require.Zero(t, wait(t, p))
	require.Len(t, seen, interruptedThreads*interruptedCalls)
}

// SANDBOX-1: a blocked call is never executed, and its program can still be killed.
func TestBlockedProgramCanBeKilled(t *testing.T) {
	blocked := make(chan struct{}, 100)
	p, out := run(t, "calls", &recorder{rules: []Rule{{Number: unix.SYS_FSYNC}}, handle: func(*Call) Action {
		blocked <- struct{}{}
		return Block
	}})
	<-blocked
	require.NoError(t, p.Program.Kill())
	require.Equal(t, syscall.SIGKILL, wait(t, p).Signal())
	text, err := io.ReadAll(out)
	require.NoError(t, err)
	require.Empty(t, text)
}

// SANDBOX-2: a descendant in its own session ends with the program.
func TestDescendantsEndWithTheProgram(t *testing.T) {
	p, out := run(t, "tree", nil)
	var daemon int
	_, err := fmt.Fscanln(out, &daemon)
	require.NoError(t, err)
	require.DirExists(t, "/proc/"+strconv.Itoa(daemon))
	require.NoError(t, p.Program.Kill())
	wait(t, p)
	require.NoDirExists(t, "/proc/"+strconv.Itoa(daemon))
}

// SANDBOX-3: all processes share one pipe, which ends only when the last of them has died.
func TestNothingSurvivesTheCaller(t *testing.T) {
	requireAvailable(t)
	caller := exec.Command(os.Args[0], "program", "caller")
	out, err := caller.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, caller.Start())
	var daemon int
	_, err = fmt.Fscanln(out, &daemon)
	require.NoError(t, err)
	require.NoError(t, caller.Process.Kill())
	_, err = io.ReadAll(out)
	require.NoError(t, err)
	require.Error(t, caller.Wait())
	require.NoDirExists(t, "/proc/"+strconv.Itoa(daemon))
}

// SANDBOX-4: inside a sandbox, the kernel permits no second listener.
func TestUnavailableFilterIsExplained(t *testing.T) {
	p, out := run(t, "check", nil)
	text, err := io.ReadAll(out)
	require.NoError(t, err)
	require.Zero(t, wait(t, p))
	require.Contains(t, string(text), ErrUnavailable.Error())
	require.Contains(t, string(text), "another supervisor")
}

func TestProgramThatCannotBeExecutedIsAnError(t *testing.T) {
	requireAvailable(t)
	path := filepath.Join(t.TempDir(), "garbage")
	_, err := Start(Config{Path: path})
	require.ErrorIs(t, err, os.ErrNotExist)
	require.NoError(t, os.WriteFile(path, []byte("garbage"), 0o755))
	_, err = Start(Config{Path: path})
	require.ErrorContains(t, err, unix.ENOEXEC.Error())
}
