package bridge

import (
	"bufio"
	"encoding/binary"
	"net"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
)

// Conn is an incoming HTTP/2 connection on which gRPC sees nothing but calls.
type Conn struct {
	net.Conn
	classes []string
	// mixed is set by the first plain request. From then on the compression tables of the client and
	// of gRPC would differ, so all header blocks are encoded again.
	mixed atomic.Bool

	// These fields belong to the goroutine that reads. It returns the bytes in rewritten, and then
	// the next unchanged bytes of reader. newest is the stream of the last request.
	reader    *bufio.Reader
	rewritten []byte
	unchanged int
	request   *headerBlock
	newest    uint32

	// writing is held during a write, and guards the next two fields. partial is the beginning of a
	// frame whose rest gRPC has not written yet.
	writing  sync.Mutex
	partial  []byte
	response *headerBlock

	// mu guards the remaining fields. inserted is like exchange.inserted, for the whole connection.
	mu        sync.Mutex
	exchanges map[uint32]*exchange
	inserted  uint32
	// removed has the bytes that gRPC has written and the client has not got, for each stream and
	// under 0 for the connection.
	removed map[uint32]uint32
}

// exchange is an open plain request.
type exchange struct {
	// inserted counts the bytes that were added to the request, and that gRPC must not grant to the
	// client (BRIDGE-2).
	inserted uint32
	// responded is set once the status has been sent.
	responded bool
	// header has the first filled bytes of the next message of the response, and rest is the
	// remaining length of the current one.
	header       [messageHeaderBytes]byte
	filled, rest int
}

// NewConn wraps a connection before its preface has been read. It buffers its reads. classes must
// be the same as for Register.
func NewConn(raw net.Conn, classes []string) *Conn {
	return &Conn{
		Conn: raw, classes: classes, reader: bufio.NewReaderSize(raw, dial.BufferBytes), unchanged: len(http2.ClientPreface),
		request: newHeaderBlock(), response: newHeaderBlock(), exchanges: map[uint32]*exchange{}, removed: map[uint32]uint32{},
	}
}

// Read implements net.Conn. It translates no frame before its caller asks for it (BRIDGE-3).
func (c *Conn) Read(b []byte) (int, error) {
	for len(c.rewritten) == 0 && c.unchanged == 0 {
		c.rewritten = nil
		if err := c.readFrame(); err != nil {
			return 0, err
		}
	}
	if len(c.rewritten) > 0 {
		n := copy(b, c.rewritten)
		c.rewritten = c.rewritten[n:]
		return n, nil
	}
	n, err := c.reader.Read(b[:min(len(b), c.unchanged)])
	c.unchanged -= n
	return n, err
}

// peek waits for the whole frame that begins at an offset in the read buffer.
func (c *Conn) peek(at int) (frame, error) {
	peeked, err := c.reader.Peek(at + frameHeaderBytes)
	if err != nil {
		return nil, err
	}
	size := frame(peeked[at:]).size()
	if size > frameHeaderBytes+maxPayload {
		return nil, errMalformed
	}
	peeked, err = c.reader.Peek(at + size)
	return peeked[at:], err
}

func (c *Conn) readFrame() error {
	f, err := c.peek(0)
	if err != nil {
		return err
	}
	if c.mixed.Load() && c.refund() {
		return nil
	}
	if f.hasFields() || c.request.open {
		return c.readFields(f)
	}
	c.unchanged = len(f)
	if !c.mixed.Load() {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch x := c.exchanges[f.stream()]; {
	case x == nil:
	case f.kind() == http2.FrameRSTStream:
		delete(c.exchanges, f.stream())
	case f.kind() == http2.FrameData:
		return c.beginMessage(x, f)
	}
	return nil
}

// refund gives gRPC its credit for the removed bytes back, and reports whether there were any. That
// can wait for the client's next frame, since a client renews its window long before the last few
// percent. At worst, that frame is the answer to a keepalive ping.
func (c *Conn) refund() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for stream, size := range c.removed {
		c.rewritten = appendFrame(c.rewritten, http2.FrameWindowUpdate, 0, stream, binary.BigEndian.AppendUint32(nil, size))
	}
	clear(c.removed)
	return len(c.rewritten) > 0
}

