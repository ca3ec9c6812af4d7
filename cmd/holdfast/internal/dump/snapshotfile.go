package dump

import (
	"archive/zip"
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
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
	if head, _ := raw.Peek(len(zipMagic)); string(head) == zipMagic {
		if !regular {
			in = raw
		}
		return openZipped(ctx, in, progress)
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

const zipMagic = "PK\x03\x04"

// openZipped is openKeyspaceInput for a zip archive with one file, as k3s stores its snapshots.
func openZipped(ctx context.Context, in io.Reader, progress snapfile.Progress) (_ io.Reader, isSnapshot bool, err error) {
	archive, isFile := in.(*os.File)
	if !isFile { // An archive is read from its end.
		if archive, err = keyspaces.Scratch().Copy(in, progress); err != nil {
			return nil, false, err
		}
		defer archive.Close()
	}
	info, err := archive.Stat()
	if err != nil {
		return nil, false, err
	}
	zipped, err := zip.NewReader(archive, info.Size())
	if err != nil {
		return nil, false, fmt.Errorf("the zip archive is truncated or damaged: %w", err)
	}
	files := slices.DeleteFunc(zipped.File, func(f *zip.File) bool {
		return f.FileInfo().IsDir() || strings.HasPrefix(f.Name, "__MACOSX/")
	})
	if len(files) != 1 {
		return nil, false, fmt.Errorf("the zip archive has %d files: unpack it, and import the snapshot", len(files))
	}
	content, err := files[0].Open()
	if err != nil {
		return nil, false, fmt.Errorf("%q in the zip archive: %w", files[0].Name, err)
	}
	defer content.Close()
	unpacked := bufio.NewReader(interruptible(ctx, content))
	head, _ := unpacked.Peek(snapfile.HeaderSize)
	isSnapshot = snapfile.IsSnapshot(head)
	copied, err := keyspaces.Scratch().Copy(unpacked, progress)
	if err != nil {
		return nil, false, fmt.Errorf("unpack the zip archive: %w", err)
	}
	return copied, isSnapshot, nil
}
