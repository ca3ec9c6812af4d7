package connect

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
)

// minPatience is how long Open waits at least.
const minPatience = 2 * time.Second

// patience is how long Open waits, or 0 until the process has opened a connection.
var patience atomic.Int64

// Hurry keeps Open from waiting long for the first connection. It is for a process that can go on
// even if no node is reachable.
func Hurry() { patience.CompareAndSwap(0, int64(minPatience)) }

// Open is Node for a caller that asks several nodes at once, and can do without some. It waits until
// the connection is open or has failed, so that the timeout of a call need not allow for that.
//
// A node that is down must not hold up the command, but all connections may be slow. So Open waits
// twice as long as the last connection took, and up to dial.OpenTimeout for the first one.
func Open(ctx context.Context, address string) (*grpc.ClientConn, error) {
	conn, err := Node(ctx, address, dial.Patient())
	if err != nil {
		return nil, err
	}
	begin := time.Now()
	for {
		state := conn.GetState()
		limit := cmp.Or(time.Duration(patience.Load()), dial.OpenTimeout)
		switch {
		case state == connectivity.Ready:
			patience.Store(int64(max(2*time.Since(begin), minPatience)))
			return conn, nil
		case state == connectivity.TransientFailure: // the first call reports the cause
			return conn, nil
		case ctx.Err() != nil || time.Since(begin) >= limit:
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
