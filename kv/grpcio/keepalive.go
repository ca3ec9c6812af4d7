package grpcio

import (
	"slices"
	"time"

	"golang.org/x/net/http2"

	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/grpcio/intake"
)

const (
	// pingAfter is how long a connection may be silent before the node pings it.
	pingAfter = 5 * time.Second
	// maxClientPause is how long a standard client may take to respond to a ping. Some gRPC
	// libraries respond only while their program is idle.
	maxClientPause = 15 * time.Minute
	// vanishedAfter is how long its kernel may take to acknowledge the ping.
	vanishedAfter = 15 * time.Second
	// minPingInterval is the interval below which a client's pings count as abuse.
	minPingInterval = 100 * time.Millisecond
)

// isNative reports whether a connection was opened by dial.Node, in this or an earlier release.
// Such a client is a node, the Go client or the command line: it responds to pings at once, repeats
// requests safely, and chooses its nodes itself. All others are standard clients. A connection must
// be classified before its first call, when the settings are all that is known about it.
func isNative(l *intake.Link) bool {
	return slices.Equal(l.Settings, []http2.Setting{{ID: http2.SettingInitialWindowSize, Val: dial.StreamWindow}})
}

// superviseLink closes a connection once its other side is dead (GRPC-16). gRPC sends the pings,
// but has only one timeout for all connections, which is maxClientPause.
func superviseLink(l *intake.Link) {
	n := connFrom(l.RemoteAddr())
	if n != nil {
		n.speaksGRPC.Store(true)
		n.awaitsPreface.Store(false)
	}
	if isNative(l) {
		closeIfSilent(l, dial.DeadAfter, func() bool { return true })
	} else if n != nil {
		// The kernel's timeout would also end a connection whose paused client has a full buffer.
		dial.SetUserTimeout(n.Conn, 0)
		closeIfSilent(l, vanishedAfter, func() bool { return dial.Retransmitting(n.Conn) })
	}
}

// closeIfSilent closes a connection if nothing has arrived since a ping, and dead agrees. It checks
// that at the given interval.
func closeIfSilent(l *intake.Link, interval time.Duration, dead func() bool) {
	l.OnPing = func() {
		frames := l.Frames()
		var check func()
		check = func() {
			switch {
			case l.Frames() != frames || l.Context().Err() != nil:
			case dead():
				l.Close()
			default:
				time.AfterFunc(interval, check)
			}
		}
		time.AfterFunc(interval, check)
	}
}
