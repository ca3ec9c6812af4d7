//go:build !linux

package relay

import (
	"fmt"
	"net"
	"runtime"
)

// CheckOwners returns the reason why Owners does not work on this system.
func CheckOwners() error {
	return fmt.Errorf("on %s, the proxy cannot tell which node has opened a connection", runtime.GOOS)
}

// Owners cannot tell who connects here: everybody is Outside, and links cannot be told apart.
func Owners(func() map[int]uint64) func(net.Conn) uint64 {
	return func(net.Conn) uint64 { return Outside }
}
