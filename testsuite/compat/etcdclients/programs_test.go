package etcdclients

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/attack/process"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/testsuite/live"
)

// requireNightly skips a test that is too slow for the gate, or that lacks one of its programs.
func requireNightly(t *testing.T, programs ...string) {
	testsize.Require(t, testsize.Long)
	for _, name := range programs {
		if _, err := exec.LookPath(name); err != nil {
			t.Skipf("%s is not installed", name)
		}
	}
}

// buildTool builds one of etcd's programs, and returns its path.
func buildTool(t *testing.T, name string) string {
	binary := filepath.Join(t.TempDir(), name)
	built, err := exec.CommandContext(t.Context(), "go", "build", "-o", binary, "go.etcd.io/etcd/"+name+"/v3").CombinedOutput()
	require.NoError(t, err, "%s", built)
	return binary
}

// daemon is a program that runs until the test ends.
type daemon struct {
	*process.Group
	log string
}

func startDaemon(t *testing.T, dir string, argv ...string) daemon {
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	require.NoError(t, err)
	defer log.Close()
	group, err := process.Spawn(process.Command{Argv: argv, Dir: dir, Stdout: log, Stderr: log})
	require.NoError(t, err)
	t.Cleanup(func() {
		require.NoError(t, group.Kill())
		if t.Failed() {
			t.Logf("%q:\n%s", argv, process.Tail(log.Name()))
		}
	})
	return daemon{group, log.Name()}
}

func (d daemon) output() string {
	text, _ := os.ReadFile(d.log)
	return string(text)
}

// tool is a program with the arguments that all its calls have.
type tool struct {
	t    *testing.T
	argv []string
}

func (p tool) with(args ...string) []string { return append(p.argv[:len(p.argv):len(p.argv)], args...) }

// try returns the standard output of a call, or an error with all its output.
func (p tool) try(stdin string, args ...string) (string, error) {
	exit, err := live.Exec(patient(p.t), stdin, p.argv[0], p.with(args...)[1:]...)
	if err == nil && exit.Code != 0 {
		err = errors.New(exit.String())
	}
	return strings.TrimSpace(exit.Stdout), err
}

func (p tool) must(args ...string) string {
	p.t.Helper()
	out, err := p.try("", args...)
	require.NoError(p.t, err, "%q", p.with(args...))
	return out
}

func (p tool) fails(message string, args ...string) {
	p.t.Helper()
	_, err := p.try("", args...)
	require.ErrorContains(p.t, err, message)
}

// await repeats a call until its output or its error contains a text.
func (p tool) await(text string, args ...string) {
	p.t.Helper()
	eventually(p.t, fmt.Sprintf("%q from %q", text, args), func() error {
		out, err := p.try("", args...)
		if strings.Contains(out, text) || err != nil && strings.Contains(err.Error(), text) {
			return nil
		}
		return fmt.Errorf("it printed %q: %v", out, err)
	})
}

func parse[T any](t *testing.T, text string) (value T) {
	t.Helper()
	require.NoError(t, json.Unmarshal([]byte(text), &value), text)
	return value
}
