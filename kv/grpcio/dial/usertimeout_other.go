//go:build !linux

package dial

import (
	"net"
	"time"
)

func SetUserTimeout(net.Conn, time.Duration) {}

// Retransmitting reports false, because only Linux is asked about the state of a connection.
func Retransmitting(net.Conn) bool { return false }
