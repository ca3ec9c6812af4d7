package backup

import (
	"crypto/rand"
	"os"
	"path/filepath"

	"golang.org/x/sys/windows"
)

// createAnonymous creates a temporary file that Windows deletes when its handle is closed.
func createAnonymous() (*os.File, error) {
	name := filepath.Join(os.TempDir(), "holdfast-restore-"+rand.Text())
	return os.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL|windows.O_FILE_FLAG_DELETE_ON_CLOSE, 0o600)
}
