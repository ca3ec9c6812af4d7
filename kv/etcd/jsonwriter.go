package etcd

import (
	"encoding/base64"
	"fmt"
	"io"
	"slices"
	"strconv"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/keyspace"
)

// jsonPiece is how much text a jsonWriter collects before it writes it.
const jsonPiece = 48 << 10

// jsonWriter converts a response to the text that protojson would produce, without white space.
// protojson can only return all text at once, which takes several times the memory of the response.
type jsonWriter struct {
	// out gets the text in pieces. If it is nil, all text stays in the writer.
	out  io.Writer
	text []byte
	// err is the first error. The rest of the response is then skipped.
	err error
}

// response adds a proto.Message, or a *keyspace.EncodedRange, whose keys it releases.
func (w *jsonWriter) response(m any) {
	if keys, ok := m.(*keyspace.EncodedRange); ok {
		w.encodedRange(keys)
	} else {
		w.message(m.(proto.Message).ProtoReflect())
	}
}

// encodedRange decodes one page at a time. The response must have a header.
func (w *jsonWriter) encodedRange(r *keyspace.EncodedRange) {
	if len(r.Keys) == 0 {
		w.response(r.Rest)
		return
	}
	w.text = append(w.text, `{"header":`...)
	w.response(r.Rest.Header)
	before := `,"kvs":[`
	for i := 0; i < len(r.Keys) && w.err == nil; i++ {
		page := &etcdpb.RangeResponse{}
		w.err = proto.Unmarshal(r.Keys[i], page)
		r.Keys[i] = nil
		for _, kv := range page.Kvs {
			w.text = append(w.text, before...)
			before = ","
			w.response(kv)
		}
	}
	w.text = append(w.text, ']')
	w.fields((&etcdpb.RangeResponse{More: r.Rest.More, Count: r.Rest.Count}).ProtoReflect(), ",")
	w.text = append(w.text, '}')
}

func (w *jsonWriter) message(m protoreflect.Message) {
	w.text = append(w.text, '{')
	w.fields(m, "")
	w.text = append(w.text, '}')
}

// fields adds the fields that are set, the first of them after the given text.
func (w *jsonWriter) fields(m protoreflect.Message, before string) {
	all := m.Descriptor().Fields()
	for i := range all.Len() {
		field := all.Get(i)
		if !m.Has(field) {
			continue
		}
		w.text = append(w.text, before...)
		w.text = append(w.text, '"')
		w.text = append(w.text, field.Name()...)
		w.text = append(w.text, `":`...)
		before = ","
		if field.IsList() {
			w.list(field, m.Get(field).List())
		} else {
			w.value(field, m.Get(field))
		}
	}
}

func (w *jsonWriter) list(field protoreflect.FieldDescriptor, list protoreflect.List) {
	w.text = append(w.text, '[')
	for i := 0; i < list.Len() && w.err == nil; i++ {
		if i > 0 {
			w.text = append(w.text, ',')
		}
		w.value(field, list.Get(i))
	}
	w.text = append(w.text, ']')
}

// value knows the kinds of fields that etcd's API has.
func (w *jsonWriter) value(field protoreflect.FieldDescriptor, v protoreflect.Value) {
	switch field.Kind() {
	case protoreflect.MessageKind:
		w.message(v.Message())
	case protoreflect.BytesKind:
		w.text = append(w.text, '"')
		for piece := range slices.Chunk(v.Bytes(), jsonPiece/4*3) { // Only the last piece needs padding.
			w.text = base64.StdEncoding.AppendEncode(w.text, piece)
			w.flushIfFull()
		}
		w.text = append(w.text, '"')
	case protoreflect.StringKind:
		w.text = append(w.text, quote(v.String())...)
	case protoreflect.BoolKind:
		w.text = strconv.AppendBool(w.text, v.Bool())
	case protoreflect.Int64Kind:
		w.text = append(strconv.AppendInt(append(w.text, '"'), v.Int(), 10), '"')
	case protoreflect.Uint64Kind:
		w.text = append(strconv.AppendUint(append(w.text, '"'), v.Uint(), 10), '"')
	case protoreflect.EnumKind:
		if known := field.Enum().Values().ByNumber(v.Enum()); known != nil {
			w.text = strconv.AppendQuote(w.text, string(known.Name()))
		} else {
			w.text = strconv.AppendInt(w.text, int64(v.Enum()), 10)
		}
	default:
		w.err = fmt.Errorf("the field %s cannot be written as JSON", field.FullName())
	}
	w.flushIfFull()
}

func (w *jsonWriter) flushIfFull() {
	if w.out != nil && len(w.text) >= jsonPiece {
		w.flush()
	}
}

func (w *jsonWriter) flush() {
	if w.err == nil {
		_, w.err = w.out.Write(w.text)
	}
	w.text = w.text[:0]
}
