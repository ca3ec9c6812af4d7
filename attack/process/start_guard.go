//go:build linux && (amd64 || arm64)

package process

import (
	"os"

	"github.com/holdfastdb/holdfast/attack/sandbox"
)

// guarded is the tree below the guard of package sandbox.
type guarded struct{ *sandbox.Process }

func (g guarded) Main() *os.Process { return g.Program }

func startTree(cfg sandbox.Config) (Tree, error) {
	p, err := sandbox.Start(cfg)
	return guarded{p}, err
}
