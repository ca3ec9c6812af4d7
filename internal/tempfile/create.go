//go:build !windows

package tempfile

import (
	"errors"
	"os"
)

// Create creates a file in dir and removes its name before anything is written to it.
func Create(dir string) (*os.File, error) {
	f, err := os.CreateTemp(dir, "holdfast-temp-*")
	if err != nil {
		return nil, err
	}
	if err := os.Remove(f.Name()); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}
