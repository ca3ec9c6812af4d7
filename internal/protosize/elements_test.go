package protosize

import (
	"bytes"
	"math"
	"runtime"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// floods returns, for each list that can be reached from a message type, an encoding in which the
// list has n of the smallest possible elements.
func floods(message protoreflect.MessageDescriptor, n int) map[protoreflect.FullName][]byte {
	all := map[protoreflect.FullName][]byte{}
	for i := range message.Fields().Len() {
		f := message.Fields().Get(i)
		field := func(content []byte) []byte {
			return protowire.AppendBytes(protowire.AppendTag(nil, f.Number(), protowire.BytesType), content)
		}
		switch kind := f.Kind(); {
		case !f.IsList():
		case kind == protoreflect.MessageKind || kind == protoreflect.BytesKind || kind == protoreflect.StringKind:
			all[f.FullName()] = bytes.Repeat(field(nil), n)
		default:
			all[f.FullName()] = field(make([]byte, n))
		}
		if f.Message() != nil {
			for name, inner := range floods(f.Message(), n) {
				all[name] = field(inner)
			}
		}
	}
	return all
}

func liveHeap() int {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

// INTAKE-4: for each list in each request type, the estimate covers the memory that decoding really
// takes, and a flood of elements is found without decoding it.
func TestEstimateCoversEveryList(t *testing.T) {
	const n = 1 << 15
	lists, services := 0, kvpb.Code(0).Descriptor().ParentFile().Services()
	for i := range services.Len() {
		for j := range services.Get(i).Methods().Len() {
			input := services.Get(i).Methods().Get(j).Input()
			kind, err := protoregistry.GlobalTypes.FindMessageByName(input.FullName())
			require.NoError(t, err)
			for name, data := range floods(input, n) {
				lists++
				m := kind.New().Interface()
				estimate, err := Elements(m, data, math.MaxInt)
				require.NoError(t, err, name)
				before := liveHeap()
				require.NoError(t, dial.Codec{}.Unmarshal(mem.BufferSlice{mem.SliceBuffer(data)}, m), name)
				require.LessOrEqual(t, liveHeap()-before, (estimate+len(data))*9/8, name) // Go rounds sizes up by an eighth at most
				runtime.KeepAlive(m)
				_, err = Elements(m, data, n)
				require.ErrorIs(t, err, ErrElements, name)
			}
		}
	}
	require.GreaterOrEqual(t, lists, 10)
}

// Each message that an encoder produces is accepted, and no request that is decoded escapes the
// estimate.
func FuzzElements(f *testing.F) {
	valid, _ := proto.Marshal(&kvpb.RequestBatch{Requests: []*kvpb.Request{{Id: 1, Snapshot: 2, Ops: []*kvpb.Op{{Key: []byte("k")}}}, {}}})
	aliased := append(protowire.AppendVarint(nil, (1<<32+1)<<3|uint64(protowire.BytesType)), 0) // field 1 after truncation
	for _, seed := range [][]byte{valid, valid[:len(valid)-3], aliased, {0x0b, 0x0c}, {0x0a, 0xff, 0xff, 0xff, 0xff, 0x0f}, {0x15, 1}} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		batch := &kvpb.RequestBatch{}
		estimate, err := Elements(batch, data, math.MaxInt)
		if err == nil && batch.UnmarshalVT(data) == nil {
			require.GreaterOrEqual(t, estimate, 200*len(batch.Requests))
		}
		if (proto.UnmarshalOptions{DiscardUnknown: true}).Unmarshal(data, batch) == nil {
			known, _ := proto.Marshal(batch)
			_, err = Elements(batch, known, math.MaxInt)
			require.NoError(t, err)
		}
	})
}

func BenchmarkElements(b *testing.B) {
	put := &kvpb.Request{Id: 1 << 20, Kind: kvpb.RequestKind_WRITE, Partition: 3, Session: 1000, Seq: 1 << 20, Acked: 1 << 20, ClusterId: 1 << 60}
	put.Ops = []*kvpb.Op{{Kind: kvpb.OpKind_PUT, Key: make([]byte, 16), Value: make([]byte, 100)}}
	data, _ := proto.Marshal(&kvpb.RequestBatch{Requests: slices.Repeat([]*kvpb.Request{put}, 100)})
	b.Run("estimate", func(b *testing.B) {
		for b.Loop() {
			_, _ = Elements(&kvpb.RequestBatch{}, data, math.MaxInt)
		}
	})
	b.Run("decode", func(b *testing.B) {
		for b.Loop() {
			_ = (&kvpb.RequestBatch{}).UnmarshalVT(data)
		}
	})
}
