package dump

import (
	"bufio"
	"context"
	"errors"
	"io"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/keyspaces"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/textfile"
	"github.com/holdfastdb/holdfast/kv/etcd/snapfile"
)

const scratchHint = "set TMPDIR to a directory with more room"

// showBytes returns a function that shows the steps of a command once it has run for a second.
func showBytes(live *style.Live) snapfile.Progress {
	next := time.Now().Add(time.Second)
	return func(step string, done, total int64) {
		if time.Now().Before(next) {
			return
		}
		next = time.Now().Add(100 * time.Millisecond)
		text := step + ": " + style.Size(done)
		if total != 0 {
			text += " of " + style.Size(total)
		}
		live.Show(step, text)
	}
}

// openKeyspaceInput returns a snapshot as a file, and any other input as a reader. That is a file
// too if twice is set. A temporary copy is made where necessary, which the caller must close.
func openKeyspaceInput(ctx context.Context, in io.Reader, twice bool, progress snapfile.Progress) (_ io.Reader, isSnapshot bool, _ error) {
	ahead := readAhead(in)
	regular := ahead != nil
	if !regular {
		ahead = in
	}
	raw := bufio.NewReader(interruptible(ctx, ahead))
	// The reader of a dump reports an input that is too short.
	if head, _ := raw.Peek(snapfile.HeaderSize); regular && snapfile.IsSnapshot(head) {
		return in, true, nil
	}
	unpacked, err := textfile.Unpack(raw, 64<<10)
	if err != nil {
		return nil, false, err
	}
	head, _ := unpacked.Peek(snapfile.HeaderSize)
	isSnapshot = snapfile.IsSnapshot(head)
	switch {
	case isSnapshot:
	case regular:
		return in, false, nil
	case !twice:
		return unpacked, false, nil
	}
	copied, err := keyspaces.Scratch().Copy(unpacked, progress)
	if errors.Is(err, io.ErrUnexpectedEOF) {
		err = errors.New("the compressed file is truncated")
	}
	return copied, isSnapshot, err
}
