package bridge

import (
	"encoding/binary"
	"errors"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

const (
	frameHeaderBytes = 9
	// priorityBytes is the size of the optional priority in a HEADERS frame.
	priorityBytes = 5
	// maxPayload and tableBytes are the defaults of HTTP/2, which gRPC does not raise.
	maxPayload = 16 << 10
	tableBytes = 4 << 10
	// MaxHeaderBytes bounds the header fields of a request. The gRPC server must enforce it.
	MaxHeaderBytes = 64 << 10
	// messageHeaderBytes precede each gRPC message: a flag, and its length.
	messageHeaderBytes = 5
)

var errMalformed = errors.New("the client has sent a malformed or oversized HTTP/2 frame")

// frame is an HTTP/2 frame, or at least its header (RFC 9113, section 4.1).
type frame []byte

func (f frame) size() int             { return frameHeaderBytes + int(binary.BigEndian.Uint32(f)>>8) }
func (f frame) kind() http2.FrameType { return http2.FrameType(f[3]) }
func (f frame) flags() http2.Flags    { return http2.Flags(f[4]) }
func (f frame) stream() uint32        { return binary.BigEndian.Uint32(f[5:]) & (1<<31 - 1) }

func (f frame) hasFields() bool {
	return f.kind() == http2.FrameHeaders || f.kind() == http2.FrameContinuation
}

// content returns the payload of a whole DATA, HEADERS or CONTINUATION frame, without its padding
// and its priority.
func (f frame) content() ([]byte, error) {
	from := frameHeaderBytes
	to := len(f)
	if f.kind() != http2.FrameContinuation && f.flags().Has(http2.FlagDataPadded) && from < to {
		to -= int(f[from])
		from++
	}
	if f.kind() == http2.FrameHeaders && f.flags().Has(http2.FlagHeadersPriority) {
		from += priorityBytes
	}
	if from > to {
		return nil, errMalformed
	}
	return f[from:to], nil
}

func appendFrame(dst []byte, kind http2.FrameType, flags http2.Flags, stream uint32, payload []byte) []byte {
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(payload))<<8|uint32(kind))
	dst = append(dst, byte(flags))
	dst = binary.BigEndian.AppendUint32(dst, stream)
	return append(dst, payload...)
}

// headerBlock decodes the header blocks of one direction, and holds the current one. It must see
// all of them, because each may change the compression table.
type headerBlock struct {
	decoder *hpack.Decoder
	// open is set while the block needs further frames.
	open   bool
	stream uint32
	// end is the flag END_STREAM, or 0.
	end http2.Flags
	// frames are the frames of the block as they were sent.
	frames []byte
	// fields ends with the first field by which size exceeds MaxHeaderBytes.
	fields []hpack.HeaderField
	size   uint32
}

func newHeaderBlock() *headerBlock {
	b := &headerBlock{}
	b.decoder = hpack.NewDecoder(tableBytes, func(field hpack.HeaderField) {
		if b.size <= MaxHeaderBytes {
			b.size += field.Size()
			b.fields = append(b.fields, field)
		}
	})
	b.decoder.SetMaxStringLength(MaxHeaderBytes)
	return b
}

// add decodes a frame that begins or continues a block.
func (b *headerBlock) add(f frame) error {
	if f.kind() == http2.FrameHeaders && !b.open {
		b.stream = f.stream()
		b.end = f.flags() & http2.FlagHeadersEndStream
	} else if f.kind() != http2.FrameContinuation || !b.open || f.stream() != b.stream || len(b.frames) > MaxHeaderBytes {
		return errMalformed
	}
	fragment, err := f.content()
	if err != nil {
		return err
	}
	b.frames = append(b.frames, f...)
	b.open = !f.flags().Has(http2.FlagHeadersEndHeaders)
	if _, err := b.decoder.Write(fragment); err != nil || b.open {
		return err
	}
	return b.decoder.Close()
}

// reset prepares for the next block. It keeps the memory of a block of the usual size.
func (b *headerBlock) reset() {
	if b.size > tableBytes || len(b.frames) > tableBytes {
		b.frames = nil
		b.fields = nil
	}
	clear(b.fields)
	b.frames = b.frames[:0]
	b.fields = b.fields[:0]
	b.size = 0
}

// value returns the first value of a field, or "".
func (b *headerBlock) value(name string) string {
	for i := range b.fields {
		if b.fields[i].Name == name {
			return b.fields[i].Value
		}
	}
	return ""
}

// appendBlock appends the frames of a header block. Its fields are plain literals (RFC 7541,
// section 6.2.2), so it is valid whatever the receiver has seen before.
func appendBlock(dst []byte, stream uint32, flags http2.Flags, fields ...hpack.HeaderField) []byte {
	// A receiver that has lowered the size of the table expects a block to confirm that.
	const emptyTable, literal = 0x20, 0x00
	encoded := append(make([]byte, 0, 512), emptyTable)
	for _, field := range fields {
		encoded = append(encoded, literal)
		encoded = appendString(encoded, field.Name)
		encoded = appendString(encoded, field.Value)
	}
	kind := http2.FrameHeaders
	for ; len(encoded) > maxPayload; encoded = encoded[maxPayload:] {
		dst = appendFrame(dst, kind, flags, stream, encoded[:maxPayload])
		kind = http2.FrameContinuation
		flags = 0
	}
	return appendFrame(dst, kind, flags|http2.FlagHeadersEndHeaders, stream, encoded)
}

// appendString appends a string without Huffman coding (RFC 7541, section 5.2).
func appendString(dst []byte, s string) []byte {
	const long = 1<<7 - 1
	dst = append(dst, byte(min(len(s), long)))
	if len(s) >= long {
		dst = binary.AppendUvarint(dst, uint64(len(s)-long))
	}
	return append(dst, s...)
}
