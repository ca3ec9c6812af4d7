package cli_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
	"github.com/holdfastdb/holdfast/internal/output"
)

// watchUntil runs `holdfast watch` until done returns true for its output, then interrupts it and
// returns both outputs.
func watchUntil(t *testing.T, env map[string]string, done func(out string) bool, args ...string) (string, string) {
	var out, talk output.Buffer
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	if done("") {
		interrupt()
	}
	code := make(chan int, 1)
	go func() { code <- newApp("", &out, &talk, env).Run(ctx, append([]string{"watch"}, args...)) }()
	for len(code) == 0 && !done(out.String()) {
		time.Sleep(5 * time.Millisecond)
	}
	interrupt()
	require.Equal(t, exit.OK, <-code, &talk)
	return out.String(), talk.String()
}

// A watch shows changes as lines or as JSON, saves its position in a file, and rejects a file that
// is not a position.
func TestWatchShowsChangesAndKeepsItsPosition(t *testing.T) {
	p := newProgram(t)
	p.Put("user1", "john", "other", "x", "user\t2", "jane")
	has := func(text string) func(string) bool {
		return func(out string) bool { return strings.Contains(out, text) }
	}
	asText, asJSON := filepath.Join(t.TempDir(), "text"), filepath.Join(t.TempDir(), "json")
	out, talk := watchUntil(t, p.env, has("john\n"), "--prefix", "user", "--state", "--resume", asText)
	require.Equal(t, "put\t\"user\\t2\"\tjane\nput\tuser1\tjohn\n", out)
	require.Empty(t, talk)
	out, _ = watchUntil(t, p.env, has("synced"), "--prefix", "user", "--state", "--resume", asJSON, "-o", "json")
	require.Equal(t, p.Versions(`{"event":"reset"}
{"event":"put","key":"user\t2","value":"jane","version":<user`+"\t"+`2>}
{"event":"put","key":"user1","value":"john","version":<user1>}
{"event":"synced"}
`), out)

	p.succeed(t, "delete", "user\t2")
	out, _ = watchUntil(t, p.env, has("\n"), "--prefix", "user", "--resume", asText)
	require.Equal(t, "delete\t\"user\\t2\"\n", out)
	out, _ = watchUntil(t, p.env, has("\n"), "--prefix", "user", "--resume", asJSON, "-o", "json")
	require.Regexp(t, `^\{"event":"delete","key":"user\\t2","version":\d+\}\n$`, out)

	position := asText
	require.NoError(t, os.WriteFile(position, []byte("my notes"), 0o600))
	p.fail(t, exit.Usage, "is not a watch position file", "watch", "--resume", position)
	code, _, talk := p.run("watch", "a", "--prefix", "b")
	require.Equal(t, exit.Usage, code, talk)
}

// A file that cannot be a position is rejected without being read or replaced.
func TestWatchRejectsInvalidPositionFiles(t *testing.T) {
	huge := testnode.File(t, "huge", "")
	require.NoError(t, os.Truncate(huge, 2<<30))
	for name, says := range map[string]string{huge: "larger than 1 MiB", os.DevNull: "not a regular file", t.TempDir(): "not a regular file"} {
		offline(t).fail(t, exit.Usage, says, "watch", "--resume", name)
	}
}

// A user with a grant for one prefix can watch it. A later run shows the changes since the previous
// run, also if that run saw no change, or was stopped before it had begun.
func TestUserWithAPrefixResumesAWatch(t *testing.T) {
	p, token := startWithPrefixUser(t, "--read")
	dir := t.TempDir()

	watch := func(position string, done func(out string) bool) (string, string) {
		return watchUntil(t, p.env, done, "--prefix=job/", "--token-file", token, "--resume", position)
	}
	shown := func(out string) bool { return out != "" }
	begun, notBegun := filepath.Join(dir, "begun"), filepath.Join(dir, "not-begun")
	watch(begun, func(string) bool { _, err := os.Stat(begun); return err == nil })
	watch(notBegun, func(string) bool { return true })
	p.output("put job/1 between")

	out, talk := watch(begun, shown)
	require.Equal(t, "put\tjob/1\tbetween\n", out)
	require.Empty(t, talk)
	out, talk = watch(notBegun, shown)
	require.Equal(t, "put\tjob/1\tbetween\n", out)
	require.Contains(t, talk, "some changes are not known any more")
	p.fail(t, exit.Denied, "", "watch", "other", "--resume", begun)
}
