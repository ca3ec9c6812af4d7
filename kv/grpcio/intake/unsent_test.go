package intake

import (
	"context"
	"io"
	"math/rand/v2"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/net/http2"

	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
)

type unsentBytes struct{ atomic.Int64 }

func (u *unsentBytes) RemoveUnsent(bytes int) { u.Add(int64(-bytes)) }

// INTAKE-6: only a call's own frames or its end release its response, and the end does not while
// the client leaves the connection unread.
func TestCanceledResponsesCountUntilTheClientReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 1 << 20
		server, client := net.Pipe()
		n := (&Intake{}).newConn(server)
		defer n.Close()
		var unsent unsentBytes
		for _, stream := range []uint32{1, 3} {
			n.calls[stream] = &call{conn: n, limits: &Limits{Budget: &Budget{}}, usage: &usage{}, closed: make(chan struct{})}
			unsent.Add(size)
			TrackUnsent(context.WithValue(t.Context(), callKey{}, n.calls[stream]), size, &unsent)
		}
		write := func(stream uint32, bytes int) {
			go func() { assert.NoError(t, http2.NewFramer(n, nil).WriteData(stream, false, make([]byte, bytes))) }()
			synctest.Wait()
		}

		write(5, dial.BufferBytes-frameHeaderBytes)
		n.closeCall(1)
		assert.EqualValues(t, 2*size, unsent.Load())
		go func() { _, _ = io.Copy(io.Discard, client) }()
		synctest.Wait()
		require.EqualValues(t, 2*size-dial.BufferBytes, unsent.Load(), "gRPC is still behind")
		write(3, 100)
		require.EqualValues(t, size-100, unsent.Load())
		n.closeCall(3)
		require.Zero(t, unsent.Load())
	})
}

// INTAKE-6: whatever calls a client makes and cancels, the account covers every response that was
// queued since the client stopped reading, and only those of open calls once it has caught up.
func TestUnsentBytesUnderRandomCalls(t *testing.T) {
	for seed := range uint64(20) {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			server, client := net.Pipe()
			n := (&Intake{}).newConn(server)
			defer n.Close()
			write := func(bytes int) {
				go func() { _ = http2.NewFramer(n, nil).WriteData(1, false, make([]byte, bytes-frameHeaderBytes)) }()
				synctest.Wait()
			}
			read := func(bytes int) {
				_, err := io.CopyN(io.Discard, client, int64(bytes))
				require.NoError(t, err)
				synctest.Wait()
			}

			var unsent unsentBytes
			open := map[uint32]int{}
			openBytes, canceledBytes, reading := 0, 0, true
			for step := range uint32(100) {
				switch action := random.IntN(5); {
				case action < 2:
					stream := 3 + 2*step
					size := 1 + random.IntN(1<<20)
					n.calls[stream] = &call{conn: n, limits: &Limits{Budget: &Budget{}}, usage: &usage{}, closed: make(chan struct{})}
					unsent.Add(int64(size))
					TrackUnsent(context.WithValue(t.Context(), callKey{}, n.calls[stream]), size, &unsent)
					open[stream] = size
					openBytes += size
				case action < 4:
					stream := 3 + 2*random.Uint32N(step+1)
					n.closeCall(stream)
					openBytes -= open[stream]
					if !reading {
						canceledBytes += open[stream]
					}
					delete(open, stream)
				case reading:
					write(dial.BufferBytes)
					reading = false
				default:
					read(dial.BufferBytes)
					write(100)
					read(100)
					reading = true
					canceledBytes = 0
				}
				require.EqualValues(t, openBytes+canceledBytes, unsent.Load(), "seed %d, step %d", seed, step)
			}
		})
	}
}
