package fields

import (
	"fmt"
	"math/rand/v2"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// Values has a function for each name of a field, which draws a value of that field's Go type, or
// one element if the field is repeated. A name may be qualified, as in "PutRequest.key", or be that
// of a type, as in "fixed64". Booleans, enums and messages need no function.
type Values map[string]func() any

// maxElements is the most elements that a repeated field gets.
const maxElements = 3

// Fill sets each field of a message to a random value, and returns the message. Of a oneof it sets
// one field. It panics if values lacks a field that needs a function.
func Fill[M proto.Message](message M, random *rand.Rand, values Values) M {
	filler{random, values}.fill(message.ProtoReflect())
	return message
}

type filler struct {
	random *rand.Rand
	values Values
}

func (f filler) fill(m protoreflect.Message) {
	all := m.Descriptor().Fields()
	for i := range all.Len() {
		field := all.Get(i)
		if oneof := field.ContainingOneof(); oneof != nil {
			if field != oneof.Fields().Get(0) {
				continue
			}
			field = oneof.Fields().Get(f.random.IntN(oneof.Fields().Len()))
		}
		if !field.IsList() {
			m.Set(field, f.draw(field, m.NewField(field)))
			continue
		}
		list := m.Mutable(field).List()
		for range f.random.IntN(maxElements + 1) {
			list.Append(f.draw(field, list.NewElement()))
		}
	}
}

// draw returns a value for a field, of which empty is a new one.
func (f filler) draw(field protoreflect.FieldDescriptor, empty protoreflect.Value) protoreflect.Value {
	name := string(field.Name())
	for _, name := range []string{string(field.Parent().Name()) + "." + name, name, field.Kind().String()} {
		if source := f.values[name]; source != nil {
			return valueOf(source())
		}
	}
	switch field.Kind() {
	case protoreflect.BoolKind:
		return protoreflect.ValueOfBool(f.random.IntN(2) == 0)
	case protoreflect.EnumKind:
		choices := field.Enum().Values()
		return protoreflect.ValueOfEnum(choices.Get(f.random.IntN(choices.Len())).Number())
	case protoreflect.MessageKind:
		f.fill(empty.Message())
		return empty
	}
	panic(fmt.Sprintf("fields: there are no values for %s: add them to its generator, and its meaning to the model", field.FullName()))
}

func valueOf(value any) protoreflect.Value {
	switch value := value.(type) {
	case proto.Message:
		return protoreflect.ValueOfMessage(value.ProtoReflect())
	case protoreflect.Enum:
		return protoreflect.ValueOfEnum(value.Number())
	}
	return protoreflect.ValueOf(value)
}

// Messages returns a message and all messages within it.
func Messages(message proto.Message) []protoreflect.Message {
	all := []protoreflect.Message{message.ProtoReflect()}
	for i := 0; i < len(all); i++ {
		// Range would not do, because its order is random.
		m, declared := all[i], all[i].Descriptor().Fields()
		for j := range declared.Len() {
			switch field := declared.Get(j); {
			case field.Message() == nil || !m.Has(field):
			case field.IsList():
				for list, k := m.Get(field).List(), 0; k < list.Len(); k++ {
					all = append(all, list.Get(k).Message())
				}
			default:
				all = append(all, m.Get(field).Message())
			}
		}
	}
	return all
}

// Visit calls visit with the full name of each field of each of the Messages, and with whether the
// field is set there.
func Visit(message proto.Message, visit func(name string, set bool)) {
	for _, m := range Messages(message) {
		declared := m.Descriptor().Fields()
		for i := range declared.Len() {
			visit(string(declared.Get(i).FullName()), m.Has(declared.Get(i)))
		}
	}
}
