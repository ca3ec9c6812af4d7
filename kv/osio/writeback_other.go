//go:build !linux

package osio

import "os"

// StartWriteback does nothing on this system.
func StartWriteback(*os.File) {}
