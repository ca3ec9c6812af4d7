//go:build !windows

package backup

import (
	"errors"
	"os"
)

// createAnonymous creates a temporary file and removes its name before anything is written to it.
func createAnonymous() (*os.File, error) {
	f, err := os.CreateTemp("", "holdfast-restore-*")
	if err != nil {
		return nil, err
	}
	if err := os.Remove(f.Name()); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}
