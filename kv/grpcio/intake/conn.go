package intake

import (
	"bufio"
	"context"
	"encoding/binary"
	"net"
	"slices"
	"sync/atomic"

	"golang.org/x/net/http2"
)

const (
	frameHeaderBytes = 9
	// messageHeaderBytes precede each gRPC message.
	messageHeaderBytes = 5
	// maxEnding bounds the rejected calls of a connection whose streams are still open. At the
	// limit the connection is not read.
	maxEnding = 16
)

// frameHeader is the header of an HTTP/2 frame (RFC 9113, section 4.1).
type frameHeader [frameHeaderBytes]byte

func (h *frameHeader) length() int           { return int(h[0])<<16 | int(h[1])<<8 | int(h[2]) }
func (h *frameHeader) kind() http2.FrameType { return http2.FrameType(h[3]) }
func (h *frameHeader) flags() http2.Flags    { return http2.Flags(h[4]) }
func (h *frameHeader) stream() uint32        { return binary.BigEndian.Uint32(h[5:]) & (1<<31 - 1) }

// endsStream reports whether the sender will send nothing more on the stream.
func (h *frameHeader) endsStream() bool {
	return h.kind() == http2.FrameRSTStream ||
		(h.kind() == http2.FrameData || h.kind() == http2.FrameHeaders) && h.flags().Has(http2.FlagDataEndStream)
}

// frameMemory is the memory in which gRPC keeps a DATA frame. Its buffer pool has few sizes.
func frameMemory(length int) int {
	switch {
	case length <= 1<<10:
		return 64 + length
	case length <= 4<<10:
		return 4 << 10
	}
	return max(length, 16<<10)
}

// conn is an incoming connection after its TLS handshake. It passes all bytes on unchanged, and
// leaves it to gRPC to reject invalid frames.
type conn struct {
	net.Conn
	intake *Intake
	local  localAddr
	link   Link

	// These fields belong to the goroutine that reads. toRead is the rest of the current frame, and
	// newest the stream of the last HEADERS frame.
	reader *bufio.Reader
	toRead int
	newest uint32

	// writing is held during a write, and guards the position in the outgoing frames: the part of a
	// header that was written, or the rest of the payload. It is not a mutex, because a write waits
	// for the network, and virtual time stands still while anybody waits for a mutex.
	writing   chan struct{}
	outHeader frameHeader
	outFilled int
	toWrite   int

	// behind is set while gRPC has a backlog of frames to write. tracked is the sum of call.unsent
	// and outbox.discarded.
	behind  atomic.Bool
	tracked atomic.Int64

	// Intake.mu guards the remaining fields. calls is nil after Close.
	calls map[uint32]*call
	// ending are the calls that were told to end and are not closed yet.
	ending []*call
	usage  map[*Budget]*usage
	outbox outbox
}

// localAddr is the local address of a conn. gRPC passes it to the tap, which finds the conn by it.
type localAddr struct {
	net.Addr
	conn *conn
}

func (in *Intake) newConn(raw net.Conn) *conn {
	n := &conn{
		Conn: raw, intake: in, calls: map[uint32]*call{}, usage: map[*Budget]*usage{},
		reader: bufio.NewReaderSize(raw, in.cfg.ReadBuffer), toRead: len(http2.ClientPreface),
		writing: make(chan struct{}, 1),
	}
	n.local = localAddr{Addr: raw.LocalAddr(), conn: n}
	n.link.conn = n
	n.link.closed, n.link.close = context.WithCancel(context.Background())
	return n
}

// LocalAddr implements net.Conn.
func (n *conn) LocalAddr() net.Addr { return &n.local }

// Read implements net.Conn. It never reads beyond the end of a frame, so gRPC has processed all
// earlier frames when the next header is examined.
func (n *conn) Read(b []byte) (int, error) {
	if n.toRead == 0 {
		if err := n.beginFrame(); err != nil {
			return 0, err
		}
	}
	size, err := n.reader.Read(b[:min(len(b), n.toRead)])
	n.toRead -= size
	return size, err
}

