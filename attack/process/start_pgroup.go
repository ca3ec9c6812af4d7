//go:build unix && !(linux && (amd64 || arm64))

package process

import "github.com/holdfastdb/holdfast/attack/sandbox"

func startTree(cfg sandbox.Config) (Tree, error) { return startProcessGroup(cfg) }
