package bridge

import (
	"bytes"
	"io"
	"net"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

// scriptedConn is a client that sends fixed bytes, and ignores all responses.
type scriptedConn struct {
	net.Conn
	sent io.Reader
}

func (c scriptedConn) Read(b []byte) (int, error)  { return c.sent.Read(b) }
func (c scriptedConn) Write(b []byte) (int, error) { return len(b), nil }

// Whatever a client sends, gRPC gets whole frames of a legal size. Without a plain request, they
// are the client's own (BRIDGE-1).
func FuzzRequests(f *testing.F) {
	call := func(stream uint32) []byte {
		return appendBlock(nil, stream, 0, hpack.HeaderField{Name: "content-type", Value: grpcContentType})
	}
	plain := appendBlock(nil, 3, 0, hpack.HeaderField{Name: ":path", Value: "/v3/watch"}, hpack.HeaderField{Name: "expect", Value: "100-continue"})
	padded := appendFrame(nil, http2.FrameData, http2.FlagDataPadded, 3, []byte("\x02{}\x00\x00"))
	trailers := appendBlock(nil, 3, http2.FlagHeadersEndStream)
	reset := appendFrame(nil, http2.FrameRSTStream, 0, 3, make([]byte, 4))
	f.Add(slices.Concat(call(3), padded, reset))
	f.Add(slices.Concat(call(1), plain, padded, trailers, call(5), reset))
	f.Fuzz(func(t *testing.T, frames []byte) {
		sent := slices.Concat([]byte(http2.ClientPreface), frames)
		c := NewConn(scriptedConn{sent: bytes.NewReader(sent)}, []string{"watch"})
		got, _ := io.ReadAll(c)
		require.True(t, c.mixed.Load() || bytes.HasPrefix(sent, got))
		for rest := got[len(http2.ClientPreface):]; len(rest) > 0; rest = rest[frame(rest).size():] {
			require.LessOrEqual(t, frame(rest).size(), min(len(rest), frameHeaderBytes+maxPayload))
		}
	})
}
