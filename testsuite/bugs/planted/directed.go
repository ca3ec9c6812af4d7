package planted

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"path/filepath"

	"github.com/holdfastdb/holdfast/internal/schedule"
)

// testTimeout is the default of `go test`, which a test binary does not have by itself.
const testTimeout = "10m"

// directedSchedules is the number of schedules that a directed test gets to find its mutant.
const directedSchedules = 10

// hasSchedules reports whether the bubbles of a package's tests can follow a schedule.
func hasSchedules(pkg string) bool { return pkg == "./testsuite/inprocess" || pkg == "./kv/server" }

// runTest runs a directed test with a mutant switched on, or with none if m is nil, and reports
// whether the test failed. The number of the schedule matters only if the test has schedules. A
// test that did not run, or did not finish, is an error.
func (b *Builder) runTest(ctx context.Context, test Directed, m *Mutant, number uint64) (failed bool, output []byte, err error) {
	program, err := b.tests(ctx, test.Package)
	if err != nil {
		return false, nil, err
	}
	cmd := exec.CommandContext(ctx, program, "-test.v", "-test.failfast", "-test.timeout", testTimeout, "-test.run", test.Run)
	cmd.Dir = filepath.Join(b.root, test.Package)
	// Property tests try the same cases each time, and neither shrink nor save the failing one.
	cmd.Env = append(Environ(m), "RAPID_SEED=1", "RAPID_SHRINKTIME=0s", "RAPID_NOFAILFILE=true")
	cmd.Env = append(cmd.Env, "HOLDFAST_TESTS=full") // The default size skips or shortens some tests.
	// A test that compiles code itself must compile it with the bugs.
	cmd.Env = append(cmd.Env, "HOLDFAST_MUTANT_OVERLAY="+b.compiler.List)
	if hasSchedules(test.Package) {
		cmd.Env = append(cmd.Env, schedule.Setting(number))
	}
	out, err := cmd.CombinedOutput()
	switch {
	case ctx.Err() != nil:
		return false, nil, ctx.Err()
	case bytes.Contains(out, []byte(schedule.NotStarted)):
		// The test has failed, but not because of the bug.
	case bytes.Contains(out, []byte("--- FAIL")):
		return true, out, nil
	case err == nil && bytes.Contains(out, []byte("--- PASS")):
		return false, out, nil
	}
	return false, out, fmt.Errorf("the test %s in %s neither passed nor failed (%v):\n%s", test.Run, test.Package, cmd.ProcessState, out)
}

// runDirected reports whether the mutant's test finds it. With control, it also checks that the
// test passes when the mutant is switched off (MUT-3).
func (b *Builder) runDirected(ctx context.Context, m *Mutant, control bool) (found bool, err error) {
	schedules := uint64(1)
	if hasSchedules(m.Directed.Package) {
		schedules = directedSchedules
	}
	var number uint64
	for !found && err == nil && number < schedules {
		number++
		found, _, err = b.runTest(ctx, m.Directed, m, number)
	}
	if err != nil || !found || !control {
		return found, err
	}
	failsAnyway, _, err := b.runTest(ctx, m.Directed, nil, number)
	if failsAnyway {
		err = fmt.Errorf("the test %s in %s fails without the planted bug too", m.Directed.Run, m.Directed.Package)
	}
	return err == nil, err
}
