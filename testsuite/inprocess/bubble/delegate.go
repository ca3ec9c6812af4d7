package bubble

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/rerun"
	"github.com/holdfastdb/holdfast/internal/schedule"
	"github.com/holdfastdb/holdfast/internal/testsize"
)

// Delegate reports whether the caller must leave its bubble to another process. That is so if
// schedule.Variable asks for schedules. Delegate has then run the whole test or subtest t with each
// of them, in processes of its own, and has passed the result on to t. A test may call it only
// once, and the tests of the package must end with RemoveProgram.
func Delegate(t *testing.T) bool {
	t.Helper()
	schedules, err := schedule.Requested()
	if err != nil {
		t.Fatal(err)
	}
	if schedule.Active() {
		t.Cleanup(func() { t.Logf("schedule %s has the hash %016x", schedule.Current(), schedule.Hash()) })
		return false
	}
	if len(schedules) == 0 {
		t.Cleanup(func() {
			if t.Failed() {
				t.Logf("search for a schedule that repeats this failure: %s", command(t, 0))
			}
		})
		return false
	}
	program, err := scheduledProgram()
	if err != nil {
		t.Fatalf("%s: %v", schedule.NotStarted, err)
	}
	for _, number := range schedules {
		runChild(t, program, number)
	}
	return true
}

// runChild runs the test t in another process, and ends t unless it passes there.
func runChild(t *testing.T, program string, number uint64) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, childArguments(t)...)
	cmd.Env = append(os.Environ(), schedule.Environ(number)...)
	output, err := cmd.CombinedOutput()
	if !bytes.Contains(output, []byte("=== RUN ")) {
		t.Fatalf("%s: %v\n%s", schedule.NotStarted, err, output)
	}
	ended := func(result string) bool {
		return bytes.Contains(output, fmt.Appendf(nil, "--- %s: %s (", result, t.Name()))
	}
	if err == nil && ended("SKIP") {
		t.Skipf("%s", messages(output))
	}
	if err != nil || !ended("PASS") {
		t.Fatalf("%s\nthe test failed with schedule %d (%v)\nrepeat it: %s", messages(output), number, cmd.ProcessState, command(t, number))
	}
	t.Logf("%s", messages(output))
}

// childArguments selects only the test t, and passes on the flags that the package itself defines.
func childArguments(t *testing.T) []string {
	arguments := []string{"-test.v", "-test.run=" + rerun.Pattern(t.Name())}
	if deadline, ok := t.Deadline(); ok {
		// The child then ends even if a timeout has ended this process first.
		arguments = append(arguments, fmt.Sprint("-test.timeout=", max(time.Until(deadline), time.Second)))
	}
	return append(arguments, rerun.Flags()...)
}

// progress matches the lines in which package testing reports that a test has begun or ended.
var progress = regexp.MustCompile(`(?m)^\s*(=== [A-Z]+ .*|--- (PASS|FAIL|SKIP): .*|PASS|FAIL)\n`)

func messages(output []byte) []byte { return bytes.TrimSpace(progress.ReplaceAll(output, nil)) }

// command returns the shell command that runs the test t with a schedule. For the schedule 0, the
// command searches for a schedule with which the test fails.
func command(t *testing.T, number uint64) string {
	words := []string{schedule.Setting(number)}
	// The size decides whether a test runs at all.
	if size := os.Getenv(testsize.Variable); size != "" {
		words = append(words, testsize.Variable+"="+size)
	}
	quoted := "'" + strings.ReplaceAll(rerun.Pattern(t.Name()), "'", `'\''`) + "'"
	words = append(words, "go test", packageDir(), "-run", quoted)
	return strings.Join(slices.Concat(words, rerun.Flags()), " ")
}

// packageDir returns the directory of the package under test, relative to the root of the module.
func packageDir() string {
	info, _ := debug.ReadBuildInfo()
	return "." + strings.TrimSuffix(strings.TrimPrefix(info.Path, info.Main.Path), ".test")
}

// programDir has the program of scheduledProgram, or is "".
var programDir string

// scheduledProgram returns the tests of the current package in a program that can follow a
// schedule.
var scheduledProgram = sync.OnceValues(func() (program string, err error) {
	if schedule.Supported() {
		return os.Executable()
	}
	if programDir, err = os.MkdirTemp("", "holdfast-schedule-"); err != nil {
		return "", err
	}
	compiler, err := schedule.NewCompiler(context.Background(), ".", programDir, nil)
	if err != nil {
		return "", err
	}
	program = filepath.Join(programDir, "tests.exe") // Windows needs the suffix.
	return program, compiler.BuildTests(context.Background(), ".", program)
})

// RemoveProgram removes the program that Delegate has built, if any.
func RemoveProgram() { _ = os.RemoveAll(programDir) }
