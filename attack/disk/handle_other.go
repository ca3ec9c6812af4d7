//go:build !linux || !(amd64 || arm64)

package disk

import (
	"io/fs"

	"github.com/holdfastdb/holdfast/attack/sandbox"
)

// Rules implements sandbox.Handler. It is never called on this platform, where New fails.
func (d *Disk) Rules() []sandbox.Rule { return nil }

// Handle implements sandbox.Handler. It is never called on this platform, where New fails.
func (d *Disk) Handle(*sandbox.Call) sandbox.Action { return sandbox.Continue }

func idOf(fs.FileInfo) fileID { return fileID{} }

func hasName(fs.FileInfo) bool { return true }
