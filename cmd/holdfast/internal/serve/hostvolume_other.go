//go:build !linux

package serve

import "errors"

// volumeOf is not supported: production nodes run on Linux.
func volumeOf(string) (volume, error) { return volume{}, errors.ErrUnsupported }
