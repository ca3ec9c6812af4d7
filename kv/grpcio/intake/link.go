package intake

import (
	"context"
	"encoding/binary"
	"math"
	"net"
	"sync/atomic"

	"golang.org/x/net/http2"
)

// settingBytes is the size of one setting in a SETTINGS frame, and maxSettings bounds
// Link.Settings.
const settingBytes, maxSettings = 6, 16

// Link is a connection at the level of HTTP/2.
type Link struct {
	// Settings are the first settings that the client has sent.
	Settings []http2.Setting
	// OnPing is called whenever the server sends a ping. It must not block, and may only be set by
	// Config.Connected.
	OnPing func()

	conn   *conn
	frames atomic.Uint64
	closed context.Context
	close  context.CancelFunc
	// conn.writing guards these fields. mayInsert is set if any frame may follow the last one that
	// gRPC has begun to write.
	mayInsert, goAwayDue, goAwaySent bool
}

// announce waits for the client's preface, and passes the link to connected. It leaves it to gRPC
// to reject an invalid preface.
func (n *conn) announce(connected func(*Link) error) error {
	const start = len(http2.ClientPreface)
	peeked, err := n.reader.Peek(start + frameHeaderBytes)
	if err != nil {
		return err
	}
	if h := frameHeader(peeked[start:]); string(peeked[:start]) == http2.ClientPreface && h.kind() == http2.FrameSettings {
		size := min(h.length()/settingBytes, maxSettings) * settingBytes
		if peeked, err = n.reader.Peek(start + frameHeaderBytes + size); err != nil {
			return err
		}
		for b := peeked[start+frameHeaderBytes:]; len(b) > 0; b = b[settingBytes:] {
			n.link.Settings = append(n.link.Settings, http2.Setting{ID: http2.SettingID(binary.BigEndian.Uint16(b)), Val: binary.BigEndian.Uint32(b[2:])})
		}
	}
	return connected(&n.link)
}

// LinkOf returns the connection of a call, or nil if the call did not pass through an Intake.
func LinkOf(ctx context.Context) *Link {
	if c := callOf(ctx); c != nil {
		return &c.conn.link
	}
	return nil
}

// Conn returns the connection from Config.Credentials.
func (l *Link) Conn() net.Conn { return l.conn.Conn }

// RemoteAddr returns the address of the client.
func (l *Link) RemoteAddr() net.Addr { return l.conn.RemoteAddr() }

// Frames returns the number of frames that have arrived.
func (l *Link) Frames() uint64 { return l.frames.Load() }

// Context returns a context that ends when the connection is closed.
func (l *Link) Context() context.Context { return l.closed }

// Close closes the connection.
func (l *Link) Close() { _ = l.conn.Close() } // it may be closed already

// GoAway asks the client to use another connection for its next calls. The calls that it has sent
// are all served, and it closes the connection after them. GoAway blocks while the client does not
// read.
func (l *Link) GoAway() {
	l.conn.writing <- struct{}{}
	defer func() { <-l.conn.writing }()
	l.goAwayDue = true
	_ = l.writeGoAway() // gRPC notices a broken connection itself
}

// sending notes the header of an outgoing frame.
func (l *Link) sending(h *frameHeader) {
	continued := h.kind() == http2.FrameHeaders || h.kind() == http2.FrameContinuation
	l.mayInsert = !continued || h.flags().Has(http2.FlagHeadersEndHeaders)
	switch {
	case h.kind() == http2.FrameGoAway:
		l.goAwaySent = true // a later one must not name a higher stream
	case h.kind() == http2.FramePing && !h.flags().Has(http2.FlagPingAck) && l.OnPing != nil:
		l.OnPing()
	}
}

// writeGoAway writes a GOAWAY frame if one is due and gRPC is between two frames. The caller holds
// conn.writing.
func (l *Link) writeGoAway() error {
	n := l.conn
	if !l.goAwayDue || l.goAwaySent || !l.mayInsert || n.outFilled > 0 || n.toWrite > 0 {
		return nil
	}
	l.goAwaySent = true
	// With the highest possible stream, the frame refuses no call (RFC 9113, section 6.8).
	return http2.NewFramer(n.Conn, nil).WriteGoAway(math.MaxInt32, http2.ErrCodeNo, nil)
}
