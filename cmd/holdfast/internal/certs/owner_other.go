//go:build !unix

package certs

import (
	"io/fs"
	"os"
)

// keepOwner does nothing here: a new file inherits its permissions from the directory.
func keepOwner(*os.File, fs.FileInfo) error { return nil }
