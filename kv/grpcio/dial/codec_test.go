package dial

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// fill sets about half of the fields of a message.
func fill(r *rand.Rand, m protoreflect.Message) {
	for i := range m.Descriptor().Fields().Len() {
		switch f := m.Descriptor().Fields().Get(i); {
		case r.IntN(2) == 0:
		case f.IsList():
			for list := m.Mutable(f).List(); list.Len() < 1+r.IntN(3); {
				list.Append(draw(r, f, list.NewElement()))
			}
		default:
			m.Set(f, draw(r, f, m.NewField(f)))
		}
	}
}

func draw(r *rand.Rand, f protoreflect.FieldDescriptor, zero protoreflect.Value) protoreflect.Value {
	n, text := r.Uint64()>>r.IntN(64), strings.Repeat("ä", r.IntN(1<<r.IntN(15)))
	switch zero.Interface().(type) {
	case protoreflect.Message:
		fill(r, zero.Message())
		return zero
	case protoreflect.EnumNumber:
		return protoreflect.ValueOf(protoreflect.EnumNumber(n))
	case bool:
		return protoreflect.ValueOf(true)
	case string:
		return protoreflect.ValueOf(text)
	case []byte:
		return protoreflect.ValueOf([]byte(text))
	case uint32:
		return protoreflect.ValueOf(uint32(n))
	case uint64:
		return protoreflect.ValueOf(n)
	case int64:
		return protoreflect.ValueOf(int64(n * 0x9e3779b97f4a7c15))
	}
	panic("no values for " + f.FullName())
}

// Goal: programs with gRPC's codec, such as earlier versions, understand ours and are understood.
// Method: random messages go both ways. They come in pieces, which are overwritten afterwards.
func TestCodecAgreesWithProtobuf(t *testing.T) {
	for kind, fast := range map[proto.Message]bool{
		&kvpb.RequestBatch{}: true, &kvpb.ResponseBatch{}: true, &kvpb.PeerFrame{}: true, &kvpb.GetRequest{}: false,
	} {
		_, has := kind.(generated)
		require.Equal(t, fast, has, "%T", kind)
		r := rand.New(rand.NewPCG(1, 2))
		empty := func() proto.Message { return kind.ProtoReflect().New().Interface() }
		for range 300 {
			sent := empty()
			fill(r, sent.ProtoReflect())
			if r.IntN(2) == 0 {
				sent.ProtoReflect().SetUnknown([]byte{0xf8, 0x7f, 1}) // a field of a later version
			}
			ours, err := Codec{}.Marshal(sent)
			require.NoError(t, err)
			got := empty()
			require.NoError(t, proto.Unmarshal(ours.Materialize(), got))
			require.True(t, proto.Equal(sent, got))
			ours.Free()

			theirs, err := proto.Marshal(sent)
			require.NoError(t, err)
			var pieces mem.BufferSlice
			for piece := range slices.Chunk(theirs, 16<<10) {
				pieces = append(pieces, mem.SliceBuffer(piece))
			}
			got = empty()
			require.NoError(t, Codec{}.Unmarshal(pieces, got))
			clear(theirs)
			require.True(t, proto.Equal(sent, got))
		}
	}
}

// Goal: bytes that are cut off or make no sense are an error.
func TestCodecRefusesDamage(t *testing.T) {
	whole, err := proto.Marshal(&kvpb.RequestBatch{Requests: []*kvpb.Request{{Id: 1, Ops: []*kvpb.Op{{Key: []byte("key")}}}}})
	require.NoError(t, err)
	damaged := [][]byte{{0x0a, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x7f}, {0}, slices.Repeat([]byte{0x13}, 1<<20)}
	for n := 1; n < len(whole); n++ {
		damaged = append(damaged, whole[:n])
	}
	for _, data := range damaged {
		require.Error(t, Codec{}.Unmarshal(mem.BufferSlice{mem.SliceBuffer(data)}, &kvpb.RequestBatch{}))
	}
}
