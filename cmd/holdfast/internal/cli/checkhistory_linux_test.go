package cli_test

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
)

// Goal: the first SIGINT or SIGTERM ends a check that would take forever, with the verdict unknown,
// and HOLDFAST_TIMEOUT, which is meant for requests, does not. Method: a real process checks 200
// overlapping writes of repeated values. A note on standard error shows that the check begins.
func TestSignalsEndACheckOfAHistory(t *testing.T) {
	var history strings.Builder
	event := func(process int, kind, function, value string) {
		fmt.Fprintf(&history, "{:process %d, :type :%s, :f :%s, :value %s}\n", process, kind, function, value)
	}
	for _, kind := range []string{"invoke", "ok"} {
		for i := range 100 {
			event(i, kind, "write", fmt.Sprint(i))
			event(100+i, kind, "cas", fmt.Sprintf("[%d %d]", (i+1)%100, i))
		}
	}
	for _, value := range []string{"0", "1"} {
		event(0, "invoke", "read", "nil")
		event(0, "ok", "read", value)
	}
	for _, signal := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM} {
		var out bytes.Buffer
		cmd := exec.CommandContext(t.Context(), os.Args[0], "check", "history", "-", "--model", "txn", "--max-steps", "1000000000000", "--max-memory", "4096")
		cmd.Env = append(os.Environ(), asProgram+"=1", "HOLDFAST_TIMEOUT=1ns")
		cmd.Stdin, cmd.Stdout = strings.NewReader(history.String()), &out
		pipe, err := cmd.StderrPipe()
		require.NoError(t, err)
		require.NoError(t, cmd.Start())
		talk := bufio.NewReader(pipe)
		for line := ""; !strings.HasPrefix(line, "note: --model"); {
			line, err = talk.ReadString('\n')
			require.NoError(t, err)
		}
		require.NoError(t, cmd.Process.Signal(signal))
		rest, err := io.ReadAll(talk)
		require.NoError(t, err)
		require.Error(t, cmd.Wait())
		require.Equal(t, exit.Undecided, cmd.ProcessState.ExitCode(), "%s%s", &out, rest)
		require.Contains(t, out.String(), "unknown: ")
		require.Contains(t, out.String(), "the check was interrupted")
	}
}
