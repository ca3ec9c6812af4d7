//go:build !unix

package process

import (
	"fmt"
	"os/exec"
	"runtime"

	"github.com/holdfastdb/holdfast/attack/sandbox"
)

var errUnsupported = fmt.Errorf("programs cannot be supervised on %s; use Linux (WSL 2 on Windows) or macOS", runtime.GOOS)

func startTree(sandbox.Config) (Tree, error) { return nil, errUnsupported }

func startDetached(*exec.Cmd) error { return errUnsupported }