// beginMessage inserts a frame that makes a wrapperspb.BytesValue of the content of f.
func (c *Conn) beginMessage(x *exchange, f frame) error {
	content, err := f.content()
	if len(content) == 0 {
		return err
	}
	prefix := protowire.AppendTag(make([]byte, messageHeaderBytes), 1, protowire.BytesType)
	prefix = protowire.AppendVarint(prefix, uint64(len(content)))
	binary.BigEndian.PutUint32(prefix[1:], uint32(len(prefix)-messageHeaderBytes+len(content)))
	x.inserted += uint32(len(prefix))
	c.inserted += uint32(len(prefix))
	c.rewritten = appendFrame(nil, http2.FrameData, 0, f.stream(), prefix)
	return nil
}

// readFields consumes a frame of a header block, and translates the block once it is complete.
func (c *Conn) readFields(f frame) error {
	b := c.request
	err := b.add(f)
	_, _ = c.reader.Discard(len(f)) // the frame is in the buffer
	if err != nil || b.open {
		return err
	}
	defer b.reset()
	begins := b.stream > c.newest
	c.newest = max(c.newest, b.stream)
	switch {
	case begins && !isCall(b):
		return c.beginExchange(b)
	case !c.mixed.Load():
		c.rewritten = b.frames
	case begins:
		c.rewritten = appendBlock(nil, b.stream, b.end, b.fields...)
	default: // gRPC would close the connection because of trailers, and no handler needs them.
		c.rewritten = appendFrame(nil, http2.FrameData, b.end, b.stream, nil)
	}
	return nil
}

const grpcContentType = "application/grpc"

func isCall(b *headerBlock) bool { return strings.HasPrefix(b.value("content-type"), grpcContentType) }

// beginExchange replaces the header block of a plain request by that of a call.
func (c *Conn) beginExchange(b *headerBlock) error {
	c.mixed.Store(true)
	c.mu.Lock()
	c.exchanges[b.stream] = &exchange{}
	c.mu.Unlock()
	class := path.Base(b.value(":path"))
	if !slices.Contains(c.classes, class) {
		class = OtherClass
	}
	fields := []hpack.HeaderField{
		{Name: ":method", Value: "POST"},
		{Name: ":path", Value: Methods + class},
		{Name: ":authority", Value: serviceName},
		{Name: "content-type", Value: grpcContentType},
	}
	for _, field := range b.fields {
		fields = append(fields, hpack.HeaderField{Name: fieldsKey, Value: field.Name + " " + field.Value})
	}
	c.rewritten = appendBlock(nil, b.stream, b.end, fields...)
	if !strings.EqualFold(b.value("expect"), "100-continue") {
		return nil
	}
	c.writing.Lock()
	defer c.writing.Unlock()
	_, err := c.Conn.Write(appendBlock(nil, b.stream, 0, statusField("100")))
	return err
}

// BeginsPlain reports whether the client's first request arrives before the deadline, and is not a
// gRPC call. It must be called before gRPC reads from the connection.
func (c *Conn) BeginsPlain(deadline time.Time) bool {
	// Setting a deadline only fails if the connection is closed, which a read reports.
	_ = c.SetReadDeadline(deadline)
	defer func() { _ = c.SetReadDeadline(deadline.Add(dial.OpenTimeout)) }()
	for at := c.unchanged; ; {
		f, err := c.peek(at)
		if err != nil {
			return false
		}
		if f.hasFields() {
			b := newHeaderBlock()
			return b.add(f) == nil && !isCall(b)
		}
		at += len(f)
	}
}
