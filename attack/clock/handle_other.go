//go:build !linux || !(amd64 || arm64)

package clock

import "github.com/holdfastdb/holdfast/attack/sandbox"

// Rules implements sandbox.Handler. It is never called on this platform, which has no sandbox.
func (c *Clock) Rules() []sandbox.Rule { return nil }

// Handle implements sandbox.Handler. It is never called on this platform, which has no sandbox.
func (c *Clock) Handle(*sandbox.Call) sandbox.Action { return sandbox.Continue }
