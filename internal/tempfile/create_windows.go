package tempfile

import (
	"cmp"
	"crypto/rand"
	"os"
	"path/filepath"

	"golang.org/x/sys/windows"
)

// Create creates a file in dir that Windows deletes when its handle is closed.
func Create(dir string) (*os.File, error) {
	name := filepath.Join(cmp.Or(dir, os.TempDir()), "holdfast-temp-"+rand.Text())
	return os.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL|windows.O_FILE_FLAG_DELETE_ON_CLOSE, 0o600)
}
