package etcd

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/keyspace"
)

// pieces records the largest write.
type pieces struct {
	bytes.Buffer
	largest int
}

func (p *pieces) Write(b []byte) (int, error) {
	p.largest = max(p.largest, len(b))
	return p.Buffer.Write(b)
}

func requireJSON(t *testing.T, want proto.Message, response any) {
	text, err := protojson.MarshalOptions{UseProtoNames: true}.Marshal(want)
	require.NoError(t, err)
	var compact bytes.Buffer
	require.NoError(t, json.Compact(&compact, text))
	out := &pieces{}
	w := &jsonWriter{out: out}
	w.response(response)
	w.flush()
	require.NoError(t, w.err)
	require.Equal(t, compact.String(), out.String())
	require.Less(t, out.largest, 3*jsonPiece)
}

// fill sets about two thirds of the fields of a message.
func fill(random *rand.Rand, m protoreflect.Message, depth int) {
	draw := func(field protoreflect.FieldDescriptor, zero protoreflect.Value) protoreflect.Value {
		switch zero.Interface().(type) {
		case protoreflect.Message:
			fill(random, zero.Message(), depth+1)
			return zero
		case []byte:
			return protoreflect.ValueOf(bytes.Repeat([]byte{byte(random.Uint32())}, random.IntN(1<<random.IntN(19))))
		case string:
			return protoreflect.ValueOf("\"a\\\né")
		case bool:
			return protoreflect.ValueOf(true)
		case int64:
			return protoreflect.ValueOf(int64(random.Uint64()))
		case uint64:
			return protoreflect.ValueOf(random.Uint64())
		case protoreflect.EnumNumber:
			return protoreflect.ValueOf(protoreflect.EnumNumber(random.IntN(4)))
		}
		panic(field.FullName() + " has a new kind")
	}
	for i := range m.Descriptor().Fields().Len() {
		switch field := m.Descriptor().Fields().Get(i); {
		case depth > 4 || random.IntN(3) == 0:
		case field.IsList():
			list := m.Mutable(field).List()
			for range random.IntN(3) {
				list.Append(draw(field, list.NewElement()))
			}
		default:
			m.Set(field, draw(field, m.NewField(field)))
		}
	}
}

func TestJSONIsThatOfProtojson(t *testing.T) {
	api := (&etcdpb.RangeResponse{}).ProtoReflect().Descriptor().ParentFile().Package()
	types := 0
	protoregistry.GlobalTypes.RangeMessages(func(kind protoreflect.MessageType) bool {
		if name := kind.Descriptor().FullName(); name.Parent() == api && strings.HasSuffix(string(name), "Response") {
			types++
			for seed := range uint64(10) {
				m := kind.New()
				fill(rand.New(rand.NewPCG(seed, 0)), m, 0)
				requireJSON(t, m.Interface(), m.Interface())
			}
		}
		return true
	})
	require.Greater(t, types, 10)
}

func TestEncodedRangesAreWrittenInPieces(t *testing.T) {
	for pages := range 4 {
		rest := &etcdpb.RangeResponse{Header: &etcdpb.ResponseHeader{Revision: 7}, More: pages == 2, Count: int64(pages)}
		encoded := &keyspace.EncodedRange{Rest: rest}
		for range pages {
			page, err := proto.Marshal(&etcdpb.RangeResponse{Kvs: []*etcdpb.KeyValue{{Key: []byte("a")}, {Value: make([]byte, 1<<20)}}})
			require.NoError(t, err)
			encoded.Keys = append(encoded.Keys, page)
		}
		want, err := encoded.Decode()
		require.NoError(t, err)
		requireJSON(t, want, encoded)
	}
}
