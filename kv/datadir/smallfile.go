package datadir

import (
	"errors"
	"io"

	"github.com/holdfastdb/holdfast/kv/env"
)

// maxSmallFile is far more than any file of a data directory, other than the log and the engine,
// ever contains.
const maxSmallFile = 4 << 20

// readSmallFile returns the content of such a file. It truncates a file that has grown beyond
// maxSmallFile, so that the caller's usual checks report the file as damaged.
func readSmallFile(files env.FS, name string) ([]byte, error) {
	f, err := files.Open(name)
	if err != nil {
		return nil, err
	}
	data, err := io.ReadAll(io.LimitReader(f, maxSmallFile))
	return data, errors.Join(err, f.Close())
}
