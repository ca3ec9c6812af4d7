package client

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Lock never leaves its caller with an unknown outcome of a rejected write. It either gets the lock
// or reports the rejection. Method: a server that ignores the first attempt to join the queue, and
// rejects that write when it is repeated.
func TestLocksSettleARejectionAfterALostAttempt(t *testing.T) {
	for name, staysFull := range map[string]bool{"the disk stays full": true, "space returns": false} {
		t.Run(name, func(t *testing.T) {
			var lost, rejoined atomic.Bool
			store := newFakeStore()
			c := open(t, Config{AttemptTimeout: 200 * time.Millisecond}, serve(t, 1, "", func(req *kvpb.Request) *kvpb.Response {
				joins := req.Kind == kvpb.RequestKind_WRITE && req.LockQuery != nil
				switch {
				case joins && !lost.Swap(true):
					return nil
				case joins && (staysFull || !rejoined.Load()):
					return &kvpb.Response{Code: kvpb.Code_INVALID, Reason: kvpb.Reason_NO_SPACE}
				}
				return store.execute(req)
			}))
			options := LockOptions{TTL: time.Minute, OnRetry: func(error) { rejoined.Store(true) }}
			_, err := c.Lock(patient(t), "job", options)
			if staysFull {
				require.ErrorIs(t, err, ErrNoSpace)
			} else {
				require.NoError(t, err)
			}
			require.True(t, rejoined.Load())
		})
	}
}
