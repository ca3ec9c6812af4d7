//go:build unix

package exec

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/driver/internal/drivertest"
	"github.com/holdfastdb/holdfast/attack/driver/wire"
)

func TestMain(m *testing.M) {
	if len(os.Args) == 2 && os.Args[1] == "client" {
		serve()
		return
	}
	goleak.VerifyTestMain(m)
}

// serve is the program of the tests. The key of a read says what it does.
func serve() {
	var init json.RawMessage
	for r := wire.NewReader(os.Stdin); ; {
		line, err := r.Line()
		if err != nil {
			return
		}
		m, h, _ := wire.Parse(line)
		var request struct {
			Key     string
			Invalid bool
		}
		_ = json.Unmarshal(m.Body, &request)
		reply := wire.Body{"type": h.Type + "_ok", "in_reply_to": h.MsgID, "value": os.Getpid()}
		switch request.Key {
		case "":
			init = m.Body
			reply["invalid"] = os.Getenv("SPOILS") != ""
		case "k":
			if request.Invalid {
				reply = (&wire.Error{Code: wire.CodeAbort}).Body()
			}
		case "init":
			reply["value"] = init
		case "hang":
			_ = os.WriteFile("hanging", nil, 0o600)
			time.Sleep(time.Hour)
		case "crash":
			fmt.Fprintln(os.Stderr, "out of luck")
			os.Exit(3)
		case "chat":
			fmt.Fprintln(os.Stderr, "about to chat")
			fmt.Println("hello")
		case "stale":
			reply["in_reply_to"] = 1
		case "busy":
			reply = (&wire.Error{Code: 1000, Text: "busy"}).Body()
		}
		line, _ = wire.Encode(m.Dest, m.Src, reply)
		os.Stdout.Write(line)
	}
}

func read(key string) driver.Op { return driver.Op{Kind: driver.Read, Key: key} }

// open returns a client whose command can run serve as $PROGRAM, and its directory.
func open(t *testing.T, d Driver) (drivertest.Client, string) {
	self, err := os.Executable()
	require.NoError(t, err)
	env := drivertest.Env(drivertest.Down, drivertest.Down)
	env.Dir, env.Workload = t.TempDir(), "register"
	env.Command = func(s string) (string, error) { return fmt.Sprintf("PROGRAM='%s'; %s", self, s), nil }
	return drivertest.Open(t, &d, env), env.Dir
}

const testProgram = `"$PROGRAM" client`

func pid(t *testing.T, c drivertest.Client) int {
	n, err := strconv.Atoi(c.Must(read("pid")).Value)
	require.NoError(t, err)
	return n
}

func alive(pid int) bool { return syscall.Kill(pid, 0) == nil }

// hang makes an operation time out, after the program has received it and meanwhile has run.
func hang(t *testing.T, c drivertest.Client, dir string, meanwhile func()) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	done := make(chan error, 1)
	go func() {
		_, err := c.Do(ctx, read("hang"))
		done <- err
	}()
	require.Eventually(t, func() bool { return os.Remove(filepath.Join(dir, "hanging")) == nil }, drivertest.Patience, time.Millisecond)
	meanwhile()
	cancel()
	require.Equal(t, "unknown", drivertest.Outcome(<-done))
}

func briefly(t *testing.T, c drivertest.Client) error {
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Millisecond)
	defer cancel()
	_, err := c.Do(ctx, read("pid"))
	return err
}

func TestInitAndErrorCodes(t *testing.T) {
	c, _ := open(t, Driver{Command: testProgram})
	require.JSONEq(t, `{"type": "init", "msg_id": 1, "node_id": "n1", "node_ids": ["n1", "n2"], "client": 1, "workload": "register",
		"address": "node1.test:1", "addresses": {"client": "node1.test:1"},
		"nodes": {"n1": {"client": "node1.test:1"}, "n2": {"client": "node2.test:1"}}}`, c.Must(read("init")).Value)
	before := pid(t, c)
	c.Expect(read("busy"), "unknown", "error 1000: busy")
	require.Equal(t, before, pid(t, c))

	c, _ = open(t, Driver{Command: testProgram, Failed: []int{1000}})
	c.Expect(read("busy"), "failed", "busy")
}

