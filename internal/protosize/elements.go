package protosize

import (
	"encoding/binary"
	"errors"
	"reflect"
	"sync"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// ErrElements says that the elements of a message would take more memory than the limit.
var ErrElements = errors.New("it has too many elements")

var errMalformed = errors.New("it is not a valid protobuf message")

// Elements returns the memory that decoding data into m takes in addition to its length. It
// allocates nothing, and stops with ErrElements above limit.
func Elements(m proto.Message, data []byte, limit int) (int, error) {
	return layoutOf(m).elements(data, limit, 0)
}

const (
	// The memory of one list element without its content, with some room for the list to grow.
	pointerBytes = 16
	sliceBytes   = 40
	numberBytes  = 16
	// maxDepth bounds the nesting of messages.
	maxDepth = 32
)

// layout says what the fields of a message type allocate when they are decoded. It is indexed by
// field number. Singular fields and unknown fields allocate only their content.
type layout []fieldLayout

type fieldLayout struct {
	// element is the memory that each occurrence of the field takes.
	element int
	// packed is set if one occurrence can hold a list element in each byte.
	packed bool
	// nested is set if the field is a message.
	nested *layout
}

// layouts maps message descriptors to their *layout.
var layouts sync.Map

func layoutOf(m proto.Message) *layout {
	message := m.ProtoReflect()
	if l, ok := layouts.Load(message.Descriptor()); ok {
		return l.(*layout)
	}
	l := newLayout(message.New(), map[protoreflect.FullName]*layout{})
	layouts.Store(message.Descriptor(), l)
	return l
}

// newLayout derives a layout from the descriptor of a message. seen ends the recursion of types
// that contain themselves.
func newLayout(m protoreflect.Message, seen map[protoreflect.FullName]*layout) *layout {
	if l := seen[m.Descriptor().FullName()]; l != nil {
		return l
	}
	l, fields := &layout{}, m.Descriptor().Fields()
	seen[m.Descriptor().FullName()] = l
	for i := range fields.Len() {
		f := fields.Get(i)
		for int(f.Number()) >= len(*l) {
			*l = append(*l, fieldLayout{})
		}
		(*l)[f.Number()] = newFieldLayout(m, f, seen)
	}
	return l
}

func newFieldLayout(m protoreflect.Message, f protoreflect.FieldDescriptor, seen map[protoreflect.FullName]*layout) fieldLayout {
	var nested protoreflect.Message
	switch {
	case f.IsMap():
		panic("protosize: no layout for the map " + f.FullName())
	case f.Message() != nil && f.IsList():
		nested = m.NewField(f).List().NewElement().Message()
	case f.Message() != nil:
		nested = m.NewField(f).Message()
	case !f.IsList():
		return fieldLayout{}
	case f.Kind() == protoreflect.BytesKind || f.Kind() == protoreflect.StringKind:
		return fieldLayout{element: sliceBytes}
	default:
		return fieldLayout{element: numberBytes, packed: true}
	}
	size := int(reflect.TypeOf(nested.Interface()).Elem().Size())
	return fieldLayout{element: pointerBytes + size, nested: newLayout(nested, seen)}
}

func (l *layout) elements(data []byte, limit, depth int) (memory int, err error) {
	if depth > maxDepth {
		return 0, errMalformed
	}
	for len(data) > 0 {
		number, content, size := nextField(data)
		if size == 0 {
			return 0, errMalformed
		}
		data = data[size:]
		if number >= uint64(len(*l)) {
			continue
		}
		switch f := &(*l)[number]; {
		case f.nested != nil:
			inner, err := f.nested.elements(content, limit-memory, depth+1)
			if err != nil {
				return 0, err
			}
			memory += f.element + inner
		case f.packed:
			memory += f.element * max(1, len(content))
		default:
			memory += f.element
		}
		if memory > limit {
			return 0, ErrElements
		}
	}
	return memory, nil
}

// nextField returns the number and the size of the first field in data, and its content if it has a
// length prefix. The size is 0 if the field is malformed. That includes groups, which proto3 does
// not have, and field numbers so large that a decoder might truncate them to known ones.
func nextField(data []byte) (number uint64, content []byte, size int) {
	tag, size := binary.Uvarint(data)
	number = tag >> 3
	if size <= 0 || number == 0 || number > uint64(protowire.MaxValidNumber) {
		return 0, nil, 0
	}
	rest, n := data[size:], 0
	switch protowire.Type(tag & 7) {
	case protowire.VarintType:
		_, n = binary.Uvarint(rest)
	case protowire.Fixed32Type:
		n = 4
	case protowire.Fixed64Type:
		n = 8
	case protowire.BytesType:
		content, n = protowire.ConsumeBytes(rest)
	}
	if n <= 0 || n > len(rest) {
		return 0, nil, 0
	}
	return number, content, size + n
}
