package intake

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"io"
	"math"
	"sync"
)

const (
	// gzipMagic begins a compressed message. No protobuf message begins with it, because the first
	// byte has an invalid wire type.
	gzipMagic = "\x1f\x8b"
	// A compressed message ends with its uncompressed size (RFC 1952, section 2.3.1).
	gzipSizeBytes = 4
	// maxGzipRatio is the most that the format can achieve.
	maxGzipRatio = 1032
	// largeInflated is like largeMessage, for a compressed message. It is small because no frames
	// were charged for these bytes, which a call may hold while it waits for room.
	largeInflated = 8 << 10
)

var errGzip = errors.New("the message is not a single gzip member")

// deferredGzip lets one server accept gzip, whereas a registered compressor would apply to all
// servers of the process. It leaves the message compressed, because only the codec knows its call
// and its limits.
type deferredGzip struct{}

// Type implements grpc.Decompressor.
func (deferredGzip) Type() string { return "gzip" }

// Do implements grpc.Decompressor.
func (deferredGzip) Do(r io.Reader) ([]byte, error) {
	data, err := io.ReadAll(r)
	if err == nil && !isGzip(data) {
		return nil, errGzip
	}
	return data, err
}

func isGzip(data []byte) bool {
	return len(data) > gzipSizeBytes && string(data[:len(gzipMagic)]) == gzipMagic
}

// inflatedSize returns the size that a compressed message claims to have.
func inflatedSize(data []byte) int {
	return int(min(binary.LittleEndian.Uint32(data[len(data)-gzipSizeBytes:]), math.MaxInt32))
}

var inflaters = sync.Pool{New: func() any { return new(gzip.Reader) }}

// inflate decompresses a message, but no more of it than inflatedSize.
func inflate(data []byte) ([]byte, error) {
	if inflatedSize(data)/maxGzipRatio > len(data) {
		return nil, errGzip
	}
	inflater := inflaters.Get().(*gzip.Reader)
	defer inflaters.Put(inflater)
	if err := inflater.Reset(bytes.NewReader(data)); err != nil {
		return nil, err
	}
	message := make([]byte, inflatedSize(data))
	if _, err := io.ReadFull(inflater, message); err != nil {
		return nil, err
	}
	// The checksum is only verified at the end.
	if _, err := io.ReadFull(inflater, make([]byte, 1)); err != io.EOF {
		return nil, errGzip
	}
	return message, nil
}
