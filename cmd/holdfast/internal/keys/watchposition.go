package keys

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/internal/bounded"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/osio"
)

// maxPositionFile bounds what is read of a position file. A position takes at most 14 bytes for
// each partition.
const maxPositionFile = 1 << 20

// positionFile is the file of `watch --resume`. It has one line: the token of the watch in base64.
type positionFile struct {
	// name is as the user gave it, and path has its symbolic links resolved, so that replacing the
	// file keeps them. Both are empty without --resume.
	name, path string
	// token is what the file has now, nil if the file does not exist.
	token []byte
}

// openPosition reads a position file, which need not exist yet.
func openPosition(name string) (*positionFile, error) {
	p := &positionFile{name: name, path: name}
	if name == "" {
		return p, nil
	}
	info, err := os.Stat(name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return p, nil
	case err != nil:
		return nil, fmt.Errorf("--resume: %w", err)
	case !info.Mode().IsRegular():
		return nil, exit.Usagef("name a file in which the position can be saved", "--resume: %s is not a regular file", name)
	}
	if p.path, err = filepath.EvalSymlinks(name); err != nil {
		return nil, fmt.Errorf("--resume: %w", err)
	}
	text, err := bounded.ReadFile(p.path, maxPositionFile)
	switch {
	case errors.Is(err, bounded.ErrTooLarge):
		return nil, exit.Usagef("name another file", "--resume: %s is not a watch position file: it is larger than %d MiB", name, maxPositionFile>>20)
	case err != nil:
		return nil, fmt.Errorf("--resume: %w", err)
	}
	if p.token, err = base64.RawURLEncoding.AppendDecode(nil, bytes.TrimSpace(text)); err != nil || len(p.token) == 0 {
		return nil, exit.Usagef("delete it to start again, or name another file", "--resume: %s is not a watch position file", name)
	}
	return p, nil
}

// save replaces the file atomically and durably, unless it has the token already.
func (p *positionFile) save(token []byte) error {
	if p.name == "" || bytes.Equal(token, p.token) {
		return nil
	}
	if err := env.ReplaceFile(osio.RealFS(), p.path, append(base64.RawURLEncoding.AppendEncode(nil, token), '\n')); err != nil {
		return fmt.Errorf("cannot save the position in %s: %w", p.name, err)
	}
	p.token = token
	return nil
}
