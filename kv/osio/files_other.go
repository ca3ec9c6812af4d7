//go:build !unix

package osio

import (
	"io"
	"os"
)

// lockShared opens a file that the process may not write. On systems that lock files by opening
// them, this fails while another process has the file open for writing.
func lockShared(name string) (io.Closer, error) { return os.Open(name) }

// MaxFiles returns how many files and connections the process may have open, 0 if that is not
// known.
func MaxFiles() int { return 0 }
