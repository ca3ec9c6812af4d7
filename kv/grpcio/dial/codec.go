package dial

import (
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"
)

// Codec writes and reads the same bytes as gRPC's codec for protobuf. For the messages of streams
// it uses generated code, which is faster, and does not check that strings are UTF-8.
type Codec struct{}

// generated is a message with code of protoc-gen-go-vtproto.
type generated interface {
	SizeVT() int
	MarshalToSizedBufferVT(into []byte) (int, error)
	UnmarshalVT(data []byte) error
}

// buffers has one size for each power of two. A pool clears all of a buffer before it is used
// again, and that of gRPC has no size between 32 KiB and 1 MiB, where batches are under load.
var buffers = mem.NewTieredBufferPool(2<<10, 4<<10, 8<<10, 16<<10, 32<<10, 64<<10, 128<<10, 256<<10, 512<<10, 1<<20, 2<<20)

// Name implements encoding.CodecV2.
func (Codec) Name() string { return proto.Name }

// Marshal implements encoding.CodecV2.
func (Codec) Marshal(v any) (mem.BufferSlice, error) {
	m, ok := v.(generated)
	if !ok {
		return encoding.GetCodecV2(proto.Name).Marshal(v)
	}
	size := m.SizeVT()
	if mem.IsBelowBufferPoolingThreshold(size) {
		data := make([]byte, size)
		_, err := m.MarshalToSizedBufferVT(data)
		return mem.BufferSlice{mem.SliceBuffer(data)}, err
	}
	data := buffers.Get(size)
	_, err := m.MarshalToSizedBufferVT(*data)
	return mem.BufferSlice{mem.NewBuffer(data, buffers)}, err
}

// Unmarshal implements encoding.CodecV2. v must be empty. It shares no memory with data afterwards.
func (Codec) Unmarshal(data mem.BufferSlice, v any) error {
	m, ok := v.(generated)
	if !ok {
		return encoding.GetCodecV2(proto.Name).Unmarshal(data, v)
	}
	whole := Contiguous(data)
	defer whole.Free()
	return m.UnmarshalVT(whole.ReadOnlyData())
}

// Contiguous returns data as one buffer, which the caller must free. It copies data only if that
// has several parts.
func Contiguous(data mem.BufferSlice) mem.Buffer { return data.MaterializeToBuffer(buffers) }
