package cli_test

import (
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/creack/pty"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/cli"
)

// asProgram makes this test binary run the program.
const asProgram = "CLI_TEST_AS_PROGRAM"

func TestMain(m *testing.M) {
	if os.Getenv(asProgram) != "" {
		syscall.Exit(cli.Main(os.Args[1:])) // os.Exit sleeps for a second under the race detector
	}
	os.Exit(m.Run())
}

// terminal is the program on its own terminal.
type terminal struct {
	t    *testing.T
	cmd  *exec.Cmd
	file *os.File

	mu   sync.Mutex
	seen strings.Builder
	read int
	over bool
}

func onTerminal(t *testing.T, args ...string) *terminal {
	t.Helper()
	x := &terminal{t: t, cmd: exec.Command(os.Args[0], args...)}
	x.cmd.Env = append(os.Environ(), asProgram+"=1", "TERM=xterm", "XDG_STATE_HOME="+t.TempDir())
	file, err := pty.StartWithSize(x.cmd, &pty.Winsize{Rows: 50, Cols: 200})
	require.NoError(t, err)
	x.file = file
	t.Cleanup(func() { _ = x.cmd.Process.Kill(); file.Close() })
	go func() {
		_, _ = io.Copy(x, file) // ends with the program
		x.mu.Lock()
		defer x.mu.Unlock()
		x.over = true
	}()
	return x
}

// Write implements io.Writer for the program's output.
func (x *terminal) Write(b []byte) (int, error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.seen.Write(b)
}

// press sends keys, and waits for a text after the previous one.
func (x *terminal) press(keys, want string) {
	x.t.Helper()
	_, err := io.WriteString(x.file, keys)
	require.NoError(x.t, err)
	x.await(want)
}

func (x *terminal) await(want string) {
	x.t.Helper()
	for {
		x.mu.Lock()
		text := x.seen.String()[x.read:]
		at := strings.Index(text, want)
		if at >= 0 {
			x.read += at + len(want)
		}
		over := x.over
		x.mu.Unlock()
		if at >= 0 {
			return
		}
		require.False(x.t, over, "the program ended; it said %q and not %q", text, want)
		time.Sleep(5 * time.Millisecond)
	}
}

const ctrlC = "\x03"

// awaitCommand waits until a line was accepted. From then on the terminal turns Ctrl-C into a
// signal.
func (x *terminal) awaitCommand() {
	x.t.Helper()
	for {
		mode, err := unix.IoctlGetTermios(int(x.file.Fd()), unix.TCGETS)
		require.NoError(x.t, err)
		if mode.Lflag&unix.ISIG != 0 {
			return
		}
		time.Sleep(time.Millisecond)
	}
}

// SHELL-4: Ctrl-C ends the running command, but neither that nor Ctrl-C at the prompt ends the
// shell; SIGTERM does. The node accepts connections and never responds.
func TestCtrlCEndsTheCommandAndNotTheShell(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer silent.Close()
	x := onTerminal(t, "shell", "--timeout", "1h", "--endpoints", silent.Addr().String())
	x.await("holdfast> ")
	for range 2 {
		x.press("GET user1\r", "GET user1")
		x.awaitCommand()
		x.press(ctrlC, "canceled")
		x.await("holdfast> ")
	}
	x.press(ctrlC, "EXIT or Ctrl-D exits")
	x.await("holdfast> ")
	x.press("TIMING OFF\r", "holdfast> ")
	require.NoError(t, x.cmd.Process.Signal(syscall.SIGTERM))
	require.NoError(t, x.cmd.Wait())
}

// SHELL-5: on a terminal the prompt shows that a transaction is open. A mistake does not end it,
// but the end of the shell does, and says so.
func TestPromptShowsATransaction(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer silent.Close()
	x := onTerminal(t, "shell", "--endpoints", silent.Addr().String())
	x.await("holdfast> ")
	x.press("BEGIN\r", "holdfast*> ")
	x.press("PUT a\r", "PUT requires 2 arguments")
	x.await("holdfast*> ")
	x.press("ROLLBACK\r", "holdfast> ")
	x.press("BEGIN\r", "holdfast*> ")
	x.press("PUT a b\r", "Queued")
	x.await("holdfast*> ")
	x.press("EXIT\r", "the last transaction was not applied")
	require.NoError(t, x.cmd.Wait())
}
