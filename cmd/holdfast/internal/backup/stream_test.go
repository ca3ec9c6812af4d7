//go:build unix

package backup

import (
	"bytes"
	"context"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/kv/env"
)

// A named pipe works as the target of create, and as the input of check, list and restore.
func TestPipesWorkLikeFiles(t *testing.T) {
	pipe := filepath.Join(t.TempDir(), "pipe")
	require.NoError(t, syscall.Mkfifo(pipe, 0o600))
	b, m := newBench(t, pipe), newModel(1)
	m.put("a", "secret")
	received := make(chan []byte)
	go func() {
		data, _ := os.ReadFile(pipe)
		received <- data
	}()
	done := b.create(m, createOptions{})
	data := <-received
	require.Len(t, data, int(done.Bytes))

	through := func(data []byte, command func(context.Context, string) error) error {
		sent := make(chan error)
		go func() { sent <- os.WriteFile(pipe, data, 0) }()
		err := command(t.Context(), pipe)
		require.NoError(t, <-sent)
		return err
	}
	require.NoError(t, through(data, b.s.check))
	require.NoError(t, through(data, b.s.list))
	require.Equal(t, exit.Violation, exit.Code(through(data[:len(data)-1], b.s.check)))
	require.NoError(t, through(data, func(ctx context.Context, place string) error {
		from, err := b.s.open(ctx, place, choice{})
		require.NoError(t, err)
		defer from.close()
		for range 2 {
			found, err := (&restoration{streams: b.s.streams, from: from}).measure(ctx)
			require.NoError(t, err)
			require.Equal(t, 1, found.keys)
		}
		return nil
	}))
	b.s.streams.In = bytes.NewReader(data)
	require.NoError(t, b.s.check(t.Context(), "/dev/stdin"))
}

// The copy of a stream has no name while it is being made, so no signal can leave it behind. A
// command that waits for a pipe ends with its context.
func TestAStalledPipeLeavesNothingAndBlocksNothing(t *testing.T) {
	b, m := newBench(t, t.TempDir()), newModel(1)
	m.put("a", "secret")
	data, err := os.ReadFile(b.create(m, createOptions{}).File)
	require.NoError(t, err)
	temporary := t.TempDir()
	t.Setenv("TMPDIR", temporary)
	r, w := io.Pipe()
	defer w.Close()
	b.s.streams.In, b.s.streams.Out = r, w

	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() { ended <- b.s.restore(ctx, &restoreOptions{}, "-") }()
	for _, part := range [][]byte{data[:len(data)-1], data[len(data)-1:]} { // the first part is in the copy then
		_, err = w.Write(part)
		require.NoError(t, err)
	}
	left, err := os.ReadDir(temporary)
	require.NoError(t, err)
	require.Empty(t, left)
	cancel()
	require.ErrorIs(t, <-ended, exit.ErrInterrupted)

	r, w = io.Pipe()
	defer r.Close()
	b.s.streams.Out = w
	ctx, cancel = context.WithCancel(t.Context())
	go func() {
		_, err := b.s.createIn(ctx, &creation{take: m.take, live: b.s.streams.Live()}, &createOptions{}, "-")
		ended <- err
	}()
	_, err = r.Read(make([]byte, 1))
	require.NoError(t, err)
	cancel()
	require.ErrorIs(t, <-ended, exit.ErrInterrupted)
}

// Only the owner can read a backup, even if a file with a looser mode was in its place.
func TestBackupsArePrivate(t *testing.T) {
	path := filepath.Join(t.TempDir(), "all.backup")
	for _, name := range []string{path, path + env.TempSuffix} {
		require.NoError(t, os.WriteFile(name, nil, 0o644))
	}
	newBench(t, path).create(newModel(1), createOptions{})
	info, err := os.Stat(path)
	require.NoError(t, err)
	require.Equal(t, os.FileMode(0o600), info.Mode())
}
