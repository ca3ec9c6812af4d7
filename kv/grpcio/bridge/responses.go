package bridge

import (
	"encoding/binary"
	"slices"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc/codes"
)

// writeBuffers keeps idle connections from holding a buffer each.
var writeBuffers = sync.Pool{New: func() any { return new([]byte) }}

// Write implements net.Conn. It holds back an incomplete frame, whose rest gRPC writes at once.
func (c *Conn) Write(b []byte) (_ int, err error) {
	c.writing.Lock()
	defer c.writing.Unlock()
	out := writeBuffers.Get().(*[]byte)
	defer writeBuffers.Put(out)
	*out = (*out)[:0]
	for f, rest := c.cutFrame(b); f != nil; f, rest = c.cutFrame(rest) {
		if *out, err = c.translate(*out, f); err != nil {
			return 0, err
		}
	}
	if _, err := c.Conn.Write(*out); err != nil {
		return 0, err
	}
	return len(b), nil
}

// cutFrame returns the next outgoing frame, or nil if b ends before that is complete.
func (c *Conn) cutFrame(b []byte) (f frame, rest []byte) {
	needed := func(f frame) int {
		if len(f) < frameHeaderBytes {
			return frameHeaderBytes
		}
		return f.size()
	}
	if size := needed(b); len(c.partial) == 0 && size <= len(b) {
		return b[:size], b[size:]
	}
	for len(c.partial) < needed(c.partial) {
		if len(b) == 0 {
			return nil, nil
		}
		size := min(len(b), needed(c.partial)-len(c.partial))
		c.partial = append(c.partial, b[:size]...)
		b = b[size:]
	}
	f = c.partial
	c.partial = c.partial[:0]
	return f, b
}

// translate appends what the client gets for a frame of gRPC.
func (c *Conn) translate(dst []byte, f frame) ([]byte, error) {
	switch {
	case f.hasFields():
		if err := c.response.add(f); err != nil || c.response.open {
			return dst, err
		}
		defer c.response.reset()
		return c.translateBlock(dst, c.response), nil
	case f.kind() == http2.FrameSettings:
		return append(dst, withSmallerWindow(f)...), nil
	case !c.mixed.Load():
		return append(dst, f...), nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch x := c.exchanges[f.stream()]; {
	case f.kind() == http2.FrameWindowUpdate && f.stream() == 0:
		return appendWindowUpdate(dst, f, &c.inserted), nil
	case x == nil:
	case f.kind() == http2.FrameWindowUpdate:
		return appendWindowUpdate(dst, f, &x.inserted), nil
	case f.kind() == http2.FrameData:
		return c.appendBody(dst, x, f), nil
	case f.kind() == http2.FrameRSTStream:
		delete(c.exchanges, f.stream())
	}
	return append(dst, f...), nil
}

// withSmallerWindow keeps a sixteenth of each stream's window for the bytes that beginMessage
// inserts. That suffices for a client that fills the window with frames of 128 bytes.
func withSmallerWindow(settings frame) frame {
	const idBytes, settingBytes = 2, 6
	settings = slices.Clone(settings)
	for s := range slices.Chunk(settings[frameHeaderBytes:], settingBytes) {
		if http2.SettingID(binary.BigEndian.Uint16(s)) == http2.SettingInitialWindowSize {
			window := binary.BigEndian.Uint32(s[idBytes:])
			binary.BigEndian.PutUint32(s[idBytes:], window-window/16)
		}
	}
	return settings
}

// appendWindowUpdate appends a WINDOW_UPDATE frame without the credit for inserted bytes.
func appendWindowUpdate(dst []byte, f frame, inserted *uint32) []byte {
	increment := binary.BigEndian.Uint32(f[frameHeaderBytes:])
	withheld := min(*inserted, increment-1) // an increment must not be 0
	*inserted -= withheld
	dst = append(dst, f[:frameHeaderBytes]...)
	return binary.BigEndian.AppendUint32(dst, increment-withheld)
}

// appendBody appends the content of the messages in a DATA frame. Padding in place of their headers
// would need no refund, but HAProxy 2.6 loses its place after a padded frame.
func (c *Conn) appendBody(dst []byte, x *exchange, f frame) []byte {
	for data := f[frameHeaderBytes:]; len(data) > 0; {
		if x.rest > 0 {
			size := min(len(data), x.rest)
			dst = appendFrame(dst, http2.FrameData, 0, f.stream(), data[:size])
			x.rest -= size
			data = data[size:]
			continue
		}
		size := copy(x.header[x.filled:], data)
		data = data[size:]
		c.removed[f.stream()] += uint32(size)
		c.removed[0] += uint32(size)
		x.filled += size
		if x.filled == messageHeaderBytes {
			x.filled = 0
			x.rest = int(binary.BigEndian.Uint32(x.header[1:]))
		}
	}
	return dst
}

// translateBlock appends what the client gets for the headers or the trailers of a call.
func (c *Conn) translateBlock(dst []byte, b *headerBlock) []byte {
	if !c.mixed.Load() {
		return append(dst, b.frames...)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	x := c.exchanges[b.stream]
	if b.end != 0 {
		delete(c.exchanges, b.stream)
	}
	switch {
	case x == nil:
		return appendBlock(dst, b.stream, b.end, b.fields...)
	case !x.responded:
		x.responded = true
		return appendBlock(dst, b.stream, b.end, responseFields(b)...)
	case hasCode(b, codes.OK):
		return appendFrame(dst, http2.FrameData, http2.FlagDataEndStream, b.stream, nil)
	}
	return appendFrame(dst, http2.FrameRSTStream, 0, b.stream, []byte{3: byte(http2.ErrCodeInternal)}) // BRIDGE-4
}

// responseFields returns the fields that the handler has sent, or else those of a rejection.
func responseFields(b *headerBlock) (fields []hpack.HeaderField) {
	for _, field := range b.fields {
		if field.Name == fieldsKey {
			name, value, _ := strings.Cut(field.Value, " ")
			fields = append(fields, hpack.HeaderField{Name: name, Value: value})
		}
	}
	if fields != nil {
		return fields
	}
	status := "503"
	if hasCode(b, codes.ResourceExhausted) {
		status = "429"
	}
	return append(fields, statusField(status), hpack.HeaderField{Name: "grpc-message", Value: b.value("grpc-message")})
}

func hasCode(b *headerBlock, code codes.Code) bool {
	return b.value("grpc-status") == strconv.Itoa(int(code))
}

func statusField(code string) hpack.HeaderField {
	return hpack.HeaderField{Name: ":status", Value: code}
}
