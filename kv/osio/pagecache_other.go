//go:build !linux

package osio

import "github.com/holdfastdb/holdfast/kv/env"

// DropCache does nothing on this system.
func DropCache(env.File) {}
