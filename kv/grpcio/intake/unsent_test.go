package intake

import (
	"context"
	"io"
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
