package grpcio

import (
	"strings"
	"unicode/utf8"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// withValidUTF8 replaces invalid UTF-8 in the strings of a response, such as a path in an error
// message. Otherwise protobuf would fail to encode the response, and the client would get none.
func withValidUTF8[M proto.Message](m M) M {
	repairStrings(m.ProtoReflect())
	return m
}

func repairStrings(m protoreflect.Message) {
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		text, message := f.Kind() == protoreflect.StringKind, f.Message() != nil
		switch {
		case f.IsMap() || !text && !message:
		case f.IsList():
			for l, i := v.List(), 0; i < l.Len(); i++ {
				if message {
					repairStrings(l.Get(i).Message())
				} else if s := l.Get(i).String(); !utf8.ValidString(s) {
					l.Set(i, protoreflect.ValueOfString(strings.ToValidUTF8(s, "\uFFFD")))
				}
			}
		case message:
			repairStrings(v.Message())
		case !utf8.ValidString(v.String()):
			m.Set(f, protoreflect.ValueOfString(strings.ToValidUTF8(v.String(), "\uFFFD")))
		}
		return true
	})
}
