package connect

import (
	"cmp"
	"context"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
)

// minPatience is how long Open waits at least.
const minPatience = 2 * time.Second

// openTimes maps each address to the time that its last connection took to open.
var openTimes sync.Map

// patience returns how long Open waits.
func patience() (limit time.Duration) {
	for _, took := range openTimes.Range {
		limit = max(limit, minPatience, 2*took.(time.Duration))
	}
	return cmp.Or(limit, dial.OpenTimeout)
}

// Hurry keeps Open from waiting long for the first connection. It is for a process that can go on
// even if no node is reachable.
func Hurry() { openTimes.Store("", time.Duration(0)) }

// Open is Node for a caller that asks several nodes at once, and can do without some. It waits
// until the connection is open or has failed, so that the timeout of a call need not allow for
// that.
//
// A node that is down must not hold up the command, but all connections may be slow. So Open waits
// twice as long as the slowest node took, and up to dial.OpenTimeout for the first connection.
func Open(ctx context.Context, address string) (*grpc.ClientConn, error) {
	conn, err := Node(ctx, address, dial.Patient())
	if err != nil {
		return nil, err
	}
	begin := time.Now()
	for {
		state := conn.GetState()
		switch {
		case state == connectivity.Ready:
			openTimes.Store(address, time.Since(begin))
			return conn, nil
		case state == connectivity.TransientFailure: // the first call reports the cause
			return conn, nil
		case ctx.Err() != nil || time.Since(begin) >= patience():
			_ = conn.Close() // it has no calls
			return nil, status.Error(codes.DeadlineExceeded, "the connection did not open")
		}
		conn.Connect()
		// Another connection may change the limit meanwhile.
		step, cancel := context.WithTimeout(ctx, retryPause)
		conn.WaitForStateChange(step, state)
		cancel()
	}
}
