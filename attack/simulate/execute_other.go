//go:build !linux || !(amd64 || arm64)

package simulate

import "testing"

const canSimulate = false

func logInSimulation(string, ...any) bool { return false }

// executeJob is never called on this platform, where no program is built.
func (s *session) executeJob(*testing.T) {}