// EXEC-1
func TestRestartAfterTimeoutAndExit(t *testing.T) {
	c, dir := open(t, Driver{Command: testProgram})
	first := pid(t, c)
	hang(t, c, dir, func() {})
	require.NotEqual(t, first, pid(t, c))
	require.Eventually(t, func() bool { return !alive(first) }, drivertest.Patience, time.Millisecond)
	c.Expect(read("crash"), "unknown", "exited (exit status 3): out of luck")
	c.Must(read("pid"))
}

// EXEC-2
func TestPausedProgramIsKept(t *testing.T) {
	c, dir := open(t, Driver{Command: testProgram})
	pauser, first := c.Client.(driver.Pauser), pid(t, c)
	require.NoError(t, pauser.Pause(t.Context()))
	require.Equal(t, "failed", drivertest.Outcome(briefly(t, c)))
	require.NoError(t, pauser.Resume(t.Context()))
	require.Equal(t, first, pid(t, c))

	hang(t, c, dir, func() { require.NoError(t, pauser.Pause(t.Context())) })
	require.Equal(t, "failed", drivertest.Outcome(briefly(t, c)))
	require.True(t, alive(first))
	require.NoError(t, pauser.Resume(t.Context()))
	require.NotEqual(t, first, pid(t, c))

	c.Expect(read("crash"), "unknown", "exited")
	require.NoError(t, pauser.Pause(t.Context()))
	require.NoError(t, pauser.Resume(t.Context()))
}

// EXEC-3
func TestSlowStartSurvivesTimeouts(t *testing.T) {
	c, dir := open(t, Driver{Command: "echo start >>starts; until [ -e go ]; do sleep 0.02; done; " + testProgram})
	for range 3 {
		require.Equal(t, "failed", drivertest.Outcome(briefly(t, c)))
	}
	require.NoError(t, os.WriteFile(filepath.Join(dir, "go"), nil, 0o600))
	c.Must(read("pid"))
	starts, err := os.ReadFile(filepath.Join(dir, "starts"))
	require.NoError(t, err)
	require.Equal(t, "start\n", string(starts))
}

func TestRejectedInitIsRepeated(t *testing.T) {
	c, _ := open(t, Driver{Command: `read x; if mkdir once; then echo '{"type": "error", "code": 13, "text": "down"}'; else
		echo '{"type": "init_ok"}'; read x; echo '{"type": "write_ok"}'; fi; read x`})
	c.Expect(drivertest.Write, "failed", "down")
	c.Must(drivertest.Write)
}

// EXEC-4
func TestFatalErrors(t *testing.T) {
	for _, c := range []struct{ command, key, text string }{
		{"./missing", "k", "exit status 127) before it replied to init"},
		{"echo no module >&2; exit 1", "k", "standard error:\nno module"},
		{testProgram, "chat", `it is not a JSON object: "hello"`},
		{testProgram, "chat", "about to chat"},
		{testProgram, "stale", "in_reply_to is not 2"},
		{"read x; cat /dev/zero", "k", "longer than 16 MiB"},
	} {
		client, _ := open(t, Driver{Command: c.command})
		client.Expect(read(c.key), "fatal", c.text)
	}
}

func TestValidate(t *testing.T) {
	require.ErrorContains(t, new(Driver).Validate(nil, nil), "needs a command")
	require.ErrorContains(t, (&Driver{Command: "x", Failed: []int{13}}).Validate(nil, nil), "outcome is unknown")
}

func TestOnlyAProgramThatAsksForThemGetsInvalidRequests(t *testing.T) {
	unaware, _ := open(t, Driver{Command: testProgram})
	unaware.Must(drivertest.Write)
	require.False(t, unaware.Client.(driver.Spoiler).CanSpoil(driver.Write))

	aware, _ := open(t, Driver{Command: "SPOILS=1 " + testProgram})
	aware.Must(drivertest.Write)
	require.Equal(t, "failed", drivertest.Outcome(aware.Spoil(drivertest.Write)))
}
