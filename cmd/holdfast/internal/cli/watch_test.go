package cli_test

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/testsuite/output"
)

// A watch shows changes as lines or as JSON, keeps its position in a file, and refuses one that has
// none.
func TestWatchShowsChangesAndKeepsItsPosition(t *testing.T) {
	p := newProgram()
	code, _, talk := p.run("put", "user1", "john", "other", "x")
	require.Equal(t, exit.OK, code, talk)
	position := filepath.Join(t.TempDir(), "position")
	code, out, talk := p.run("watch", "--prefix", "user", "--resume", position)
	require.Equal(t, exit.OK, code, talk)
	require.Equal(t, "put\tuser1\tjohn\ndelete\t\"a\\tb\"\n", out)
	require.Contains(t, talk, "some changes are not known any more")
	require.FileExists(t, position)

	code, out, talk = p.run("watch", "--prefix", "user", "--state", "--resume", position, "-o", "json")
	require.Equal(t, exit.OK, code, talk)
	require.Equal(t, `{"event":"reset"}
{"event":"put","key":"user1","value":"john","version":1}
{"event":"delete","key":"a\tb"}
{"event":"synced"}
`, out)

	require.NoError(t, os.WriteFile(position, []byte("my notes"), 0o600))
	code, _, talk = p.run("watch", "--resume", position)
	require.Equal(t, exit.Usage, code)
	require.Contains(t, talk, "has no position of a watch")
	code, _, talk = p.run("watch", "a", "--prefix", "b")
	require.Equal(t, exit.Usage, code, talk)
}

// A file that cannot be a position is refused without being read or replaced.
func TestWatchRefusesWhatIsNoPositionFile(t *testing.T) {
	huge := filepath.Join(t.TempDir(), "huge")
	require.NoError(t, os.WriteFile(huge, nil, 0o600))
	require.NoError(t, os.Truncate(huge, 2<<30))
	for name, says := range map[string]string{huge: "larger than 1 MiB", os.DevNull: "not a regular file", t.TempDir(): "not a regular file"} {
		code, _, talk := newProgram().run("watch", "--resume", name)
		require.Equal(t, exit.Usage, code, talk)
		require.Contains(t, talk, says)
	}
}

// A user with a grant for one prefix can watch it. A later run shows the changes since the previous
// run, also if that run saw no change, or was stopped before it had begun.
func TestUserWithAPrefixResumesAWatch(t *testing.T) {
	dir, env, operator := startWithPrefixUser(t, "--read")
	token := filepath.Join(dir, "token")

	// watch runs until done returns true for its output, and then interrupts it.
	watch := func(position string, done func(out string) bool) (string, string) {
		var out, talk output.Buffer
		ctx, interrupt := context.WithCancel(t.Context())
		defer interrupt()
		if done("") {
			interrupt()
		}
		code := make(chan int, 1)
		go func() {
			code <- realApp("", &out, &talk, env).Run(ctx, []string{"watch", "--prefix=job/", "--token-file", token, "--resume", position})
		}()
		for len(code) == 0 && !done(out.String()) {
			time.Sleep(5 * time.Millisecond)
		}
		interrupt()
		require.Equal(t, exit.OK, <-code, &talk)
		return out.String(), talk.String()
	}
	shown := func(out string) bool { return out != "" }
	begun, notBegun := filepath.Join(dir, "begun"), filepath.Join(dir, "not-begun")
	watch(begun, func(string) bool { _, err := os.Stat(begun); return err == nil })
	watch(notBegun, func(string) bool { return true })
	operator("put job/1 between")

	out, talk := watch(begun, shown)
	require.Equal(t, "put\tjob/1\tbetween\n", out)
	require.Empty(t, talk)
	out, talk = watch(notBegun, shown)
	require.Equal(t, "put\tjob/1\tbetween\n", out)
	require.Contains(t, talk, "some changes are not known any more")
	require.Equal(t, exit.Denied, realApp("", io.Discard, io.Discard, env).Run(t.Context(), []string{"watch", "other", "--resume", begun}))
}