// beginFrame accounts for the next incoming frame, and waits until gRPC may have it.
func (n *conn) beginFrame() error {
	peeked, err := n.reader.Peek(frameHeaderBytes)
	if err != nil {
		return err
	}
	n.link.frames.Add(1)
	h := frameHeader(peeked)
	switch h.kind() {
	case http2.FrameHeaders:
		n.newest = h.stream()
		n.awaitRejections()
	case http2.FrameRSTStream:
		n.closeCall(h.stream())
	case http2.FrameData:
		payload := h.length()
		if h.flags().Has(http2.FlagDataPadded) && payload > 0 {
			if peeked, err = n.reader.Peek(frameHeaderBytes + 1); err != nil {
				return err
			}
			payload = max(0, payload-1-int(peeked[frameHeaderBytes]))
		}
		n.receive(&h, payload)
	}
	n.toRead = frameHeaderBytes + h.length()
	return nil
}

// awaitRejections delays a new call while the client does not read the rejections of earlier ones.
func (n *conn) awaitRejections() {
	if n.intake.cfg.Untrusted(n.Conn) {
		// gRPC queues its own rejections, which can quote the headers, while a write is blocked.
		n.awaitWrite()
	}
	n.intake.mu.Lock()
	var oldest *call
	if len(n.ending) >= maxEnding {
		oldest = n.ending[0]
	}
	n.intake.mu.Unlock()
	if oldest != nil {
		<-oldest.closed
	}
}

// awaitWrite waits until no write is in progress.
func (n *conn) awaitWrite() {
	n.writing <- struct{}{}
	<-n.writing
}

// receive charges a DATA frame to its call. The frames of a call that has ended wait until its
// stream is closed, because gRPC only discards them from then on.
func (n *conn) receive(h *frameHeader, payload int) {
	in := n.intake
	in.mu.Lock()
	c := n.calls[h.stream()]
	if c == nil {
		in.mu.Unlock()
		return
	}
	if queued := c.limits.Queued; queued > 0 && c.unread+payload > messageHeaderBytes+queued {
		c.end(in.tooLarge(queued))
	}
	memory := 0
	if payload > 0 {
		memory = frameMemory(h.length())
	}
	if !c.awaitFrame(memory) {
		in.mu.Unlock()
		<-c.closed
		return
	}
	c.unread += payload
	c.hold(c.frames+memory, c.decoded)
	in.mu.Unlock()
	if h.endsStream() {
		c.complete.Store(true)
	}
}

// Write implements net.Conn. It closes the calls whose last frames it writes.
func (n *conn) Write(b []byte) (int, error) {
	n.writing <- struct{}{}
	defer func() { <-n.writing }()
	n.behind.Store(true)
	defer n.wrote(len(b))
	for rest := b; len(rest) > 0; {
		if n.toWrite > 0 {
			size := min(n.toWrite, len(rest))
			n.toWrite, rest = n.toWrite-size, rest[size:]
			continue
		}
		size := copy(n.outHeader[n.outFilled:], rest)
		n.outFilled, rest = n.outFilled+size, rest[size:]
		if n.outFilled == frameHeaderBytes {
			n.outFilled, n.toWrite = 0, n.outHeader.length()
			if n.outHeader.kind() == http2.FrameData {
				n.sendingData(&n.outHeader)
			}
			if n.outHeader.endsStream() {
				n.closeCall(n.outHeader.stream())
			}
			n.link.sending(&n.outHeader)
		}
	}
	size, err := n.Conn.Write(b)
	if err == nil {
		err = n.link.writeGoAway()
	}
	return size, err
}

func (n *conn) closeCall(stream uint32) {
	n.intake.mu.Lock()
	defer n.intake.mu.Unlock()
	if c := n.calls[stream]; c != nil {
		delete(n.calls, stream)
		if i := slices.Index(n.ending, c); i >= 0 {
			n.ending = slices.Delete(n.ending, i, i+1)
		}
		c.close()
	}
}

// Close implements net.Conn.
func (n *conn) Close() error {
	err := n.Conn.Close()
	n.link.close()
	n.intake.mu.Lock()
	defer n.intake.mu.Unlock()
	for _, c := range n.calls {
		c.close()
	}
	n.calls, n.ending = nil, nil
	return err
}
