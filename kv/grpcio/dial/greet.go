package dial

import (
	"bytes"
	"context"
	"io"
	"net"

	"golang.org/x/net/http2"
)

// greet sends the HTTP/2 preface in gRPC's place, and waits until the node responds. gRPC would
// apply KeepAlive to that wait, and give up on a slow proxy before OpenTimeout. With TLS the node
// has responded already.
func greet(ctx context.Context, conn net.Conn) net.Conn {
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	preface := bytes.NewBufferString(http2.ClientPreface)
	// Nodes recognize their own clients by these settings, which gRPC then repeats.
	_ = http2.NewFramer(preface, nil).WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: StreamWindow})
	// gRPC notices a broken connection itself.
	_, _ = conn.Write(preface.Bytes())
	first := make([]byte, 1)
	n, _ := conn.Read(first)
	return &greeted{Conn: conn, in: io.MultiReader(bytes.NewReader(first[:n]), conn), sent: len(http2.ClientPreface)}
}

// greeted is a connection after greet.
type greeted struct {
	net.Conn
	in io.Reader
	// sent is how many of gRPC's next bytes greet has sent already.
	sent int
}

// Read implements net.Conn.
func (c *greeted) Read(b []byte) (int, error) { return c.in.Read(b) }

// Write implements net.Conn.
func (c *greeted) Write(b []byte) (int, error) {
	skipped := min(c.sent, len(b))
	c.sent -= skipped
	if skipped == len(b) {
		return skipped, nil
	}
	n, err := c.Conn.Write(b[skipped:])
	return skipped + n, err
}
