//go:build !linux || !(amd64 || arm64)

package sandbox

import (
	"fmt"
	"runtime"
)

func start(Config) (*Process, error) {
	return nil, fmt.Errorf("%w: %s/%s is not supported, only Linux on amd64 and arm64", ErrUnavailable, runtime.GOOS, runtime.GOARCH)
}
