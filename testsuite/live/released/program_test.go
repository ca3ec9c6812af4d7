package released

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// programVariable asks for the tests with released programs. It is "build" for all of them,
// "newest" for the last release, or a list of the form COMMIT=PATH,COMMIT=PATH.
const programVariable = "HOLDFAST_RELEASED"

// releasedPrograms returns the paths of the released programs by their commits.
func releasedPrograms(t *testing.T) map[string]string {
	t.Helper()
	programs := map[string]string{}
	switch list := os.Getenv(programVariable); list {
	case "":
		t.Skipf("builds the released programs, which takes a minute: run `make upgrade`, or set %s to COMMIT=PATH", programVariable)
	case "build":
		for _, commit := range releases {
			programs[commit] = buildRelease(t, commit)
		}
	case "newest":
		programs[newestRelease] = buildRelease(t, newestRelease)
	default:
		for item := range strings.SplitSeq(list, ",") {
			commit, path, _ := strings.Cut(item, "=")
			require.Contains(t, releases, commit, "%s must be build, newest, or a list of COMMIT=PATH with released commits", programVariable)
			programs[commit] = path
		}
	}
	return programs
}

// buildRelease builds a released program from the repository's history, which a shallow clone
// lacks.
func buildRelease(t *testing.T, commit string) string {
	t.Helper()
	if err := exec.CommandContext(t.Context(), "git", "cat-file", "-e", commit+"^{commit}").Run(); err != nil {
		t.Skipf("there is no commit %s in this repository (a shallow clone?): `git fetch --unshallow` brings it: %v", commit, err)
	}
	source, binary := t.TempDir(), filepath.Join(t.TempDir(), "holdfast")
	root, err := exec.CommandContext(t.Context(), "git", "rev-parse", "--show-toplevel").Output()
	require.NoError(t, err)
	archive := exec.CommandContext(t.Context(), "git", "archive", "--format=tar", commit)
	archive.Dir = string(root[:len(root)-1])
	files, err := archive.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, archive.Start())
	extract(t, files, source, func(name string, _ io.Reader) string { return name })
	_, drained := io.Copy(io.Discard, files) // tar ends with blocks that its reader leaves
	require.NoError(t, errors.Join(drained, archive.Wait()))

	build := exec.CommandContext(t.Context(), "go", "build", "-buildvcs=false", "-o", binary, "./cmd/holdfast")
	build.Dir = source
	out, err := build.CombinedOutput()
	require.NoError(t, err, "building the released program: %s", out)
	return binary
}
