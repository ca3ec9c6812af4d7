//go:build unix

package chromium

import (
	"bufio"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Browser drives a page in Chromium by the DevTools protocol, over a pipe.
type Browser struct {
	t       *testing.T
	in      *os.File
	out     *bufio.Reader
	session string
	id      int
}

// reply is a response or an event of the protocol.
type reply struct {
	ID     int             `json:"id"`
	Result json.RawMessage `json:"result"`
	Error  *struct {
		Message string `json:"message"`
	} `json:"error"`
}

// Open starts Chromium with an empty page. The test is skipped if there is no Chromium.
func Open(t *testing.T) *Browser {
	t.Helper()
	program := os.Getenv("HOLDFAST_CHROMIUM")
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome"} {
		if path, err := exec.LookPath(name); program == "" && err == nil {
			program = path
		}
	}
	if program == "" {
		t.Skip("there is no Chromium: install one, or set HOLDFAST_CHROMIUM")
	}
	args := []string{
		"--headless", "--remote-debugging-pipe", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
		"--disable-component-update", "--disable-sync", "--user-data-dir=" + t.TempDir(),
	}
	if os.Geteuid() == 0 {
		args = append(args, "--no-sandbox") // Chromium refuses to run as root with it
	}
	toRead, in, err := os.Pipe()
	require.NoError(t, err)
	out, toWrite, err := os.Pipe()
	require.NoError(t, err)
	cmd := exec.Command(program, append(args, "about:blank")...)
	cmd.ExtraFiles = []*os.File{toRead, toWrite} // the descriptors 3 and 4
	require.NoError(t, cmd.Start())
	require.NoError(t, errors.Join(toRead.Close(), toWrite.Close()))
	b := &Browser{t: t, in: in, out: bufio.NewReader(out)}
	t.Cleanup(func() {
		b.session = ""
		b.Do("Browser.close", nil, nil)
		_ = cmd.Wait()
		in.Close()
		out.Close()
	})
	var target struct{ TargetID string }
	b.Do("Target.createTarget", map[string]any{"url": "about:blank"}, &target)
	var attached struct{ SessionID string }
	b.Do("Target.attachToTarget", map[string]any{"targetId": target.TargetID, "flatten": true}, &attached)
	b.session = attached.SessionID
	return b
}

// Do sends a command and waits for its result.
func (b *Browser) Do(method string, params map[string]any, result any) {
	b.t.Helper()
	b.id++
	command := map[string]any{"id": b.id, "method": method, "params": params}
	if b.session != "" {
		command["sessionId"] = b.session
	}
	text, err := json.Marshal(command)
	require.NoError(b.t, err)
	_, err = b.in.Write(append(text, 0))
	require.NoError(b.t, err)
	for {
		line, err := b.out.ReadBytes(0)
		require.NoError(b.t, err, method)
		var r reply
		require.NoError(b.t, json.Unmarshal(line[:len(line)-1], &r))
		if r.ID != b.id {
			continue
		}
		require.Nil(b.t, r.Error, method)
		if result != nil {
			require.NoError(b.t, json.Unmarshal(r.Result, result))
		}
		return
	}
}

// Eval evaluates an expression in the page.
func (b *Browser) Eval(expression string) any {
	b.t.Helper()
	var r struct {
		Result           struct{ Value any }
		ExceptionDetails any
	}
	b.Do("Runtime.evaluate", map[string]any{"expression": expression, "returnByValue": true, "awaitPromise": true}, &r)
	require.Nil(b.t, r.ExceptionDetails, expression)
	return r.Result.Value
}

// Text returns the text of an element.
func (b *Browser) Text(id string) string {
	b.t.Helper()
	return b.Eval("document.getElementById('" + id + "').textContent").(string)
}

// Await waits until an expression is true in the page.
func (b *Browser) Await(expression string) {
	b.t.Helper()
	b.AwaitThat("this is still not true: "+expression, func() bool { return b.Eval(expression) == true })
}

// AwaitThat waits for something. Shortly before the time limit of the tests it says what is wrong.
func (b *Browser) AwaitThat(wrong string, so func() bool) {
	b.t.Helper()
	end, limited := b.t.Deadline()
	for !so() {
		if limited && time.Until(end) < 5*time.Second {
			b.t.Fatalf("%s\nthe page: %s", wrong, b.Eval("document.body.innerText"))
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// AwaitFile waits until the browser has saved a file.
func (b *Browser) AwaitFile(path string) {
	b.t.Helper()
	b.AwaitThat("there is no "+path, func() bool {
		_, err := os.Stat(path)
		return err == nil
	})
}

// Press presses a key.
func (b *Browser) Press(key string) {
	b.t.Helper()
	for _, kind := range []string{"keyDown", "keyUp"} {
		event := map[string]any{"type": kind, "key": key}
		if len(key) == 1 && kind == "keyDown" {
			event["text"] = key
		}
		b.Do("Input.dispatchKeyEvent", event, nil)
	}
}

// Contains is an expression: an element has a text.
func Contains(id, part string) string {
	return "!!document.getElementById('" + id + "')?.textContent.includes(" + part + ")"
}
